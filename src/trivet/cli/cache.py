# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet cache``: the page cache."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import NodeCache
from trivet.cli.arguments import DefaultEnv, Env, Json
from trivet.cli.output import output_for

FAILED = 1
MAX_SHOWN_TAGS = 40

app = typer.Typer(no_args_is_help=True, help="Inspect and purge the page cache.")


@app.command("status")
def status(env: DefaultEnv, json: Json = False) -> None:
    """Show cache hits and memory use per node and edge.

    Counts are since the cache started. Passes are uncacheable requests. Raise cache_memory_mib if many objects are
    evicted.

    Example: trivet cache status production
    """
    environment, output = Environment.load(env), output_for(json)
    caches = environment.cache.status()
    inactive = [item for item in caches if not item.keeps]
    if json:
        output.data([item.to_dict() for item in caches])
    else:
        table = Table("node", "hit rate", "hits", "misses", "passes", "objects", "MiB", "evicted", "purges", box=None)
        for item in caches:
            table.add_row(item.node, *([] if item.error else _statistics_cells(item)))
        output.print(table)
        for item in inactive:
            output.print(
                f"{item.error or f'{item.node} is not caching pages'}; next: trivet status {environment.label}"
            )
    if inactive:
        raise typer.Exit(FAILED)


def _statistics_cells(item: NodeCache) -> list[str]:
    rate = f"{item.hits / lookups:.1%}" if (lookups := item.hits + item.misses) else "-"
    memory = f"{item.used_mib}/{item.memory_mib}"
    return [*map(str, (rate, item.hits, item.misses, item.passes, item.objects, memory, item.evicted, item.purges))]


@app.command("purge")
def purge(
    env: Env,
    urls: Annotated[
        list[str] | None, typer.Argument(metavar="[URL]...", help="URLs or paths. Any query string matches.")
    ] = None,
    tag: Annotated[
        list[str] | None,
        typer.Option("--tag", metavar="TAG", help="Purge pages with this tag. Repeatable."),
    ] = None,
    everything: Annotated[bool, typer.Option("--all", help="Purge all pages.")] = False,
    json: Json = False,
    force: Annotated[bool, typer.Option("--force", help="Allow a host that is not in the inventory.")] = False,
) -> None:
    """Purge cached pages on all nodes.

    An unreachable node applies the purge before it serves cached pages again.

    Example: trivet cache purge production /sale.html --tag cat_p_42
    """
    purged = Environment.load(env).cache.purge(tags=tag or (), urls=urls or (), everything=everything, force=force)
    output = output_for(json)
    if json:
        output.data({"purged": purged})
        return
    for node, is_purged in purged.items():
        output.print(f"{node}: {'purged' if is_purged else 'unreachable; it will apply the purge when it is back'}")


@app.command("why")
def why(
    env: Env,
    url: Annotated[str, typer.Argument(metavar="URL", help="URL, or path on the main domain.")],
    json: Json = False,
) -> None:
    """Explain whether a page is cached for guests, and what purges it.

    Requests the page once if no node has it cached.

    Example: trivet cache why production /sale.html
    """
    page, output = Environment.load(env).cache.explain(url), output_for(json)
    if json:
        output.data(page.to_dict())
        return
    output.print(f"{page.url} is {'cached' if page.kept else 'not cached'}: {page.rule}")
    for copy in page.copies:
        cached_at = "just now" if page.fetched else f"{datetime.fromtimestamp(copy.made, UTC):%Y-%m-%d %H:%M:%S} UTC"
        output.print(f"{copy.node}: cached {cached_at}, expires in {timedelta(seconds=round(copy.left_seconds))}")
    if page.kept:
        more = f" and {len(page.tags) - MAX_SHOWN_TAGS} more (--json)" if len(page.tags) > MAX_SHOWN_TAGS else ""
        tags = f", or the tags {' '.join(page.tags[:MAX_SHOWN_TAGS])}{more}" if page.tags else ""
        output.print(f"purged by: a deploy, its URL{tags}")
