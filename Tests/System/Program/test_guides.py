"""The examples of the manual print what it shows. guide.py has the rules."""
import pytest

from guide import follow
from harness import ROOT

PAGES = sorted(
    str(path.relative_to(ROOT / "docs")) for path in (ROOT / "docs").rglob("*.md")
    if "```console\n" in path.read_text())


@pytest.mark.parametrize("page", PAGES)
def test_the_examples_print_what_the_page_shows(page, tmp_path_factory):
    text = (ROOT / "docs" / page).read_text()
    assert follow(text, tmp_path_factory.mktemp("guide")) > 0, "the page shows no output"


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
