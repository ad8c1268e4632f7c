# SPDX-License-Identifier: GPL-3.0-or-later
"""Serve the console backend on a Unix socket."""

from __future__ import annotations

import json
import logging
import shutil
import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from pathlib import Path

from trivet.console_backend import cluster_reader
from trivet.console_backend.config import Site
from trivet.console_backend.handlers import ConsoleBackend, checked_call
from trivet.console_backend.watch import Watches
from trivet.console_backend.wire import MAX_REQUEST_BYTES, Data, Refused
from trivet.errors import InputError, TrivetError


@contextmanager
def serving(
    site: Site, socket: Path, group: str = "", opened: cluster_reader.ReaderFactory = cluster_reader.open_cluster
) -> Iterator[None]:
    """Serve requests until the context exits. Only this user and ``group`` may connect."""
    watches = Watches(opened)
    socket.unlink(missing_ok=True)
    with _Server(str(socket), _RequestHandler) as server:
        server.backend = ConsoleBackend(site, watches)
        if group:
            shutil.chown(socket, group=group)
        socket.chmod(0o660 if group else 0o600)
        for project in site.settings().projects.values():
            for label in project.branches.values():
                watches.get(site.inventory or label)
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
            watches.close()


class _Server(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True
    request_queue_size = 1024
    backend: ConsoleBackend


class _RequestHandler(socketserver.StreamRequestHandler):
    server: _Server
    timeout = 30.0

    def handle(self) -> None:
        with suppress(OSError):
            self.wfile.write(json.dumps(self._respond(self.rfile.readline(MAX_REQUEST_BYTES))).encode() + b"\n")

    def _respond(self, line: bytes) -> Data:
        try:
            return {"answer": checked_call(self.server.backend.handle, _parse_request(line))}
        except Refused as error:
            refused = error
        except TrivetError as error:
            refused = Refused(HTTPStatus.BAD_REQUEST, error.message, error.next_command)
        except Exception:
            logging.exception("console backend request failed")
            refused = Refused(
                HTTPStatus.INTERNAL_SERVER_ERROR,
                "internal error in the console backend",
                "see its log: journalctl --unit trivet-desk",
            )
        return {"refused": {"status": refused.status, **refused.to_dict()}}


def _parse_request(line: bytes) -> Data:
    try:
        return dict(json.loads(line))
    except (ValueError, TypeError, RecursionError) as error:
        raise InputError("the request is not a valid JSON object") from error
