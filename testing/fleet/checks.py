"""Holds `idgen store check` against reality, with the ordinary mistakes on each kind of store.

usage: checks.py SCRATCH_FOLDER SCENARIO [KUBECTL...]

If a start or a sequence fails, the check must have a fault that names the cause, and its remedy must end
the fault. PATH must have idgen and the servers' programs. The scenario `users` needs root, `full_disk` a
mount namespace of its own, and `kubernetes` the command line of an administrator's kubectl.
"""

import base64
import hashlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from lenders import AS_SERVER, output_of
from operating import User, are_no_cluster, are_one_store, lacks_a_host, mistake, part_of
from processes import Process, Redis, free_port, running_in, wait_until
from servers import PASSWORD, Etcd, MariaDb, Postgres, ZooKeeper, encoded, postgres_address, server_folder, tell

ROOT = Path(__file__).absolute().parents[2]


def wrong_login(user: User, cause: str = "the user and the password") -> None:
    with mistake("a wrong login", user.changed(PASSWORD, "wrong"), cause, user):
        pass


def hosts(*ports: int) -> str:
    return ",".join(f"127.0.0.1:{port}" for port in ports)


@contextmanager
def idle_connections(port: int, count: int) -> Iterator[None]:
    with ExitStack() as links:
        for _ in range(count):
            links.enter_context(socket.create_connection(("127.0.0.1", port)))
        yield


def occupy(name: str, user: User) -> Process:
    """Starts a process that keeps one connection to the store."""
    server = Process(name, ["idgen", "serve", "--listen", "0", "--store", user.place])
    wait_until("the server runs", lambda: "INFO ready" in server.log.read_text())
    return server


def postgres() -> None:
    server = Postgres("primary")
    user = User(postgres_address(server))
    with mistake("no right to create the tables", user, "may not create them.*store sql"):
        server.ask(user.ok("store", "sql"))
        rights = part_of(user.finding("fault", "the user lacks").remedy or "", r"grant (.*) on the tables idgen_\*")
        server.ask(f"GRANT {rights.replace(' and', ',')} ON ALL TABLES IN SCHEMA public TO app")
        user.set_up()
    wrong_login(user)
    server.ask("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
    with mistake("no right to connect", user, "connect to the database"):
        server.ask("GRANT CONNECT ON DATABASE postgres TO app")
    for owner in ("ROLE app", "ROLE app IN DATABASE postgres"):
        server.ask(f"ALTER {owner} SET default_transaction_read_only = on")
        with mistake(f"a read-only {owner}", user, "default_transaction_read_only is on") as remedy:
            server.ask(part_of(remedy, "`(.*)`"))
    server.ask("ALTER ROLE app CONNECTION LIMIT 0")
    with mistake("a limit on connections", user, "raise the CONNECTION LIMIT"):
        server.ask("ALTER ROLE app CONNECTION LIMIT 1")
    server.ask("ALTER ROLE app CONNECTION LIMIT -1")

    own = hosts(server.port)
    are_one_store("two names of one server", user.changed(own, f"{own},localhost:{server.port}"))
    lacks_a_host(user.changed(own, hosts(free_port(), server.port)))
    standby = Postgres("standby", server)
    with mistake("a standby", user.changed(own, hosts(standby.port)), "use the primary's address", user):
        pass
    both = user.changed(own, hosts(standby.port, server.port))
    both.works("a standby and its primary")
    server.set("synchronous_standby_names", "other")
    with mistake("a synchronous standby of another name", user, "correct synchronous_standby_names"):
        server.set("synchronous_standby_names", "standby")
    server.set("synchronous_standby_names", "")
    standby.control("promote")
    both.finding("fault", "separate servers")
    assert "separate servers" in both.run("store", "recover", "--nothing-was-lost", "--yes").stderr


def mariadb() -> None:
    server = MariaDb("server")
    server.ask(f"CREATE DATABASE shop; CREATE USER app IDENTIFIED BY '{PASSWORD}'; GRANT SELECT ON shop.* TO app")
    user = User(f"mysql://app:{PASSWORD}@127.0.0.1:{server.port}/shop")
    with mistake("no right to create the tables", user, "may not create them.*store sql"):
        server.ask(f"USE shop; {user.ok('store', 'sql')}")
        rights = part_of(user.finding("fault", "the user lacks").remedy or "", r"grant (.*) on the tables idgen_\*")
        server.ask(f"GRANT {rights.replace(' and', ',')} ON shop.* TO app")
        user.set_up()
    wrong_login(user)
    with mistake("another database", user.changed("/shop", "/mysql"), "connect to the database", user):
        pass
    # MariaDB 11.1 has given the second setting a new name.
    renamed = server.ask("SHOW VARIABLES LIKE 'transaction_read_only'")
    for setting in ("read_only", "transaction_read_only" if renamed else "tx_read_only"):
        server.ask(f"SET GLOBAL {setting} = 1")
        with mistake(f"a primary with {setting}", user, f"because {setting} is on") as remedy:
            server.ask(part_of(remedy, "`(.*)`"))
    server.ask("SET GLOBAL rpl_semi_sync_master_enabled = 1, rpl_semi_sync_master_timeout = 4294967295")
    with mistake("no semi-synchronous replica", user, "none is connected.*turn semi-synchronous replication off"):
        server.ask("SET GLOBAL rpl_semi_sync_master_enabled = 0")
    server.ask("ALTER USER app WITH MAX_USER_CONNECTIONS 1")
    occupy("first", user)
    with mistake("a limit on connections", user, "raise the user's max_user_connections"):
        server.ask("ALTER USER app WITH MAX_USER_CONNECTIONS 2")


def mariadb_logins() -> None:
    server = MariaDb("server", "--plugin-load-add=auth_ed25519")
    server.ask(f"CREATE DATABASE shop; GRANT ALL ON shop.* TO app IDENTIFIED VIA ed25519 USING PASSWORD('{PASSWORD}')")
    user = User(f"mysql://app:{PASSWORD}@127.0.0.1:{server.port}/shop")
    assert "mysql_native_password" in failure_of_migration(user)
    with mistake("an account with ed25519", user, "ed25519.*mysql_native_password"):
        server.ask(f"ALTER USER app IDENTIFIED VIA mysql_native_password USING PASSWORD('{PASSWORD}')")
        user.set_up()


def mariadb_certificate() -> None:
    """It needs MariaDB 11.4 or later."""
    server = MariaDb("server")
    server.ask(f"CREATE DATABASE shop; GRANT ALL ON shop.* TO app IDENTIFIED BY '{PASSWORD}'")
    encrypted = User(f"mysql://app:{PASSWORD}@127.0.0.1:{server.port}/shop?ssl-mode=REQUIRED")
    encrypted.set_up()
    verified = encrypted.changed("REQUIRED", "VERIFY_IDENTITY")
    assert "automatic certificate" in failure_of_migration(verified)
    with mistake("the automatic certificate", verified, "automatic certificate.*ssl-mode=REQUIRED", encrypted):
        pass


def failure_of_migration(user: User) -> str:
    command = ["idgen", "migrate", "status", "--database", user.place]
    return subprocess.run(command, capture_output=True, text=True, check=False).stderr


def galera() -> None:
    cluster = ["--wsrep-on", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://"]
    options = f"gmcast.listen_addr=tcp://127.0.0.1:{free_port()};gcache.size=1M"
    cluster += ["--wsrep-node-address=127.0.0.1", f"--wsrep-provider-options={options}", "--binlog-format=ROW"]
    member = MariaDb("member", *cluster)
    member.ask("CREATE DATABASE shop")
    user = User(f"mysql://root@127.0.0.1:{member.port}/shop")
    user.set_up()
    user.finding("warning", "Galera.*one writer")
    user.works("one member of Galera")


def grant_on_redis(servers: list[Redis], remedy: str) -> None:
    """Gives the user `app` only what the remedy lists."""
    commands = part_of(remedy, "give the user (.*) on the keys")
    keys = part_of(remedy, r"on the keys ([^\s,]+)")
    tell(servers, f"ACL SETUSER app reset on >{PASSWORD} {commands} ~{keys}")


def only_advised_rights(servers: list[Redis], user: User) -> None:
    tell(servers, f"ACL SETUSER app on >{PASSWORD} +info +select")
    with mistake("only the advised rights", user, "give the user") as remedy:
        grant_on_redis(servers, remedy)
        user.set_up()
    assert not [it for it in user.check() if it.topic == "rights" and it.level != "ok"]


def redis() -> None:
    server = Redis("primary", "repl-diskless-sync-delay 0\nrepl-backlog-ttl 0")
    user = User(f"redis://app:{PASSWORD}@127.0.0.1:{server.port}/1")
    only_advised_rights([server], user)
    wrong_login(user)
    tell([server], "CONFIG SET maxmemory 1")
    with mistake("a full server", user, "raise maxmemory"):
        tell([server], "CONFIG SET maxmemory 0")
    tell([server], "CONFIG SET min-replicas-to-write 1")
    with mistake("too few replicas", user, "REPLICAOF"):
        replica = Redis("replica", f"replicaof 127.0.0.1 {server.port}\nuser app on >{PASSWORD} +@all ~*")
        wait_until("the replica is in step", lambda: "min_slaves_good_slaves:1" in server.ask("INFO"))
    with mistake("a replica", user.changed(str(server.port), str(replica.port)), "the primary's address", user):
        pass
    with socket.create_connection(("127.0.0.1", server.port)) as admin:
        admin.sendall(b"CONFIG SET maxclients 2\r\n")
        assert b"OK" in admin.recv(100)
        with mistake("a limit on connections", user, "raise maxclients"):
            admin.sendall(b"CONFIG SET maxclients 100\r\n")
            assert b"OK" in admin.recv(100)


def redis_commands() -> None:
    for command, arguments in (("SCRIPT", ["setup"]), ("EVALSHA", ["setup"]), ("SCAN", ["range", "1-100"])):
        server = Redis(f"without-{command}", f"rename-command {command} ''")
        done = User(f"redis://127.0.0.1:{server.port}").run("store", *arguments)
        assert "rename-command" in done.stdout + done.stderr and "network" not in done.stderr, done


def sentinels() -> None:
    primary = Redis("primary")
    watch = f"sentinel monitor ids 127.0.0.1 {primary.port} 2"
    first, second = (Redis(name, watch, "--sentinel") for name in ("first", "second"))
    user = User(f"redis+sentinel://app:{PASSWORD}@{hosts(first.port, second.port)}/ids")
    only_advised_rights([primary], user)
    are_one_store("two Sentinels", user)
    other = Redis("other")
    tell([second], "SENTINEL REMOVE ids")
    tell([second], f"SENTINEL MONITOR ids 127.0.0.1 {other.port} 2")
    user.finding("warning", "name different primaries")
    second.kill()
    lacks_a_host(user)


def redis_cluster(name: str, settings: Callable[[], str] = str) -> list[Redis]:
    """Two shards. The second has all slots but one, so the first always redirects."""
    buses = [free_port(), free_port()]
    first, second = (Redis(f"{name}-{it}", f"cluster-enabled yes\ncluster-port {it}\n{settings()}") for it in buses)
    tell([first], "CLUSTER ADDSLOTS 0")
    tell([second], "CLUSTER ADDSLOTSRANGE 1 16383")
    tell([first], f"CLUSTER MEET 127.0.0.1 {second.port} {buses[1]}")
    wait_until("the cluster is up", lambda: all("state:ok" in it.ask("CLUSTER INFO") for it in (first, second)))
    return [first, second]


def cluster() -> None:
    shards = redis_cluster("shard")
    ours = hosts(*(it.port for it in shards))
    user = User(f"redis+cluster://app:{PASSWORD}@{ours}")
    only_advised_rights(shards, user)
    are_one_store("two shards", user)
    lacks_a_host(user.changed(ours, f"{hosts(free_port())},{ours}"))
    one, other = (redis_cluster(name)[0].port for name in ("one", "other"))
    are_no_cluster(User(f"redis+cluster://{hosts(one, other)}"), User(f"redis+cluster://{hosts(one)}"))


def cluster_with_tls() -> None:
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    output_of(*f"{new} -subj /CN=authority -keyout ca.key -out ca.pem".split())
    for name in ("localhost", "stranger"):
        signed = f"-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:{name}"
        output_of(*f"{new} -subj / -keyout {name}.key -out {name}.pem {signed}".split())
    here = Path.cwd()
    ports: list[int] = []

    def with_tls() -> str:
        ports.append(free_port())
        files = f"tls-cert-file {here}/localhost.pem\ntls-key-file {here}/localhost.key\ntls-ca-cert-file {here}/ca.pem"
        return f"tls-port {ports[-1]}\ntls-cluster yes\ntls-auth-clients no\n{files}"

    _, owner = redis_cluster("shard", with_tls)
    user = User(f"rediss+cluster://localhost:{ports[0]}?ssl-ca={here}/ca.pem")
    user.set_up()
    user.works("a redirect to an IP address")
    tell([owner], f"CONFIG SET tls-cert-file {here}/stranger.pem tls-key-file {here}/stranger.key")
    with mistake("a certificate for another name", user, "not valid for name"):
        tell([owner], f"CONFIG SET tls-cert-file {here}/localhost.pem tls-key-file {here}/localhost.key")


def etcd() -> None:
    server = Etcd("server", "--quota-backend-bytes", "2000000", "--bcrypt-cost", "4")
    for name in ("root", "app"):
        server.ask("auth/user/add", name=name, password=PASSWORD)
        server.ask("auth/role/add", name=name)
        server.ask("auth/user/grant", user=name, role=name)
    server.ask("auth/enable")
    server.token = server.ask("auth/authenticate", name="root", password=PASSWORD)["token"]
    user = User(f"etcd://app:{PASSWORD}@{hosts(server.port)}")
    with mistake("only the advised rights", user, "may not read, write") as remedy:
        prefix = part_of(remedy, r"readwrite on the prefix (\S+)/")
        keys = {"permType": "READWRITE", "key": encoded(f"{prefix}/"), "range_end": encoded(f"{prefix}0")}
        server.ask("auth/role/grant", name="app", perm=keys)
        user.set_up()
    wrong_login(user)
    are_one_store("two names of one server", user.changed("@", f"@localhost:{server.port},"))
    with suppress(OSError):
        while True:
            revision = server.ask("kv/put", key=encoded("other"), value=encoded("x" * 200_000))["header"]["revision"]
    with mistake("a full server", user, "NOSPACE.*compact and defragment.*alarm disarm"):
        server.ask("kv/compaction", revision=revision, physical=True)
        server.ask("maintenance/defragment")
        for alarm in server.ask("maintenance/alarm", action="GET")["alarms"]:
            server.ask("maintenance/alarm", action="DEACTIVATE", **alarm)


def etcds() -> None:
    one, other = Etcd("one"), Etcd("other")
    are_no_cluster(User(f"etcd://{hosts(one.port, other.port)}"), User(f"etcd://{hosts(one.port)}"))
    peers = {name: free_port() for name in ("first", "second", "third")}
    members = [Etcd(name, peers=peers) for name in ("first", "second")]
    for member in members:
        member.wait()
    user = User(f"etcd://{hosts(*(it.port for it in members))}")
    user.set_up()
    revision = members[0].ask("kv/range", key=encoded("any"))["header"]["revision"]
    user.check()
    assert members[0].ask("kv/range", key=encoded("any"))["header"]["revision"] == revision, "the check has written"
    are_one_store("a cluster", user)
    lacks_a_host(user.changed("//", f"//{hosts(free_port())},"))


def zookeeper() -> None:
    server = ZooKeeper("server")
    server.wait()
    old = User(f"zookeeper://app:{PASSWORD}@{hosts(server.port)}")
    old.set_up()
    old.works("the first login")
    wrong_login(old, "use the login that created")

    def grant(nodes: list[str], *passwords: str) -> None:
        digests = (base64.b64encode(hashlib.sha1(f"app:{it}".encode()).digest()).decode() for it in passwords)
        acl = ",".join(f"digest:app:{digest}:cdrwa" for digest in digests)
        server.ask(f"addauth digest app:{PASSWORD}", *(f"setAcl -R /{node} {acl}" for node in nodes))

    new = old.changed(PASSWORD, "next")
    grant(["idgen", "idgen.fleet.d"], PASSWORD, "next")
    with mistake("rights on only some nodes", new, "may not read or write /idgen.sequences.d") as remedy:
        assert not [it for it in new.at("ok") if it.topic == "rights"]
        nodes = part_of(remedy, "the nodes (.*), or give.*setAcl -R").replace(" and", ",").split(", ")
        grant(nodes, PASSWORD, "next")
    new.ok("generate", "--node", "77")
    old.ok("generate", "--node", "77")
    old.works("the old login beside the new one")
    are_one_store("two names of one server", old.changed("@", f"@localhost:{server.port},"))
    with idle_connections(server.port, 60):
        assert "maxClientCnxns" in old.failure()
        old.finding("fault", "raise its maxClientCnxns")
    server.restart_with("maxClientCnxns=100")
    server.wait()
    with idle_connections(server.port, 60):
        old.works("a limit on connections")


def zookeepers() -> None:
    servers = [ZooKeeper(f"server-{number}", number=number) for number in (1, 2)]
    for server in servers:
        server.wait()
    both = User(f"zookeeper://{hosts(*(it.port for it in servers))}")
    are_no_cluster(both, User(f"zookeeper://{hosts(servers[0].port)}"))
    lines = "\n".join(f"server.{number}=127.0.0.1:{free_port()}:{free_port()}" for number in (1, 2))
    for settings in (lines, "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true"):
        for server in servers:
            server.restart_with(settings)
        for server in servers:
            server.wait()
        user = User(f"{both.place}?idgen=with_{len(settings)}")
        user.set_up()
        if settings == lines:
            are_one_store("an ensemble", user)
            lacks_a_host(user.changed("//", f"//{hosts(free_port())},"))
        else:
            user.finding("unknown", "localSessionsEnabled")
            user.works("an ensemble with local sessions")


def kubernetes() -> None:
    def kubectl(line: str) -> str:
        return output_of(*sys.argv[3:], "-n", "checked", *line.split())

    def flag(name: str) -> str:
        return sys.argv[sys.argv.index(name) + 1]

    kubectl("create namespace checked")
    kubectl("create serviceaccount app")
    token = kubectl("create token app").strip()
    host = flag("--server").removeprefix("https://")
    user = User(f"kubernetess://token:{token}@{host}/checked?ssl-ca={flag('--certificate-authority')}")
    with mistake("only the advised rights", user, "may not get, list, create, update") as remedy:
        verbs = part_of(remedy, "allows (.*) of leases").replace(" and", ",").replace(" ", "")
        kubectl(f"create role app --verb={verbs} --resource=leases")
        kubectl("create rolebinding app --role=app --serviceaccount=checked:app")
        wait_until("the role counts", lambda: not user.at("fault"))
        user.set_up()
    with mistake("a wrong login", user.changed(token, "wrong"), "Unauthorized", user):
        pass
    # No controller runs here that would count the objects.
    one = {"count/leases.coordination.k8s.io": "1"}
    kubectl("create quota few --hard=count/leases.coordination.k8s.io=1")
    status = json.dumps({"status": {"hard": one, "used": one}}).replace(" ", "")
    kubectl(f"patch quota few --subresource=status --type=merge -p {status}")
    wait_until("the quota counts", user.failure)
    with mistake("a full quota", user, "exceeded quota.*allow more leases"):
        kubectl("delete quota few")
        wait_until("the quota is gone", lambda: not user.at("fault"))


def program_for_all() -> str:
    """A copy of the command, because other users may not be able to enter the checkout."""
    return str(shutil.copy(shutil.which("idgen") or "idgen", Path("idgen").absolute()))


def files() -> None:
    program = [*AS_SERVER, program_for_all()]
    folder = server_folder("state")
    user = User(str(folder), program)
    user.works("a folder")
    for path in (folder / "snowflake", folder / "sequences.d"):
        path.chmod(0o500)
        with mistake(f"a read-only {path.name}", user, f"may not use {path}.*chmod"):
            path.chmod(0o700)
    file = server_folder("sqlite") / "ids.db"
    user = User(f"sqlite:{file}", program)
    user.set_up()
    for path, cause in ((file, "may not write"), (file.parent, "may not create SQLite's journal")):
        path.chmod(0o500)
        with mistake(f"a read-only {path.name}", user, f"{cause}.*mode"):
            path.chmod(0o700)
    with mistake("mode=ro", user.changed("?", "?mode=ro&"), "mode=ro", user):
        pass


def full_disk() -> None:
    disk = Path("disk").absolute()
    disk.mkdir()
    output_of("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", str(disk))
    sqlite = User(f"sqlite:{disk}/ids.db")
    sqlite.set_up()
    for user in (User(f"{disk}/state"), sqlite):
        with suppress(OSError):
            (disk / "other").write_bytes(bytes(1 << 20))
        with mistake("a full disk", user, "is full.*free some space"):
            (disk / "other").unlink()


def users() -> None:
    """Two users share a state folder, first with only the scheme's subfolder, and then as the guide says."""
    program = program_for_all()
    os.umask(0o002)
    folder = Path("state").absolute()
    group = "60000"
    first, second = (
        User(str(folder), ["setpriv", f"--reuid={uid}", f"--regid={uid}", f"--groups={group}", program])
        for uid in (60001, 60002)
    )
    output_of("install", "-d", "-m", "755", "-o", "60001", str(folder))
    output_of("install", "-d", "-m", "2770", "-g", group, str(folder / "snowflake"))
    second.ok("generate")
    propose = ["fleet", "propose", "--window", "3s", "--wait", "1s"]
    remedy = part_of(first.run(*propose).stderr, "`(chgrp .*)`")
    assert os.listdir(folder) == ["snowflake"]
    subprocess.run(remedy.replace("GROUP", group), shell=True, check=True)

    silent = Process("silent", [*second.program, "serve", "--listen", "0", "--state", str(folder)])
    wait_until("the server runs", lambda: "INFO ready" in silent.log.read_text())
    silent.signal(signal.SIGSTOP)
    assert "nothing has changed" in first.run(*propose).stderr
    silent.kill()
    first.works("the user whose vote has aborted")
    second.works("the other user")
    first.ok("generate", "--namespace", "posts")
    second.ok("generate", "--namespace", "posts")
    # An earlier release has left this mode.
    (folder / "fleet.d").chmod(0o700)
    with mistake("a private fleet.d", second, "may not use .*fleet.d.*chmod -R g\\+rwX"):
        guide = (ROOT / "docs/guides/state-folder.md").read_text()
        for lines in guide.split("```sh\n")[1:]:
            script = lines.split("```")[0].replace("GROUP", group).replace("STATE", str(folder))
            subprocess.run(["sh", "-ec", script], check=True)


SCENARIOS: list[Callable[[], None]] = [postgres, mariadb, galera, redis, sentinels, cluster, cluster_with_tls]
SCENARIOS += [mariadb_logins, mariadb_certificate, redis_commands]
SCENARIOS += [etcd, etcds, zookeeper, zookeepers, kubernetes, files, full_disk, users]

with running_in(sys.argv[1]):
    {it.__name__: it for it in SCENARIOS}[sys.argv[2]]()
