# SPDX-License-Identifier: GPL-3.0-or-later
"""Entry point of ``trivet``: the command that is asked for, and errors as one clear message."""

from __future__ import annotations

import os
import sys
import tempfile
import time
import traceback
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated

import typer

from trivet.cli.commands import COMMANDS, add, add_summary
from trivet.cli.output import Terminal
from trivet.cli.parsing import PlainGroup
from trivet.errors import TrivetError
from trivet.paths import made, state_directory
from trivet.version import trivet_version

UNEXPECTED = 3
BROKEN_PIPE = 141
"""As a shell has it for a program that SIGPIPE ended."""

HELP = (
    "Run a shop on three redundant machines of your own. Deploy it, back it up, and change any machine while "
    "customers keep buying.\n\n"
    "ENV is an inventory folder, here or in inventories/, or the name of a lab. If you omit it, $TRIVET_ENV is "
    "used.\n\n"
    "First steps on machines of your own: trivet init shop; trivet doctor shop; trivet converge shop\n\n"
    "First steps on rented ones: trivet init shop --provider hetzner\n\n"
    "First steps without any: trivet lab up; trivet converge lab; trivet status lab; trivet upscale lab --size 12"
)


def _print_version(wanted: bool) -> None:
    if wanted:
        typer.echo(f"trivet {trivet_version()}")
        raise typer.Exit


def options(
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Options of the command as a whole."""


def application(words: Sequence[str] | None = None) -> typer.Typer:
    """The command line, with as much of it as these words need; without them all of it."""
    app = typer.Typer(
        cls=PlainGroup,
        callback=options,
        no_args_is_help=True,
        pretty_exceptions_enable=False,
        context_settings={"help_option_names": ["-h", "--help"]},
        help=HELP,
    )
    if words and words[0] in COMMANDS:
        add(app, *words[:2])
        return app
    only_listed = words is not None and set(words) <= {"-h", "--help", "--version"}
    for name in COMMANDS:
        (add_summary if only_listed else add)(app, name)
    return app


def __getattr__(name: str) -> typer.Typer:
    """``app`` is the whole command line, for the manual and the tests."""
    if name != "app":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return application()


@contextmanager
def report_errors() -> Iterator[None]:
    """Turn an error into one message on standard error and its exit code; no kind of it ends in a traceback."""
    try:
        yield
    except TrivetError as error:
        _tell(error.message, error.next_command)
        sys.exit(error.exit_code)
    except BrokenPipeError:
        # Who read the output has enough, as `head` does. Python would complain when it closes the stream.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        sys.exit(BROKEN_PIPE)
    except Exception as error:
        log = _write_log(error)
        if isinstance(error, OSError) and error.filename:
            # A full disk, a folder that nobody may write to: the machine's own words say it.
            _tell(f"{error.filename}: {error.strerror}", f"look into {log} for what was to be done with it")
        else:
            what = f"unexpected: {type(error).__name__}: {error}"
            _tell(what, f"look into {log}; it is a defect of Trivet: report it")
        sys.exit(UNEXPECTED)


def _tell(message: str, next_command: str | None) -> None:
    terminal = Terminal(stderr=True)
    terminal.say(("error:", "bold red"), (f" {message}", ""))
    if next_command:
        terminal.say((f"  next: {next_command}", ""))


def _write_log(error: Exception) -> Path:
    """The file with what a developer needs of an unexpected error. Arguments are left out: one may be a secret."""
    words = [word for word in sys.argv[1:3] if word.replace("-", "").isalpha()]
    about = f"{time.strftime('%Y-%m-%d %H:%M:%S %z')} trivet {trivet_version()}, Python {sys.version.split()[0]}"
    text = f"{about}: {' '.join(words)}\n{''.join(traceback.format_exception(error))}"
    name = f"{time.strftime('%Y-%m-%d-%H%M%S')}-{os.getpid()}.log"
    try:
        log = made(state_directory() / "errors", 0o700) / name
        log.write_text(text, encoding="utf-8")
    except (OSError, TrivetError):
        log = Path(tempfile.mkdtemp(prefix="trivet-error-")) / name
        log.write_text(text, encoding="utf-8")
    return log


def main() -> None:
    """Run the command line."""
    with report_errors():
        # A shell that asks for completions gives its words by variables.
        application(None if "_TRIVET_COMPLETE" in os.environ else sys.argv[1:])(standalone_mode=True)


if __name__ == "__main__":
    main()
