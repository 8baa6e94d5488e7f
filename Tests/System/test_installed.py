"""The installed man page, and the installed completions in the real shells. See install.sh."""
import json
import os
import pty
import re
import select
import subprocess
import tempfile
import unittest
from pathlib import Path

PREFIX = Path(os.environ["INSTALLED_PREFIX"])
SHARE = PREFIX / "share"


def output(*words):
    return subprocess.run(words, text=True, timeout=60, capture_output=True, check=True).stdout


def commands(command):
    """The words and the options of a command, and of all commands below it."""
    options = ["--" + name for each in command["parameters"] for name in each["names"]]
    yield " ".join(command["path"]), options + ["--version", "--help"]
    for child in command["subcommands"]:
        yield from commands(child)


COMMANDS = dict(commands(json.loads(output(PREFIX / "bin/discovery", "--experimental-dump-help"))))


class ManPage(unittest.TestCase):
    path = SHARE / "man/man1/discovery.1"

    def test_each_command_has_a_section_with_its_options(self):
        text = re.sub(".\b", "", output("mandoc", "-W", "error", "-T", "ascii", self.path))
        parts = re.split(r"^   (discovery .*)\n", text, flags=re.M)
        sections = dict(zip(["discovery"] + parts[1::2], parts[::2]))
        self.assertEqual(sections.keys(), COMMANDS.keys())
        for command, options in COMMANDS.items():
            for option in set(options) - {"--help", "--version"}:
                self.assertRegex(sections[command], rf"\n +(--\S+/)?{option}\b", command)
        self.assertIn("--write 'prod/shop.*'", sections["discovery token new"])
        self.assertIn(" -- \\\n", sections["discovery run"])

    def test_a_full_disk_is_a_failure(self):
        with open("/dev/full", "w") as full:
            ended = subprocess.run([PREFIX / "bin/discovery", "--generate-manual"], stdout=full,
                                   stderr=subprocess.PIPE, text=True, timeout=60)
        self.assertEqual(ended.returncode, 1)
        self.assertIn("No space left", ended.stderr)


class Completions:
    """Types into an interactive shell, where `discovery` prints the words that it is given."""

    def setUp(self):
        home = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        self.addCleanup(home.cleanup)
        Path(home.name, "node.toml").touch()
        # Without this folder, fish reads all man pages in the background.
        for folder in [".local/share", ".cache"]:
            Path(home.name, folder, "fish/generated_completions").mkdir(parents=True)
        program = Path(home.name, ".local/discovery")
        program.write_text('#!/bin/sh\necho "<<discovery $*>>"\n')
        program.chmod(0o755)
        self.terminal, inner = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        shell = subprocess.Popen(
            ["setsid", "--ctty", *self.shell], stdin=inner, stdout=inner, stderr=inner,
            cwd=home.name,
            env={"HOME": home.name, "TERM": "dumb", "PATH": f"{program.parent}:{os.defpath}"})
        os.close(inner)
        self.addCleanup(shell.wait)
        self.addCleanup(shell.kill)
        self.assertEqual(self.type(f"{self.loading}; discovery ready"), "discovery ready")

    def type(self, keys):
        os.write(self.terminal, f"{keys}\n".encode())
        screen = b""
        while not (words := re.search(b"<<(.*)>>", screen)):
            self.assertTrue(select.select([self.terminal], [], [], 60)[0], screen)
            screen += os.read(self.terminal, 65536)
        return words[1].decode()

    def test_commands_choices_and_files(self):
        for typed, completed in [
            ("upg\t", "upgrade-check"),
            ("warm\tcl\t", "warm-up clear"),
            ("help spl\tup\t", "help split update"),
            ("fetch app --status w\t", "fetch app --status waiting"),
            ("fetch app --status=w\t", "fetch app --status=waiting"),
            ("fetch serve --js\t", "fetch serve --json"),
            ("run app --addr http://h:1 --no-w\t", "run app --addr http://h:1 --no-watch"),
            ("serve --config no\t", "serve --config node.toml"),
            ("check-config no\t", "check-config node.toml"),
        ]:
            self.assertEqual(self.type(f"discovery {typed}"), f"discovery {completed}")

    def test_foreign_options_are_not_offered(self):
        for typed in ["why --hostn", "serve --jso", "run app -- ls --shared"]:
            self.assertEqual(self.type(f"discovery {typed}\t"), f"discovery {typed}")

    def test_every_option_of_every_command(self):
        self.assertGreater(len(COMMANDS), 40)
        for command, options in COMMANDS.items():
            for option in options:
                if sum(other.startswith(option[:-1]) for other in options) == 1:
                    completed = self.type(f"{command} {option[:-1]}\t")
                    self.assertEqual(completed.rstrip("="), f"{command} {option}")


class Bash(Completions, unittest.TestCase):
    shell = ["bash", "--norc"]
    loading = f"source '{SHARE}/bash-completion/completions/discovery'"


class Zsh(Completions, unittest.TestCase):
    shell = ["zsh", "-f"]
    loading = f"fpath=('{SHARE}/zsh/site-functions' $fpath); autoload compinit; compinit -u"


class SourcedZsh(Zsh):
    loading = f"autoload compinit; compinit -u; source '{SHARE}/zsh/site-functions/_discovery'"


class Fish(Completions, unittest.TestCase):
    shell = ["fish"]
    loading = f"set -p fish_complete_path '{SHARE}/fish/vendor_completions.d'"


if __name__ == "__main__":
    unittest.main()
