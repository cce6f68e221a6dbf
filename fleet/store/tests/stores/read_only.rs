//! A read-only SQL server gets no write, even from its administrator.

use std::sync::Arc;

use idgen_lease::{Ask, Store, Wanted};
use idgen_range::{Options, Sequences};
use idgen_rig::{MySql, Postgres, wait_until};
use idgen_store::RemoteStore;
use idgen_store::check::Level;

use crate::{failure, now, realm, take, works};

const ANY: Wanted = Wanted::Any { bits: 0 };

/// Creates a database, and returns its address for a user with every right.
fn as_administrator(server: &MySql, database: &str) -> String {
    server.execute("GRANT ALL ON *.* TO app@localhost");
    server.empty_database(database)
}

#[track_caller]
fn assert_read_only(error: impl ToString) {
    assert!(error.to_string().contains("read_only"), "{}", error.to_string());
}

/// `position` names the transactions in the server's log.
fn gets_no_write(mut server: MySql, position: &str) {
    let address = as_administrator(&server, "shop");
    let empty = server.empty_database("unused");
    let store = works(&address);
    let mut hold = take(&store, ANY);
    let sequences = Sequences::new(Arc::new(store.clone()), Options::new());
    server.execute("SET GLOBAL read_only = 1");
    let before = server.query(&format!("SELECT {position}"));

    assert_read_only(hold.grant(Ask { from: now(), length: 100 }).unwrap_err());
    assert_read_only(sequences.take_texts_unbuffered("orders", 1).unwrap_err());
    assert_read_only(sequences.create("invoices", 1).unwrap_err());
    assert_read_only(failure(&address));
    assert_read_only(failure(&empty));
    assert!(!store.nodes(&realm()).unwrap().is_empty());
    assert_eq!(sequences.list().unwrap().len(), 1);
    let faults = store.check().into_iter().filter(|it| it.level == Level::Fault);
    assert_eq!(Vec::from_iter(faults.map(|it| it.topic)), ["server"]);
    assert_eq!(server.query(&format!("SELECT {position}")), before);

    server.execute("SET GLOBAL read_only = 0");
    hold.grant(Ask { from: now(), length: 100 }).unwrap();
    // After a restart, the first write would replace the token.
    server.restart(&["--read-only"]);
    let before = server.query(&format!("SELECT {position}"));
    assert_read_only(failure(&address));
    assert_eq!(server.query(&format!("SELECT {position}")), before);
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_read_only_mariadb_gets_no_write() {
    gets_no_write(MySql::mariadb(&[]), "@@gtid_binlog_pos");
}

#[test]
#[ignore = "needs MySQL: scripts/test mysql"]
fn oracles_mysql_gets_no_write_while_it_is_read_only() {
    gets_no_write(MySql::oracles(&crate::real_mysql::GTIDS), "@@global.gtid_executed");
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_read_only_postgres_names_its_setting() {
    let server = Postgres::start();
    drop(works(&server.address()));
    server.execute("ALTER ROLE idgen SET default_transaction_read_only = on");
    assert_read_only(crate::apart(&server.address()).acquire(&realm(), ANY, &|_| ()).unwrap_err());
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_pool_closes_its_connection_to_a_read_only_server() {
    let server = MySql::mariadb(&[]);
    let address = as_administrator(&server, "shop");
    drop(works(&address));
    server.execute("SET GLOBAL read_only = 1");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let options = sqlx::mysql::MySqlPoolOptions::new().max_connections(1);
        let pool = options.connect(&address).await.unwrap();
        let connection_id =
            || sqlx::query_scalar("SELECT CAST(CONNECTION_ID() AS CHAR)").fetch_one(&pool);
        let first: String = connection_id().await.unwrap();
        let store = RemoteStore::mysql(&pool);
        let take = move || store.acquire(&realm(), ANY, &|_| ()).unwrap_err();
        assert_read_only(tokio::task::spawn_blocking(take).await.unwrap());
        assert_ne!(connection_id().await.unwrap(), first);
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_read_only_replica_repeats_the_logged_statements() {
    let primary = MySql::mariadb(&["--binlog-format=STATEMENT"]);
    let replica = MySql::mariadb(&["--server-id=2", "--read-only"]);
    replica.execute(&format!(
        "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = {}, MASTER_USER = 'app'",
        primary.port
    ));
    drop(works(&as_administrator(&primary, "shop")));
    replica.execute("START SLAVE");
    wait_until("the replica has every statement", || {
        replica.query("SELECT @@gtid_slave_pos") == primary.query("SELECT @@gtid_binlog_pos")
    });
    assert_eq!(replica.query("SELECT COUNT(*) FROM shop.idgen_nodes"), "1");
}
