# SPDX-License-Identifier: GPL-3.0-or-later
"""A MediaWiki API client with cookies."""

from __future__ import annotations

import json
import struct
import uuid
import zlib
from http.client import HTTPMessage
from typing import IO, Any
from urllib.error import HTTPError
from urllib.parse import quote, urlencode, urlsplit
from urllib.request import HTTPCookieProcessor, HTTPRedirectHandler, Request, build_opener

TIMEOUT = 60.0


class _NoRedirect(HTTPRedirectHandler):
    """Do not follow redirects: their host name is not in DNS."""

    def redirect_request(
        self, req: Request, fp: IO[bytes], code: int, msg: str, headers: HTTPMessage, newurl: str
    ) -> None:
        return None


class Wiki:
    """A client of the wiki named ``host``, at the gateway ``address``."""

    def __init__(self, address: str, host: str) -> None:
        self._base = f"http://{address}"
        self._host = host
        self._opener = build_opener(HTTPCookieProcessor(), _NoRedirect())

    def get(self, path: str) -> tuple[int, bytes]:
        """Return the status and body of a GET request. Of a full URL, only the path and query are used."""
        parts = urlsplit(path)
        return self._send(Request(self._base + parts.path + (f"?{parts.query}" if parts.query else "")))

    def page(self, title: str = "") -> str:
        """Return the HTML of an existing page; by default, of the main page."""
        status, body = self.get(f"/wiki/{quote(title.replace(' ', '_'))}" if title else "/")
        assert status == 200, (title, status)
        return body.decode()

    def ask(self, **given: str) -> dict[str, Any]:
        """Call the API, require success, and return the response."""
        body = urlencode({"format": "json", "formatversion": "2", **given}).encode()
        return self._api(body, "application/x-www-form-urlencoded")

    def log_in(self, name: str, password: str) -> None:
        response = self.ask(action="login", lgname=name, lgpassword=password, lgtoken=self.token("login"))
        assert response["login"]["result"] == "Success", response

    def name(self) -> str:
        """Return the user name, or the IP address if not logged in."""
        return str(self.ask(action="query", meta="userinfo")["query"]["userinfo"]["name"])

    def token(self, kind: str = "csrf") -> str:
        """Return the token that a write request must include."""
        return str(self.ask(action="query", meta="tokens", type=kind)["query"]["tokens"][f"{kind}token"])

    def edit(self, title: str, text: str) -> None:
        response = self.ask(action="edit", title=title, text=text, token=self.token())
        assert response["edit"]["result"] == "Success", response

    def text(self, title: str) -> str:
        """Return the wikitext of a page."""
        parameters = {"prop": "revisions", "rvprop": "content", "rvslots": "main"}
        result = self.ask(action="query", titles=title, **parameters)["query"]["pages"][0]
        return str(result["revisions"][0]["slots"]["main"]["content"])

    def members(self, category: str) -> list[str]:
        """Return the titles of the pages in a category."""
        result = self.ask(action="query", list="categorymembers", cmtitle=f"Category:{category}")
        return [page["title"] for page in result["query"]["categorymembers"]]

    def search(self, word: str) -> list[str]:
        """Return the titles of the pages that contain a word."""
        result = self.ask(action="query", list="search", srsearch=word, srwhat="text")
        return [page["title"] for page in result["query"]["search"]]

    def upload(self, name: str, content: bytes) -> None:
        """Upload a file, ignoring duplicate warnings."""
        given = {"action": "upload", "format": "json", "formatversion": "2", "filename": name}
        fields = {**given, "ignorewarnings": "1", "token": self.token()}
        boundary = uuid.uuid4().hex
        parts = [
            f'--{boundary}\r\nContent-Disposition: form-data; name="{key}"\r\n\r\n{fields[key]}\r\n' for key in fields
        ]
        head = f'--{boundary}\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n'
        body = "".join(parts).encode() + head.encode() + b"Content-Type: image/png\r\n\r\n" + content
        response = self._api(body + f"\r\n--{boundary}--\r\n".encode(), f"multipart/form-data; boundary={boundary}")
        assert response["upload"]["result"] == "Success", response

    def addresses(self, name: str, width: int) -> tuple[str, str]:
        """Return the URLs of a file and of its thumbnail."""
        parameters = {"prop": "imageinfo", "iiprop": "url", "iiurlwidth": str(width)}
        result = self.ask(action="query", titles=f"File:{name}", **parameters)["query"]["pages"][0]["imageinfo"][0]
        return str(result["url"]), str(result["thumburl"])

    def _api(self, body: bytes, kind: str) -> dict[str, Any]:
        status, answer = self._send(Request(f"{self._base}/api.php", body, {"Content-Type": kind}))
        assert status == 200, (status, answer[:500])
        response: dict[str, Any] = json.loads(answer)
        assert "error" not in response, response["error"]
        return response

    def _send(self, request: Request) -> tuple[int, bytes]:
        request.add_header("Host", self._host)
        try:
            with self._opener.open(request, timeout=TIMEOUT) as answer:
                return answer.status, answer.read()
        except HTTPError as answer:
            return answer.code, answer.read()


def picture(width: int, height: int) -> bytes:
    """Return a PNG with a horizontal gradient."""
    row = b"\0" + b"".join(bytes((index * 255 // width, 80, 160)) for index in range(width))
    header = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    chunks = ((b"IHDR", header), (b"IDAT", zlib.compress(row * height)), (b"IEND", b""))
    packed = (
        struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data)) for kind, data in chunks
    )
    return b"\x89PNG\r\n\x1a\n" + b"".join(packed)
