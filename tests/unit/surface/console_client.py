# SPDX-License-Identifier: GPL-3.0-or-later
"""Record the REST API of a console that runs in this process."""

from __future__ import annotations

import contextlib
import http.client
import json
import re
import signal
import socket
import sys
import threading
import time
import traceback
from urllib.parse import urlencode


class Console:
    """A client of a console. It signs in with a link and creates a token, as a user does."""

    def __init__(self, trivet, port, link, project):
        self._trivet, self._port = trivet, port
        self._address, _, code = link.strip().partition("/sign-in?code=")
        self._headers = {"Host": self._address.partition("//")[2], "Origin": self._address}
        self._headers["Cookie"] = self.send("POST", "/sign-in", {"code": code}).headers["Set-Cookie"].partition(";")[0]
        page = self.send("POST", "/people", {"name": "ci", "project": project, "role": "operator", "days": "1"}).read()
        del self._headers["Cookie"]
        self("GET /environments", f"{project}, without a token")
        self._headers["Authorization"] = "Bearer " + re.search(r"trivet_[\w-]{30,}", page.decode())[0]

    def document(self):
        return json.load(self.send("GET", "/api/v1/openapi.json"))

    def send(self, method, path, form=None):
        connection = http.client.HTTPConnection("127.0.0.1", self._port, timeout=120)
        connection.request(method, path, form and urlencode(form), self._headers)
        return connection.getresponse()

    def __call__(self, line, case="", form=None, **values):
        """Send and record a request to the REST API."""
        method, path = line.format(**values).split()
        response = self.send(method, f"/api/v1{path}", form)
        text, media = response.read().decode(), response.headers["Content-Type"].partition(";")[0]
        body = json.loads(text) if media == "application/json" else None
        events = [{"event": name} for name in re.findall(r"(?m)^event: (.*)", text)]
        self._trivet.add("rest", line + f" ({case})" * bool(case), [body, *events], code=f"{response.status} {media}")
        return body


def wait_for(condition):
    """Return the first true result, or the last one."""
    deadline = time.perf_counter() + 120
    while not (result := condition()) and time.perf_counter() < deadline:
        time.sleep(0.05)
    return result


def free_port():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        return unused.getsockname()[1]


@contextlib.contextmanager
def client(requests):
    """Send requests while a command serves in the main thread, and then end that command."""

    def send():
        try:
            requests()
        except Exception:
            traceback.print_exc(file=sys.__stderr__)  # The comparison reports the requests that are missing.
        finally:
            if not ended.is_set():
                signal.pthread_kill(threading.main_thread().ident, signal.SIGTERM)

    ended = threading.Event()
    threading.Thread(target=send, daemon=True).start()
    yield
    ended.set()


def add_operation(trivet, name, operation):
    """Record the inputs and statuses of an operation in the OpenAPI document."""
    body = operation.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema", {})
    inputs = {item["name"]: item["schema"] for item in operation["parameters"]} | body.get("properties", {})
    accepted = {key: dict.fromkeys([schema["type"], *schema.get("enum", ())]) for key, schema in inputs.items()}
    required = [*(item["name"] for item in operation["parameters"] if item["required"]), *body.get("required", ())]
    trivet.add(
        "rest route", name, [{"input": accepted, "status": dict.fromkeys(operation["responses"])}], needs=required
    )
