"""Checks that the code under `#if Integrations` still has the text of release 1.4.0.

A machine without Swift packages cannot compile that code, so it would not notice a mistake there.
The check compares a digest for each file with a record, and therefore needs no git history.

With --verify-record, the script also finds each block in the same file of release 1.4.0.
With --print, it prints the digests of the checkout, in the form of the record.
"""
import argparse
import hashlib
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RECORD = "Tests/Released/1.4.0/integrations.txt"
RELEASE = "0cb44fe1"
# Whether the first branch of each condition is the branch of the trait.
CONDITIONS = {"#if Integrations": True, "#if !Integrations": False}


def trait_blocks(path: Path) -> list[str]:
    """Returns each run of lines that is compiled only with the trait."""
    blocks = [""]
    # One entry for each open `#if`: None if its condition is not about the trait.
    branches: list[bool | None] = []
    for line in path.read_text(encoding="utf-8").splitlines():
        words = " ".join(line.split("//")[0].split())
        directive = words.partition(" ")[0]
        if directive == "#if":
            branches.append(CONDITIONS.get(words))
        is_of_trait = directive in ("#if", "#elseif", "#else", "#endif") and (
            branches[-1] is not None or "Integrations" in words)
        if is_of_trait:
            if words not in (*CONDITIONS, "#else", "#endif"):
                sys.exit(f"{path}: cannot follow '{words}'. Give the trait an #if of its own.")
            if directive == "#else":
                branches[-1] = not branches[-1]
            blocks.append("")
        elif True in branches:
            blocks[-1] += line + "\n"
        if directive == "#endif":
            branches.pop()
    return [block for block in blocks if block]


def digest(blocks: list[str]) -> str:
    """Returns 64 bits of SHA-256, which are enough to notice an edit."""
    return hashlib.sha256("".join(blocks).encode()).hexdigest()[:16]


def is_released(path: str, blocks: list[str]) -> bool:
    released = subprocess.run(
        ["git", "show", f"{RELEASE}:{path}"], cwd=ROOT, stdout=subprocess.PIPE, encoding="utf-8")
    return all("\n" + block in "\n" + released.stdout for block in blocks)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--print", action="store_true")
    parser.add_argument("--verify-record", action="store_true")
    options = parser.parse_args()

    files = {
        str(path.relative_to(ROOT)): blocks
        for path in sorted((ROOT / "Sources").rglob("*.swift")) if (blocks := trait_blocks(path))}
    found = {path: digest(blocks) for path, blocks in files.items()}
    if options.print:
        for path, value in found.items():
            print(path, value)
        return 0

    recorded = dict(line.split() for line in (ROOT / RECORD).read_text().splitlines())
    changed = {path for path, _ in found.items() ^ recorded.items()}
    if options.verify_record:
        changed |= {path for path, blocks in files.items() if not is_released(path, blocks)}
    for path in sorted(changed):
        print(
            f"{path}: error: the code under #if Integrations is not that of release 1.4.0. "
            "See 'Dependencies' in CONTRIBUTING.md.", file=sys.stderr)
    return 1 if changed else 0


if __name__ == "__main__":
    sys.exit(main())
