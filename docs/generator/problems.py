"""The kinds of problems, from the comments of their cases and from the property `ending`.

    /// What is wrong.
    /// - Severity: critical
    /// - Forbids a restart: yes      (may be left out)
    /// - Remedy: What to do.
    case peerRefusing = "peer_refusing"
"""
import re
from typing import Iterator

from common import Mistake, described, source, table

CASE = re.compile(r'(?m)((?:^ *///.*\n)*)^ *case (\w+)(?: = "(\w+)")?$')
ENDING = re.compile(r'case ((?:\.\w+(?:,\s+)?)+):\s+("[^"]*"(?:\s+\+ "[^"]*")*)')


def rows(swift: str, has_severity: bool) -> Iterator[list[str]]:
    body = re.search(r"(?s)enum Kind\b(.*?)var ending: String(.*?)\n    }", swift)
    if not body:
        raise Mistake("the generator finds no `enum Kind` with an `ending`")
    endings = {
        case: "".join(re.findall(r'"([^"]*)"', text))
        for cases, text in ENDING.findall(body[2]) for case in re.findall(r"\w+", cases)}
    cases = CASE.findall(body[1])
    if unread := sorted(endings.keys() - {case for _, case, _ in cases}):
        raise Mistake(f"declare each problem on a line of its own: {', '.join(unread)}")
    for comment, case, raw_value in cases:
        kind = raw_value or case
        meaning, *items = re.split(r"\n - ", re.sub(r"(?m)^ *///", "", comment))
        fields = {name: text for name, _, text in (item.partition(":") for item in items)}

        def cell(name: str, text: str | None) -> str:
            return described(f"the {name} of the problem {kind}", text)

        row = [f"`{kind}`", f"{cell('cause', meaning)} {cell('remedy', fields.get('Remedy'))}"]
        if has_severity:
            severity = cell("severity", fields.get("Severity"))
            if condition := fields.get("Forbids a restart", "").strip():
                severity += "; forbids a restart" + ("" if condition == "yes" else f" {condition}")
            row.append(severity)
        yield [*row, cell("ending", endings.get(case))]


def blocks() -> list[str]:
    return [
        "## Problems of a node",
        table(
            ["kind", "cause and remedy", "severity", "ends when"],
            rows(source("Problem.swift"), has_severity=True)),
        "## Problems that the commands find",
        "These problems show when a command compares the nodes. Each is critical, and forbids a "
        "restart.",
        table(
            ["kind", "cause and remedy", "ends when"],
            rows(source("ClusterProblem.swift"), has_severity=False))]
