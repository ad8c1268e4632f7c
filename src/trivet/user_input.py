# SPDX-License-Identifier: GPL-3.0-or-later
"""Normalize and validate text that users type, pipe, paste or save in an editor. Uses only the standard library."""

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
"""Characters that look like a space, but are not one to a shell or a parser."""
INVISIBLE_CHARACTERS = {
    "\u00ad": "a soft hyphen",
    "\u200b": "a zero-width space",
    "\u200e": "a direction mark",
    "\u200f": "a direction mark",
    "\u2060": "a word joiner",
    "\ufeff": "a byte order mark",
}
"""Invisible characters. Joiners are excluded, because some writing systems need them."""
QUOTES = "“”„‟‘’‚‛"
"""Typographic quotes, which word processors and web pages substitute for ``"`` and ``'``."""
BYTE_ORDER_MARK = "\ufeff"
_UTF_16 = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_SHELL = re.compile(r"\\.|'[^']*'|\"(?:\\.|[^\"\\])*\"|(?:(?<=\s)|^)#[^\n]*", re.DOTALL | re.MULTILINE)
_HEREDOC = re.compile(r"(?<!<)<<-?\s*[\"'\\]?(?P<end>[A-Za-z_]\w*)")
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
MAX_INPUT_MIB = 4
"""The size limit for a file or a value: about a hundred times what real input needs."""
MAX_INPUT_BYTES = MAX_INPUT_MIB * 2**20


class NotUtf8Error(ValueError):
    """The input is not valid UTF-8.

    Attributes:
        line: The 1-based line of the first invalid byte.
        what: A message with that byte and its column.
    """

    def __init__(self, content: bytes, start: int) -> None:
        before = content[:start]
        self.line = before.count(b"\n") + 1
        character = len(before[before.rfind(b"\n") + 1 :].decode("utf-8", "replace")) + 1
        self.what = f"column {character}: byte 0x{content[start]:02X} is not UTF-8; save the file as UTF-8"
        super().__init__(f"line {self.line}, {self.what}")


def decode_utf8(content: bytes) -> str:
    """Decode UTF-8 and strip a byte order mark. Raise NotUtf8Error for any other encoding."""
    try:
        return content.decode("utf-8").lstrip(BYTE_ORDER_MARK)
    except UnicodeDecodeError as problem:
        raise NotUtf8Error(content, problem.start) from problem


def size_limit_error(size: int) -> str:
    """Return an error message if a file of ``size`` bytes exceeds the limit, else ""."""
    return f"is {size / 2**20:.1f} MiB; the limit is {MAX_INPUT_MIB} MiB" if size > MAX_INPUT_BYTES else ""


def decode_value(content: bytes) -> str:
    """Decode a single value from a file or a pipe, stripping the byte order mark and trailing newlines.

    UTF-16 with a byte order mark, which PowerShell's ``>`` writes, is also accepted.
    """
    if content.startswith(_UTF_16):
        # Invalid UTF-16 is reported below, as invalid UTF-8.
        with contextlib.suppress(UnicodeDecodeError):
            content = content.decode("utf-16").encode()
    return decode_utf8(content).rstrip("\r\n")


def describe_character(character: str) -> str:
    """Describe an invisible or confusable character by its name and code point."""
    name = SPACES.get(character) or INVISIBLE_CHARACTERS.get(character) or f"the character {character}"
    return f"{name} (U+{ord(character):04X})"


def find_invisible(text: str) -> str | None:
    """Return the first invisible character or non-standard space, or None."""
    return next((character for character in text if character in SPACES or character in INVISIBLE_CHARACTERS), None)


def find_confusable(command: str) -> tuple[int, str] | None:
    """Find a character that looks like a space or a quote, but that a shell treats as part of a word.

    Quoted strings, comments and here-documents are ignored, and so are typographic quotes after ``echo``.

    Returns:
        The index and the character, or None.
    """
    if command.isascii():
        return None
    unquoted = _SHELL.sub(lambda match: " " * len(match[0]), _blank_heredocs(command))
    for index, character in enumerate(unquoted):
        if character in SPACES or character in INVISIBLE_CHARACTERS:
            return index, character
        if character in QUOTES:
            line_start = unquoted[unquoted.rfind("\n", 0, index) + 1 : index]
            if not re.search(r"\b(?:echo|printf)\b", line_start) and not _is_apostrophe(unquoted, index):
                return index, character
    return None


def _blank_heredocs(command: str) -> str:
    """Replace the contents of here-documents with spaces."""
    lines: list[str] = []
    delimiter = ""
    for line in command.split("\n"):
        if delimiter:
            lines.append(" " * len(line))
            delimiter = "" if line.strip() == delimiter else delimiter
            continue
        lines.append(line)
        if (match := _HEREDOC.search(line)) is not None:
            delimiter = match["end"]
    return "\n".join(lines)


def _is_apostrophe(text: str, index: int) -> bool:
    return text[index - 1 : index].isalpha() and text[index + 1 : index + 2].isalpha()


def host(name: str) -> str:
    """Normalize a host name as browsers do: lower case, with non-ASCII labels in Punycode (``xn--``).

    Invisible characters and a trailing dot are dropped. Letters such as ``ß`` are preserved, as in browsers (UTS 46)
    and unlike in Python's ``idna`` codec.
    """
    name = "".join(character for character in name if character not in INVISIBLE_CHARACTERS).removesuffix(".")
    if name.isascii():
        return name.lower()
    labels = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", name).lower()).replace("。", ".").split(".")
    return ".".join(label if label.isascii() else f"xn--{label.encode('punycode').decode('ascii')}" for label in labels)


def parse_host(text: str) -> str:
    """Normalize a host name, which may be given as a URL without a path. Any other URL fails :func:`is_host`."""
    url = re.fullmatch(r"(?i)(?:(?P<scheme>https?)://)?(?P<name>[^/]+)/?", trim_pasted(text))
    if url is None:
        return host(text)
    port = HTTP_PORT if (url["scheme"] or "").lower() == "http" else HTTPS_PORT
    return host(url["name"].removesuffix(f":{port.default}"))


def trim_pasted(text: str) -> str:
    """Strip whitespace, invisible characters and enclosing quotes from a pasted value."""
    text = text.strip("".join((*SPACES, *INVISIBLE_CHARACTERS, string.whitespace)))
    is_quoted = len(text) > 1 and (text[0] == text[-1] in "'\"`" or (text[0] in QUOTES and text[-1] in QUOTES))
    return text[1:-1].strip() if is_quoted else text


def read_secret_line(stream: BinaryIO) -> str:
    """Read a secret from the next line of standard input. Raise an InputError if it is not text."""
    line = stream.readline(MAX_INPUT_BYTES)
    if line.startswith(codecs.BOM_UTF16_LE) and len(line) % 2:
        line += stream.read(1)
    try:
        return decode_value(line)
    except NotUtf8Error as error:
        raise InputError(f"standard input, {error}") from error


def is_host(name: str) -> bool:
    """Return whether a name normalized by :func:`host` is a valid DNS name."""
    return _HOST.fullmatch(name) is not None


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return the suffix ``; did you mean `x`?`` if a known word is similar, else ""."""
    names = list(known)
    same = [name for name in names if name.lower() == word.strip().lower()]
    close = same or difflib.get_close_matches(word, names, n=1, cutoff=0.7)
    return f"; did you mean `{close[0]}`?" if close else ""


def is_ipv4(text: str) -> bool:
    try:
        ipaddress.IPv4Address(text)
    except ValueError:
        return False
    return True


def parse_duration(text: str) -> float:
    """Parse a duration such as ``90s``, ``30min``, ``1h30m`` or ``1w`` into seconds."""
    compact = "".join(text.lower().split())
    parts = re.findall(r"(\d{1,9})([a-z]+)", compact, re.ASCII)
    is_valid = "".join(number + unit for number, unit in parts) == compact and all(unit in _UNITS for _, unit in parts)
    if not is_valid or not (seconds := sum(int(number) * _UNITS[unit] for number, unit in parts)):
        raise InputError(f"{text!r} is not a valid duration: give a number with s, m, h, d or w, such as 15m or 1h30m")
    return float(seconds)
