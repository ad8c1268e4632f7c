# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet cache``: the page cache."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import NodeCache
from trivet.cli.arguments import Env, Json, OnlyEnv
from trivet.cli.output import output_for

FAILED = 1
TOLD_TAGS = 40

app = typer.Typer(no_args_is_help=True, help="The page cache: its hits, purges, and why a page is kept or not.")


@app.command("status")
def status(env: OnlyEnv, json: Json = False) -> None:
    """Show the hits and the memory of the cache of each node and edge, since it started.

    Passes are requests for what is never kept, such as a cart. Raise cache_memory_mib when much is evicted. Exit code 1
    when a node keeps no pages.

    Example: trivet cache status production
    """
    environment, output = Environment.load(env), output_for(json)
    found = environment.cache.status()
    idle = [item for item in found if not item.keeps]
    if json:
        output.data([item.to_dict() for item in found])
    else:
        table = Table("node", "hit rate", "hits", "misses", "passes", "objects", "MiB", "evicted", "purges", box=None)
        for item in found:
            table.add_row(item.node, *([] if item.error else _figures(item)))
        output.print(table)
        for item in idle:
            output.print(f"{item.error or f'{item.node} keeps no pages'}; next: trivet status {environment.label}")
    if idle:
        raise typer.Exit(FAILED)


def _figures(item: NodeCache) -> list[str]:
    rate = f"{item.hits / asked:.1%}" if (asked := item.hits + item.misses) else "-"
    memory = f"{item.used_mib}/{item.memory_mib}"
    return [*map(str, (rate, item.hits, item.misses, item.passes, item.objects, memory, item.evicted, item.purges))]


@app.command("purge")
def purge(
    env: Env,
    urls: Annotated[
        list[str] | None, typer.Argument(metavar="[URL]...", help="Addresses or paths; each is purged with any query.")
    ] = None,
    tag: Annotated[
        list[str] | None,
        typer.Option("--tag", metavar="TAG", help="Pages with this tag, such as cat_p_42; repeatable."),
    ] = None,
    everything: Annotated[bool, typer.Option("--all", help="Every page. PHP then makes each one again.")] = False,
    json: Json = False,
    force: Annotated[bool, typer.Option("--force", help="Accept a host that the inventory does not name.")] = False,
) -> None:
    """Purge pages on all nodes. Magento does that by itself when you save.

    A node that is away catches up before it shows a kept page again.

    Example: trivet cache purge production /sale.html --tag cat_p_42
    """
    done = Environment.load(env).cache.purge(tags=tag or (), urls=urls or (), everything=everything, force=force)
    output = output_for(json)
    if json:
        output.data({"purged": done})
        return
    for node, is_done in done.items():
        output.print(f"{node}: {'purged' if is_done else 'does not answer, and catches up when it is back'}")


@app.command("why")
def why(
    env: Env,
    url: Annotated[str, typer.Argument(metavar="URL", help="An address, or a path of the main domain by HTTPS.")],
    json: Json = False,
) -> None:
    """Tell whether a guest's page is kept, by which rule, since when, and what purges it.

    A page that no node has is requested once.

    Example: trivet cache why production /sale.html
    """
    page, output = Environment.load(env).cache.explain(url), output_for(json)
    if json:
        output.data(page.to_dict())
        return
    output.print(f"{page.url} is {'kept' if page.kept else 'not kept'}: {page.rule}")
    for copy in page.copies:
        made = "just now" if page.fetched else f"{datetime.fromtimestamp(copy.made, UTC):%Y-%m-%d %H:%M:%S} UTC"
        output.print(f"{copy.node}: made {made}, expires in {timedelta(seconds=round(copy.left_seconds))}")
    if page.kept:
        more = f" and {len(page.tags) - TOLD_TAGS} more (--json)" if len(page.tags) > TOLD_TAGS else ""
        tags = f", or the tags {' '.join(page.tags[:TOLD_TAGS])}{more}" if page.tags else ""
        output.print(f"purged by: a deploy, its URL{tags}")
