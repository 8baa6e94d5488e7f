"""The commands, from `--help` and `--experimental-dump-help`."""
import json
import re
from collections import Counter
from dataclasses import dataclass
from typing import Any, Iterator

from common import Mistake, Program, bullets, described, paragraph, spans, table

# An option that this many commands have with the same text is described only once.
SHARED_MIN = 4


@dataclass(frozen=True)
class Option:
    flag: str
    value: str
    text: str

    @property
    def item(self) -> str:
        return f"`{self.flag}{self.value}`: {self.text}"


@dataclass
class Command:
    name: str
    abstract: str
    arguments: list[str]
    options: list[Option]
    exit_codes: tuple[str, ...]

    @property
    def flags(self) -> list[str]:
        return [each.flag for each in self.options]


def option(command: str, parameter: dict[str, Any]) -> Option:
    """A flag with a second name has an inverse, and is listed as `--[no-]watch`."""
    names = parameter["names"]
    flag = ("--[no-]" if len(names) > 1 else "--") + names[0]
    text = described(f"{flag} of {command}", parameter["abstract"])
    text = text.removesuffix(" Default: none.")
    if parameter["default"]:
        text += f" Default: `{parameter['default']}`."
    elif parameter["required"]:
        text += " Required."
    return Option(flag, f"=<{parameter['value']}>" if parameter["kind"] == "option" else "", text)


def leaves(declared: dict[str, Any]) -> Iterator[Command]:
    """A command that has subcommands does nothing by itself."""
    if declared["subcommands"]:
        for subcommand in declared["subcommands"]:
            yield from leaves(subcommand)
        return
    name = " ".join(declared["path"][1:])
    parameters = declared["parameters"]
    arguments = [
        f"<{each['value']}>" + "…" * each["repeating"] for each in parameters if not each["names"]]
    options = [option(name, each) for each in parameters if each["names"]]
    codes = declared["discussion"].partition("EXIT CODES\n")[2].partition("\n\n")[0]
    yield Command(
        name, described(name, declared["abstract"]), arguments, options,
        tuple(re.split(r"\s{2,}", codes.strip())) if codes else ())


def groups(help_text: str) -> dict[str, list[str]]:
    """The commands under each heading of `--help`."""
    found = {
        heading.capitalize(): re.findall(r"(?m)^  ([a-z][\w-]*)", body)
        for heading, body in re.findall(r"(?m)^([A-Z ]+):\n((?:  .*\n)+)", help_text)
        if heading != "OPTIONS"}
    if not found:
        raise Mistake("discovery --help has no groups of commands")
    return found


def shared_item(option: Option, commands: list[Command]) -> str:
    if not is_common(option, commands):
        return option.item
    others = [each.name for each in commands if option.flag not in each.flags]
    return f"{option.item} Every command takes it, except {spans(others)}."


def is_common(option: Option, commands: list[Command]) -> bool:
    return sum(option in each.options for each in commands) > len(commands) * 2 / 3


def section(
    command: Command, commands: list[Command], shared: list[Option], usual: tuple[str, ...]
) -> Iterator[str]:
    """`commands`: all of them, in the order of the page."""
    yield f"### `{' '.join([command.name, *command.arguments])}`"
    text = command.abstract
    taken = [each for each in command.options if each in shared and not is_common(each, commands)]
    if taken:
        text += f" Takes {spans(each.flag for each in taken)}."
    if codes := [code for code in command.exit_codes if code not in usual]:
        text += f" Exit codes: {described(command.name, '; '.join(codes))}."
    yield paragraph(text)
    items: list[str] = []
    repeated: dict[str, list[str]] = {}
    for each in command.options:
        first = next(other for other in commands if each in other.options)
        if each not in shared and first is command:
            items.append(each.item)
        elif each not in shared:
            repeated.setdefault(first.name, []).append(each.flag)
    items += [f"{spans(flags)}: as for `{name}`." for name, flags in repeated.items()]
    if items:
        yield bullets(items)


def blocks(program: Program) -> list[str]:
    root = json.loads(program.output("--experimental-dump-help"))
    families = {each["path"][-1]: each for each in root["subcommands"]}
    chapters = {
        heading: [command for name in names for command in leaves(families[name])]
        for heading, names in groups(program.output("--help")).items()}
    every = [command for commands in chapters.values() for command in commands]
    counts = Counter(each for command in every for each in command.options)
    shared: list[Option] = []
    for each, count in counts.most_common():
        # "Takes `--env`" can stand for only one meaning of a flag.
        if count >= SHARED_MIN and all(each.flag != other.flag for other in shared):
            shared.append(each)
    usual = Counter(command.exit_codes for command in every).most_common(1)[0][0]
    result = [
        "## Exit codes", "A command's entry names the codes to which it gives another meaning.",
        table(["code", "meaning"], (code.split(" ", 1) for code in usual)),
        "## Shared options", bullets(shared_item(each, every) for each in shared)]
    for heading, commands in chapters.items():
        result.append(f"## {heading}")
        for command in commands:
            result += section(command, every, shared, usual)
    return result
