# SPDX-License-Identifier: GPL-3.0-or-later
"""Entry point of ``trivet``: loads the requested command and reports errors."""

from __future__ import annotations

import gc
import importlib
import os
import sys
import tempfile
import time
import traceback
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from types import ModuleType
from typing import Annotated

import typer

from trivet.cli.commands import COMMANDS, add, add_summary, all_commands
from trivet.cli.output import Terminal
from trivet.cli.parsing import PlainGroup
from trivet.errors import TrivetError
from trivet.paths import ensure_directory, state_directory
from trivet.version import trivet_version

UNEXPECTED = 3
BROKEN_PIPE = 141
"""The exit code that shells report for SIGPIPE."""
PROGRAM_PACKAGES = {"git": "git", "ssh": "openssh-client", "ssh-keygen": "openssh-client"}
"""The Debian packages of the programs that the controller requires."""
UNUSED_BY_HELP = {"rich.markdown": "Markdown", "rich.traceback": "Traceback"}
"""Classes that Typer's help formatter imports, by module. Trivet uses neither, and they take a third of the time."""

HELP = (
    "Run Magento on three redundant machines, without downtime.\n\n"
    "ENV is an inventory directory, here or in inventories/, or the name of a lab. It defaults to $TRIVET_ENV.\n\n"
    "First steps on your own machines: trivet init shop; trivet doctor shop; trivet converge shop\n\n"
    "At a provider: trivet init shop --provider hetzner\n\n"
    "In local containers: trivet lab up; trivet converge lab; trivet status lab"
)


def _print_version(requested: bool) -> None:
    if requested:
        typer.echo(f"trivet {trivet_version()}")
        raise typer.Exit


def options(
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Declare the global options."""


def create_app(argv: Sequence[str] | None = None) -> typer.Typer:
    """Build the Typer app with only the commands that the arguments need, or with all of them for None."""
    app = typer.Typer(
        cls=PlainGroup,
        callback=options,
        no_args_is_help=True,
        pretty_exceptions_enable=False,
        context_settings={"help_option_names": ["-h", "--help"]},
        help=HELP,
    )
    if argv is not None and set(argv) <= {"-h", "--help", "--version"}:
        for name in COMMANDS:
            add_summary(app, name)
    elif argv and argv[0] in all_commands():
        add(app, *argv[:2])
    else:
        for name in all_commands():
            add(app, name)
    return app


def __getattr__(name: str) -> typer.Typer:
    """Provide ``app``, with all commands, for the manual and the tests."""
    if name != "app":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return create_app()


@contextmanager
def report_errors() -> Iterator[None]:
    """Print any error as one message on standard error, without a traceback, and exit with its code."""
    try:
        yield
    except TrivetError as error:
        _print_error(error.message, error.next_command)
        sys.exit(error.exit_code)
    except BrokenPipeError:
        # The reader, such as `head`, closed the pipe. Redirect stdout so that Python's final flush does not fail.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        sys.exit(BROKEN_PIPE)
    except Exception as error:
        log = _write_log(error)
        if isinstance(error, FileNotFoundError) and (package := PROGRAM_PACKAGES.get(error.filename)):
            _print_error(f"{error.filename} is not installed", f"apt-get install {package}")
        elif isinstance(error, OSError) and error.filename:
            # For example a full disk or a missing permission, which the system's message explains.
            _print_error(f"{error.filename}: {error.strerror}", f"see {log} for details")
        else:
            message = f"unexpected error: {type(error).__name__}: {error}"
            _print_error(message, f"this is a bug in Trivet; please report it with {log}")
        sys.exit(UNEXPECTED)


def _print_error(message: str, next_command: str | None) -> None:
    terminal = Terminal(stderr=True)
    terminal.print_line(("error:", "bold red"), (f" {message}", ""))
    if next_command:
        terminal.print_line((f"  next: {next_command}", ""))


def _write_log(error: Exception) -> Path:
    """Write the traceback to a log file and return its path. Omit the arguments, which may contain secrets."""
    command = [word for word in sys.argv[1:3] if word.replace("-", "").isalpha()]
    header = f"{time.strftime('%Y-%m-%d %H:%M:%S %z')} trivet {trivet_version()}, Python {sys.version.split()[0]}"
    text = f"{header}: {' '.join(command)}\n{''.join(traceback.format_exception(error))}"
    name = f"{time.strftime('%Y-%m-%d-%H%M%S')}-{os.getpid()}.log"
    try:
        log = ensure_directory(state_directory() / "errors", 0o700) / name
        log.write_text(text, encoding="utf-8")
    except (OSError, TrivetError):
        log = Path(tempfile.mkdtemp(prefix="trivet-error-")) / name
        log.write_text(text, encoding="utf-8")
    return log


def _import_help_formatter() -> None:
    """Import Typer's help formatter with empty classes for ``UNUSED_BY_HELP``."""
    modules = UNUSED_BY_HELP.keys() - sys.modules.keys()
    for module in modules:
        sys.modules[module] = ModuleType(module)
        setattr(sys.modules[module], UNUSED_BY_HELP[module], type(UNUSED_BY_HELP[module], (), {}))
    # If another Typer version needs more, it imports the real modules later.
    with suppress(ImportError):
        importlib.import_module("typer.rich_utils")
    for module in modules:
        del sys.modules[module]


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Never scan the objects that exist at the end of the block. Imports create many, and none becomes garbage."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()


def main() -> None:
    with report_errors():
        with _without_garbage_collection():
            if sys.argv[-1] in ("-h", "--help"):
                _import_help_formatter()
            # Shell completion passes the arguments in environment variables.
            app = create_app(None if "_TRIVET_COMPLETE" in os.environ else sys.argv[1:])
        app(standalone_mode=True)


if __name__ == "__main__":
    main()
