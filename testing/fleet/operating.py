"""Runs the command as an operator would, and holds `idgen store check` against what a process can do."""

import json
import re
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count

from processes import report

LEVELS = ["ok", "unknown", "warning", "fault"]
NAMES = (f"orders-{number}" for number in count())


@dataclass
class Finding:
    topic: str
    level: str
    fact: str
    remedy: str | None


@dataclass
class User:
    """`place` is an address or a folder. `program` may switch to another user of the machine."""

    place: str
    program: Sequence[str] = ("idgen",)

    def run(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        flag = "--state" if self.place.startswith("/") else "--store"
        command = [*self.program, *arguments, flag, self.place]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)

    def ok(self, *arguments: str) -> str:
        done = self.run(*arguments)
        assert done.returncode == 0, f"{arguments} has failed:\n{done.stdout}{done.stderr}"
        return done.stdout

    def set_up(self) -> None:
        """From now on, the address names the fleet."""
        fleet = json.loads(self.ok("store", "setup", "--no-reserve", "--json"))["fleet"]
        self.place += f"{'&' if '?' in self.place else '?'}fleet={fleet}"

    def changed(self, old: str, new: str) -> "User":
        assert old in self.place
        return User(self.place.replace(old, new), self.program)

    def check(self) -> list[Finding]:
        findings = [Finding(**it) for it in json.loads(self.run("store", "check", "--json").stdout)["findings"]]
        for it in findings:
            itself = "store check|check again" if it.level == "fault" else "store check"
            assert not re.search(itself, f"{it.fact} {it.remedy}"), f"the check advises itself: {it}"
        return findings

    def at(self, level: str) -> list[Finding]:
        return [it for it in self.check() if it.level == level]

    def finding(self, level: str, cause: str) -> Finding:
        """The finding that matches the regular expression `cause`."""
        findings = self.check()
        found = [it for it in findings if it.level == level and re.search(cause, f"{it.fact}; {it.remedy}")]
        assert found, f"no {level} names {cause}:\n" + "\n".join(map(str, findings))
        return found[0]

    def failure(self) -> str:
        """Why a process cannot make an id, or take a number from a new sequence. Empty if it can."""
        name = next(NAMES)
        for command in (["generate"], ["sequence", "create", name], ["sequence", "next", name]):
            if (done := self.run(*command)).returncode:
                return done.stderr
        return ""

    def works(self, what: str) -> None:
        faults = self.at("fault")
        assert not faults, f"{what}: {faults}"
        failure = self.failure()
        assert not failure, f"{what}: the check has no fault, but a process fails: {failure}"
        report(what)


@contextmanager
def mistake(what: str, user: User, cause: str, mended: User | None = None) -> Iterator[str]:
    """A process must fail, and a fault must name the cause. The block follows its remedy, and then all must work."""
    assert user.failure(), f"{what} does no harm"
    yield user.finding("fault", cause).remedy or ""
    (mended or user).works(what)


def part_of(remedy: str, pattern: str) -> str:
    found = re.search(pattern, remedy)
    assert found, f"the remedy lacks {pattern}: {remedy}"
    return found[1]


def are_no_cluster(both: User, one: User) -> None:
    """Nothing may give both servers the fleet. `one` has only the first host, and no fleet yet."""
    both.finding("fault", "separate servers.*keep one of them")
    assert both.run("store", "setup").returncode == 1
    one.set_up()
    pinned = User(f"{both.place}?{one.place.split('?')[1]}")
    # A client may choose its host at random.
    for _ in range(4):
        assert len(pinned.at("fault")) == 1
        for command in (["recover", "--none-missing", "--yes"], ["setup"], ["init"]):
            done = pinned.run("store", *command)
            assert done.returncode == 1 and "separate servers" in done.stderr, done
    one.works("two hosts that are no cluster")


def are_one_store(what: str, user: User) -> None:
    user.finding("ok", "lead to one store")
    user.works(what)


def lacks_a_host(user: User) -> None:
    user.finding("warning", "cannot be used")
    user.ok("store", "setup")
    user.works("a host that is down")
