"""Servers in network namespaces, on two sites with one link between them."""

import json
import os
import subprocess
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

SITES = (0, 1)
PORT = 7474
SECRET = os.urandom(32).hex()


def ip(*commands, namespace=None):
    inside = ["-n", namespace] if namespace else []
    subprocess.run(["ip", *inside, "-batch", "-"], input="\n".join(commands), text=True, check=True)


def wait_until(what, condition, pause=0.1):
    """Returns the seconds that it took. The limit is far above what a slow machine needs."""
    began = time.monotonic()
    while not condition():
        assert time.monotonic() < began + 120, f"timed out waiting until {what}"
        time.sleep(pause)
    return time.monotonic() - began


def build_sites():
    """Makes a bridge for each site. This process reaches both, also while the link is down."""
    assert os.getpid() == 1, "this test changes the network, so run it with: scripts/test gossip"
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)  # for `ip netns`
    ip("link add name link0 type veth peer name link1")
    for site in SITES:
        ip(
            f"link add name site{site} address 02:00:00:00:00:0{site} type bridge",
            f"address add 198.18.{site}.254/24 dev site{site}",
            f"link set link{site} master site{site} up",
            f"link set site{site} up",
        )
    # Otherwise a machine may learn the other site's bridge as the way to this process.
    Path("/proc/sys/net/ipv4/conf/all/arp_ignore").write_text("1")


def set_link(state):
    ip(f"link set link0 {state}")


class Machine:
    """A network namespace with a state folder."""

    count = 0

    def __init__(self, program, scratch, site):
        Machine.count += 1
        name = self.name = f"machine{Machine.count}"
        self.program, self.site, self.host = program, site, f"198.18.{site}.{Machine.count}"
        self.address = f"{self.host}:{PORT}"
        self.state, self.log = Path(scratch, name), Path(scratch, f"{name}.log")
        ip(
            f"netns add {name}",
            f"link add name {name} type veth peer name wire netns {name}",
            f"link set {name} master site{site} up",
        )
        ip(f"address add {self.host}/16 dev wire", "link set wire up", "link set lo up", namespace=name)

    def start(self, seeds, *flags, **variables):
        command = ["ip", "netns", "exec", self.name, "env", *(f"{k}={v}" for k, v in variables.items())]
        command += [self.program, "--listen", f"0.0.0.0:{PORT}", "--allow-anonymous", "--threads", "1"]
        command += ["--state", self.state, "--gossip", ",".join(seed.address for seed in seeds), *flags]
        environment = {"PATH": os.environ["PATH"], "IDGEN_GOSSIP_SECRET": SECRET}
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=log)
        return self

    def is_ready(self):
        assert self.process.poll() is None, f"{self.name} has ended:\n{self.log.read_text()}"
        return " ready\n" in self.log.read_text()

    def get(self, path):
        with closing(HTTPConnection(self.host, PORT, timeout=60)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def ids(self, count):
        status, text = self.get(f"/v1/ids?count={count}")
        return [int(each) for each in json.loads(text)["ids"]] if status == 200 else []

    def node(self):
        """The node id in a new id."""
        ids = []
        wait_until(f"{self.name} issues an id", lambda: ids.extend(self.ids(1)) or ids)
        return ids[0] >> 12 & 1023

    def metrics(self):
        lines = (line.rsplit(" ", 1) for line in self.get("/metrics")[1].splitlines() if line[0] != "#")
        return {name: float(value) for name, value in lines}

    def status(self):
        return json.loads(self.get("/v1/status")[1])

    def conflict_with(self, other):
        return next((it for it in self.status()["gossip"]["conflicts"] if it["other"] == other.address), None)

    def usage(self):
        """Bytes and packets sent, with all headers, and the seconds that the gossip thread has run."""
        process = Path("/proc", str(self.process.pid))
        wire = next(line for line in (process / "net/dev").read_text().splitlines() if "wire:" in line)
        sent = wire.split(":")[1].split()[8:10]
        thread = next(it for it in (process / "task").iterdir() if (it / "comm").read_text() == "idgen-gossip\n")
        if (thread / "schedstat").exists():
            seconds = int((thread / "schedstat").read_text().split()[0]) / 1e9
        else:
            seconds = sum(map(int, (thread / "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")
        return int(sent[0]), int(sent[1]), seconds
