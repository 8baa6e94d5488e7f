"""What all pages need: the program, its sources, and a little Markdown."""
import re
import subprocess
import textwrap
from contextlib import contextmanager
from pathlib import Path
from typing import Iterable, Iterator, Sequence

ROOT = Path(__file__).resolve().parents[2]

# What a help text or a comment means as code, but does not mark.
CODE = re.compile(
    r"`[^`]*`"
    r"""|"[^"]*"|(?<!\w)'[^']*'"""  # a quoted value
    r"|\[[^\]]*\]"  # a table or a list of TOML
    r"|(?<![\w-])--(?:[a-z][a-z-]*)?"  # a flag
    r"|(?<![\w/])/[a-z][\w/]*|\bhttps?://[\w.:/]*\w"  # a path or a URL
    r"|\b(?:[a-z]+/)?[A-Za-z]\w+\.[a-zA-Z][\w.]*\w"  # a key or an app
    r"|\b[A-Za-z]+_\w+|(?<=variable )[A-Z]+\b"  # a variable or a metric
    r"|[\w-]+\*")  # a pattern


class Mistake(Exception):
    """Something that the author of a declaration or a page has to correct."""


class Program:
    """A built `discovery`. It gets no variables, so the pages are the same on every machine."""

    def __init__(self, path: Path) -> None:
        if not path.is_file():
            raise Mistake(f"there is no program at {path}")
        self.path = path.resolve()
        self.variables: dict[str, str] = {}

    def output(self, *words: str) -> str:
        result = subprocess.run(
            [self.path, *words], env=self.variables, capture_output=True, text=True)
        if result.returncode != 0:
            raise Mistake(f"discovery {' '.join(words)} has failed: {result.stderr}")
        return result.stdout

    @contextmanager
    def running(self, *words: str, log: Path) -> Iterator[None]:
        with log.open("a") as file:
            process = subprocess.Popen(
                [self.path, *words], env=self.variables, stdout=file, stderr=file)
        try:
            yield
        finally:
            process.kill()
            process.wait()


def source(name: str) -> str:
    """The text of the only file in Sources that has this name."""
    paths = list((ROOT / "Sources").rglob(name))
    if len(paths) != 1:
        raise Mistake(f"Sources has {len(paths)} files named {name}, but the generator needs one")
    return paths[0].read_text()


def described(name: str, description: str | None) -> str:
    """A description as Markdown. Nothing may stand in the reference without one."""
    if not description or not description.strip():
        raise Mistake(f"{name} has no description")
    return CODE.sub(lambda match: f"`{match[0].strip('`')}`", " ".join(description.split()))


def paragraph(text: str, bullet: str = "") -> str:
    """Breaks lines outside of code spans only."""
    glued = re.sub(r"`[^`]*`", lambda match: match[0].replace(" ", "\0"), text)
    return textwrap.fill(
        glued, 120, initial_indent=bullet, subsequent_indent=" " * len(bullet),
        break_long_words=False, break_on_hyphens=False).replace("\0", " ")


def bullets(items: Iterable[str]) -> str:
    return "\n".join(paragraph(item, "- ") for item in items)


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"

    return "\n".join([line(head), "|" + "---|" * len(head), *map(line, rows)])


def spans(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)
