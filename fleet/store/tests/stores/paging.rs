//! A store with more sequences than one request reads.

use std::collections::BTreeSet;
use std::sync::Arc;

use idgen_range::SequenceStore;
use idgen_rig::{Fate, Postgres, Proxy, Redis, free_port, wait_until};
use idgen_store::check::Level;

use crate::server::{Server, sql};
use crate::{AskRedis, apart, works};

fn keys(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("k{}-{number:x}", number % 13)).collect()
}

fn fill_table(address: &str, keys: &[String]) {
    let (server, prefix) = address.split_once("?idgen=").unwrap_or((address, "idgen"));
    let rows: Vec<_> = keys.iter().map(|key| format!("('{key}', 'record')")).collect();
    sql(server, &format!("INSERT INTO {prefix}_sequences VALUES {}", rows.join(", ")));
}

fn filled_redis(keys: &[String]) -> Redis {
    let redis = Redis::start();
    works(&redis.address());
    let mut command = vec!["HSET", "idgen:sequences.d"];
    command.extend(keys.iter().flat_map(|key| [key, "record"]));
    redis.ask(&command);
    redis
}

#[track_caller]
fn assert_lists_once(address: &str, keys: &[String]) {
    let entries = apart(address).entries().unwrap();
    let listed: BTreeSet<_> = entries.iter().map(|entry| &entry.key).collect();
    assert_eq!(entries.len(), keys.len() + 2);
    assert!(keys.iter().all(|key| listed.contains(key)));
}

fn lists_full_and_partial_pages(address: &str) {
    works(address);
    let keys = keys(3_100);
    // `works` has written two records.
    let (full_pages, rest) = keys.split_at(2_998);

    fill_table(address, full_pages);
    assert_lists_once(address, full_pages);
    fill_table(address, rest);
    assert_lists_once(address, &keys);
}

#[test]
fn sqlite_lists_each_record_once() {
    lists_full_and_partial_pages(Server::sqlite().address());
}

#[test]
#[ignore = "needs a MariaDB: scripts/test stores"]
fn mariadb_lists_each_record_once() {
    lists_full_and_partial_pages(Server::mariadb("pages").address());
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_follows_the_order_and_the_index_of_its_column() {
    let postgres = Postgres::start();
    let address = postgres.address();
    works(&address);
    let keys = keys(3_100);
    fill_table(&address, &keys);

    // This collation sorts k2 before k10. Changing to it also builds a new index.
    postgres.execute("CREATE COLLATION by_value (provider = icu, locale = 'en-u-kn')");
    postgres.execute("ALTER TABLE idgen_sequences ALTER name TYPE text COLLATE by_value");
    apart(&address).read("k1-1").unwrap();
    let scans = "SELECT '' FROM pg_stat_user_indexes \
        WHERE relname = 'idgen_sequences' AND idx_scan > 0";
    wait_until("the read has used the index", || !sql(&address, scans).is_empty());

    assert_lists_once(&address, &keys);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_is_scanned_if_the_user_may_do_that() {
    let keys = keys(3_100);
    let redis = filled_redis(&keys);
    redis.send("ACL SETUSER default -hgetall");
    assert_lists_once(&redis.address(), &keys);

    redis.send("ACL SETUSER default +hgetall -hscan");
    assert_lists_once(&redis.address(), &keys);
    assert!(!redis.send("ACL LOG").contains("hscan"));

    let findings = apart(&redis.address()).check();
    let rights = findings.iter().find(|finding| finding.topic == "rights").unwrap();
    assert_eq!(rights.level, Level::Ok);
    assert!(rights.remedy.as_ref().unwrap().contains("+hscan"));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_redis_without_hscan_is_listed_and_checked() {
    let redis = Redis::with(&["--rename-command", "HSCAN", "renamed"]);
    let store = works(&redis.address());
    assert_lists_once(&redis.address(), &[]);

    redis.send("ACL SETUSER default -scan");
    let findings = store.check();
    let names_denied_command =
        findings.iter().any(|finding| finding.fact.contains("may not run SCAN"));
    assert!(names_denied_command, "{findings:?}");
}

/// The server changes between two pages. No entry from before that may be in the result.
#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_listing_restarts_if_the_identity_or_the_connection_changes() {
    let redis = Arc::new(filled_redis(&keys(5_000)));
    for fate in [Fate::Pass, Fate::Close] {
        let proxy = Proxy::in_front_of(&redis.address());
        let store = apart(proxy.address());
        let before = store.entries().unwrap();

        let server = Arc::downgrade(&redis);
        let mut pages = 0;
        proxy.set_rule(move |chunk| {
            let is_page = chunk.asks("sequences.d");
            pages += u32::from(is_page);
            if !is_page || pages != 3 {
                return Fate::Pass;
            }

            // A promotion gives the server a new replication id. Its primary must not exist: a server
            // that follows itself can become its own first replica, which hides the promotion.
            let server = server.upgrade().unwrap();
            server.ask(&["REPLICAOF", "127.0.0.1", &free_port().to_string()]);
            server.ask(&["REPLICAOF", "NO", "ONE"]);
            fate
        });

        let after = store.entries().unwrap();
        assert_eq!(after.len(), before.len());
        assert!(after.iter().all(|entry| entry.incarnation != before[0].incarnation));
    }
}

#[test]
fn a_check_suggests_dated_sequences_without_a_warning() {
    let server = Server::sqlite();
    let store = works(server.address());
    let suggestion = || {
        let mut findings = store.check().into_iter();
        findings.find(|finding| finding.remedy.as_ref().is_some_and(|text| text.contains("dated")))
    };

    assert_eq!(suggestion(), None);
    fill_table(server.address(), &keys(10_000));
    assert_eq!(suggestion().unwrap().level, Level::Ok);
}
