"""Types the examples of a guide into a shell, and compares the output with what the guide shows.

Each command of a `console` block runs, in the order of the page. It must print what the block shows
below it, or exit with 0 if the block shows nothing. In shown output, `…` stands for any text, and a
line with only `…` for any lines. Times, timestamps and the width of columns may differ.

Two comments, which readers do not see, do what the guide's prose asks for:

    <!-- test: COMMANDS -->    runs COMMANDS; `trial_node` is `make run`, `cluster` `make cluster`
    <!-- file: NAME -->        saves the next block as NAME

Use a comment only for a step that the prose describes, or a reader gets another result than the
test. A page has one shell, in a new folder and a network namespace with only loopback. It may use
curl, dig, python3, openssl, grep and sed, but not jq, and must show the output of one command at
least. Put what cannot run there, such as systemctl, into an `sh` block, which is not run.
"""
import os
import re
import select
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from harness import DISCOVERY, ROOT

PARTS = re.compile(
    r"<!-- test: (?P<setup>.*?) -->"
    r"|<!-- file: (?P<name>\S+) -->\s*^```\w*\n(?P<text>.*?)^```"
    r"|^```console\n(?P<session>.*?)^```", re.S | re.M)
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.M)
# A command that only reads is repeated until it matches, because a typist is slower than a node.
READS = re.compile(
    r"(discovery (apps|balance|consumers|diff|drains|events|export|fetch|nodes|rules|status|why"
    r"|upgrade-check|\S+ list)"
    r"|cat|dig|grep|tail|python3 client|curl(?!.* (-d|-X|--data|--json)))\b", re.S)
VARYING = re.compile(r"(\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(\.\d+)?|\d{4}-\d\d-\d\d|\d{10,}")
SECONDS_PER_COMMAND = 40
PRELUDE = """
set -m; shopt -s expand_aliases; ip link set lo up
listens() { until curl -so /dev/null "http://$1/"; do sleep 0.1; done; }
trial_node() {
    discovery serve --store .build/store 2>node.log & node_id=$!
    listens 127.0.0.1:7171
}
cluster() {
    config/cluster/run.sh discovery >cluster.log &
    until grep -qs Ctrl-C cluster.log; do sleep 0.1; done
}
"""


@dataclass
class Step:
    command: str
    shown: str = ""

    @property
    def shows_output(self):
        return bool(self.shown.replace("…", "").strip())

    def accepts(self, status, printed):
        if not self.shows_output:
            return status == 0
        pattern = re.escape(normalised(self.shown))
        pattern = re.sub(r"(?m)^…\\\n", r"(?:.*\\n)*", pattern).replace("…", ".*")
        return re.fullmatch(pattern, normalised(printed)) is not None


def normalised(text):
    lines = VARYING.sub("TIME", text).strip().splitlines()
    return "".join(" ".join(line.split()) + "\n" for line in lines)


def steps(page):
    for part in PARTS.finditer(page):
        if part["setup"]:
            yield Step(part["setup"])
        elif part["name"]:
            yield Step(f"install -D -m 644 /dev/stdin {part['name']} <<'FILE'\n{part['text']}FILE")
        else:
            yield from (Step(*each) for each in COMMAND.findall(part["session"]))


class Terminal:
    """A shell with only a loopback of its own. Everything that it starts ends with it."""

    def __init__(self, folder):
        programs = folder / ".build/bin"
        programs.mkdir(parents=True)
        (programs / "discovery").symlink_to(DISCOVERY)
        (folder / "config").symlink_to(ROOT / "config")
        self.screens = folder / ".screens"
        self.screens.mkdir()
        self.count = 0
        variables = {
            "PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(folder), "LANG": "C.UTF-8",
            "PYTHONPATH": os.environ["PYTHONPATH"]}
        self.shell = subprocess.Popen(
            ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", "bash"], cwd=folder,
            env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, start_new_session=True)
        self.type(PRELUDE)

    def type(self, command):
        """The exit status and the output. A command in the background has printed nothing yet."""
        self.count += 1
        screen = self.screens / str(self.count)
        self.shell.stdin.write(f"{{ {command}\n}} </dev/null >'{screen}' 2>&1; echo $?\n".encode())
        self.shell.stdin.flush()
        ready, _, _ = select.select([self.shell.stdout], [], [], SECONDS_PER_COMMAND)
        status = self.shell.stdout.readline() if ready else b""
        assert status, f"$ {command}\nhas not ended, or has ended the shell"
        return int(status), screen.read_text()

    def close(self):
        self.shell.kill()
        self.shell.wait()


def follow(page, folder):
    """Raises at the first step that differs. Returns how many outputs it has compared."""
    terminal, compared = Terminal(folder), 0
    try:
        for step in steps(page):
            end = time.monotonic() + (SECONDS_PER_COMMAND if READS.match(step.command) else 0)
            while not step.accepts(*(result := terminal.type(step.command))):
                assert time.monotonic() < end, (
                    f"$ {step.command}\nThe guide shows:\n{step.shown}"
                    f"The command exits with {result[0]}, and prints:\n{result[1]}")
                time.sleep(0.3)
            compared += step.shows_output
    finally:
        terminal.close()
    return compared


def example(page: str, name: str, folder: Path, edits: dict[str, str]) -> Path:
    """Saves a file of a guide in the folder, with these texts replaced."""
    parts = PARTS.finditer((ROOT / f"docs/guides/{page}.md").read_text())
    [text] = [part["text"] for part in parts if part["name"] == name]
    for old, new in edits.items():
        assert old in text, old
        text = text.replace(old, new)
    (folder / name).write_text(text)
    return folder / name
