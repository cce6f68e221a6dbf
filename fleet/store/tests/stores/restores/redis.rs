//! Backups of Redis, which change its replication id, and a primary that was a replica meanwhile.

use idgen_lease::Wanted;
use idgen_range::Loss;
use idgen_rig::{Redis, wait_until};

use super::{Shop, shell};
use crate::{AskRedis, ask, node, now, take, works};

/// The server frees its backlog a second after the last replica has left, instead of an hour.
const SETTINGS: [&str; 4] = ["--repl-diskless-sync-delay", "0", "--repl-backlog-ttl", "1"];

fn replication(redis: &Redis, field: &str) -> String {
    let info: String = redis::from_redis_value(redis.ask(&["INFO", "replication"])).unwrap();
    info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':')).unwrap().into()
}

fn wait_for(redis: &Redis, field: &str, value: &str) {
    wait_until(&format!("{field} is {value}"), || replication(redis, field) == value);
}

fn shop(redis: &Redis) -> Shop {
    works(&redis.address());
    Shop { address: redis.address() }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_backup_of_redis_is_no_loss() {
    let redis = Redis::with(&SETTINGS);
    let shop = shop(&redis);
    let mut hold = take(&shop.store(), Wanted::This(node(7)));
    let backup = || {
        redis.ask(&["CONFIG", "SET", "repl-backlog-ttl", "3600"]);
        let file = redis.folder.path().join("backup.rdb");
        shell(&format!("redis-cli -p {} --rdb {}", redis.port, file.display()));
    };
    let expiry = || {
        redis.ask(&["CONFIG", "SET", "repl-backlog-ttl", "1"]);
        wait_for(&redis, "repl_backlog_active", "0");
    };
    for (round, event) in (10..).zip([&backup as &dyn Fn(), &expiry, &backup]) {
        let (id, number) = (replication(&redis, "master_replid"), shop.next().unwrap());
        event();
        assert_ne!(replication(&redis, "master_replid"), id, "the test would show nothing");
        assert_eq!(shop.next().unwrap(), number + 1);
        assert_eq!(shop.loss(), None);
        shop.sequences().open_or_create(&format!("new{round}")).unwrap().take(1).unwrap();
        hold.grant(idgen_lease::Ask { length: 100, ..ask() }).unwrap();
        assert!(take(&shop.store(), Wanted::This(node(round))).begins() <= now() + 1_000);
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_primary_of_redis_that_was_a_replica_meanwhile_has_lost_writes() {
    // Each of the two traces must be enough, because the server can forget either.
    for forgets_statistics in [false, true] {
        let redis = Redis::with(&SETTINGS);
        let shop = shop(&redis);
        let other = Redis::with(&SETTINGS);
        let copy = |to: &Redis, from: &Redis| {
            to.ask(&["REPLICAOF", "127.0.0.1", &from.port.to_string()]);
            wait_for(to, "master_link_status", "up");
            to.ask(&["REPLICAOF", "NO", "ONE"]);
        };
        copy(&other, &redis);
        shop.next().unwrap();
        redis.ask(&[
            "CONFIG",
            "SET",
            "repl-backlog-ttl",
            if forgets_statistics { "0" } else { "1" },
        ]);
        copy(&redis, &other);
        match forgets_statistics {
            true => _ = redis.ask(&["CONFIG", "RESETSTAT"]),
            false => wait_for(&redis, "second_repl_offset", "-1"),
        }
        assert_eq!(shop.loss(), Some(Loss::NewIncarnation));
        assert!(now() + 10_000 < take(&shop.store(), Wanted::This(node(7))).begins());
    }
}
