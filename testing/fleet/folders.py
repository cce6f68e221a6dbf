"""Root runs commands on the state folder of a service, which must keep working.

usage: folders.py SCRATCH_FOLDER SCENARIO

PATH must have idgen and strace. All scenarios but `locks`, `linked_lock` and `mandatory_lock` need root.
"""

import os
import shutil
import struct
import subprocess
import sys
from pathlib import Path

from lenders import output_of
from operating import User, part_of
from processes import Process, report, running_in, wait_until

SERVICE = "60001"
PROPOSE = ["fleet", "propose", "--window", "3s"]
RANGE = ["store", "range", "0-511", "--yes"]


def service_and_root() -> tuple[User, User]:
    """Both users of a private folder, in which the service has made ids and numbers."""
    os.umask(0o022)
    folder = str(Path("state").absolute())
    output_of("install", "-d", "-m", "700", "-o", SERVICE, "-g", SERVICE, folder)

    # The service may not be able to enter the checkout.
    program = str(shutil.copy(shutil.which("idgen") or "idgen", Path("idgen").absolute()))
    service = User(folder, ["setpriv", f"--reuid={SERVICE}", f"--regid={SERVICE}", "--clear-groups", program])
    service.works("a private folder")
    return service, User(folder)


def serve(user: User) -> Process:
    server = Process("service", [*user.program, "serve", "--listen", "0", "--state", user.place])
    wait_until("the server runs", lambda: "INFO ready" in server.log.read_text())
    return server


def refusal(user: User, command: list[str]) -> str:
    """Returns the error of a command that must fail, and must leave nothing behind."""
    before = sorted(Path(user.place).rglob("*"))
    done = user.run(*command)
    assert done.returncode == 1 and "has other users" in done.stderr, done
    assert sorted(Path(user.place).rglob("*")) == before
    return done.stderr


def as_owner() -> None:
    service, root = service_and_root()
    for command in (RANGE, PROPOSE):
        assert "as the owner" in refusal(root, command)
        service.ok(*command)
    service.works("a range and a vote by the owner")


def with_group() -> None:
    service, root = service_and_root()
    remedy = part_of(refusal(root, PROPOSE), "`(chgrp .*)`")
    subprocess.run(remedy.replace("GROUP", SERVICE), shell=True, check=True)

    serve(service)
    root.ok(*PROPOSE)
    service.works("a vote by root, with umask 022")
    service.ok(*RANGE)


def strict_umask() -> None:
    service, root = service_and_root()
    Path(root.place).chmod(0o2770)
    os.umask(0o077)
    for command in (RANGE, PROPOSE):
        refusal(root, command)

    service.ok(*PROPOSE, "--in", "1h")
    refusal(root, ["fleet", "abort"])
    service.works("root's files would have been unreadable")


def readable() -> None:
    """A strict umask is no reason to refuse, if everyone who uses the folder can read the new files."""
    service, root = service_and_root()
    service.ok(*RANGE)
    os.umask(0o027)
    refusal(root, ["store", "range", "0-600", "--yes"])

    in_group = User(root.place, ["setpriv", f"--regid={SERVICE}", "--clear-groups", "idgen"])
    in_group.ok("store", "range", "0-600", "--yes")
    service.works("a range by root, in the service's group")

    leftover = Path(root.place, "snowflake", "leftover")
    leftover.touch()
    os.chown(leftover, 60002, 60002)
    service.ok("store", "range", "0-700", "--yes")
    leftover.unlink()

    # Linux's encoding of u::rwx,u:SERVICE:rwx,g::-,m::rwx,o::-
    entries = [(1, 7, -1), (2, 7, int(SERVICE)), (4, 0, -1), (16, 7, -1), (32, 0, -1)]
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
    for folder, _, _ in os.walk(root.place):
        os.setxattr(folder, "system.posix_acl_default", acl)
    root.ok("store", "range", "0-800", "--yes")
    service.works("a range by root, with a default ACL")


def linked_lock() -> None:
    for link in (os.symlink, os.link):
        folder = Path(link.__name__).absolute()
        output_of("install", "-d", "-m", "2770", str(folder), str(folder / "fleet.d"))
        private = folder.with_suffix(".private")
        private.touch(0o600)
        link(private, folder / "fleet.d/notes.lock")

        User(str(folder)).ok(*RANGE)
        assert private.stat().st_mode & 0o777 == 0o600
    report("a linked file keeps its mode")


def move() -> None:
    service, root = service_and_root()
    target = User(f"sqlite:{Path('ids.db').absolute()}?mode=rwc")
    command = ["idgen", "store", "move", root.place, target.place]

    server = serve(service)
    refused = subprocess.run(command, capture_output=True, text=True, check=False)
    assert refused.returncode == 1 and "has other users" in refused.stderr, refused
    service.works("a refused move")
    server.kill()

    moved = subprocess.run(command, capture_output=True, text=True, check=False)
    assert moved.returncode == 0 and moved.stderr.count("the new address") == 1, moved
    assert "has moved this folder" in service.failure()
    for request in (["generate"], ["sequence", "next", "orders-0"]):
        assert service.run(*request).returncode == 1, "the old folder must grant nothing"
        target.ok(*request)
    report("the move of a stopped service")


def lockout() -> None:
    """Root is warned if its files lock the service out, and the printed command repairs that."""
    service, root = service_and_root()
    folder = Path(root.place)
    shutil.rmtree(folder / "sequences.d")

    def locks_out(umask: int, action: str, name: str, *number: str) -> bool:
        os.umask(umask)
        done = root.run("sequence", action, name, *number)
        assert done.returncode == 0, done
        attempt = service.run("sequence", "next", name)
        assert ("cannot use" in done.stderr) == bool(attempt.returncode), (done, attempt)

        if attempt.returncode:
            assert "belongs to root" in attempt.stderr, attempt
            subprocess.run(part_of(done.stderr, "`(ch.*)`"), shell=True, check=True)
            service.ok("sequence", "next", name)
        return bool(attempt.returncode)

    assert locks_out(0o022, "create", "first")
    assert locks_out(0o022, "create", "second")
    assert not locks_out(0o022, "set", "first", "100")
    assert locks_out(0o027, "set", "first", "200")

    # After `mkdir` and `chown USER`, the folder has root's group, and its owner is not a member.
    os.chown(folder, -1, 0)
    assert not locks_out(0o022, "set", "first", "300")
    assert locks_out(0o027, "set", "first", "400")

    shutil.rmtree(folder)
    output_of("install", "-d", "-m", "2770", "-g", SERVICE, str(folder))
    assert not locks_out(0o022, "create", "first")
    assert not locks_out(0o027, "create", "second")
    assert locks_out(0o077, "create", "third")
    report("root's sequences in a private and in a shared folder")


def many_files() -> None:
    """The check for a lockout takes no longer if the folder has more files."""
    _, root = service_and_root()
    trace = Path("trace").absolute()
    traced = User(root.place, ["strace", f"--output={trace}", "--trace=%file", "idgen"])

    def system_calls(files: int) -> int:
        for number in range(files):
            Path(root.place, "sequences.d", f"unused{number}.lock").touch()
        traced.ok("sequence", "create", f"beside{files}")
        return len(trace.read_text().splitlines())

    fewer = system_calls(2_000)
    more = system_calls(6_000)
    assert more < 1.1 * fewer, (fewer, more)
    report("root's command in a folder with many files")


def earlier_folder() -> None:
    """A store's user creates no sequence beside a state folder that it can see but not read."""
    service, _ = service_and_root()
    home = Path("home").absolute()
    User(str(home / "state")).ok("sequence", "create", "orders")
    on_store = User(f"sqlite:{service.place}/ids.db?mode=rwc", ["env", f"IDGEN_STATE={home}/state", *service.program])

    for mode, is_refused in [(0o700, False), (0o755, True)]:
        home.chmod(mode)
        done = on_store.run("sequence", "create", f"orders-{mode}", "--first", "1")
        assert bool(done.returncode) == ("may repeat the numbers" in done.stderr) == is_refused, done
    report("an unreadable earlier folder")


def backup() -> None:
    service, root = service_and_root()
    Path(root.place, "backup").mkdir()
    service.works("an empty folder of root")


def locks() -> None:
    folder = Path("state").absolute()
    folder.mkdir()
    granting_every_lock = ["strace", "--output=/dev/null", "--trace=flock", "--inject=flock:retval=0", "idgen"]
    User(str(folder), granting_every_lock).finding("fault", "do not work")

    assert not User(str(folder)).at("fault")
    assert not os.listdir(folder)
    report("locks that exclude nobody")


def mandatory_lock() -> None:
    """On SMB, even a lock's holder cannot open the locked file again and read it."""
    user = User(str(Path("state").absolute()))
    user.ok("sequence", "create", "orders")
    first = int(user.ok("sequence", "next", "orders"))

    [lock] = Path(user.place, "sequences.d").glob("orders*.lock")
    failing_reads = ["--follow-forks", f"--trace-path={lock}", "--inject=read:error=EACCES"]
    writer = User(user.place, ["strace", "--output=/dev/null", *failing_reads, "idgen"])
    assert int(writer.ok("sequence", "next", "orders")) > first
    report("a lock file that cannot be read")


SCENARIOS = [
    as_owner,
    with_group,
    strict_umask,
    readable,
    linked_lock,
    move,
    lockout,
    many_files,
    earlier_folder,
    backup,
    locks,
    mandatory_lock,
]

with running_in(sys.argv[1]):
    {scenario.__name__: scenario for scenario in SCENARIOS}[sys.argv[2]]()
