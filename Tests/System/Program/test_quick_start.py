"""The quick start of README.md, as it is written there."""
import os
import re
import subprocess

import pytest

from harness import DISCOVERY, ROOT, eventually, get


def timeless(text):
    return re.sub(r"\d\d:\d\d:\d\d", "TIME", text).splitlines()


def split(session):
    """The commands of a console block, and the output that it shows."""
    command = re.compile(r"^\$ ((?:.*\\\n)*.*\n)", re.M)
    # Without a typist's pauses, `watch` could get two changes as one.
    return "sleep 0.5\n".join(command.findall(session)), timeless(command.sub("", session))


def blocks(page, heading):
    """The fenced blocks of a section."""
    section = re.search(rf"^## {heading}\n(.*?)^## ", page, re.S | re.M)[1]
    return re.findall(r"^```\w*\n(.*?)^```", section, re.S | re.M)


def test_the_chinese_readme_has_the_same_examples():
    english, chinese = ((ROOT / name).read_text() for name in ("README.md", "README.zh.md"))
    assert blocks(chinese, "快速开始") == blocks(english, "Quick start")


@pytest.mark.parametrize("target, build", [("run", "release"), ("try", "debug")])
def test_the_commands_print_what_the_readme_shows(programs, tmp_path, target, build):
    readme = (ROOT / "README.md").read_text()
    watch, register, changes, crash = blocks(readme, "Quick start")
    program = f".build/trial/{build}/discovery"
    (tmp_path / program).parent.mkdir(parents=True)
    (tmp_path / program).symlink_to(DISCOVERY)

    def terminal(name, commands):
        """Has job control. Its namespace ends all jobs when the shell is killed."""
        with open(tmp_path / name, "w") as screen:
            shell = programs.start(
                "unshare", "--pid", "--mount-proc", "--kill-child", "bash", "-c",
                f"set -em\n{commands}", cwd=tmp_path,
                env={"PATH": os.environ["PATH"]}, stdin=subprocess.DEVNULL, stdout=screen,
                stderr=screen, start_new_session=True)
        return shell, lambda: timeless((tmp_path / name).read_text())

    start = re.search(rf"\bmake {target}\b", readme)[0]
    terminal("first", f"{start} --file '{ROOT}/Makefile' --include-dir '{ROOT}' "
             "--assume-old trial --assume-old try-build")
    eventually(lambda: get("http://127.0.0.1:7171/discovery/nodes"))
    assert "<title>Discovery" in get(re.search(r"dashboard is at (\S+)\.\s", readme)[1])

    commands, greeting = split(watch)
    _, second = terminal("second", commands)
    eventually(lambda: second() == greeting)

    commands, shown = split(register + crash)
    shell, third = terminal("third", commands)
    assert shell.wait(timeout=20) == 0, third()
    # The README leaves out what the job in the background prints.
    assert [line for line in third() if line in shown] == shown, third()
    # The last change is the eviction after 90 s.
    expected = greeting + timeless(changes)[:-1]
    assert second()[:len(expected)] == expected
