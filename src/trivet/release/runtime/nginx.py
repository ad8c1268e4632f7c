# SPDX-License-Identifier: GPL-3.0-or-later
"""Render ``web.locations`` as nginx directives.

nginx runs outside the release's mount namespace, so it reads files by their host paths and passes the namespace paths
to PHP. The generated configuration follows these rules:

- Each area is a regex location, longest prefix first. ``$trivet_file`` is the path after the prefix; ``root`` with
  ``try_files $trivet_file`` replaces ``alias``, which does not work with ``try_files``.
- Each rule is a regex location nested in its area and matched against the whole path.
- PHP requests have their own locations, so they do not get the headers for static files.
- ``if`` is used only with ``rewrite`` and ``return``; otherwise nginx applies an unexpected configuration.
"""

from __future__ import annotations

import re
from functools import cache, partial

from trivet.node.specs.web import HEADER_BUFFER_KIB
from trivet.release.project.application import Application
from trivet.release.runtime import private
from trivet.release.runtime.directives import block, literal, quoted, regex_location
from trivet.release.runtime.locations import Area, LocationSettings, build_areas, find_area
from trivet.release.runtime.paths import ReleasePaths

HIDDEN = r"/\.(?!well-known(?:/|\z))"
"""Dotfiles are never served or executed, regardless of any rule."""
PARAMETERS = (
    ("QUERY_STRING", "$args"),
    ("REQUEST_METHOD", "$request_method"),
    ("CONTENT_TYPE", "$content_type"),
    ("CONTENT_LENGTH", "$content_length"),
    ("SCRIPT_NAME", "$trivet_script_name"),
    ("SCRIPT_FILENAME", "$trivet_script_file"),
    ("PATH_INFO", "$trivet_path_info"),
    ("REQUEST_URI", "$request_uri"),
    ("DOCUMENT_URI", "$trivet_script_name$trivet_path_info"),
    ("DOCUMENT_ROOT", "$trivet_document_root"),
    ("SERVER_PROTOCOL", "$server_protocol"),
    ("REQUEST_SCHEME", "$trivet_scheme"),
    ("GATEWAY_INTERFACE", "CGI/1.1"),
    ("SERVER_SOFTWARE", "nginx/$nginx_version"),
    ("REMOTE_ADDR", "$remote_addr"),
    ("REMOTE_PORT", "$remote_port"),
    ("SERVER_ADDR", "$server_addr"),
    ("SERVER_NAME", "$host"),
    ("SERVER_PORT", "$trivet_port"),
    ("HTTPS", "$trivet_https if_not_empty"),
    ("REDIRECT_STATUS", "200"),
    # A client's `Proxy` header would otherwise set the proxy for PHP's outgoing requests (httpoxy).
    ("HTTP_PROXY", '""'),
)


def render_server(application: Application, paths: ReleasePaths, protection: private.Protection | None = None) -> str:
    """Return an application's directives for a ``server`` block. Pass ``protection`` for Magento.

    The ``http`` block must define ``$trivet_https`` (``on`` or empty). ``fastcgi_read_timeout``,
    ``fastcgi_send_timeout`` and ``client_max_body_size`` are inherited.

    Raises:
        InputError: A root is outside the application, or a value cannot be expressed in nginx syntax.
    """
    return "\n".join([*_Server(application, paths, protection).lines(), ""])


class _Server:
    def __init__(self, application: Application, paths: ReleasePaths, protection: private.Protection | None) -> None:
        self._protection = protection
        self._php = application.runtime == "php"
        self._home = paths.home
        self._socket = paths.socket
        self._areas = build_areas(application, paths)
        self._target = cache(partial(find_area, self._areas))
        self._named: dict[tuple[str, ...], str] = {}

    def lines(self) -> list[str]:
        settings = [line for area in self._areas for line in ["", *self._area(area)]]
        named = [line for body, name in self._named.items() for line in ["", *block(f"location {name}", body)]]
        return [
            *(self._fastcgi() if self._php else self._http()),
            "",
            *regex_location(HIDDEN, ["return 404;"]),
            *(self._protection.lines(self._areas, self._home) if self._protection else []),
            *settings,
            # Paths that match no location.
            "",
            *block("location /", ["return 404;"]),
            *named,
        ]

    def _fastcgi(self) -> list[str]:
        status = [
            "if ($server_addr != 127.0.0.1) { return 404; }",
            "access_log off;",
            *_set_script_variables(self._home, "$uri", "$uri", ""),
            f"fastcgi_pass unix:{self._socket};",
        ]
        return [
            "set $trivet_scheme http;",
            "set $trivet_port 80;",
            "if ($trivet_https) { set $trivet_scheme https; }",
            "if ($trivet_https) { set $trivet_port 443; }",
            *(f"fastcgi_param {name} {value};" for name, value in PARAMETERS),
            "fastcgi_buffers 16 16k;",
            f"fastcgi_buffer_size {HEADER_BUFFER_KIB.default}k;",
            "fastcgi_connect_timeout 5s;",
            "# Which request may be tried again is for HAProxy to say.",
            "fastcgi_next_upstream off;",
            "",
            "# For collectors on the node itself: asked at the local address only, which no proxy uses.",
            *block("location = /fpm-status", status),
            *block("location = /fpm-ping", status),
        ]

    def _http(self) -> list[str]:
        return [
            "proxy_http_version 1.1;",
            "proxy_set_header Host $http_host;",
            'proxy_set_header Connection "";',
            "proxy_buffers 16 16k;",
            f"proxy_buffer_size {HEADER_BUFFER_KIB.default}k;",
            "proxy_connect_timeout 5s;",
            "proxy_next_upstream off;",
        ]

    def _area(self, area: Area) -> list[str]:
        file = "(?:/.*)?" if area.itself else "/.*"
        pattern = rf"(?s)^{re.escape(area.prefix)}(?<trivet_file>{file})\z"
        # A location without a root has no static files.
        body = self._fallback if area.folder is None else self._handlers
        rules = [line for rule in area.rules for line in regex_location(rule.pattern.text, body(area, rule.answers))]
        if area.folder is None:
            return regex_location(pattern, [*rules, *regex_location("^", body(area, area.answers))])
        lines = [
            f"root {literal(area.folder)};",
            # Do not follow the application's symlinks to files of other owners.
            f"disable_symlinks if_not_owner from={literal(area.folder)};",
            *rules,
            *body(area, area.answers),
        ]
        return regex_location(pattern, lines)

    def _handlers(self, area: Area, settings: LocationSettings) -> list[str]:
        """Return the nested locations for scripts, directories and files, in that order."""
        lines = _size_limit(settings)
        if settings.scripts and self._php:
            name = (
                rf"(?s)^(?<trivet_script>{re.escape(area.prefix)}(?<trivet_file>/.*?[^/]\.php))(?<trivet_info>/.*)?\z"
            )
            lines += regex_location(name, self._script(area, settings))
        if settings.index:
            lines += regex_location(r"/\z", self._directory(area, settings))
        return [*lines, *regex_location("^", self._file(area, settings))]

    def _script(self, area: Area, settings: LocationSettings) -> list[str]:
        return [
            f"try_files $trivet_file {self._try_files_fallback(area, settings)};",
            *self._pass_to_php(
                area.document_root, "$trivet_script", f"{area.path}$trivet_file", "$trivet_info", settings
            ),
        ]

    def _directory(self, area: Area, settings: LocationSettings) -> list[str]:
        """Rewrite a directory request to the first index file that exists."""
        tests = [
            f"if (-f {quoted(f'{area.folder}${{trivet_file}}{_escape(name)}')}) "
            f'{{ rewrite "(?s)^(.*)\\\\z" {quoted(f"$1{_escape(name)}")} last; }}'
            for name in settings.index
        ]
        return [*tests, *self._fallback(area, settings)]

    def _file(self, area: Area, settings: LocationSettings) -> list[str]:
        # Redirect a directory with an index file to its URL with a trailing slash, so that relative links work.
        lines = [
            f"if (-f {quoted(f'{area.folder}${{trivet_file}}/{_escape(name)}')}) "
            '{ rewrite "(?s)^(.*)\\\\z" "$1/" permanent; }'
            for name in settings.index
        ]
        if lines:
            lines.insert(0, "absolute_redirect off;")
        if not settings.allow:
            return [*lines, *self._fallback(area, settings)]
        jump = self._try_files_fallback(area, settings)
        if area.built is not None:
            # ece-tools symlinks the files that the build saved for a mount; those links resolve only in the namespace.
            body = [f"root {literal(area.built)};", *self._static(settings), f"try_files $trivet_file {jump};"]
            jump = self._named_location(body)
        return [*lines, *self._static(settings), f"try_files $trivet_file {jump};"]

    def _static(self, settings: LocationSettings) -> list[str]:
        headers = [f"add_header {literal(name)} {literal(value)};" for name, value in settings.headers.items()]
        if self._protection:
            # Browsers apply every Content-Security-Policy header, but only the first X-Content-Type-Options.
            custom = {name.lower() for name in settings.headers} - {"content-security-policy"}
            headers += [
                f"add_header {name} {value};" for name, value in private.HEADERS.items() if name.lower() not in custom
            ]
        return [f"expires {settings.expires};", *headers, "gzip_static on;"]

    def _try_files_fallback(self, area: Area, settings: LocationSettings) -> str:
        """Return the last argument of ``try_files``."""
        if settings.passthru is False:
            return "=404"
        return self._named_location(self._fallback(area, settings))

    def _named_location(self, body: list[str]) -> str:
        return self._named.setdefault(tuple(body), f"@trivet-{len(self._named) + 1}")

    def _fallback(self, area: Area, settings: LocationSettings) -> list[str]:
        """Return the directives that handle a missing or denied file."""
        passthru = settings.passthru
        if passthru is False:
            return ["return 404;" if settings.allow else "return 403;"]
        if not self._php:
            return self._proxied(passthru, settings)
        path = f"{area.prefix}/index.php" if passthru is True else str(passthru)
        if "$" in path or "?" in path or not path.endswith(".php"):
            return [f"rewrite ^ {quoted(path)} last;"]
        script_area = self._target(path) or area
        return self._pass_to_php(
            script_area.document_root, path, script_area.path + path.removeprefix(script_area.prefix), "", settings
        )

    def _pass_to_php(self, root: str, name: str, file: str, info: str, settings: LocationSettings) -> list[str]:
        return [
            *([private.GET_GUARD] if self._protection and name.endswith(private.GET) else []),
            *_set_script_variables(root, name, file, info),
            *_size_limit(settings),
            *_buffering("fastcgi", settings),
            f"fastcgi_pass unix:{self._socket};",
        ]

    def _proxied(self, passthru: str | bool, settings: LocationSettings) -> list[str]:
        rewritten = [f"rewrite ^ {quoted(passthru)} break;"] if isinstance(passthru, str) else []
        return [*rewritten, *_buffering("proxy", settings), f"proxy_pass http://unix:{self._socket}:;"]


def _set_script_variables(root: str, name: str, file: str, info: str) -> list[str]:
    """Set the per-script variables that the shared FastCGI parameters refer to."""
    return [
        f"set $trivet_document_root {quoted(root)};",
        f"set $trivet_script_name {quoted(name)};",
        f"set $trivet_script_file {quoted(file)};",
        f"set $trivet_path_info {quoted(info)};",
    ]


def _size_limit(settings: LocationSettings) -> list[str]:
    return [f"client_max_body_size {settings.largest_request};"] if settings.largest_request else []


def _buffering(kind: str, settings: LocationSettings) -> list[str]:
    if settings.buffered is None:
        return []
    return [f"{kind}_request_buffering {'on' if settings.buffered else 'off'};"]


def _escape(name: str) -> str:
    """Escape an index file name, without adding quotes."""
    return literal(name)[1:-1]
