//! The verdict for each event, on each kind of server, with and without `durable=true`.

use std::sync::Arc;

use idgen_range::{Loss, Options, Sequences};
use idgen_rig::{MySql, Postgres, Proxy, Redis, Signal, wait_until};
use idgen_store::RemoteStore;

use super::{Shop, shell};
use crate::AskRedis;
use crate::realm;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    /// On MariaDB a replayed binary log, and on Redis a log whose end was cut off.
    PointInTime,
    Crash,
    Restart,
    Switchover,
    LaggingFailover,
    RestoredFiles,
    /// On Redis, a key that is loaded into the running server.
    RestoredDump,
    /// A crash, after which the settings are no longer safe.
    UnsafeCrash,
}

/// Why sequences stop, without and with `durable=true`.
type Verdicts = [Option<Loss>; 2];

const GOES_ON: Verdicts = [None, None];
const IF_DURABLE: Verdicts = [Some(Loss::NewIncarnation), None];
const RESTORED: Verdicts = [Some(Loss::Restored); 2];
const REWOUND: Verdicts = [Some(Loss::Rewound); 2];
const UNSAFE: Verdicts = [Some(Loss::NewIncarnation), Some(Loss::UnsafeSettings)];

/// The events happen to one store in this order, so no event may leave an alarm for the next.
#[rustfmt::skip]
const TABLE: [(Event, [Verdicts; 3]); 8] = [
    //                        PostgreSQL  MariaDB     Redis
    (Event::PointInTime,     [REWOUND,    RESTORED,   IF_DURABLE]),
    (Event::Crash,           [IF_DURABLE, IF_DURABLE, IF_DURABLE]),
    (Event::Restart,         [GOES_ON,    IF_DURABLE, IF_DURABLE]),
    (Event::Switchover,      [IF_DURABLE, IF_DURABLE, IF_DURABLE]),
    (Event::LaggingFailover, [IF_DURABLE, IF_DURABLE, IF_DURABLE]),
    (Event::RestoredFiles,   [IF_DURABLE, IF_DURABLE, IF_DURABLE]),
    (Event::RestoredDump,    [RESTORED,   RESTORED,   GOES_ON]),
    (Event::UnsafeCrash,     [UNSAFE,     UNSAFE,     UNSAFE]),
];

/// `happen` gets a function that takes a number, and returns the address of the present server.
fn follows_the_table(
    column: usize,
    first: &str,
    mut happen: impl FnMut(Event, &dyn Fn()) -> String,
) {
    let proxy = Proxy::in_front_of(first);
    let store = RemoteStore::connect(proxy.address()).unwrap().durable();
    store.set_up(&[realm()], &[], None).unwrap();
    Sequences::new(Arc::new(store.clone()), Options::new()).create("orders", 1).unwrap();
    let durable = Shop { address: store.address_to_deploy().unwrap() };
    let usual = Shop { address: durable.address.replace("&durable=true", "") };
    for (event, verdicts) in TABLE {
        let (before, identity) = (durable.next().unwrap(), store.records().identity().unwrap());
        let last = std::cell::Cell::new(before);
        proxy.redirect_to(&happen(event, &|| last.set(durable.next().unwrap())));
        assert_eq!([usual.loss(), durable.loss()], verdicts[column], "{event:?}");

        // Windows wait whenever the identity changes. A new one must not change the verdict.
        let has_changed = durable.store().records().identity().unwrap() != identity;
        assert_eq!(has_changed, verdicts[column] != GOES_ON, "{event:?}");
        assert_eq!([usual.loss(), durable.loss()], verdicts[column], "{event:?}, later");

        // The server itself contradicts the declaration after these events.
        let is_redis_failover =
            column == 2 && matches!(event, Event::Switchover | Event::LaggingFailover);
        let is_refused = verdicts[column] == REWOUND || is_redis_failover;
        let sequences = usual.sequences();
        assert_eq!(sequences.declare_nothing_lost().is_err(), is_refused, "{event:?}");
        if is_refused {
            sequences.set_next("orders", last.get() + 2).unwrap();
            sequences.confirm().unwrap();
            continue;
        }

        let is_harmless =
            matches!(event, Event::Crash | Event::Restart | Event::Switchover | Event::UnsafeCrash);
        assert_eq!(usual.next().unwrap() > last.get(), is_harmless, "{event:?}: what it loses");
    }
}

fn crash(postgres: &mut Postgres, settings: &[&'static str]) {
    postgres.settings.extend(settings);
    postgres.restart();
    postgres.execute("CHECKPOINT");
}

/// A standby that has all writes so far.
fn standby_of(primary: &Postgres) -> Postgres {
    primary.execute("ALTER SYSTEM RESET ALL");
    let standby = Postgres::standby_of(&primary.address());
    standby.execute("SELECT 1 / count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'");
    standby
}

/// Stops a standby, and lets `change` turn its folder into that of a restored server.
fn restored(backup: Postgres, change: impl FnOnce() -> String) -> Postgres {
    backup.run("stop");
    backup.run(&format!("(cd data; rm standby.signal; {}); start", change()));
    backup.execute("SELECT pg_current_wal_lsn()");
    backup
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres() {
    let mut server = Postgres::start();
    follows_the_table(0, &server.address(), |event, write| {
        match event {
            Event::PointInTime => {
                server = restored(standby_of(&server), || {
                    server.execute("SELECT pg_create_restore_point('before')");
                    write();
                    format!(
                        "touch recovery.signal; rm pg_wal/0*; printf '%s\\n' \
                         \"restore_command = 'cp {}/data/pg_wal/%f %p'\" \"recovery_target_name = before\" \
                         \"recovery_target_action = promote\" >postgresql.auto.conf",
                        server.folder.path().display()
                    )
                });
            }
            Event::Crash => crash(&mut server, &[]),
            Event::Restart => {
                server.run("stop");
                crash(&mut server, &[]);
            }
            Event::Switchover => {
                let standby = standby_of(&server);
                write();
                // A shutdown waits until the standby has the whole log.
                server.run("stop");
                standby.execute("SELECT pg_promote()");
                server = standby;
            }
            Event::LaggingFailover => {
                // A standby that has never streamed anything looks like a backup.
                let standby = standby_of(&server);
                server.execute("CREATE TABLE streamed ()");
                standby.execute("SELECT FROM streamed");

                standby.execute("ALTER SYSTEM SET primary_conninfo = ''");
                standby.execute("SELECT pg_reload_conf()");
                standby.execute("SELECT 1 / (1 - count(*)) FROM pg_stat_wal_receiver");
                write();
                standby.execute("SELECT pg_promote()");
                server = standby;
            }
            Event::RestoredFiles => {
                server = restored(standby_of(&server), || {
                    write();
                    String::new()
                });
            }
            Event::RestoredDump => {
                let (db, file) = (server.address(), server.folder.path().join("dump"));
                shell(&format!("pg_dump --clean -f {} {db}", file.display()));
                write();
                shell(&format!("psql -f {} {db}", file.display()));
            }
            Event::UnsafeCrash => {
                crash(&mut server, &["fsync=on"]);
                write();
                crash(&mut server, &["fsync=off"]);
            }
        }
        server.address()
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb() {
    const SAFE: &str = "--sync-binlog=1";
    let mut server = MySql::mariadb(&[SAFE]);
    server.close_log();
    let address = server.empty_database("shop");
    follows_the_table(1, &address, |event, write| {
        match event {
            Event::PointInTime => {
                let replay = server.close_log();
                write();
                server.execute("DROP DATABASE shop");
                shell(&replay);
            }
            Event::Crash => server.restart(&[]),
            Event::Restart => {
                server.execute("SHUTDOWN");
                server.daemon.stop(Signal::INT);
                server.restart(&[]);
            }
            Event::Switchover | Event::LaggingFailover => {
                let replica = server.copy(&[SAFE, &format!("--server-id={}", server.port)]);
                let position = || server.query("SELECT @@gtid_binlog_pos");
                let catch_up =
                    || replica.execute(&format!("DO MASTER_GTID_WAIT('{}')", position()));
                replica.execute(&format!(
                    "RESET MASTER; SET GLOBAL gtid_slave_pos = '{}'; CHANGE MASTER TO \
                     master_host = '127.0.0.1', master_port = {}, master_user = 'root', \
                     master_use_gtid = slave_pos; START SLAVE",
                    position(),
                    server.port
                ));
                write();
                catch_up();
                replica.execute("STOP SLAVE; RESET SLAVE ALL");
                if event == Event::LaggingFailover {
                    write();
                }
                server = replica;
            }
            Event::RestoredFiles => {
                let id = server.query("SELECT @@server_id");
                let copy = server.copy(&[SAFE, &format!("--server-id={id}")]);
                write();
                server = copy;
            }
            Event::RestoredDump => {
                let dump = server.dump("shop");
                write();
                shell(&dump);
            }
            Event::UnsafeCrash => server.restart(&["--innodb-flush-log-at-trx-commit=2"]),
        }
        server.address("shop")
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis() {
    const SAFE: [&str; 6] =
        ["--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"];
    let mut server = Redis::with(&SAFE);
    follows_the_table(2, &server.address(), |event, write| {
        let data = server.folder.path().display().to_string();
        let restart = |server: &mut Redis, script: &str| {
            server.kill();
            shell(&format!("cd {data}; {script}"));
            server.restart();
            wait_until("Redis has loaded its log", || server.send("PING") == "PONG");
        };
        match event {
            Event::PointInTime => {
                let size = shell(&format!("stat -c %s {data}/*/*.incr.aof"));
                write();
                restart(&mut server, &format!("truncate -s {size} */*.incr.aof"));
            }
            Event::Crash => restart(&mut server, ""),
            Event::Restart => {
                server.daemon.stop(Signal::INT);
                restart(&mut server, "");
            }
            Event::Switchover | Event::LaggingFailover => {
                let replica = Redis::with(&SAFE);
                replica.ask(&["REPLICAOF", "127.0.0.1", &server.port.to_string()]);
                write();
                let record = |redis: &Redis| {
                    shell(&format!("redis-cli -p {} HVALS idgen:sequences.d | sort", redis.port))
                };
                let is_logged = || {
                    let info = shell(&format!("redis-cli -p {} INFO persistence", replica.port));
                    ["in_progress:0", "scheduled:0"]
                        .iter()
                        .all(|it| info.contains(&format!("aof_rewrite_{it}")))
                };
                wait_until("the replica has logged the record", || {
                    record(&replica) == record(&server) && is_logged()
                });
                replica.ask(&["REPLICAOF", "NO", "ONE"]);
                if event == Event::LaggingFailover {
                    write();
                }
                server = replica;
            }
            Event::RestoredFiles => {
                shell(&format!("cp -a {data}/appendonlydir {data}/backup"));
                write();
                restart(&mut server, "rm -r appendonlydir; mv backup appendonlydir");
            }
            Event::RestoredDump => {
                let redis::Value::BulkString(dump) = server.ask(&["DUMP", "idgen:sequences.d"])
                else {
                    panic!("the key is missing");
                };
                write();
                let mut connection = redis::Client::open(server.address()).unwrap();
                let mut restore = redis::cmd("RESTORE");
                restore.arg("idgen:sequences.d").arg(0).arg(dump).arg("REPLACE");
                restore.exec(&mut connection).unwrap();
            }
            Event::UnsafeCrash => {
                server.daemon.command.args(["--appendfsync", "everysec"]);
                restart(&mut server, "");
            }
        }
        server.address()
    });
}
