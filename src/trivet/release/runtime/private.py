# SPDX-License-Identifier: GPL-3.0-or-later
"""nginx rules that protect Magento's private files, regardless of ``web.locations``."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from trivet.release.runtime.directives import block, quoted
from trivet.release.runtime.locations import Area

MEDIA = "pub/media"
PRIVATE_FOLDERS = ("customer", "customer_address", "custom_options", "downloadable", "import")
SCRIPTS_AND_DUMPS = r"\.(?:php\d?|pht|phtml|phar)(?:/|\z)|\.(?:sql|dump)(?:\.\w+)*\z"
ACTIVE_CONTENT = r"\.(?:x?html?|shtml|svgz?|xml|xsl)\z"
GET = "/get.php"
HEADERS = {"X-Content-Type-Options": "$trivet_nosniff", "Content-Security-Policy": "$trivet_sandbox"}
"""For static files. nginx omits a header whose value is empty."""
GET_GUARD = r'if ($request_uri ~ "^[^?]*\.\.") { return 403; }'
"""``get.php`` strips ``..`` from the raw path, so it could read a different file than the one nginx checked."""


@dataclass(frozen=True)
class Protection:
    """The protection rules of one application.

    Attributes:
        public: Prefixes of URL paths that the project has exempted.
    """

    public: Sequence[str] = ()

    def lines(self, areas: Sequence[Area], home: str) -> list[str]:
        """Return the directives, which must precede the locations of the areas."""
        served = [area for area in areas if area.folder is not None]
        media = posixpath.join(home, MEDIA)
        denied = [f"{prefix}/" for name in PRIVATE_FOLDERS for prefix in _prefixes(served, f"{media}/{name}")]
        denied += [rf"{prefix}/.*\.xml" for prefix in _prefixes(served, f"{media}/theme_customization")]
        denied += [f"{re.escape(area.prefix)}/.*(?:{SCRIPTS_AND_DUMPS})" for area in served if area.built is not None]
        # get.php would read the file named by the rest of the path.
        denied.append(f"{re.escape(GET)}/")
        lines = ['set $trivet_nosniff "";', 'set $trivet_sandbox "";']
        if uploads := "|".join(dict.fromkeys(_prefixes(served, media))):
            lines.append(f"if ($uri ~ {self._pattern(f'(?:{uploads})/')}) {{ set $trivet_nosniff nosniff; }}")
            active = self._pattern(f"(?:{uploads})/.*{ACTIVE_CONTENT}")
            lines.append(f"if ($uri ~ {active}) {{ set $trivet_sandbox sandbox; }}")
        for pattern in dict.fromkeys(denied):
            lines += block(f"location ~ {self._pattern(pattern)}", ["return 403;"])
        return lines

    def _pattern(self, path: str) -> str:
        exempt = f"(?!{'|'.join(map(re.escape, self.public))})" if self.public else ""
        return quoted(f"(?s)^{exempt}(?i){path}")


def _prefixes(areas: Sequence[Area], folder: str) -> Iterator[str]:
    """Yield patterns for the URL prefixes under which a directory's files are served."""
    for area in areas:
        if f"{folder}/".startswith(f"{area.path}/"):
            yield re.escape(area.prefix + folder.removeprefix(area.path))
        elif area.path.startswith(f"{folder}/"):
            yield re.escape(area.prefix)
