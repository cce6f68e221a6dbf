//! MariaDB and MySQL as companies run them: with unusual settings, as replicas, in a group.

use std::sync::Arc;

use idgen_lease::{Store, Wanted};
use idgen_range::{Error, Options, SequenceStore, Sequences};
use idgen_rig::{MySql, Proxy, free_port, wait_until};
use idgen_store::RemoteStore;
use idgen_store::check::Level;

use crate::real_servers::certificates;
use crate::{apart, ask, failure, node, now, realm, take, works};

pub(crate) const GTIDS: [&str; 2] = ["--gtid-mode=ON", "--enforce-gtid-consistency=ON"];

fn sequences(address: &str) -> Sequences {
    Sequences::new(Arc::new(RemoteStore::connect(address).unwrap()), Options::new())
}

/// The facts that `idgen store check` reports at this level.
fn facts(address: &str, level: Level) -> String {
    let findings = RemoteStore::connect(address).unwrap().check();
    findings.into_iter().filter(|it| it.level == level).map(|it| it.fact + "\n").collect()
}

/// Creates a database with the tables, for a user that may only read, insert and update.
/// `engine` is that of the token's table; released programs chose `MEMORY`.
pub(crate) fn database(server: &MySql, name: &str, engine: &str) -> String {
    let tables = RemoteStore::connect(&server.address(name)).unwrap().schema().unwrap().unwrap();
    let (tables, _) = tables.split_once("CREATE TABLE IF NOT EXISTS idgen_server").unwrap();
    server.execute(&format!(
        "CREATE DATABASE {name}; USE {name}; {tables} CREATE TABLE idgen_server \
         (one bigint PRIMARY KEY, token bigint NOT NULL) ENGINE = {engine}; \
         GRANT SELECT, INSERT, UPDATE ON {name}.* TO app@localhost"
    ));
    server.address(name)
}

fn works_without_autocommit_and_with_a_log_of_statements(server: &MySql) {
    for (name, setting) in [("by_hand", "autocommit = 0"), ("logged", "binlog_format = STATEMENT")]
    {
        let address = server.empty_database(name);
        server.execute(&format!("SET GLOBAL {setting}"));
        let _connected = works(&address);
        // Another connection sees only what was committed.
        assert_eq!(RemoteStore::connect(&address).unwrap().nodes(&realm()).unwrap().len(), 1);
        assert_eq!(sequences(&address).list().unwrap().len(), 1, "{setting}");
        assert_eq!(facts(&address, Level::Fault), "", "{setting}");
        if name == "by_hand" {
            refuses_a_pool_without_autocommit(&address);
        }
        server.execute("SET GLOBAL autocommit = 1, GLOBAL binlog_format = ROW");
    }
}

fn reads_every_record_despite_a_select_limit(server: &MySql) {
    let address = server.empty_database("limited");
    let store = works(&address);
    let _holds = [(); 3].map(|()| take(&store, Wanted::Any { bits: 0 }));
    sequences(&address).create("invoices", 1).unwrap();

    let count_records = || {
        let store = apart(&address);
        [store.nodes(&realm()).unwrap().len(), store.entries().unwrap().len()]
    };
    let all = count_records();

    server.execute("SET GLOBAL sql_select_limit = 1");
    assert_eq!(count_records(), all);
    server.execute("SET GLOBAL sql_select_limit = DEFAULT");
}

/// The pool would keep a renewal in an open transaction, and roll it back later.
fn refuses_a_pool_without_autocommit(address: &str) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let error = runtime.block_on(async {
        let store = RemoteStore::mysql(&sqlx::MySqlPool::connect(address).await.unwrap());
        let take = move || store.acquire(&realm(), Wanted::This(node(7)), &|_| ()).unwrap_err();
        tokio::task::spawn_blocking(take).await.unwrap()
    });
    assert!(error.to_string().contains("SET autocommit = 1"), "{error}");
}

/// The first use of a `MEMORY` table after a restart logs a statement that empties it. On a replica
/// that is a transaction which the primary lacks. `position` names the logged transactions.
fn reading_a_restarted_replica_logs_nothing(mut server: MySql, position: &str) {
    let addresses = [database(&server, "old", "MEMORY"), server.empty_database("new")];
    addresses.iter().for_each(|address| drop(works(address)));
    assert!(facts(&addresses[0], Level::Warning).contains("MEMORY"));
    server.restart(&["--read-only", "--server-id=2"]);
    let before = server.query(&format!("SELECT {position}"));
    for address in &addresses {
        assert_eq!(RemoteStore::connect(address).unwrap().nodes(&realm()).unwrap().len(), 1);
        assert_eq!(sequences(address).list().unwrap().len(), 1);
        assert!(facts(address, Level::Fault).contains("read-only"));
        assert!(failure(address).contains("the primary"), "{}", failure(address));
        assert_eq!(server.query(&format!("SELECT {position}")), before, "{address}");
    }
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_with_unusual_settings_and_as_a_replica() {
    let folder = certificates();
    let path = folder.path().display();
    let tls = format!("--ssl-ca={path}/ca.pem --ssl-cert={path}/own.pem --ssl-key={path}/own.key");
    let settings = tls.split(' ').chain(["--bind-address=127.0.0.1,::1"]);
    let server = MySql::mariadb(&Vec::from_iter(settings));
    let address =
        format!("{}?ssl-mode=VERIFY_CA&ssl-ca={path}/ca.pem", server.empty_database("ca"));
    works(&address);
    let error = failure(&address.replace("127.0.0.1", "[::1]"));
    assert!(error.contains("use one of the certificate's names"), "{error}");
    let durable = format!("{address}&durable=true");
    server.execute("SET GLOBAL sync_binlog = 1, GLOBAL rpl_semi_sync_master_enabled = ON");
    assert!(facts(&durable, Level::Warning).contains("a replica can lag"));
    server.execute("SET GLOBAL rpl_semi_sync_master_timeout = 4294967295");
    assert!(facts(&durable, Level::Ok).contains("durable=true fits"));
    server.execute("SET GLOBAL sync_binlog = 0, GLOBAL rpl_semi_sync_master_enabled = OFF");
    works_without_autocommit_and_with_a_log_of_statements(&server);
    reads_every_record_despite_a_select_limit(&server);
    reading_a_restarted_replica_logs_nothing(server, "@@gtid_binlog_state");
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql_with_unusual_settings_and_as_a_replica() {
    let server = MySql::oracles(&GTIDS);
    works_without_autocommit_and_with_a_log_of_statements(&server);
    reads_every_record_despite_a_select_limit(&server);
    reading_a_restarted_replica_logs_nothing(server, "@@global.gtid_executed");
}

/// Starts a server with the settings of managed services, ready to join the group at `seed`.
fn member(id: u16, own: u16, seed: u16) -> MySql {
    let settings = format!(
        "--server-id={id} --disabled-storage-engines=MEMORY,MyISAM --sql-require-primary-key=ON \
         --report-host=127.0.0.1 --plugin-load-add=group_replication.so \
         --group-replication-group-name=aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa \
         --group-replication-start-on-boot=OFF --group-replication-ip-allowlist=127.0.0.1 \
         --group-replication-local-address=127.0.0.1:{own} \
         --group-replication-group-seeds=127.0.0.1:{seed} \
         --group-replication-recovery-get-public-key=ON"
    );
    MySql::oracles(&Vec::from_iter(settings.split(' ').chain(GTIDS)))
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql_in_a_group_and_without_the_memory_engine() {
    let (seed, other) = (free_port(), free_port());
    let (first, second) = std::thread::scope(|scope| {
        let second = scope.spawn(|| member(2, other, seed));
        (member(1, seed, seed), second.join().unwrap())
    });
    let join = "START GROUP_REPLICATION USER = 'root'";
    first.execute(&format!("SET GLOBAL group_replication_bootstrap_group = ON; {join}"));
    second.execute(join);
    let router = Proxy::in_front_of(&first.empty_database("shop"));
    let address = router.address();
    let mut hold = take(&works(address), Wanted::This(node(7)));
    let window = hold.grant(ask()).unwrap();
    assert_eq!(facts(address, Level::Fault), "");

    let state = "SELECT member_state FROM performance_schema.replication_group_members";
    wait_until("both are online", || second.query(state) == "ONLINE\nONLINE");
    let uuid = second.query("SELECT @@server_uuid");
    first.execute(&format!("SELECT group_replication_set_as_primary('{uuid}')"));
    assert!(failure(address).contains("the primary"), "{}", failure(address));

    // Under an address that the fleet has never used, the new primary looks like a copy.
    let unused = second.address("shop");
    assert!(failure(&unused).contains("may be a copy"), "{}", failure(&unused));
    router.redirect_to(&unused);

    // A group confirms each write, so an operator may declare it durable.
    let stopped = sequences(address).take_unbuffered("orders", 1);
    assert!(matches!(stopped, Err(Error::Stopped { .. })), "{stopped:?}");
    sequences(&format!("{address}?durable=true")).take_unbuffered("orders", 1).unwrap();

    let before = now();
    let store = RemoteStore::connect(address).unwrap().take_over();
    let begins = take(&store, Wanted::This(node(7))).begins();
    assert!(begins >= window.end() && begins > before + 5_000, "{begins} at {before}");

    second.execute("SELECT group_replication_switch_to_multi_primary_mode()");
    assert!(facts(address, Level::Fault).contains("several primaries"));
}
