//! Databases as companies run them: behind a pooler, with several hosts, with unusual settings.

use std::sync::Arc;
use std::{env, fs, thread};

use idgen_lease::Store;
use idgen_range::{Options, Sequences};
use idgen_store::RemoteStore;

use crate::daemon::{Daemon, folder_of_server, free_port};
use crate::faults::Postgres;
use crate::server::{new_database, sql};
use crate::{failure, pause, realm, works};

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn pgbouncer_works_in_session_and_in_transaction_mode() {
    for mode in ["session", "transaction"] {
        let database = new_database(&format!("bouncer_{mode}"));
        let (server, name) = database.split_once('@').unwrap().1.split_once('/').unwrap();
        let (host, port) = server.split_once(':').unwrap();
        let (folder, own) = (tempfile::tempdir().unwrap(), free_port());
        folder_of_server(folder.path());
        let file = folder.path().join("pgbouncer.ini");
        // In transaction mode, eight clients share two connections.
        let size = if mode == "session" { 20 } else { 2 };
        let settings = format!(
            "[databases]\nshop = host={host} port={port} dbname={name} user=idgen\n[pgbouncer]\n\
             listen_addr = 127.0.0.1\nlisten_port = {own}\nunix_socket_dir =\nauth_type = any\n\
             pool_mode = {mode}\ndefault_pool_size = {size}\nserver_round_robin = 1\n"
        );
        fs::write(&file, settings).unwrap();
        let _pooler = Daemon::start(own, &["/usr/sbin/pgbouncer", file.to_str().unwrap()]);
        let address = format!("postgres://idgen@127.0.0.1:{own}/shop");
        works(&address);
        let take = || {
            let store = Arc::new(RemoteStore::connect(&address).unwrap());
            let hold = crate::take(&store, idgen_lease::Wanted::Any { bits: 0 });
            let name = format!("it's $1 \\ {}", hold.block().first());
            assert!(store.records().replace_note(&name[10..], None, &name).unwrap());
            assert_eq!(store.records().note(&name[10..]).unwrap(), Some(name));
            hold
        };
        thread::scope(|scope| [(); 8].map(|()| scope.spawn(take)).map(|it| it.join().unwrap()));
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn of_several_hosts_of_postgres_the_primary_is_used() {
    let mut primary = Postgres::start(None);
    primary.run("SELECT 1");
    let standby = Postgres::start(Some(&primary.address()));
    standby.run("SELECT 1");
    let hosts = [free_port(), standby.port, primary.port].map(|port| format!("127.0.0.1:{port}"));
    let address =
        format!("postgres://idgen@{}/postgres?target_session_attrs=read-write", hosts.join(","));
    let store = works(&address);
    assert!(failure(&standby.address()).contains("the primary"), "{}", failure(&standby.address()));
    let socket = primary.folder.path().join("data");
    works(&format!(
        "postgres://idgen@/postgres?host={}&port={}&idgen=socket",
        socket.display(),
        primary.port
    ));

    primary.server.kill();
    standby.run("SELECT pg_promote()");
    assert!((0..50).any(|_| store.nodes(&realm()).inspect_err(|_| pause(100)).is_ok()));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_failure_on_postgres_says_what_to_check() {
    let database = new_database("advice");
    let role = format!("stranger_{}", std::process::id());
    sql(
        &database,
        &format!("CREATE ROLE {role} LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC"),
    );
    for (address, advice) in [
        (database.replace("idgen@", &format!("{role}@")), "give the user the rights"),
        (database.replace("idgen@", "unknown@"), "check the user and the password"),
        (format!("{database}_missing"), "correct the name"),
        (
            format!("postgres://idgen@127.0.0.1:{}/shop", free_port()),
            "check the server and the network",
        ),
        (
            format!("postgres://idgen@[::1]:{}/shop", free_port()),
            "check the server and the network",
        ),
        // The server has no TLS, so this shows that the option asks for it.
        (format!("{database}?sslrootcert=system"), "does not support TLS"),
        (format!("{database}?sslrootcert=system&sslmode=require"), "needs sslmode=verify-full"),
    ] {
        let error = failure(&address);
        assert!(error.contains(advice) && !error.contains("lookup"), "{address}: {error}");
    }
}

#[test]
#[ignore = "needs a MariaDB with a binary log: scripts/test stores"]
fn mariadb_works_without_autocommit_and_with_a_log_of_statements() {
    let server = env::var("IDGEN_TEST_MYSQL_LOGGING").expect("scripts/test stores");
    for (number, setting) in ["autocommit = 0", "binlog_format = STATEMENT"].iter().enumerate() {
        sql(&server, &format!("SET GLOBAL {setting}"));
        let address = format!("{server}?idgen=settings{}x{number}", std::process::id());
        let _connected = works(&address);
        // Another connection sees only what was committed.
        let other = Arc::new(RemoteStore::connect(&address).unwrap());
        assert_eq!(other.nodes(&realm()).unwrap().len(), 1, "{setting}");
        assert_eq!(Sequences::new(other, Options::new()).list().unwrap().len(), 1, "{setting}");
        sql(&server, "SET GLOBAL autocommit = 1, GLOBAL binlog_format = MIXED");
    }
}
