"""Writes the generated files of the manual: the reference of the command, and the pictures."""

import argparse
import subprocess
import sys
from pathlib import Path

import pictures
import reference

DOCS = Path(__file__).resolve().parents[2] / "docs"
# These folders have only generated files.
FOLDERS = {DOCS / "reference/commands": reference.files, DOCS / "pictures": pictures.files}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the full command, such as target/debug/idgen")
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a file is out of date")
    arguments = parser.parse_args()

    def idgen(*words: str) -> str:
        # The help depends on the program's name and on the environment.
        return subprocess.check_output(
            ["idgen", *words], executable=arguments.program.resolve(), env={"COLUMNS": "96"}, encoding="utf-8"
        )

    wanted = {folder / name: text for folder, files in FOLDERS.items() for name, text in files(idgen)}
    present = {path: path.read_text("utf-8") for folder in FOLDERS for path in folder.iterdir()}
    stale = sorted(path for path in wanted | present if wanted.get(path) != present.get(path))
    if stale and arguments.check:
        names = ", ".join(str(path.relative_to(DOCS.parent)) for path in stale)
        sys.exit(f"error: out of date: {names}\nrun: python3 scripts/book/generate.py {arguments.program}")
    for path in stale:
        if path in wanted:
            path.write_text(wanted[path], "utf-8")
        else:
            path.unlink()


main()
