//! Tests a fleet of generator processes while their store's server is killed, frozen, emptied, or
//! replaced by a replica.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use idgen_lease::{Store, Wanted};
use idgen_store::RemoteStore;
use idgen_testkit::eventually;
use tempfile::TempDir;

use crate::daemon::{Daemon, as_server, folder_of_server, free_port};
use crate::fleet::{Fleet, survives};
use crate::proxy::Proxy;
use crate::server::Server;
use crate::{node, now, pause, realm, take};

/// Checks two things: that the fleet survives the fault without duplicate ids, and that the store
/// notices that it may have lost writes.
///
/// The first check alone would often pass even if the store did not notice the loss. A duplicate
/// can occur only if a node id moves to another process, and most processes keep theirs throughout
/// the test.
fn survives_a_loss(address: &str, fault: impl FnOnce(&Fleet)) {
    let store = || RemoteStore::connect(address).unwrap();
    survives(address, |fleet| {
        // For the second check, declare a separate namespace unused, so that its windows can begin
        // at once. A store that notices the loss will delay those windows by more than 10 s. Pause
        // before the fault, so that the declaration reaches any replica of the server.
        let mut tries = (0..20).map(|_| store().declare_unused(&realm()));
        assert!(tries.any(|declared| declared.is_ok()));
        pause(300);
        fault(fleet);
    });
    let before = now();
    let begins = take(&store(), Wanted::This(node(7))).begins();
    assert!(begins > before + 10_000, "windows begin at {begins}, and it was {before}");
}

/// Debian's redis-tools package ships the Redis server binary as `redis-check-rdb`. It acts as a
/// server if it is started under the name `redis-server`.
fn redis_program() -> String {
    std::env::var("IDGEN_TEST_REDIS_PROGRAM").unwrap_or_else(|_| "/usr/bin/redis-check-rdb".into())
}

pub(crate) struct Redis {
    pub(crate) folder: TempDir,
    pub(crate) port: u16,
    pub(crate) server: Daemon,
}

impl Redis {
    pub(crate) fn start(settings: &[&str]) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        let data = folder.path().join("data");
        folder_of_server(folder.path());
        folder_of_server(&data);
        let program = folder.path().join("redis-server");
        std::os::unix::fs::symlink(redis_program(), &program).unwrap();
        let (program, data) = (program.to_str().unwrap(), data.to_str().unwrap());
        let own = port.to_string();
        let command = [program, "--bind", "127.0.0.1", "--port", &own, "--dir", data, "--save", ""];
        let server = Daemon::start(port, &[&command[..], settings].concat());
        Self { folder, port, server }
    }

    /// Starts a Sentinel that knows `primary` as `ids`, and replaces it after half a second.
    pub(crate) fn sentinel_of(primary: &Self) -> Self {
        Self::sentinel(&format!(
            "sentinel monitor ids 127.0.0.1 {} 1\n\
             sentinel down-after-milliseconds ids 500\nsentinel failover-timeout ids 3000\n",
            primary.port
        ))
    }

    /// Starts a Sentinel with these lines in its file `conf`.
    pub(crate) fn sentinel(settings: &str) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        folder_of_server(folder.path());
        let (program, file) = (folder.path().join("redis-sentinel"), folder.path().join("conf"));
        std::os::unix::fs::symlink(redis_program(), &program).unwrap();
        fs::write(&file, format!("bind 127.0.0.1\nport {port}\n{settings}")).unwrap();
        fs::set_permissions(&file, Permissions::from_mode(0o666)).unwrap();
        let server = Daemon::start(port, &[program.to_str().unwrap(), file.to_str().unwrap()]);
        Self { folder, port, server }
    }

    pub(crate) fn address(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port)
    }

    pub(crate) fn ask(&self, command: &[&str]) -> redis::Value {
        let mut connection = redis::Client::open(self.address()).unwrap().get_connection().unwrap();
        let (name, arguments) = command.split_first().unwrap();
        redis::cmd(name).arg(arguments).query(&mut connection).unwrap()
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_comes_back_empty() {
    let mut redis = Redis::start(&[]);
    let address = redis.address();
    survives_a_loss(&address, |_| {
        redis.server.kill();
        redis.server.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_comes_back_without_its_last_writes() {
    let mut redis = Redis::start(&[]);
    let address = redis.address();
    survives_a_loss(&address, |_| {
        redis.ask(&["SAVE"]);
        pause(3_000);
        redis.server.kill();
        assert!(redis.folder.path().join("data/dump.rdb").exists());
        redis.server.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_freezes() {
    let redis = Redis::start(&[]);
    survives(&redis.address(), |fleet| redis.server.frozen(|| fleet.wait_until_stalled()));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_replica_of_redis_takes_over() {
    let mut primary = Redis::start(&["--repl-diskless-sync-delay", "0"]);
    let replication = Proxy::in_front_of(&primary.address());
    let port = replication.address().rsplit(':').next().unwrap();
    let replica = Redis::start(&["--replicaof", "127.0.0.1", port]);
    let proxy = Proxy::in_front_of(&primary.address());
    survives_a_loss(proxy.address(), |_| {
        // Cut off replication, so that the replica misses the windows that the primary grants next.
        replication.silence();
        pause(1_500);
        primary.server.kill();
        replica.ask(&["REPLICAOF", "NO", "ONE"]);
        proxy.redirect_to(&replica.address());
    });
}

pub(crate) struct Postgres {
    pub(crate) folder: TempDir,
    pub(crate) port: u16,
    pub(crate) server: Daemon,
}

impl Drop for Postgres {
    /// Removes the segment of System V shared memory that a killed server leaves.
    fn drop(&mut self) {
        self.server.kill();
        let lock = fs::read_to_string(self.folder.path().join("data/postmaster.pid"));
        // The seventh line of this file has the segment's key and id.
        let line = lock.as_ref().ok().and_then(|lock| lock.lines().nth(6));
        if let Some(id) = line.and_then(|line| line.split_whitespace().nth(1)) {
            let _ = as_server("ipcrm").args(["-m", id]).status();
        }
    }
}

impl Postgres {
    /// Starts an empty server, or a standby if `primary` gives the address of another server.
    pub(crate) fn start(primary: Option<&str>) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        folder_of_server(folder.path());
        let data = folder.path().join("data").to_str().unwrap().to_owned();
        let mut made = match primary {
            None => as_server("initdb"),
            Some(_) => as_server("pg_basebackup"),
        };
        made.args(["-D", &data, "--no-sync"]);
        match primary {
            None => made.args(["-U", "idgen", "-A", "trust", "-E", "UTF8"]),
            Some(primary) => made.args(["-d", primary, "-R", "-c", "fast"]),
        };
        assert!(made.status().unwrap().success());
        let own = port.to_string();
        let command = [
            "postgres",
            "-D",
            &data,
            "-k",
            &data,
            "-h",
            "127.0.0.1,::1",
            "-p",
            &own,
            "-c",
            "fsync=off",
            // Keep shared memory in the data folder. Otherwise a killed server would leak it.
            "-c",
            "dynamic_shared_memory_type=mmap",
        ];
        let server = Daemon::start(port, &command);
        Self { folder, port, server }
    }

    pub(crate) fn address(&self) -> String {
        format!("postgres://idgen@127.0.0.1:{}/postgres", self.port)
    }

    /// Runs a statement as soon as the server accepts it.
    pub(crate) fn run(&self, sql: &str) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            use sqlx::Connection;
            for _ in 0..100 {
                if let Ok(mut connection) = sqlx::PgConnection::connect(&self.address()).await
                    && sqlx::query(sql).execute(&mut connection).await.is_ok()
                {
                    return;
                }
                pause(100);
            }
            panic!("{sql} fails");
        });
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_crashes() {
    let mut postgres = Postgres::start(None);
    survives_a_loss(&postgres.address(), |_| {
        postgres.server.kill();
        postgres.server.restart();
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_freezes() {
    let postgres = Postgres::start(None);
    survives(&postgres.address(), |fleet| postgres.server.frozen(|| fleet.wait_until_stalled()));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_standby_of_postgres_takes_over() {
    let mut primary = Postgres::start(None);
    primary.run("SELECT 1");
    let replication = Proxy::in_front_of(&primary.address());
    let standby = Postgres::start(Some(replication.address()));
    let proxy = Proxy::in_front_of(&primary.address());
    survives_a_loss(proxy.address(), |_| {
        // Cut off replication, so that the standby misses the windows that the primary grants next.
        replication.silence();
        pause(1_500);
        primary.server.kill();
        standby.run("SELECT pg_promote()");
        proxy.redirect_to(&standby.address());
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_freezes_and_crashes() {
    let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
    folder_of_server(folder.path());
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let data = format!("--datadir={}", path("data"));
    let made = as_server("mariadb-install-db")
        .args([
            "--no-defaults",
            &data,
            "--auth-root-authentication-method=normal",
            "--skip-test-db",
        ])
        .status();
    assert!(made.unwrap().success());
    fs::write(
        path("users.sql"),
        "CREATE DATABASE idgen;\nCREATE USER idgen@'127.0.0.1';\n\
         GRANT ALL ON idgen.* TO idgen@'127.0.0.1';\n",
    )
    .unwrap();
    let own = format!("--port={port}");
    let (socket, users) = (format!("--socket={}", path("socket")), path("users.sql"));
    let users = format!("--init-file={users}");
    let command = [
        "mariadbd",
        "--no-defaults",
        "--skip-name-resolve",
        "--bind-address=127.0.0.1",
        &data,
        &own,
        &socket,
    ];
    let mut first = Daemon::start(port, &[&command[..], &[&users]].concat());
    let address = format!("mysql://idgen@127.0.0.1:{port}/idgen");
    // Wait until the init file has created the user. Then restart without that file, because later
    // restarts must not try to create the user again.
    eventually(|| RemoteStore::connect(&address).unwrap().nodes(&realm()).is_ok());
    first.kill();
    let mut server = Daemon::start(port, &command);
    survives_a_loss(&address, |fleet| {
        server.frozen(|| fleet.wait_until_stalled());
        server.kill();
        server.restart();
    });
}

#[test]
#[ignore = "needs an etcd: scripts/test stores"]
fn etcd_freezes_and_crashes() {
    let (folder, port, peer) = (tempfile::tempdir().unwrap(), free_port(), free_port());
    folder_of_server(folder.path());
    let data: PathBuf = folder.path().join("data");
    let (own, peer) = (format!("http://127.0.0.1:{port}"), format!("http://127.0.0.1:{peer}"));
    let command = [
        "etcd",
        "--data-dir",
        data.to_str().unwrap(),
        "--listen-client-urls",
        &own,
        "--advertise-client-urls",
        &own,
        "--listen-peer-urls",
        &peer,
        "--initial-advertise-peer-urls",
        &peer,
        "--initial-cluster",
        &format!("default={peer}"),
    ];
    let mut server = Daemon::start(port, &command);
    survives(&format!("etcd://127.0.0.1:{port}"), |fleet| {
        server.frozen(|| fleet.wait_until_stalled());
        server.kill();
        server.restart();
    });
}

#[test]
#[ignore = "needs a ZooKeeper: scripts/test stores"]
fn zookeeper_freezes_and_crashes() {
    let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
    folder_of_server(folder.path());
    let (data, settings) = (folder.path().display(), folder.path().join("zoo.cfg"));
    let text = format!(
        "dataDir={data}\nclientPortAddress=127.0.0.1\nclientPort={port}\nmaxClientCnxns=0\n\
         admin.enableServer=false\n"
    );
    fs::write(&settings, text).unwrap();
    let main = "org.apache.zookeeper.server.ZooKeeperServerMain";
    let classes = "/usr/share/java/zookeeper.jar:/usr/share/java/*";
    let command = [
        "java",
        "-Xmx256m",
        "-XX:TieredStopAtLevel=1",
        "-cp",
        classes,
        main,
        settings.to_str().unwrap(),
    ];
    let mut server = Daemon::start(port, &command);
    survives(&format!("zookeeper://127.0.0.1:{port}"), |fleet| {
        server.frozen(|| fleet.wait_until_stalled());
        server.kill();
        server.restart();
    });
}

#[test]
#[ignore = "needs Kubernetes: scripts/test kubernetes"]
fn the_kubernetes_api_stops_answering() {
    let server = Server::kubernetes();
    let proxy = Proxy::in_front_of(server.address());
    survives(proxy.address(), |fleet| {
        proxy.lose_answers(true);
        fleet.wait_until_stalled();
        proxy.lose_answers(false);
    });
}
