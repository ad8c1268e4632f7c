# SPDX-License-Identifier: GPL-3.0-or-later
"""A fake ``trivet`` command that records its calls, and is scripted by files in a directory."""

from __future__ import annotations

import json
import os
import sys
import time
from pathlib import Path


def wait_while(path: Path) -> None:
    deadline = time.monotonic() + 300
    while path.exists() and time.monotonic() < deadline:
        time.sleep(0.02)


def main(folder: Path, words: list[str]) -> None:
    if "--plan" in words:
        print((folder / "plan").read_text())
        return
    with (folder / "calls").open("a") as calls:
        print(json.dumps({"words": words, "input": sys.stdin.read(), "by": os.environ["TRIVET_PUSHER"]}), file=calls)
    if words[:2] == ["guard", "undo"]:
        return
    for part in ("first", "second", "third"):
        wait_while(folder / f"hold-{part}")
        if (folder / part).exists():
            sys.stdout.buffer.write((folder / part).read_bytes())
    if (folder / "fail").exists():
        sys.exit("error: the disk is full\n  next: df")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
