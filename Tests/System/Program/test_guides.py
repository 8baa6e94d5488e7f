"""The examples of the manual print what it shows. guide.py has the rules."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from guide import follow
from support import ROOT

PAGES = sorted(
    str(path.relative_to(ROOT / "docs")) for path in (ROOT / "docs").rglob("*.md")
    if "```console\n" in path.read_text())


@pytest.fixture(scope="module")
def runs(request, tmp_path_factory):
    """Guides mostly wait, so the selected ones run side by side."""
    pages = [item.callspec.params["page"] for item in request.session.items
             if "page" in item.fixturenames and item.module is request.module]
    with ThreadPoolExecutor(3) as pool:
        yield {
            page: pool.submit(
                follow, (ROOT / "docs" / page).read_text(), tmp_path_factory.mktemp("guide"))
            for page in pages}


@pytest.mark.parametrize("page", PAGES)
def test_the_examples_print_what_the_page_shows(runs, page):
    assert runs[page].result() > 0, "the page shows no output"


@pytest.mark.parametrize(
    "session", ["$ echo a b\na c\n", "$ false\n", "$ false\n…\n", "$ echo a\na\nb\n"])
def test_an_example_that_differs_fails(tmp_path, session):
    with pytest.raises(AssertionError, match="The guide shows"):
        follow(f"```console\n{session}```\n", tmp_path)


def test_dots_times_and_files(tmp_path):
    page = (
        "<!-- file: a/b -->\n```\n$x   at 2027-01-01 01:02:03\ntwo\nthree\n```\n"
        "```console\n$ cat a/b\n$x at 14:00:00\n…\nth…\n```\n")
    assert follow(page, tmp_path) == 1
