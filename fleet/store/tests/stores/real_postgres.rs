//! PostgreSQL as companies run it: behind a pooler, with several hosts, with certificates.

use std::sync::Arc;
use std::{env, fs, thread};

use idgen_lease::Store;
use idgen_range::{Options, Sequences};
use idgen_rig::{PgBouncer, Postgres, free_port, rerun, shell, wait_until};
use idgen_store::RemoteStore;

use crate::real_servers::certificates;
use crate::server::{new_database, sql};
use crate::{failure, realm, works};

/// Starts a PgBouncer in this mode, whose pool `shop` leads to the database.
pub(crate) fn bouncer(database: &str, mode: &str) -> PgBouncer {
    // In transaction mode, eight clients share two connections.
    let size = if mode == "session" { 20 } else { 2 };
    // The pooler logs in with the same settings as idgen does, so those cannot give it away.
    let pool = ("shop", "timezone=UTC datestyle='ISO, MDY' client_encoding=UTF8");
    let settings =
        format!("pool_mode = {mode}\ndefault_pool_size = {size}\nserver_round_robin = 1");
    PgBouncer::start(database, &[pool], &settings)
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn pgbouncer_works_in_session_and_in_transaction_mode() {
    for mode in ["session", "transaction"] {
        let database = new_database(&format!("bouncer_{mode}"));
        let bouncer = bouncer(&database, mode);
        let address = bouncer.address.clone();
        works(&address);
        let take = || {
            let store = Arc::new(crate::apart(&address));
            let hold = crate::take(&store, idgen_lease::Wanted::Any { bits: 0 });
            let name = format!("it's $1 \\ {}", hold.block().first());
            assert!(store.records().replace_note(&name[10..], None, &name).unwrap());
            assert_eq!(store.records().note(&name[10..]).unwrap(), Some(name));
            hold
        };
        thread::scope(|scope| [(); 8].map(|()| scope.spawn(take)).map(|it| it.join().unwrap()));

        // The pooler would pass the name on to the app's sessions.
        let named = "SELECT application_name FROM pg_stat_activity \
            WHERE datname = current_database() AND application_name LIKE 'idgen%'";
        assert_eq!(sql(&database, named), [""; 0]);
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn of_several_hosts_of_postgres_the_primary_is_used() {
    let primary = Postgres::start();
    let standby = Postgres::standby_of(&primary.address());
    let hosts = [free_port(), standby.port, primary.port].map(|port| format!("127.0.0.1:{port}"));
    let address =
        format!("postgres://idgen@{}/postgres?target_session_attrs=read-write", hosts.join(","));
    let store = works(&address);
    assert!(failure(&standby.address()).contains("the primary"), "{}", failure(&standby.address()));
    works(&format!("postgres://idgen@[::1]:{}/postgres?idgen=six", primary.port));
    let socket = primary.folder.path();
    works(&format!(
        "postgres://idgen@/postgres?host={}&port={}&idgen=socket",
        socket.display(),
        primary.port
    ));

    primary.kill();
    standby.execute("SELECT pg_promote()");
    wait_until("the store follows the promotion", || store.nodes(&realm()).is_ok());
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
        (database.replace("idgen@", &format!("{role}@")), "grant the user the privileges"),
        (database.replace("idgen@", "unknown@"), "check the user and the password"),
        (format!("{database}_missing"), "correct the name"),
        (
            format!("postgres://idgen@127.0.0.1:{}/shop", free_port()),
            "check the server and the network",
        ),
        (format!("{database}?sslrootcert=system&sslmode=require"), "needs sslmode=verify-full"),
    ] {
        let error = failure(&address);
        assert!(error.contains(advice), "{address}: {error}");
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_with_a_private_authority_and_client_certificates() {
    // The test runs itself again, with the private authority as the system's.
    if let Ok(address) = env::var("IDGEN_TEST_TRUSTED") {
        works(&address);
        return;
    }
    let (postgres, certificates) = (Postgres::start(), certificates());
    let folder = certificates.path().display();
    for (name, file) in [("ca", "ca.pem"), ("cert", "own.pem"), ("key", "own.key")] {
        postgres.execute(&format!("ALTER SYSTEM SET ssl_{name}_file = '{folder}/{file}'"));
    }
    postgres.execute("ALTER SYSTEM SET ssl = on");
    let rule = "hostssl all all samehost trust clientcert=verify-ca\n";
    fs::write(postgres.folder.path().join("data/pg_hba.conf"), rule).unwrap();
    postgres.run("stop; start");

    let own = format!("{}?sslcert={folder}/own.pem&sslkey={folder}/own.key", postgres.address());
    let trusting = format!("{own}&sslrootcert={folder}/ca.pem");
    works(&format!("{trusting}&sslmode=verify-full&idgen=name"));
    works(&format!("{trusting}&sslmode=verify-ca&idgen=authority"));
    works(&format!("{trusting}&sslmode=require&idgen=required"));
    works(&format!("{trusting}&sslmode=verify-full&channel_binding=require&idgen=bound"));
    let stranger = self::certificates();
    let error =
        failure(&format!("{own}&sslmode=require&sslrootcert={}/ca.pem", stranger.path().display()));
    assert!(error.contains("certificate"), "{error}");
    // The certificate is for 127.0.0.1 alone.
    let other_name = trusting.replace("127.0.0.1", "[::1]");
    works(&format!("{other_name}&sslmode=verify-ca&idgen=unnamed"));
    let error = failure(&format!("{other_name}&sslmode=verify-full"));
    assert!(error.contains("use one of the certificate's names"), "{error}");
    works(&format!("{}&sslmode=require&idgen=encrypted", own.replace("127.0.0.1", "[::1]")));

    let system = format!("{own}&sslrootcert=system");
    assert!(failure(&system).contains("private certificate authority"), "{}", failure(&system));
    let (ours, theirs) =
        (format!("{folder}/ca.pem"), format!("{}/ca.pem", stranger.path().display()));
    for (address, variable, is_accepted) in [
        (system, "", true),
        (format!("{own}&sslmode=verify-full&sslrootcert={theirs}&idgen=beside"), "", false),
        (format!("{own}&sslmode=require&idgen=theirs"), &theirs, false),
        (format!("{own}&sslmode=require&idgen=ours"), &ours, true),
    ] {
        let again = rerun()
            .envs([
                ("IDGEN_TEST_TRUSTED", &*address),
                ("SSL_CERT_FILE", &ours),
                ("PGSSLROOTCERT", variable),
            ])
            .output()
            .unwrap();
        let output = String::from_utf8([again.stdout, again.stderr].concat()).unwrap();
        let expected = if is_accepted { "ok. 1 passed" } else { "private certificate authority" };
        assert!(output.contains(expected), "{address}: {output}");
    }
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_certificate_from_the_manual_of_postgres_encrypts() {
    let (postgres, certificates) = (Postgres::start(), certificates());
    let folder = certificates.path().display();
    shell(&format!(
        "cd {folder}; openssl req -new -key own.key -subj /CN=db | \
         openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial -out old.pem"
    ));
    postgres.execute(&format!("ALTER SYSTEM SET ssl_cert_file = '{folder}/old.pem'"));
    postgres.execute(&format!("ALTER SYSTEM SET ssl_key_file = '{folder}/own.key'"));
    postgres.execute("ALTER SYSTEM SET ssl = on");
    fs::write(postgres.folder.path().join("data/pg_hba.conf"), "hostssl all all samehost trust")
        .unwrap();
    postgres.execute("SELECT pg_reload_conf()");
    let required = format!("{}?sslmode=require", postgres.address());
    wait_until("TLS works", || RemoteStore::connect(&required).unwrap().nodes(&realm()).is_ok());
    works(&postgres.address());
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_cancelled_wait_for_the_standby_grants_nothing() {
    let postgres = Postgres::start();
    postgres.execute("ALTER ROLE idgen SET client_min_messages = error");
    let store = works(&postgres.address());
    let mut hold = crate::take(&store, idgen_lease::Wanted::This(crate::node(7)));
    let sequences = Sequences::new(Arc::new(store), Options::new());
    let wait_for = |standby: &str| {
        postgres.execute(&format!("ALTER SYSTEM SET synchronous_standby_names = '{standby}'"));
        postgres.execute("SELECT pg_reload_conf()");
        wait_until("the setting applies", || {
            sql(&postgres.address(), "SHOW synchronous_standby_names") == [standby]
        });
        // The checkpointer is the process that applies this setting.
        postgres.execute("CHECKPOINT");
    };
    wait_for("away");
    let (number, window) = thread::scope(|scope| {
        let taken =
            scope.spawn(|| (sequences.take_unbuffered("orders", 1), hold.grant(crate::ask())));
        while !taken.is_finished() {
            postgres.execute(
                "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'",
            );
        }
        taken.join().unwrap()
    });
    assert!(number.is_err() && window.is_err(), "{number:?} {window:?}");
    wait_for("");
    wait_until("numbers and windows come again", || {
        sequences.take_unbuffered("orders", 1).is_ok() && hold.grant(crate::ask()).is_ok()
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_new_connection_reads_a_rotated_password() {
    let postgres = Postgres::start();
    postgres.execute("CREATE ROLE app SUPERUSER LOGIN PASSWORD 'first'");
    let (rules, file) =
        (postgres.folder.path().join("data/pg_hba.conf"), postgres.folder.path().join("secret"));
    fs::write(rules, "host all app samehost password\nhost all all samehost trust").unwrap();
    postgres.execute("SELECT pg_reload_conf()");
    fs::write(&file, "first").unwrap();
    let store = works(&format!(
        "{}?password-file={}",
        postgres.address().replace("idgen@", "app@"),
        file.display()
    ));
    fs::write(&file, "second").unwrap();
    store.nodes(&realm()).expect("the open connection stays");
    postgres.execute("ALTER ROLE app PASSWORD 'second'");
    postgres.execute(
        "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'app'",
    );
    store.nodes(&realm()).unwrap();
}
