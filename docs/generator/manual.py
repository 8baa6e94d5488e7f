"""Writes the reference pages from the program's own declarations, and builds the manual's site.

A reference page begins with an introduction that is written by hand. The generator replaces
everything below the line `MARKER`. To change that part, change its source:

    configuration.md   the comments of config/discovery.toml
    commands.md        the help of the commands
    metrics.md         the help texts of the metrics
    problems.md        the comments and endings of `Problem.Kind` and `ClusterProblem.Kind`
    routes.md          openapi.json
"""
import argparse
import difflib
import sys
from pathlib import Path
from typing import Iterator

import commands
import configuration
import metrics
import problems
import routes
import website
from common import ROOT, Mistake, Program

MARKER = "<!-- `make docs` replaces everything below this line. -->\n"


def with_body(page: str, blocks: list[str]) -> str:
    introduction, marker, _ = page.partition(MARKER)
    if not marker:
        raise Mistake(f"a reference page lacks the line {MARKER.strip()}")
    return introduction + MARKER + "".join(f"\n{block}\n" for block in blocks)


def pages(program: Program) -> Iterator[tuple[Path, str]]:
    bodies = {
        "configuration": configuration.blocks(program), "commands": commands.blocks(program),
        "metrics": metrics.blocks(program), "problems": problems.blocks(),
        "routes": routes.blocks()}
    for name, blocks in bodies.items():
        path = ROOT / f"docs/reference/{name}.md"
        yield path, with_body(path.read_text(), blocks)


def check(path: Path, text: str) -> bool:
    """Whether the page is up to date. Prints the difference otherwise."""
    name = str(path.relative_to(ROOT))
    difference = list(difflib.unified_diff(
        path.read_text().splitlines(True), text.splitlines(True), name, "generated", n=0))
    if difference:
        print(f"{''.join(difference)}error: {name} is out of date: run make docs", file=sys.stderr)
    return not difference


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    actions = parser.add_subparsers(dest="action", required=True)
    for name, purpose in [("write", "write the pages"), ("check", "fail if a page is out of date")]:
        actions.add_parser(name, help=purpose).add_argument("program", type=Path)
    actions.add_parser("site", help="build the site").add_argument("folder", type=Path)
    arguments = parser.parse_args()
    try:
        if arguments.action == "site":
            website.build(ROOT, arguments.folder.resolve())
            print(f"Open {arguments.folder / 'index.html'} in a browser.")
        elif arguments.action == "check":
            return 0 if all([check(*page) for page in pages(Program(arguments.program))]) else 1
        else:
            for path, text in pages(Program(arguments.program)):
                path.write_text(text)
    except Mistake as mistake:
        for line in str(mistake).splitlines():
            print(f"error: {line}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
