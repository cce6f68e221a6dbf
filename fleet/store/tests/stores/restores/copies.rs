//! Copies of a store under another address, and proxies of the store.

use std::sync::Arc;

use idgen_lease::Wanted;
use idgen_range::{Options, Sequences};
use idgen_rig::{MySql, Postgres, Proxy, Redis};
use idgen_store::RemoteStore;
use idgen_store::Source;
use idgen_store::check::Level;
use idgen_store::recovery::{Answers, Recovery, Role};

use super::shell;
use crate::real_postgres::bouncer;
use crate::server::{new_database, sql};
use crate::{AskRedis, failure, realm, take};

fn store(address: &str) -> RemoteStore {
    RemoteStore::connect(address).unwrap()
}

/// Sets a store up with a sequence, and returns the address to deploy.
fn set_up(address: &str) -> String {
    let store = store(address);
    store.set_up(&[realm()], &[], None).unwrap();
    Sequences::new(Arc::new(store.clone()), Options::new()).create("orders", 1).unwrap();
    store.address_to_deploy().unwrap()
}

fn recover(address: &str, role: Role) -> String {
    let (store, mut answers) = (store(address), Answers::default());
    answers.nothing_was_lost = true;
    Recovery::examine(&Source::Server(store.clone()), role).unwrap().run(&answers).unwrap();
    store.address_to_deploy().unwrap()
}

/// Whether a process is refused as on a copy. The check must agree, and writes nothing.
#[track_caller]
fn is_in_doubt(address: &str) -> bool {
    let advises_recovery =
        |text: &str| text.contains("if it is right, run `idgen store recover --store");
    let is_found = || {
        let findings = store(address).check().into_iter();
        let mut faults = findings.filter(|finding| finding.level == Level::Fault);
        faults.any(|finding| finding.remedy.is_some_and(|remedy| advises_recovery(&remedy)))
    };

    let found = is_found();
    if found {
        assert!(advises_recovery(&failure(address)));
    } else {
        take(&store(address), Wanted::Any { bits: 0 });
    }
    assert_eq!(is_found(), found);
    found
}

/// `copy` leads to a copy of the files of `printed`. `crash` restarts the original.
fn only_the_copy_is_in_doubt(printed: &str, copy: &str, crash: impl FnOnce()) {
    let proxy = Proxy::in_front_of(printed);
    assert!(is_in_doubt(copy));
    assert!(!is_in_doubt(proxy.address()));

    let moved = recover(copy, Role::MovedHere);
    assert!(!is_in_doubt(copy) && !is_in_doubt(&moved));

    crash();
    let new_proxy = Proxy::in_front_of(printed);
    assert!(is_in_doubt(new_proxy.address()), "nothing tells this from a copy");
    assert!(!is_in_doubt(proxy.address()), "the fleet has used this place");
    assert!(!is_in_doubt(new_proxy.address()));
}

fn with_port(address: &str, old: u16, new: u16) -> String {
    address.replace(&format!(":{old}"), &format!(":{new}"))
}

fn base_backup(original: &Postgres) -> Postgres {
    let copy = Postgres::standby_of(&original.address());
    copy.execute("SELECT pg_promote()");
    copy
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_base_backup_of_postgres_is_refused() {
    let original = Postgres::start();
    let printed = set_up(&original.address());
    let copy = base_backup(&original);
    only_the_copy_is_in_doubt(&printed, &with_port(&printed, original.port, copy.port), || {
        original.restart();
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_store_of_an_earlier_release_accepts_its_first_place_even_after_a_crash() {
    let original = Postgres::start();
    let printed = set_up(&original.address());
    sql(&original.address(), "DELETE FROM idgen_namespaces WHERE namespace = 'fleet.d/places'");
    original.restart();
    assert!(!is_in_doubt(Proxy::in_front_of(&printed).address()));

    let copy = base_backup(&original);
    assert!(is_in_doubt(&with_port(&printed, original.port, copy.port)));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_snapshot_of_redis_is_refused() {
    let mut original = Redis::with(&["--repl-diskless-sync-delay", "0"]);
    let printed = set_up(&original.address());
    let mut copy = Redis::start();
    // This also changes the replication id of the original.
    let file = copy.folder.path().join("dump.rdb");
    shell(&format!("redis-cli -p {} --rdb {}", original.port, file.display()));
    copy.restart();
    only_the_copy_is_in_doubt(&printed, &with_port(&printed, original.port, copy.port), || {
        original.ask(&["SAVE"]);
        original.restart();
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_copied_folder_of_mariadb_is_refused() {
    let mut original = MySql::mariadb(&[]);
    let printed = set_up(&original.empty_database("shop"));
    let copy = original.copy(&[]);
    only_the_copy_is_in_doubt(&printed, &with_port(&printed, original.port, copy.port), || {
        original.restart(&[]);
    });
}

#[test]
#[ignore = "needs a PostgreSQL and PgBouncer: scripts/test stores"]
fn a_recovered_store_is_no_copy_but_its_dump_is() {
    let [first, second, third] = ["original", "recovered", "dumped_again"].map(new_database);
    let dump = |from: &str, to: &str| shell(&format!("pg_dump {from} | psql -q {to}"));
    let printed = set_up(&first);
    dump(&first, &second);
    let restored = printed.replace(&first, &second);
    assert!(failure(&restored).contains("is a copy of the store"));

    let moved = recover(&restored, Role::MovedHere);
    let bouncer = bouncer(&second, "transaction");
    assert!(!is_in_doubt(&moved.replace(&second, &bouncer.address)));
    assert!(!is_in_doubt(&moved.replace("postgres://", "postgresql://")));

    dump(&second, &third);
    assert!(failure(&moved.replace(&second, &third)).contains("is a copy of the store"));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn an_emptied_store_is_recovered_under_another_spelling() {
    let redis = Redis::start();
    let printed = set_up(&redis.address());
    redis.ask(&["FLUSHALL"]);
    let examine = |address: &str| Recovery::examine(&Source::Server(store(address)), Role::Same);
    let refusal = examine(Proxy::in_front_of(&printed).address()).unwrap_err().to_string();
    assert!(refusal.contains("printed for another place"), "{refusal}");
    examine(&printed.replace("redis://", "valkey://")).unwrap();
}
