"""Builds the site with MkDocs, and checks what MkDocs 1.4 does not.

MkDocs knows only the files of one folder. So the pages are copied, and each file outside docs/ to
which they link becomes a page under repository/. The site then works without a public address.

Strict MkDocs 1.4 finds only links to missing files. `mistakes` therefore reads the finished HTML.
"""
import html
import json
import os
import posixpath
import re
import shutil
import subprocess
import tempfile
from html.parser import HTMLParser
from pathlib import Path
from typing import Callable, Iterator
from urllib.parse import unquote, urlsplit

from common import Mistake

HERE = Path(__file__).resolve().parent
OUTSIDE = "repository"
PICTURES = (".png", ".svg", ".jpg")
# Code comes first, so that what looks like a link inside it is left alone.
LINK = re.compile(
    r"(?ms)^ *(?P<fence>`{3,}).*?^ *(?P=fence)$|`[^`\n]*`"
    r'|(?P<lead>\]\(|^\[[^\]\n]+\]: +|\b(?:src|srcset)=")(?P<target>[^\s)"]+)')


def anchor(title: str, separator: str) -> str:
    """The anchor that GitHub gives a heading, so that one link works in both places."""
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", separator)


def with_links(text: str, change: Callable[[str], str]) -> str:
    return LINK.sub(
        lambda match: match["lead"] + change(match["target"]) if match["lead"] else match[0], text)


class Stage:
    """The folder that MkDocs reads."""

    def __init__(self, root: Path, folder: Path) -> None:
        self.root, self.folder = root, folder
        self.copied: set[Path] = set()
        self.mistakes: list[str] = []

    def is_manual(self, path: Path) -> bool:
        docs = self.root / "docs"
        return path.is_file() and docs in path.parents and docs / HERE.name not in path.parents

    def place(self, path: Path) -> str:
        if self.is_manual(path):
            return path.relative_to(self.root / "docs").as_posix()
        # MkDocs leaves out whatever begins with a dot.
        name = f"{OUTSIDE}/{path.relative_to(self.root).as_posix()}".replace("/.", "/_")
        return name if path.suffix in (".md", *PICTURES) else f"{name}.md"

    def add(self, path: Path) -> None:
        """Copies a file, and all files to which it links."""
        if path in self.copied:
            return
        self.copied.add(path)
        copy = self.folder / self.place(path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        name = path.relative_to(self.root)
        if path.suffix in PICTURES:
            shutil.copyfile(path, copy)
        elif path.suffix == ".md":
            copy.write_text(with_links(path.read_text(), lambda link: self.follow(link, path)))
        elif path.is_dir():
            entries = sorted(each.name for each in path.iterdir() if not each.name.startswith("."))
            listing = "".join(f"- `{entry}`\n" for entry in entries)
            copy.write_text(f"# `{name}/`\n\nThis folder of the repository has:\n\n{listing}")
        else:
            text = path.read_text(errors="replace")
            copy.write_text(f"# `{name}`\n\n``````\n{text}\n``````\n")

    def follow(self, link: str, page: Path) -> str:
        parts = urlsplit(link)
        if parts.scheme or not parts.path:
            return link
        start = self.root if parts.path.startswith("/") else page.parent
        target = Path(os.path.normpath(start / unquote(parts.path).lstrip("/")))
        if (target / "README.md").is_file():
            target /= "README.md"
        if not target.exists() or self.root not in target.parents:
            self.mistakes.append(f"{page.relative_to(self.root)}: {link} leads to no file")
            # MkDocs can then finish, and one run reports all mistakes.
            return "#"
        self.add(target)
        # In a source file, an anchor is a line number that only GitHub knows.
        fragment = f"#{parts.fragment}" if parts.fragment and target.suffix == ".md" else ""
        return posixpath.relpath(self.place(target), posixpath.dirname(self.place(page))) + fragment


class Page(HTMLParser):
    """What a finished page links to, loads and offers."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.loads: list[str] = []
        self.prose = ""
        self.code_depth = 0
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.code_depth += tag == "code"
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src", "srcset"):
                (self.links if tag == "a" else self.loads).append(value)

    def handle_endtag(self, tag: str) -> None:
        self.code_depth -= tag == "code"

    def handle_data(self, data: str) -> None:
        self.prose += "code" if self.code_depth else data


def mistakes(site: Path) -> Iterator[str]:
    pages = {path: Page(path.read_text()) for path in sorted(site.rglob("*.html"))}
    for path, page in pages.items():
        name = path.relative_to(site)
        if stray := re.search(r"(?m)^ *(\|-{3}|[-*] \S).*", page.prose):
            yield f"{name}: a table or a list needs a blank line before it, near '{stray[0]}'"
        for link in page.links + page.loads:
            parts = urlsplit(link)
            if parts.scheme or parts.netloc:
                if link in page.loads and parts.scheme != "data":
                    yield f"{name}: {link} is loaded from the network"
                continue
            target = (path.parent / unquote(parts.path)).resolve() if parts.path else path
            if not target.is_file():
                yield f"{name}: {link} leads to no file"
            elif parts.fragment and target in pages:
                if unquote(parts.fragment) not in pages[target].anchors:
                    yield f"{name}: {link} leads to no heading"


def write_search_index(site: Path) -> None:
    """A browser refuses to fetch JSON from a file, but it runs a script."""
    index = site / "search/search_index.json"
    sections = [
        [each["location"], html.unescape(each["title"]), each["text"]]
        for each in json.loads(index.read_text())["docs"]
        if not each["location"].startswith(f"{OUTSIDE}/")
        or each["location"].startswith(f"{OUTSIDE}/CHANGELOG")]
    index.unlink()
    (site / "search/sections.js").write_text(
        f"window.sections = {json.dumps(sections, ensure_ascii=False)};\n")


def build(root: Path, site: Path, settings: Path = HERE / "mkdocs.yml") -> None:
    listed = re.findall(r"(?m)[ :] (\S+\.md)$", settings.read_text())
    with tempfile.TemporaryDirectory() as folder:
        stage = Stage(root, Path(folder))
        for page in filter(stage.is_manual, sorted((root / "docs").rglob("*.md"))):
            stage.add(page)
            if stage.place(page) not in listed:
                stage.mistakes.append(f"{page.relative_to(root)} is not in the nav of mkdocs.yml")
        result = subprocess.run(
            ["mkdocs", "build", "--strict", "--config-file", settings, "--site-dir", site],
            env=os.environ | {
                "PAGES": folder, "THEME": str(HERE / "theme"), "PYTHONPATH": str(HERE),
                "PYTHONDONTWRITEBYTECODE": "1", "COLUMNS": "1000"},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    found = stage.mistakes
    if result.returncode != 0:
        found += re.findall(r"(?m)^(?:WARNING|ERROR)\W+(.*)", result.stdout) or [result.stdout]
    else:
        write_search_index(site)
        found += mistakes(site)
    if found:
        raise Mistake("\n".join(found))
