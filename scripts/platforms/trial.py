"""Installs a platform's packages, and makes ids with each in several processes, one of which is killed.

usage: trial.py PACKAGES PLATFORM TRIPLE [NAME=COMMAND...]

The command and the library for C are always tried. The names are:

  python, node, java  a runtime, whose package is then tried too
  cc                  the compiler for C (cc)
  emulator            what runs the platform's programs on this machine
  pip, npm            flags that make these install for the platform

The processes share a folder, and then the Redis in IDGEN_TEST_REDIS, if that is set.
"""

import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

PACKAGES, PLATFORM, TRIPLE = Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3]
GIVEN = {name: shlex.split(words) for name, _, words in (argument.partition("=") for argument in sys.argv[4:])}
EMULATOR = GIVEN.get("emulator", [])
EXE = ".exe" if PLATFORM.startswith("win32") else ""
HERE = Path(__file__).resolve().parent
ENDLESS, ROUND = 1_000_000_000, 2_000
DEADLINE_SECONDS = 600

# Each prints as many ids as its argument says. None closes its handle, so the exit is tested too.
SOURCES = {
    "member.py": """import idgen, sys
ids = idgen.Ids("snowflake", max_wait=60)
for _ in range(int(sys.argv[1])): print(ids.generate())""",
    "member.mjs": """import { writeSync } from "node:fs";
import { Ids } from "idgen";
const ids = await Ids.open("snowflake", { maxWait: 60000 });
for (let left = Number(process.argv[2]); left > 0; left--) writeSync(1, `${await ids.generateAsync()}\\n`);""",
    "Member.java": """class Member { public static void main(String[] count) {
    var ids = idgen.Ids.builder("snowflake").maxWait(java.time.Duration.ofMinutes(1)).open();
    for (long left = Long.parseLong(count[0]); left > 0; left--) System.out.println(ids.nextLong());
} }""",
}


def run(program: str, *arguments: str | Path) -> str:
    return subprocess.check_output([shutil.which(program) or program, *arguments], text=True, timeout=DEADLINE_SECONDS)


def package(pattern: str) -> Path:
    (path,) = PACKAGES.glob(pattern)
    return path


def install_for_node() -> None:
    npm = ("npm", "--offline", "--prefix=.")
    run(*npm, "install", f"idgen@file:{package('idgen-rs-[0-9]*.tgz')}")
    if "npm" in GIVEN:
        # No flag makes npm install another platform's package if it is optional.
        run(*npm, "install", *GIVEN["npm"], package(f"idgen-rs-{PLATFORM}-[0-9]*.tgz"))
    else:
        run(*npm, "install", "--save-optional", *PACKAGES.glob("idgen-rs-*-*.tgz"))
        run(*npm, "ci")


def install() -> dict[str, list[str]]:
    """Installs into the working folder, and returns the command of each member."""
    for name, source in SOURCES.items():
        Path(name).write_text(source)
    shutil.unpack_archive(package(f"idgen-*-{TRIPLE}.*"))
    (prefix,) = Path.cwd().glob(f"idgen-*-{TRIPLE}")
    members = {"command": [f"{prefix}/bin/idgen{EXE}", "generate", "-n"], "c": [f"{prefix}/bin/member{EXE}"]}
    flags = [f"-I{prefix}/include", f"-L{prefix}/lib", "-lidgen", *([] if EXE else [f"-Wl,-rpath,{prefix}/lib"])]
    compiler, *options = GIVEN.get("cc", ["cc"])
    run(compiler, *options, HERE / "member.c", "-Wall", "-Werror", *flags, "-o", members["c"][0])
    if "python" in GIVEN:
        flags = ["--no-index", f"--find-links={PACKAGES}", "--only-binary=:all:", "--target=.", *GIVEN.get("pip", [])]
        run(sys.executable, "-m", "pip", "install", *flags, "idgen-rs")
        members["python"] = [*GIVEN["python"], "member.py"]
    if "node" in GIVEN:
        install_for_node()
        members["node"] = [*GIVEN["node"], "member.mjs"]
    if "java" in GIVEN:
        shutil.copy(package("idgen-rs-[0-9]*.jar"), "idgen.jar")
        run("javac", "--release", "25", "-cp", "idgen.jar", "Member.java")
        members["java"] = [*GIVEN["java"], "-cp", "idgen.jar;." if EXE else "idgen.jar:.", "Member"]
    return {name: EMULATOR + command for name, command in members.items()}


@contextmanager
def started(command: list[str]) -> Iterator["subprocess.Popen[bytes]"]:
    with subprocess.Popen([*command, str(ENDLESS)], stdout=subprocess.PIPE) as process:
        deadline = threading.Timer(DEADLINE_SECONDS, process.kill)
        deadline.start()
        try:
            yield process
        finally:
            deadline.cancel()
            process.kill()


def read(process: "subprocess.Popen[bytes]") -> list[int]:
    assert process.stdout
    lines = [process.stdout.readline() for _ in range(ROUND)]
    assert lines[-1], f"{process.args!r} has ended"
    return [int(line) for line in lines]


def nodes(ids: list[int]) -> set[int]:
    return {made >> 12 & 1023 for made in ids}


def try_member(command: list[str]) -> int:
    with started(command) as lasting, started(command) as killed:
        first, second = read(lasting), read(killed)
        killed.kill()
        killed.wait()
        third = [int(line) for line in run(*command, str(ROUND)).split()]
        for _ in range(5):
            first += read(lasting)
    ids = first + second + third
    assert len(set(ids)) == len(ids) == 8 * ROUND, "ids are missing, or came twice"
    assert not nodes(first) & nodes(second + third), "two processes had one node id"
    return len(ids)


def try_all() -> None:
    members = install()
    idgen = members["command"][:-2]
    # On Windows, a path without a drive is relative. Wine shows this machine's files as Z:.
    drive = "Z:" if EXE and EMULATOR else ""
    os.environ.update(IDGEN_STORE="this-machine", IDGEN_STATE=f"{drive}{Path('state').absolute()}")
    # This needs a database of time zones.
    run(*idgen, "sequence", "create", "days", "--state", "state", "--format", "{date}-{n}", "--zone", "Europe/Berlin")
    for name, command in members.items():
        print(f"{PLATFORM}, {name}, folder: {try_member(command)} ids, none twice", flush=True)
    if redis := os.environ.get("IDGEN_TEST_REDIS"):
        os.environ["IDGEN_STORE"] = f"{redis}?idgen=trial_{os.getpid()}"
        for name, command in members.items():
            print(f"{PLATFORM}, {name}, Redis: {try_member(command)} ids, none twice", flush=True)


with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch:
    os.chdir(scratch)
    try_all()
