"""What can stand between a process and its store: Sentinels, or a relay."""

import socket
import threading
import time
from contextlib import suppress

from processes import Redis, wait_until


class Watched:
    """A primary, two replicas and three Sentinels. Without `settings`, they have Redis' defaults."""

    def __init__(self, settings: str = "", epoch: int = 0) -> None:
        self.primary = Redis("primary", f"repl-diskless-sync-delay 0\n{settings}")
        following = f"replicaof 127.0.0.1 {self.primary.port}\n{settings}"
        replicas = [Redis(f"replica-{name}", following) for name in "ab"]
        wait_until("the replicas are in step", lambda: all("status:up" in it.ask("INFO") for it in replicas))
        watch = f"sentinel monitor ids 127.0.0.1 {self.primary.port} 2\nsentinel config-epoch ids {epoch}"
        self.sentinels = [Redis(f"sentinel-{name}", watch, "--sentinel") for name in "abc"]
        known = "slaves=2,sentinels=3"
        wait_until("the Sentinels know all others", lambda: all(known in it.ask("INFO") for it in self.sentinels))
        self.address = "redis+sentinel://" + ",".join(f"127.0.0.1:{it.port}" for it in self.sentinels) + "/ids"

    def fail_over(self) -> None:
        """Asks the last Sentinel of the address, so that the first learns of it late."""
        wait_until("the failover begins", lambda: "OK" in self.sentinels[-1].ask("SENTINEL FAILOVER ids"))

    def has_new_primary(self) -> bool:
        """Whether all Sentinels name another server."""
        old = f"\n{self.primary.port}\n"
        return all(old not in it.ask("SENTINEL GET-MASTER-ADDR-BY-NAME ids") for it in self.sentinels)


class Relay:
    """Carries the connections of a lender to its store. Each packet takes 10 ms, so that requests overlap."""

    def __init__(self, store_port: int) -> None:
        self.store_port = store_port
        self.is_silent = False
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.sockets = [self.listener]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with suppress(OSError):
            while True:
                ends = [self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.store_port))]
                self.sockets += ends
                for way in (ends, ends[::-1]):
                    threading.Thread(target=self.carry, args=way, daemon=True).start()

    def carry(self, source: socket.socket, target: socket.socket) -> None:
        with suppress(OSError):
            while packet := source.recv(1 << 16):
                time.sleep(0.01)
                if not self.is_silent:
                    target.sendall(packet)
            target.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        for each in self.sockets:
            with suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
