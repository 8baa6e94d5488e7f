"""The manifest's choice of targets, the check for libraries, and the runner of the tests."""
import json
import os
import re
import select
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TEST_TARGETS = [folder.name for parent in ["Tests", "Tests/Simulation"]
                for folder in (ROOT / parent).glob("*Tests")]
# The variables on the command line of the calling make must not reach the makes under test.
os.environ.pop("MAKEFLAGS", None)


def run(*words, **variables):
    return subprocess.run(
        words, cwd=ROOT, env={**os.environ, **variables}, text=True, timeout=300,
        capture_output=True)


def names_in_help(text):
    return re.findall(r"(?m)^  ([a-z-]+) ", text)


class Targets(unittest.TestCase):
    def setUp(self):
        self.help = run("make", "--silent", "help").stdout

    def test_the_targets_of_a_newcomer_come_first(self):
        self.assertEqual(names_in_help(self.help.split("\n\n")[0]),
                         ["run", "try", "test", "test-only", "format"])

    def test_help_lists_each_target_once(self):
        database = run("make", "--dry-run", "--print-data-base", "help").stdout
        targets = set(re.findall(r"(?m)^([a-z-]+):", database))
        self.assertEqual(sorted(names_in_help(self.help)), sorted(targets))

    def test_every_released_target_is_listed_and_has_commands(self):
        released = {target for path in ROOT.glob("Tests/Released/*/targets.txt")
                    for target in path.read_text().split()}
        self.assertIn("install", released)
        self.assertEqual(released - set(names_in_help(self.help)), set())
        for target in released:
            # Even a dry run executes a line that calls $(MAKE).
            made = run("make", "--dry-run", "--silent", target, "NAME=CoreTests", "MAKE=true")
            self.assertEqual(made.returncode, 0, made.stderr)
            self.assertTrue(made.stdout, target)


class Sudo(unittest.TestCase):
    """An ordinary user runs a copy of the makefiles. A script stands in for sudo, and refuses."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name).resolve()
        self.folder.chmod(0o777)
        for path in [ROOT / "Makefile", ROOT / "config/deps.sh", *ROOT.glob("[!.]*/*.mk"),
                     *ROOT.glob("config/*/*.mk")]:
            self.write(path.relative_to(ROOT), path.read_text())
        self.write("bin/sudo", '#!/bin/sh\necho "sudo $*" >&2; exit 1\n')
        self.write("bin/apt-get", "#!/bin/sh\nexit 1\n")

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        for part in [Path(name), *Path(name).parents[:-1]]:
            (self.folder / part).chmod(0o755)

    def line_before_sudo(self, *words):
        made = subprocess.run(
            ["make", *words], cwd=self.folder, env={"PATH": f"{self.folder}/bin:/usr/bin:/bin"},
            user="nobody" if os.geteuid() == 0 else None, text=True, timeout=300,
            capture_output=True)
        self.assertNotEqual(made.returncode, 0)
        self.assertIn("\nsudo ", made.stderr)
        return made.stderr.split("\nsudo ")[0].splitlines()[-1]

    def test_the_missing_packages_are_named_first(self):
        self.write("bin/g++", "#!/bin/bash\nread -r line; [[ $line != *sqlite3.h* ]]\n")
        self.assertRegex(self.line_before_sudo("test", "SWIFT=true"),
                         "^Installing with sudo apt-get: .*libsqlite3-dev$")

    def test_the_place_of_the_program_is_named_first(self):
        self.write("program/discovery", "#!/bin/sh\n")
        (self.folder / "locked").mkdir(0o555)
        line = self.line_before_sudo("-o", "build", "install", "INSTALLED=program", "PREFIX=locked")
        self.assertRegex(line, "^Installing the program.* under locked with sudo")


class ReleaseCheck(unittest.TestCase):
    def test_a_failed_part_is_named_and_stops_no_other(self):
        made = run("make", "release-check", "PARTS=simulate help", "SWIFT=false")
        self.assertNotEqual(made.returncode, 0)
        self.assertIn("List the targets", made.stdout)
        self.assertIn("PARTS='simulate'", made.stderr)
        self.assertNotIn("Passed", made.stdout)

    def test_a_pass_names_its_parts(self):
        made = run("make", "release-check", "PARTS=help")
        self.assertEqual(made.returncode, 0, made.stderr)
        self.assertIn("Passed: help", made.stdout)

    def test_no_parts_are_no_pass(self):
        self.assertIn("PARTS names no target", run("make", "release-check", "PARTS=").stderr)

    def test_a_word_that_is_no_target_is_refused_before_any_part_runs(self):
        for word in ("nonsense", "Tests", "SEED=42"):
            made = run("make", "release-check", f"PARTS=help {word}")
            self.assertNotEqual(made.returncode, 0)
            self.assertIn(f"{word}, which is no target", made.stderr)
            self.assertNotIn("List the targets", made.stdout)

    def test_the_advised_repeat_of_a_failed_fuzz_run_has_its_seed(self):
        failing = "SWIFT=sh -c 'printenv HTTP_FUZZ_SEED; exit 1'"
        # `-o deps` skips the installation, and make does not pass that flag on by itself.
        made = run("make", "--silent", "release-check", "PARTS=fuzz", "MAKE=make -o deps", failing)
        self.assertIn(f"PARTS='fuzz' SEED={int(made.stdout)}\n", made.stderr)
        again = run("make", "--silent", "-o", "deps", "fuzz", "SEED=42", failing)
        self.assertEqual(again.stdout, "42\n")

    def test_a_mistyped_seed_is_refused(self):
        made = run("make", "-o", "deps", "fuzz", "SEED=42x", "SWIFT=true")
        self.assertNotEqual(made.returncode, 0)
        self.assertIn("SEED must be a number", made.stderr)


class Upgrades(unittest.TestCase):
    """Scripts stand in for SwiftPM and for the released program."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name).resolve()
        self.program = self.script("discovery", "echo discovery 2.0.0")

    def script(self, name, text):
        (self.folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.folder / name).chmod(0o755)
        return self.folder / name

    def check(self, released):
        swift = self.script(
            "swift", 'echo "with $DISCOVERY_RELEASED"; echo "✔ Test run with 1 test passed"')
        return run("make", "--silent", "release-check", "PARTS=test-upgrade",
                   "MAKE=make -o deps", f"SWIFT={swift}", f"RELEASED={released}")

    def test_the_tests_get_the_program(self):
        made = self.check(self.program)
        self.assertEqual(made.returncode, 0, made.stderr)
        self.assertIn(f"with {self.program}\n", made.stdout)

    def test_a_release_that_is_missing_fails_the_run(self):
        for release in ["no-commit", "no/file", self.script("other", "echo other 1.2.0")]:
            made = self.check(release)
            self.assertNotEqual(made.returncode, 0)
            self.assertIn(f"RELEASED: {release} ", made.stderr)

    def test_no_release_is_no_pass(self):
        self.assertNotEqual(self.check("").returncode, 0)


def swiftpm_calls(*words):
    """The commands with which make would build or test."""
    commands = run("make", "--dry-run", "--always-make", *words).stdout.replace("\\\n", "")
    return re.findall(r"(?:DISCOVERY_TARGETS='[^']*' \S+ )?swift (?:build|test) [^\"\n]*", commands)


class Builds(unittest.TestCase):
    def test_ci_runs_each_test_target_once(self):
        built = [name for target in ["test", "test-slow"]
                 for name in swiftpm_calls(target)[0].split("'")[1].split()]
        self.assertEqual(sorted(built), sorted(TEST_TARGETS))

    def test_the_steps_of_ci_share_one_build(self):
        calls = swiftpm_calls("test", "OPTIMISED=1")
        calls += swiftpm_calls("test-slow", "chaos", "test-interop", "test-docs", "test-example")
        flags = {re.search(r"--build-system.*--scratch-path \S+", call)[0] for call in calls}
        self.assertEqual(len(flags), 1, flags)

    def test_try_builds_the_program_that_it_runs(self):
        self.assertIn("--scratch-path .build/trial ", swiftpm_calls("try", "OPTIMISED=1")[0])

    def test_no_build_relies_on_the_default_build_system(self):
        calls = swiftpm_calls("run", "test", "install", "asan", "test-bench", "bench-load")
        for script in [*ROOT.glob("Tests/**/*.sh"), ROOT / "bench/train.sh"]:
            text = script.read_text().replace("\\\n", "")
            calls += re.findall(r'swift}?" (?:build|test) .*', text)
        self.assertEqual([call for call in calls if "--build-system native" not in call], [])

    def test_only_the_test_of_the_integrations_has_the_trait(self):
        for target in ["run", "test", "test-all", "install", "package", "simulate", "asan",
                       "test-integrations"]:
            self.assertEqual({"--disable-default-traits" in call for call in swiftpm_calls(target)},
                             {target != "test-integrations"}, target)

    def test_warnings_stop_only_a_strict_build(self):
        for target in ["try", "run", "test", "test-all", "install"]:
            for strict in ["", "1"]:
                calls = swiftpm_calls(target, f"DISCOVERY_STRICT={strict}")
                self.assertEqual({"-warnings-as-errors" in call for call in calls}, {bool(strict)})

    def test_a_typo_is_named(self):
        self.assertIn(" CommandTests ", run("make", "test-only", "NAME=CoreTest.Poll").stderr)


class Manifest(unittest.TestCase):
    def load(self, **variables):
        with tempfile.TemporaryDirectory() as scratch:
            dumped = run(os.environ.get("SWIFT", "swift"), "package", "--scratch-path", scratch,
                         "dump-package", **variables)
        self.assertEqual(dumped.returncode, 0, dumped.stderr)
        return json.loads(dumped.stdout)

    def test_the_named_test_targets_come_alone(self):
        for names in [TEST_TARGETS, ["CoreTests"]]:
            targets = self.load(DISCOVERY_TARGETS=" ".join(names))["targets"]
            self.assertEqual({each["name"] for each in targets if each["type"] == "test"}, {*names})

    def test_every_package_is_used_and_only_with_the_default_trait(self):
        for choice in ["", "ClientIntegrationTests"]:
            package = self.load(DISCOVERY_TARGETS=choice)
            declared = {entry["sourceControl"][0]["identity"] for entry in package["dependencies"]}
            uses = [entry["product"] for target in package["targets"]
                    for entry in target["dependencies"] if "product" in entry]
            self.assertEqual({use[1] for use in uses}, declared, choice)
            for use in uses:
                self.assertEqual(use[3]["traits"], ["Integrations"], use)
            traits = {trait["name"]: trait["enabledTraits"] for trait in package["traits"]}
            self.assertEqual(traits["default"], ["Integrations"])

    def test_a_user_gets_a_library_without_the_server(self):
        package = self.load()
        self.assertNotIn("treatAllWarnings", json.dumps(package))
        for setting in [each for target in package["targets"] for each in target["settings"]]:
            if "unsafeFlags" in setting["kind"]:
                self.assertIn(setting["condition"]["traits"], [["OptimisedCore"], ["WholeCore"]])
        targets = {target["name"]: target for target in package["targets"]}
        used = ["DiscoveryClient"]
        for name in used:
            used += [(entry.get("byName") or entry["target"])[0]
                     for entry in targets[name]["dependencies"] if "product" not in entry]
        self.assertEqual(
            set(used), {"DiscoveryClient", "DiscoveryClientRules", "DiscoveryModel",
                        "DiscoveryJSONAndForms", "CDiscoveryCurl"})
        self.assertIsNone(targets["CDiscoveryCurl"].get("pkgConfig"))

    def test_every_c_target_but_libevent_has_the_name_of_the_project(self):
        names = []
        for target in self.load()["targets"]:
            folder = ROOT / (target.get("path") or f"Sources/{target['name']}")
            if (folder / "module.modulemap").exists() or (folder / "include").exists():
                names.append(target["name"])
        self.assertEqual([name for name in names if "Discovery" not in name], ["CLibevent"])


class WithoutApt(unittest.TestCase):
    def check(self, compiler):
        with tempfile.TemporaryDirectory() as folder:
            for name in ["bash", "git", "openssl"]:
                Path(folder, name).symlink_to(shutil.which(name))
            Path(folder, "g++").write_text(f"#!/bin/bash\n{compiler}\n")
            Path(folder, "g++").chmod(0o755)
            return run("config/deps.sh", PATH=folder, SWIFT="bash")

    def test_a_machine_with_all_libraries_passes(self):
        self.assertEqual(self.check(f'exec {shutil.which("g++")} "$@"').returncode, 0)

    def test_only_the_missing_library_is_named(self):
        checked = self.check('read -r line; [[ $line != *sqlite3.h* ]]')
        self.assertEqual(checked.returncode, 1)
        self.assertTrue(checked.stderr.endswith("calls: libsqlite3-dev\n"), checked.stderr)


class Libevent(unittest.TestCase):
    def compile_with(self, number: str) -> subprocess.CompletedProcess[str]:
        """Compiles the shim against the machine's headers, which claim another release."""
        with tempfile.TemporaryDirectory() as folder:
            header = Path(folder, "event2/event-config.h")
            header.parent.mkdir()
            header.write_text("#include_next <event2/event-config.h>\n"
                              "#undef EVENT__NUMERIC_VERSION\n"
                              f"#define EVENT__NUMERIC_VERSION {number}\n")
            return run("gcc", "-fsyntax-only", "-I", folder, "Sources/CLibevent/shim.h")

    def test_the_checked_releases_compile(self) -> None:
        for number in ["0x02010c00", "0x02010d00"]:
            compiled = self.compile_with(number)
            self.assertEqual(compiled.returncode, 0, compiled.stderr)

    def test_an_unchecked_release_stops_the_build(self) -> None:
        for number in ["0x02010b00", "0x02010e00", "0x02020100"]:
            compiled = self.compile_with(number)
            self.assertNotEqual(compiled.returncode, 0)
            self.assertIn("needs libevent 2.1.12 or 2.1.13", compiled.stderr)


class Integrations(unittest.TestCase):
    def test_a_change_that_breaks_only_the_code_under_the_trait_is_found(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            for part in ["Sources", "Tests/Integrations"]:
                shutil.copytree(ROOT / part, Path(folder, part))
            # All code that is compiled without the trait follows the new name.
            for path in Path(folder, "Sources").rglob("*.swift"):
                if path.name != "AsyncHTTPTransport.swift":
                    path.write_text(path.read_text().replace("holdMilliseconds", "holdTime"))
            checked = run(f"{folder}/Tests/Integrations/check.sh")
        self.assertNotEqual(checked.returncode, 0)
        self.assertRegex(
            checked.stderr, r"AsyncHTTPTransport\.swift.*no member 'holdMilliseconds'")


class Runner(unittest.TestCase):
    def test_a_hanging_test_is_named_and_its_processes_end(self):
        events = "\n".join([
            "◇ Test run started.", '◇ Test "good" started.', '◇ Test "a [hang] $x" started.',
            '✔ Test "good" with 2 test cases passed after 0.1 seconds.'])
        for hang in ["sleep 200", "for _ in {1..2000}; do echo noise; sleep 0.1; done"]:
            # The pipe ends when the last process that has inherited it is gone.
            reader, writer = os.pipe()
            ended = subprocess.run(
                [ROOT / "Tests/Scripts/quietly.sh", "Tests",
                 # cut buffers its output, as SwiftPM does.
                 f"setsid sleep 200 & (echo '{events}'; {hang}) | cut -b 1-"],
                env={**os.environ, "HANG_SECONDS": "2"}, pass_fds=[writer], text=True,
                capture_output=True, timeout=100)
            os.close(writer)
            self.assertEqual(select.select([reader], [], [], 60)[0], [reader])
            os.close(reader)
            self.assertEqual(ended.returncode, 1)
            self.assertIn('Test "a [hang] $x" has not ended', ended.stdout)
            self.assertNotIn("good", ended.stdout)

    def test_github_is_told_of_skipped_tests(self):
        events = "echo '➜ Test a skipped'; echo '✔ Test run with 2 tests passed'"
        for value in ["true", ""]:
            ended = run("Tests/Scripts/quietly.sh", "Tests", events, GITHUB_ACTIONS=value)
            self.assertEqual("::warning" in ended.stdout, bool(value), ended.stdout)

    def test_progress_is_shown_before_any_test_has_ended(self):
        events = ("echo '◇ Test run started.'; echo '◇ Test a started.'; printf '✔ Test run '; "
                  "sleep 3; echo 'with 1 test passed'")
        ended = run("Tests/Scripts/quietly.sh", "Tests", events, PROGRESS_SECONDS="1")
        self.assertIn("1 tests and 0 cases begun", ended.stdout)
        self.assertIn("1 passed, 0 failed", ended.stdout)

    def test_a_silent_build_is_no_hang(self):
        ended = run("Tests/Scripts/quietly.sh", "Building", "sleep 2", "Tests",
                    "echo '✔ Test run with 1 test passed'", HANG_SECONDS="1")
        self.assertEqual(ended.returncode, 0, ended.stdout)


if __name__ == "__main__":
    unittest.main()
