//! Tests the store on SQL servers whose administrator has changed a default.
//!
//! `scripts/test settings` tries every setting with the command. These tests cover those that have
//! done harm, also on an app's pool.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use idgen_lease::{Ask, Store, Wanted};
use idgen_range::{Options, Sequences};
use idgen_rig::{MySql, Postgres, wait_until};
use idgen_store::RemoteStore;
use sqlx::mysql::MySqlPoolOptions;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, MySqlConnection, MySqlPool};
use tokio::runtime::Runtime;

use crate::server::sql;
use crate::{apart, ask, declared, failure, node, realm, take, works};

/// A store on an app's pool of one connection.
struct Pooled {
    store: RemoteStore,
    pool: MySqlPool,
    runtime: Runtime,
}

impl Pooled {
    fn new(address: &str) -> Self {
        let runtime = Runtime::new().unwrap();
        let pool = runtime.block_on(MySqlPoolOptions::new().max_connections(1).connect(address));
        let pool = pool.unwrap();
        let store = runtime.block_on(async { RemoteStore::mysql(&pool) });
        Self { store, pool, runtime }
    }

    fn session_value(&self, name: &str) -> String {
        let query = format!("SELECT CAST(@@{name} AS CHAR)");
        self.runtime
            .block_on(sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(&self.pool))
            .unwrap()
    }
}

/// Takes and renews a node id, and creates a sequence. Another connection must see all of it.
fn assert_committed(store: &RemoteStore, address: &str) {
    let store = declared(store.clone());
    let mut hold = take(&store, Wanted::This(node(7)));
    let window = hold.grant(ask()).unwrap();
    Sequences::new(Arc::new(store), Options::new()).create("orders", 5).unwrap();

    let other = apart(address);
    assert_eq!(other.nodes(&realm()).unwrap()[0].mark, window.end());
    assert_eq!(Sequences::new(Arc::new(other), Options::new()).status("orders").unwrap().next, 5);
}

/// Tries each default on a connection of our own, and on an app's pool, whose session must keep it.
fn commits_under(server: &MySql, defaults: &[(&str, &str)]) {
    for (name, value) in defaults {
        let [own, pooled] = ["own", "pooled"]
            .map(|whose| server.empty_database(&format!("{whose}_{name}_{value}")));
        server.execute(&format!("SET GLOBAL {name} = {value}"));
        println!("{name} = {value}");

        assert_committed(&apart(&own), &own);
        let app = Pooled::new(&pooled);
        let before = app.session_value(name);
        assert_committed(&app.store, &pooled);
        assert_eq!(app.session_value(name), before);

        server.execute(&format!("SET GLOBAL {name} = DEFAULT"));
    }

    let kinds = "SELECT DISTINCT engine, row_format FROM information_schema.tables \
        WHERE table_name LIKE 'idgen%'";
    assert_eq!(server.query(kinds), "InnoDB\tDynamic");
}

const OF_BOTH_SERVERS: [(&str, &str); 5] = [
    ("completion_type", "CHAIN"),
    ("completion_type", "2"), // RELEASE, which is a reserved word
    ("sql_safe_updates", "1"),
    ("default_storage_engine", "MyISAM"),
    ("innodb_default_row_format", "compact"),
];

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_commits_whatever_its_defaults_are() {
    let server = MySql::mariadb(&[]);
    commits_under(&server, &OF_BOTH_SERVERS);
    commits_under(&server, &[("default_storage_engine", "Aria"), ("sql_mode", "ORACLE")]);

    // On an app's pool, this mode keeps the store from writing its notes.
    let address = server.empty_database("empty_strings");
    server.execute("SET GLOBAL sql_mode = 'EMPTY_STRING_IS_NULL,STRICT_ALL_TABLES'");
    works(&address);

    let address = server.empty_database("enforced");
    server.execute("SET GLOBAL sql_mode = '', GLOBAL enforce_storage_engine = Aria");
    assert!(failure(&address).contains("enforce_storage_engine = Aria"), "{}", failure(&address));
    assert_eq!(server.query("SHOW TABLES FROM enforced"), "");
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql_commits_whatever_its_defaults_are() {
    commits_under(&MySql::oracles(&[]), &OF_BOTH_SERVERS);
}

/// Renews while another transaction changes the record, and commits that one once the renewal waits.
fn renews_after_a_concurrent_write(server: &MySql, store: RemoteStore, address: &str) {
    let store = declared(store);
    let _earlier = take(&store, Wanted::This(node(3)));
    let mut hold = take(&store, Wanted::This(node(7)));

    let runtime = Runtime::new().unwrap();
    let mut other = runtime.block_on(MySqlConnection::connect(address)).unwrap();
    let change = "BEGIN; UPDATE idgen_nodes SET written = written + 1 \
        WHERE namespace = 'snowflake' AND first_node = 7 AND bits = 0";
    runtime.block_on(other.execute(change)).unwrap();

    let renewal = thread::spawn(move || hold.grant(ask()).map(|_| hold));
    wait_until("the renewal waits", || {
        let waits = server.query("SHOW STATUS LIKE 'Innodb_row_lock_current_waits'");
        waits.ends_with('1') || renewal.is_finished()
    });
    runtime.block_on(other.execute("COMMIT")).unwrap();
    let mut hold = renewal.join().unwrap().unwrap();

    // Whether that has caused error 1020 depends on the server's plan, so also raise it once.
    let trigger = "CREATE TRIGGER once BEFORE UPDATE ON idgen_nodes FOR EACH ROW \
        IF @has_failed IS NULL THEN SET @has_failed = 1; SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1020; END IF";
    runtime.block_on(other.execute(trigger)).unwrap();
    hold.grant(Ask { length: 100, ..ask() }).unwrap();
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_with_snapshot_isolation_fails_no_renewal() {
    let server =
        MySql::mariadb(&["--innodb-snapshot-isolation=ON", "--log-bin-trust-function-creators"]);
    let own = server.empty_database("own");
    renews_after_a_concurrent_write(&server, apart(&own), &own);

    let pooled = server.empty_database("pooled");
    let app = Pooled::new(&pooled);
    renews_after_a_concurrent_write(&server, app.store.clone(), &pooled);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_writes_at_read_committed_whatever_its_default_is() {
    let server = Postgres::start();
    let address = server.address();
    let mut hold = take(&declared(apart(&address)), Wanted::This(node(7)));
    hold.grant(ask()).unwrap();

    let require_level = "ALTER ROLE idgen SET default_transaction_isolation = serializable; \
        ALTER TABLE idgen_nodes ADD CHECK (current_setting('transaction_isolation') = 'read committed')";
    sql(&address, require_level);
    take(&apart(&address), Wanted::This(node(8))).grant(ask()).unwrap();
}

/// Relays one connection after another to the server, and misspells each `assignment`. The server
/// then refuses it, as a proxy does that lacks the variable. Returns the relay's port.
fn relay_that_spoils(assignment: &'static str, server: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for client in listener.incoming() {
            let mut client = client.unwrap();
            let mut upstream = TcpStream::connect(("127.0.0.1", server)).unwrap();
            let mut answers = upstream.try_clone().unwrap();
            let mut back = client.try_clone().unwrap();
            thread::spawn(move || io::copy(&mut answers, &mut back));
            thread::spawn(move || {
                let mut buffer = vec![0; 1 << 16];
                while let Ok(length @ 1..) = client.read(&mut buffer) {
                    let request = &mut buffer[..length];
                    let mut parts = request.windows(assignment.len());
                    if let Some(start) = parts.position(|part| part == assignment.as_bytes()) {
                        request[start] = b'x';
                    }
                    upstream.write_all(request).unwrap();
                }
            });
        }
    });
    port
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_that_keeps_a_harmful_setting_is_read_but_not_written() {
    let server = MySql::mariadb(&[]);
    works(&server.empty_database("shop"));
    let port = relay_that_spoils("completion_type = ", server.port);
    let address = format!("mysql://app@127.0.0.1:{port}/shop?ssl-mode=DISABLED");
    take(&apart(&address), Wanted::This(node(7)));

    server.execute("SET GLOBAL completion_type = CHAIN, GLOBAL sql_mode = ORACLE");
    let store = apart(&address);
    assert_eq!(store.nodes(&realm()).unwrap().len(), 2);
    let error = store.acquire(&realm(), Wanted::This(node(8)), &|_| ()).unwrap_err().to_string();
    assert!(error.contains("idgen needs completion_type = NO_CHAIN"), "{error}");
}
