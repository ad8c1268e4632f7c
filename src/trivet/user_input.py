# SPDX-License-Identifier: GPL-3.0-or-later
"""What people hand over as text: typed, piped, copied from a page, saved by an editor. Standard library only."""

from __future__ import annotations

import codecs
import contextlib
import difflib
import ipaddress
import re
import string
import unicodedata
from collections.abc import Iterable
from typing import BinaryIO

from trivet.errors import InputError
from trivet.node.specs.gateway import HTTP_PORT, HTTPS_PORT

SPACES = dict.fromkeys("\u00a0\u202f", "a no-break space") | dict.fromkeys(
    "\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u205f\u3000", "a typographic space"
)
"""Characters that look as a space does, and are none to a shell or a parser."""
UNSEEN = {
    "\u00ad": "a soft hyphen",
    "\u200b": "a zero-width space",
    "\u200e": "a mark of direction",
    "\u200f": "a mark of direction",
    "\u2060": "a word joiner",
    "\ufeff": "a byte order mark",
}
"""Characters that nobody sees. Joiners are not among them: some scripts need them."""
QUOTES = "“”„‟‘’‚‛"
"""Quotes that word processors and web pages put in the place of ``"`` and ``'``."""
BYTE_ORDER_MARK = "\ufeff"
_UTF_16 = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_SHELL = re.compile(r"\\.|'[^']*'|\"(?:\\.|[^\"\\])*\"|(?:(?<=\s)|^)#[^\n]*", re.DOTALL | re.MULTILINE)
_DOCUMENT = re.compile(r"(?<!<)<<-?\s*[\"'\\]?(?P<end>[A-Za-z_]\w*)")
_HOST = re.compile(
    r"(?=.{1,253}\Z)[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?(?:\.[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?)*"
)
_UNITS = {
    name: seconds
    for names, seconds in (
        ("s sec secs second seconds", 1),
        ("m min mins minute minutes", 60),
        ("h hr hrs hour hours", 3600),
        ("d day days", 86400),
        ("w week weeks", 7 * 86400),
    )
    for name in names.split()
}
VARIABLE_NAME = r"(?:build:)?(?:env:|php:)?[A-Za-z_][A-Za-z0-9_.-]{0,254}"
PROCESS_VARIABLE_NAME = r"[A-Za-z_][A-Za-z0-9_]*"
"""What follows ``env:``."""
LARGEST_MIB = 4
"""Of a file or a value. What people bring fits into a hundredth of it."""
LARGEST_BYTES = LARGEST_MIB * 2**20


class NoTextError(ValueError):
    """Bytes that are no UTF-8.

    Attributes:
        line: of the first one, from 1.
        what: a sentence with the byte and its place in the line.
    """

    def __init__(self, content: bytes, start: int) -> None:
        before = content[:start]
        self.line = before.count(b"\n") + 1
        character = len(before[before.rfind(b"\n") + 1 :].decode("utf-8", "replace")) + 1
        self.what = f"column {character}: byte 0x{content[start]:02X} is not UTF-8; save the file as UTF-8"
        super().__init__(f"line {self.line}, {self.what}")


def decoded(content: bytes) -> str:
    """The text of a file in UTF-8, without a byte order mark.

    Raises:
        NoTextError: it is in another encoding.
    """
    try:
        return content.decode("utf-8").lstrip(BYTE_ORDER_MARK)
    except UnicodeDecodeError as problem:
        raise NoTextError(content, problem.start) from problem


def too_large(size: int) -> str:
    """What is wrong with a file of so many bytes; empty when nothing is."""
    return f"has {size / 2**20:.1f} MiB; a file has {LARGEST_MIB} at most" if size > LARGEST_BYTES else ""


def value_of(content: bytes) -> str:
    """The one value that a file or a pipe has, without what editors and shells add to it.

    Also UTF-16 with its mark is read, as PowerShell's ``>`` writes it.

    Raises:
        NoTextError: it is in another encoding.
    """
    if content.startswith(_UTF_16):
        # What is broken in it is told as what it is not: UTF-8.
        with contextlib.suppress(UnicodeDecodeError):
            content = content.decode("utf-16").encode()
    return decoded(content).rstrip("\r\n")


def called(character: str) -> str:
    """A character that cannot be seen, or is easily mistaken, in words."""
    name = SPACES.get(character) or UNSEEN.get(character) or f"the character {character}"
    return f"{name} (U+{ord(character):04X})"


def unseen(text: str) -> str | None:
    """The first character that nobody sees or that only looks as a space does; None when there is none."""
    return next((character for character in text if character in SPACES or character in UNSEEN), None)


def misread(command: str) -> tuple[int, str] | None:
    """Where a shell takes a character for a letter that was meant as a blank or a quote; None when nowhere.

    What stands in quotes, a comment or a here-document is for people to read, and so is what ``echo`` prints.

    Returns:
        The index of the character, and the character.
    """
    if command.isascii():
        return None
    bare = _SHELL.sub(lambda match: " " * len(match[0]), _without_documents(command))
    for index, character in enumerate(bare):
        if character in SPACES or character in UNSEEN:
            return index, character
        if character in QUOTES:
            row = bare[bare.rfind("\n", 0, index) + 1 : index]
            if not re.search(r"\b(?:echo|printf)\b", row) and not _apostrophe(bare, index):
                return index, character
    return None


def _without_documents(command: str) -> str:
    """The command with blanks in the place of its here-documents."""
    rows: list[str] = []
    end = ""
    for row in command.split("\n"):
        if end:
            rows.append(" " * len(row))
            end = "" if row.strip() == end else end
            continue
        rows.append(row)
        if (match := _DOCUMENT.search(row)) is not None:
            end = match["end"]
    return "\n".join(rows)


def _apostrophe(text: str, index: int) -> bool:
    return text[index - 1 : index].isalpha() and text[index + 1 : index + 2].isalpha()


def host(name: str) -> str:
    """A host name as browsers ask for it: in lower case, and with ``xn--`` where it has other letters than English.

    Invisible characters and a final dot are dropped. Letters such as ``ß`` stay themselves, as in browsers (UTS 46)
    and unlike in Python's codec ``idna``.
    """
    name = "".join(character for character in name if character not in UNSEEN).removesuffix(".")
    if name.isascii():
        return name.lower()
    labels = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", name).lower()).replace("。", ".").split(".")
    return ".".join(label if label.isascii() else f"xn--{label.encode('punycode').decode('ascii')}" for label in labels)


def host_of(text: str) -> str:
    """A host name, typed alone or pasted as a URL without a path. Any other URL fails :func:`is_host`."""
    url = re.fullmatch(r"(?i)(?:(?P<scheme>https?)://)?(?P<name>[^/]+)/?", trimmed(text))
    if url is None:
        return host(text)
    port = HTTP_PORT if (url["scheme"] or "").lower() == "http" else HTTPS_PORT
    return host(url["name"].removesuffix(f":{port.default}"))


def trimmed(text: str) -> str:
    """A pasted word, without the spaces, invisible characters and quotes around it."""
    text = text.strip("".join((*SPACES, *UNSEEN, string.whitespace)))
    is_quoted = len(text) > 1 and (text[0] == text[-1] in "'\"`" or (text[0] in QUOTES and text[-1] in QUOTES))
    return text[1:-1].strip() if is_quoted else text


def secret_line(stream: BinaryIO) -> str:
    """The next line of standard input, as a secret.

    Raises:
        InputError: It is not text.
    """
    line = stream.readline(LARGEST_BYTES)
    if line.startswith(codecs.BOM_UTF16_LE) and len(line) % 2:
        line += stream.read(1)
    try:
        return value_of(line)
    except NoTextError as error:
        raise InputError(f"standard input, {error}") from error


def is_host(name: str) -> bool:
    """Whether a name, as :func:`host` gives it, can be one of DNS."""
    return _HOST.fullmatch(name) is not None


def near(word: str, known: Iterable[str]) -> str:
    """``; did you mean `x`?`` when a known word is near, else nothing."""
    names = list(known)
    same = [name for name in names if name.lower() == word.strip().lower()]
    close = same or difflib.get_close_matches(word, names, n=1, cutoff=0.7)
    return f"; did you mean `{close[0]}`?" if close else ""


def is_ipv4(text: str) -> bool:
    """Whether a text is an IPv4 address, and nothing beside."""
    try:
        ipaddress.IPv4Address(text)
    except ValueError:
        return False
    return True


def duration(text: str) -> float:
    """The seconds of a duration such as ``90s``, ``30min``, ``1h30m`` or ``1w``.

    Raises:
        InputError: It is not a valid duration.
    """
    compact = "".join(text.lower().split())
    parts = re.findall(r"(\d{1,9})([a-z]+)", compact, re.ASCII)
    is_valid = "".join(number + unit for number, unit in parts) == compact and all(unit in _UNITS for _, unit in parts)
    if not is_valid or not (seconds := sum(int(number) * _UNITS[unit] for number, unit in parts)):
        raise InputError(f"{text!r} is not a valid duration: give a number with s, m, h, d or w, such as 15m or 1h30m")
    return float(seconds)
