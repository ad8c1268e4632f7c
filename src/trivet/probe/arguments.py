# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert probe settings to and from the command line of the probe process."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from dataclasses import fields
from typing import NoReturn

from trivet.errors import InputError
from trivet.probe.settings import ProbeSettings
from trivet.probe.workloads import CONTRACTS, DEFAULT, get_workload

_NUMERIC_OPTIONS = (
    ("rate", float, "requests per second, across all URLs"),
    ("duration", float, "seconds to run the load"),
    ("timeout", float, "request timeout in seconds, counted from the scheduled start"),
    ("connect-timeout", float, "connection timeout in seconds"),
    ("clients", int, "number of virtual clients under normal load"),
    ("max-in-flight", int, "maximum number of concurrent requests"),
    ("verify-timeout", float, "seconds to wait for orders to replicate"),
    ("seed", int, "random seed, for a repeatable request sequence"),
)


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise InputError(message, "python -m trivet.probe --help")


def parser() -> argparse.ArgumentParser:
    """Build the parser for `python -m trivet.probe`. It raises InputError for an invalid argument."""
    defaults = {entry.name: entry.default for entry in fields(ProbeSettings)}
    result = _Parser(prog="python -m trivet.probe", description=__doc__, allow_abbrev=False)
    result.add_argument("urls", nargs="+", metavar="URL", help="base URLs of the application, used round-robin")
    for name, kind, text in _NUMERIC_OPTIONS:
        result.add_argument(f"--{name}", type=kind, default=defaults[_attribute(name)], help=text)
    result.add_argument("--verify", default="", metavar="URL,…", help="URLs at which to verify the orders afterwards")
    result.add_argument("--host", help="Host header to send if the URLs are IP addresses")
    result.add_argument("--insecure", action="store_true", help="do not verify certificates")
    result.add_argument("--phase", default="before", help="name of the first phase")
    result.add_argument("--contract", default=DEFAULT, metavar="NAME", help=f"workload: one of {', '.join(CONTRACTS)}")
    result.add_argument("--weights", default="", metavar="NAME=NUMBER,…", help="weights of the request mix")
    result.add_argument("--events", default="-", metavar="FILE", help="file for the JSON event lines")
    result.add_argument(
        "--control", action="store_true", help="read commands from standard input: mark NAME, stop, hurry"
    )
    return result


def settings_from(parsed: argparse.Namespace) -> ProbeSettings:
    """Build the settings. Raise InputError if they are invalid."""
    numbers = {_attribute(name): getattr(parsed, _attribute(name)) for name, _, _ in _NUMERIC_OPTIONS}
    return ProbeSettings(
        urls=tuple(parsed.urls),
        verify_urls=tuple(url for url in parsed.verify.split(",") if url),
        host=parsed.host,
        insecure=parsed.insecure,
        phase=parsed.phase,
        contract=parsed.contract,
        weights=parse_weights(parsed.weights),
        **numbers,
    )


def to_arguments(settings: ProbeSettings) -> list[str]:
    """Convert settings to arguments; the inverse of `settings_from`."""
    arguments = [f"--{name}={getattr(settings, _attribute(name))}" for name, _, _ in _NUMERIC_OPTIONS]
    arguments += [f"--verify={','.join(settings.verify_urls)}", f"--phase={settings.phase}"]
    arguments.append(f"--contract={settings.contract}")
    arguments.append("--weights=" + ",".join(f"{name}={weight}" for name, weight in settings.weights.items()))
    if settings.host is not None:
        arguments.append(f"--host={settings.host}")
    if settings.insecure:
        arguments.append("--insecure")
    return [*arguments, "--", *settings.urls]


def parse_weights(text: str) -> dict[str, float]:
    """Parse weights such as `cart=20,order=10`. Omitted kinds get weight 0; empty text selects the default mix."""
    weights = {}
    for part in text.split(",") if text else ():
        name, _, number = part.partition("=")
        try:
            weights[name] = float(number)
        except ValueError:
            raise InputError(f"{part!r} is not a valid weight; expected NAME=NUMBER") from None
    return weights


def resolve_mix(text: str, workload: str) -> Mapping[str, float]:
    """Resolve the name of a workload's mix, or explicit weights. Raise InputError if the text is neither."""
    mixes = get_workload(workload).mixes
    if text and "=" not in text and text not in mixes:
        choices = " or ".join([*mixes, "weights such as home=10,product=30"])
        raise InputError(f"workload {workload} has no mix {text!r}; use {choices}")
    return mixes.get(text) or parse_weights(text)


def _attribute(name: str) -> str:
    return name.replace("-", "_")
