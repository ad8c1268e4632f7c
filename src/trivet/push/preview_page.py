# SPDX-License-Identifier: GPL-3.0-or-later
"""The page that a commit status links to: a preview's state, the address of its shop, and its log."""

from __future__ import annotations

import hmac
import re
from html import escape

from trivet.errors import InputError
from trivet.push.preview_store import DEACTIVATED, DEPLOYING, QUEUED, Preview, PreviewStore
from trivet.text import escape_controls

MAX_LOG_BYTES = 2**20
_PATH = re.compile(r"([0-9]{1,18})/([0-9a-f]{32})")


def page_path(preview: Preview) -> str:
    """Return the page's path below the project's webhook."""
    return f"{preview.number}/{preview.key}"


def render_page(store: PreviewStore, path: str) -> str | None:
    """Return the HTML for a :func:`page_path`, or None if no preview has it."""
    if (match := _PATH.fullmatch(path)) is None:
        return None
    try:
        preview = store.find(int(match[1]))
    except InputError:
        return None
    if preview is None or not hmac.compare_digest(preview.key, match[2]):
        return None
    refresh = '<meta http-equiv="refresh" content="10">' if preview.state in (QUEUED, DEPLOYING) else ""
    url = "" if preview.state == DEACTIVATED else escape(preview.url)
    shop = f'<p>Shop: <a href="{url}">{url}</a></p>' if url else ""
    log = escape(escape_controls(store.read_log(preview.number, MAX_LOG_BYTES)))
    return (
        f'<!DOCTYPE html>\n<html lang="en"><meta charset="utf-8">{refresh}<title>{preview.name}</title>\n'
        f"<h1>{preview.name}</h1><p>Commit {escape(preview.commit[:7])}: {escape(preview.message)}</p>{shop}\n"
        f"<pre>{log}</pre></html>"
    )
