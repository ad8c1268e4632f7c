# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of what the earlier release stores."""

LAB = "takeover"
BRANCH = f"{LAB}:main"
BACKUP = SNAPSHOT = "earlier"
MEDIA_FILE = "pub/media/takeover.txt"
CREATE_TABLE = "CREATE TABLE takeover (text VARCHAR(20) PRIMARY KEY); INSERT INTO takeover VALUES ('earlier')"
