"""Checks that what the last release's documentation shows still works.

usage: shown.py RELEASE ARGUMENTS

RELEASE is a folder with the release's files. ARGUMENTS has a file for each crate of this checkout, with
the arguments that Cargo passes to rustdoc for that crate's doctests. shown.toml lists the intended breaks.
"""

import os
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path

import pages
import structure

RELEASE = Path(sys.argv[1])
ARGUMENTS = {file.name: file.read_text().split("\0")[:-1] for file in Path(sys.argv[2]).iterdir()}

# What was tried, and why it failed. The reason is empty if it passed.
Results = dict[str, str]


def run(*command: str | Path) -> str:
    """Returns the command's output if it fails, and otherwise an empty string."""
    done = subprocess.run(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, check=False
    )
    return (done.stdout or "it failed without a message") if done.returncode else ""


# ---- programs --------------------------------------------------------------------------

# The attributes by which a crate runs pages as its doctests.
PAGE_TESTS = re.compile(r'^#\[cfg\((?:all\()?doctest.*\n(?:#\[doc = include_str!\(".*\.md"\)\]\n)+', re.MULTILINE)
DOCTEST = re.compile(r"^test (\S+\.md) - .*\(line \d+\).* \.\.\. (ok|FAILED)$", re.MULTILINE)


def values(arguments: list[str], flag: str) -> list[str]:
    return [value for before, value in pairwise(arguments) if before == flag]


def try_pages(arguments: list[str]) -> Results:
    """Runs the pages that a crate of the release ran as doctests, with the libraries of today's crate."""
    (source,) = (argument for argument in arguments if argument.endswith(".rs"))
    released = RELEASE / source
    attributes = "".join(
        f"{group}pub struct Pages{number};\n"
        for number, group in enumerate(PAGE_TESTS.findall(released.read_text() if released.exists() else ""))
    )
    if not attributes:
        return {}

    stub = released.with_name("shown.rs")
    stub.write_text(attributes)
    command = ["rustdoc", *(str(stub) if argument == source else argument for argument in arguments)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)

    results: Results = {}
    for path, verdict in DOCTEST.findall(done.stdout):
        page = str(Path(path).resolve().relative_to(RELEASE.resolve()))
        results[page] = done.stdout if verdict == "FAILED" else results.get(page, "")
    if done.returncode and not any(results.values()):
        sys.exit(f"error: rustdoc could not run the pages of {source}:\n{done.stdout}{done.stderr}")
    return results


def linker_arguments() -> list[str]:
    """The arguments with which rustc finds the library, and all that our crates depend on."""
    libraries: dict[str, str] = {}
    folders: set[str] = set()
    # The library's own dependencies come last, so that they win if a crate exists in two versions.
    for arguments in (*ARGUMENTS.values(), ARGUMENTS["idgen"]):
        libraries |= dict(value.split("=", 1) for value in values(arguments, "--extern") if "=" in value)
        folders.update(values(arguments, "-L"))
    return [*(f"--extern={name}={path}" for name, path in libraries.items()), *(f"-L{path}" for path in folders)]


def try_example(path: str) -> Results:
    program = RELEASE / path.replace("/", "-").removesuffix(".rs")
    # `by_feature` takes its scheme from a feature.
    compiler = ["rustc", "--edition=2024", "--cap-lints=allow", '--cfg=feature="snowflake"', *linker_arguments()]
    failure = run(*compiler, RELEASE / path, "-o", program)

    # `dual_redis` needs a server, and `compare` an optimised build. The step `stores` runs today's `dual_redis`.
    if failure or "dual_redis" in path or "compare" in path:
        return {path: failure}
    return {path: run("testing/rig/without-settings", program)}


def try_programs() -> Results:
    manifest = tomllib.loads((RELEASE / "examples/Cargo.toml").read_text())
    examples = [f"examples/{example['path']}" for example in manifest["example"]]

    # Most programs wait for a new state folder.
    with ThreadPoolExecutor(2 * (os.cpu_count() or 1)) as pool:
        outcomes = [*pool.map(try_pages, ARGUMENTS.values()), *pool.map(try_example, examples)]
    results = {subject: failure for outcome in outcomes for subject, failure in outcome.items()}
    if "README.md" not in results:
        sys.exit("error: the README's program did not run")
    return results


# ---- names -----------------------------------------------------------------------------

# How each kind of name looks on a page, and the files that must contain it.
KINDS = {
    "variable": (r"\bIDGEN_(?!TEST_)[A-Z_]*[A-Z]\b", r"/src/|^bindings/(go|python/python)/"),
    "route": (r"/(?:v1|health|api|tinyid)(?:/\w+)*|/metrics\b", r"^programs/server/src/"),
    "metric": (r"\bidgen_[a-z_]*[a-z]\b", r"^(fleet/metrics|programs/server|bindings/shared)/src/|^bindings/go/"),
    "package": (r"\bidgen(?:-[a-z0-9]+)+\b", r"(Cargo|pyproject)\.toml$|pom\.xml$|^package\.json$"),
}


def sources(root: Path, pattern: str) -> str:
    paths = (path for path in root.rglob("*") if path.is_file()) if root == RELEASE else map(Path, pages.FILES)
    names = (str(path.relative_to(root)) for path in paths)
    chosen = (name for name in names if re.search(pattern, name) and not re.search(r"\.md$|_test\.go$", name))
    return "\n".join((root / name).read_text(errors="replace") for name in chosen)


def spelling(kind: str, name: str) -> str:
    """Returns a pattern for the name in the sources."""
    if kind == "metric":
        # The encoder adds the prefix, and the suffix of the metric's type.
        return '"(idgen_)?' + re.sub(r"^idgen_|_(total|bucket|count|sum)$", "", name) + '(_total)?"'
    return rf"{re.escape(name)}(?![\w-])"


def user_pages() -> Iterator[str]:
    for path in (*RELEASE.glob("docs/**/*.md"), *RELEASE.rglob("README.md")):
        if path.relative_to(RELEASE).parts[0] not in ("benches", "scripts", "testing") and "tests" not in path.parts:
            yield path.read_text()


def try_names() -> Results:
    text = "\n".join(user_pages())
    results: Results = {}
    for kind, (shape, files) in KINDS.items():
        then = sources(RELEASE, files)
        now = sources(Path(), files)
        # A page also has words of that shape that never were such a name, like the name of a table.
        names = [name for name in set(re.findall(shape, text)) if re.search(spelling(kind, name), then)]
        print(f"the pages show {len(names)} names of the kind {kind}")
        if not names:
            sys.exit(f"error: the pages show no {kind}")
        results |= {name: "" if re.search(spelling(kind, name), now) else f"no such {kind}" for name in names}

    reference = "".join(path.read_text() for path in (RELEASE / structure.COMMANDS).glob("*.md"))
    return results | dict(compare_commands("idgen", pages.subcommands(reference), pages.IDGEN))


def compare_commands(line: str, then: pages.Command, now: pages.Command) -> Iterator[tuple[str, str]]:
    """Looks up each flag and subcommand of the release's command reference in today's."""
    for word, inner in then.items():
        yield f"{line} {word}", "" if word in now else "no such flag or subcommand"
        if inner and (present := now.get(word)):
            yield from compare_commands(f"{line} {word}", inner, present)


# ---- the verdict -----------------------------------------------------------------------


def problems(results: Results) -> Iterator[str]:
    breaks = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())
    newest_entry = Path("CHANGELOG.md").read_text().split("\n## ")[1]

    for subject, failure in sorted(results.items()):
        if failure and subject not in breaks:
            yield f"{subject} no longer works:\n{failure}"
        elif not failure and subject in breaks:
            yield f"{subject} works; remove it from shown.toml"
    for subject, step in breaks.items():
        if " ".join(step.split()) not in " ".join(newest_entry.split()):
            yield f"the changelog's newest entry lacks the upgrade step that shown.toml quotes for {subject}"


def main() -> None:
    results = try_names() | try_programs()
    found = list(problems(results))
    for problem in found:
        print(f"error: {problem}", file=sys.stderr)
    if found:
        sys.exit("undo each break, or give it an upgrade step in the changelog and quote that in shown.toml")

    programs = [subject for subject in results if subject.endswith((".md", ".rs"))]
    print(f"tried {len(programs)} pages and examples, and {len(results) - len(programs)} names")


main()
