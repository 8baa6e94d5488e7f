"""The keys, from the comments of config/discovery.toml.

The comment above a key is its meaning. Its last sentences may be "Default: …", if the value in the
file is only an example, and "Reloadable.". `ManualConfigurationTests` hold both the ranges and the
reloadable keys against the code.
"""
import json
import re
from dataclasses import dataclass

from common import ROOT, Mistake, Program, described, table

FILE = ROOT / "config/discovery.toml"
SETTING = re.compile(r'(?:# )?(\w+) = (\[.*\]|".*"|\w+)')
REQUIRED = " This key is required and has no default."
RELOADABLE = " Reloadable."
# The user chooses the keys of this table, so the table has one comment for all of them.
OPEN_TABLE = "zones"


@dataclass
class Key:
    table: str
    name: str
    value: str
    comment: str

    @property
    def path(self) -> str:
        return self.name if self.table in ("", OPEN_TABLE) else f"{self.table}.{self.name}"

    def row(self) -> list[str]:
        text = self.comment.removesuffix(RELOADABLE)
        meaning, _, default = text.removesuffix(REQUIRED).partition(" Default: ")
        if text.endswith(REQUIRED):
            default = "required"
        elif default:
            default = described(self.path, default.removesuffix("."))
        else:
            default = f"`{self.value}`"
        applied = "reload" if self.comment.endswith(RELOADABLE) else "restart"
        return [f"`{self.path}`", default, applied, described(f"the key {self.path}", meaning)]


def parse(text: str) -> list[Key]:
    keys: list[Key] = []
    current, comment = "", ""
    for line in text.splitlines():
        if heading := re.fullmatch(r"\[(\w+)\]", line):
            current = heading[1]
            if current == OPEN_TABLE:
                keys.append(Key(current, current, "", comment))
        elif setting := SETTING.fullmatch(line):
            if current != OPEN_TABLE:
                keys.append(Key(current, setting[1], setting[2], comment))
        elif line.startswith("#"):
            comment += line[1:]
            continue
        comment = ""
    return keys


def key_table(text: str, known: list[str]) -> str:
    keys = parse(text)
    if missing := sorted(set(known) - {key.path for key in keys}):
        raise Mistake(f"config/discovery.toml does not describe {', '.join(missing)}")
    return table(["key", "default", "needs", "meaning"], (key.row() for key in keys))


def blocks(program: Program) -> list[str]:
    settings = json.loads(program.output("check-config", str(FILE), "--json"))["settings"]
    known = [line.partition(" = ")[0] for line in settings if not line.startswith("#")]
    return [key_table(FILE.read_text(), known)]
