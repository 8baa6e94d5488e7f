"""The generator refuses what would leave a gap in the manual. `make test-docs` runs these tests."""
import tempfile
import unittest
from pathlib import Path

import commands
import configuration
import manual
import metrics
import problems
import website
from common import Mistake, described

PROBLEMS = '''
    enum Kind: String {
        /// A peer is
        /// gone.
        /// - Severity: critical
        /// - Forbids a restart: within a zone
        /// - Remedy: Start it.
        case peerGone = "peer_gone"

        var ending: String {
            switch self {
            case .peerGone:
                "it is "
                    + "back"
            }
        }
    }
'''


class ReferenceTests(unittest.TestCase):
    def test_a_key_has_its_default_and_its_reload(self) -> None:
        text = "[a]\n# One. Reloadable.\nb = 1\n# Two. Default: all\n# cores.\n# c = 4\n"
        self.assertEqual(
            [key.row() for key in configuration.parse(text)],
            [["`a.b`", "`1`", "reload", "One."], ["`a.c`", "all cores", "restart", "Two."]])

    def test_a_key_needs_a_comment(self) -> None:
        for text in ["[a]\n# One.\nb = 1\n", "[a]\n# One.\nb = 1\nc = 2\n"]:
            with self.assertRaisesRegex(Mistake, r"a\.c"):
                configuration.key_table(text, ["a.b", "a.c"])

    def test_a_metric_needs_a_help_text(self) -> None:
        with self.assertRaisesRegex(Mistake, "the metric a has no description"):
            metrics.parse("# HELP a \n# TYPE a gauge\na 1\n")["a"].row("a")

    def test_an_option_needs_a_help_text(self) -> None:
        with self.assertRaisesRegex(Mistake, "--a of b has no description"):
            commands.option("b", {"names": ["a"], "abstract": ""})

    def test_a_problem_has_its_comment_and_its_ending(self) -> None:
        self.assertEqual(list(problems.rows(PROBLEMS, has_severity=True)), [[
            "`peer_gone`", "A peer is gone. Start it.",
            "critical; forbids a restart within a zone", "it is back"]])

    def test_a_problem_needs_every_part(self) -> None:
        for part in ["Severity", "Remedy", "case .peerGone", "        case peerGone"]:
            with self.subTest(part), self.assertRaisesRegex(Mistake, "peer_?[gG]one"):
                list(problems.rows(PROBLEMS.replace(part, "other"), has_severity=True))

    def test_flags_keys_and_patterns_become_code(self) -> None:
        self.assertEqual(
            described("", "The node's --zone, env.zone or 'a.*', and `b c`."),
            "The node's `--zone`, `env.zone` or `'a.*'`, and `b c`.")

    def test_only_the_text_below_the_marker_is_replaced(self) -> None:
        self.assertEqual(
            manual.with_body(f"mine\n{manual.MARKER}old", ["new"]), f"mine\n{manual.MARKER}\nnew\n")


class SiteTests(unittest.TestCase):
    def build(self, page: str) -> Path:
        root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        settings = (website.HERE / "mkdocs.yml").read_text().partition("\nnav:")[0]
        files = {
            "mkdocs.yml": settings + "\nnav:\n  - Contents: README.md\n",
            "docs/README.md": f"# Title\n\n## An app's `--flag`, 中文\n\n{page}\n",
            "CHANGELOG.md": "# Changes\n\n[back](docs/README.md#title)\n",
            ".ci/run": "echo '[a](b)'\n```\n"}
        for name, text in files.items():
            (root / name).parent.mkdir(exist_ok=True)
            (root / name).write_text(text)
        website.build(root, root / "site", root / "mkdocs.yml")
        return root / "site"

    def test_links_work_as_at_github(self) -> None:
        site = self.build(
            "[a](#an-apps---flag-中文) [b](../CHANGELOG.md#changes) [`c`](../.ci/run#L1) "
            "[d](../.ci) `[e](gone.md)` [f](https://example.org)")
        self.assertIn("[a](b)", (site / "repository/_ci/run.html").read_text())
        self.assertIn("中文", (site / "search/sections.js").read_text())

    def test_mistakes_fail_the_build(self) -> None:
        for page, message in [
            ("[a](gone.md)", "leads to no file"),
            ("[a](../gone)", "leads to no file"),
            ("[a](#gone)", "leads to no heading"),
            ("[a](../CHANGELOG.md#gone)", "leads to no heading"),
            ("![a](https://example.org/a.png)", "from the network"),
            ("Text:\n- item", "needs a blank line"),
            ("Text:\n| a |\n|---|\n| b |", "needs a blank line"),
        ]:
            with self.subTest(page), self.assertRaisesRegex(Mistake, message):
                self.build(page)
