# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet cache``: the page cache."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api.types import CacheExplanation, NodeCache
from trivet.cli.arguments import DefaultEnv, Env, Json, PageUrl
from trivet.cli.output import FAILED, Output, Parts, table_of

MAX_SHOWN_TAGS = 40

app = typer.Typer(no_args_is_help=True, help="Inspect and purge the page cache.")


@app.command("status")
def status(env: DefaultEnv, json: Json = False) -> None:
    """Show cache hits and memory use per node and edge.

    Counts are since the cache started. Passes are uncacheable requests. Raise cache_memory_mib if many objects are
    evicted.

    Example: trivet cache status production
    """
    environment = Environment.load(env)
    caches = environment.cache.status()
    Output(json).data([item.to_dict() for item in caches], _format_status(caches, environment.label))
    if not all(item.keeps for item in caches):
        raise typer.Exit(FAILED)


def _format_status(caches: tuple[NodeCache, ...], env: str) -> Parts:
    rows = ((item.node, *([] if item.error else _statistics_cells(item))) for item in caches)
    columns = ("node", "hit rate", "hits", "misses", "passes", "objects", "MiB", "evicted", "purges")
    yield table_of(columns, rows, box=None)
    for item in caches:
        if not item.keeps:
            yield f"{item.error or f'{item.node} is not caching pages'}; next: trivet status {env}"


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
        typer.Option(metavar="TAG", help="Purge pages with this tag. Repeatable."),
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
    pending = "unreachable; it will apply the purge when it is back"
    lines = (f"{node}: {'purged' if is_purged else pending}" for node, is_purged in purged.items())
    Output(json).data({"purged": purged}, lines)


@app.command("why")
def why(
    env: Env,
    url: PageUrl,
    json: Json = False,
) -> None:
    """Explain whether a page is cached for guests, and what purges it.

    Requests the page once if no node has it cached.

    Example: trivet cache why production /sale.html
    """
    page = Environment.load(env).cache.explain(url)
    Output(json).data(page.to_dict(), _format_page(page))


def _format_page(page: CacheExplanation) -> Parts:
    yield f"{page.url} is {'cached' if page.kept else 'not cached'}: {page.rule}"
    for copy in page.copies:
        cached_at = "just now" if page.fetched else f"{datetime.fromtimestamp(copy.made, UTC):%Y-%m-%d %H:%M:%S} UTC"
        yield f"{copy.node}: cached {cached_at}, expires in {timedelta(seconds=round(copy.left_seconds))}"
    if page.kept:
        more = f" and {len(page.tags) - MAX_SHOWN_TAGS} more (--json)" if len(page.tags) > MAX_SHOWN_TAGS else ""
        tags = f", or the tags {' '.join(page.tags[:MAX_SHOWN_TAGS])}{more}" if page.tags else ""
        yield f"purged by: a deploy, its URL{tags}"
