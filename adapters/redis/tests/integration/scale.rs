//! Measures the backfill beside the script that a user would write.

use std::time::Duration;

use idgen::dual::{Backfill, Phase};
use idgen::prelude::*;
use idgen_core::clock::{Clock, SystemClock};
use idgen_rig::Redis;
use redis::Connection;

use crate::shop::{Shop, new_id, plain, store};

/// Writes the same fields and indexes as the adapter, in pipelines, but without any condition. So it
/// is right only while no app writes.
struct Script {
    redis: Connection,
    /// The kinds that remain, the last first.
    kinds: Vec<&'static str>,
    cursor: u64,
}

impl Script {
    fn next_page(&mut self) {
        let Some(&kind) = self.kinds.last() else { return };
        let mut scan = redis::cmd("SCAN");
        scan.arg(self.cursor).arg("MATCH").arg(format!("{kind}:*")).arg("COUNT").arg(500);
        let (cursor, keys): (u64, Vec<String>) = scan.query(&mut self.redis).unwrap();
        self.cursor = cursor;
        self.kinds.pop_if(|_| cursor == 0);
        if keys.is_empty() {
            return;
        }

        let mut writes = redis::pipe();
        let index = format!("idgen-dual:test:index:{kind}:{{id}}");
        for key in &keys {
            let id = new_id();
            writes.hset(key, "idgen:id", id).hset(&index, id, &key[kind.len() + 1..]);
        }
        if kind == "order" {
            let customers = self.fields(&keys, "customer");
            let customers = Vec::from_iter(customers.iter().map(|id| format!("customer:{id}")));
            for (key, id) in keys.iter().zip(self.fields(&customers, "idgen:id")) {
                writes.hset(key, "idgen:ref:customer", id);
            }
        }
        writes.exec(&mut self.redis).unwrap();
    }

    fn fields(&mut self, keys: &[String], field: &str) -> Vec<String> {
        let mut reads = redis::pipe();
        for key in keys {
            reads.hget(key, field);
        }
        reads.query(&mut self.redis).unwrap()
    }
}

/// Half of the records are customers, and each has one order.
fn filled(records: u64) -> Redis {
    let redis = Redis::start();
    let mut connection = plain(&redis.address());
    for _ in 0..records / 1000 {
        let mut writes = redis::pipe();
        for _ in 0..500 {
            let [customer, order] = [(); 2].map(|()| UuidV4::generate().to_string());
            writes.hset(format!("customer:{customer}"), "name", "Ada");
            writes.hset(format!("order:{order}"), "customer", customer);
        }
        writes.exec(&mut connection).unwrap();
    }
    redis
}

fn timed<T>(total: &mut Duration, work: impl FnOnce() -> T) -> T {
    let start = SystemClock.monotonic();
    let outcome = work();
    *total += SystemClock.monotonic() - start;
    outcome
}

/// It must run alone, because it reads the process's memory.
#[test]
#[ignore = "a measurement: scripts/test --thorough dual"]
fn thorough_rate_and_memory() {
    for records in [100_000, 1_000_000] {
        let [redis, copy] = [(); 2].map(|()| filled(records));
        let kinds = vec!["order", "customer"];
        let mut script = Script { redis: plain(&copy.address()), kinds, cursor: 0 };
        let mut shop = Shop::create(store(&redis.address()));
        shop.go(Phase::Backfilling).unwrap();

        // The two take turns, so that other load on the machine slows both. The script scans twice.
        let [mut of_first, mut of_script, mut of_clean] = [Duration::ZERO; 3];
        let mut first = Backfill::new(&shop.ids);
        while timed(&mut of_first, || first.next_page(&mut shop.store)).unwrap()
            || !script.kinds.is_empty()
        {
            timed(&mut of_script, || (0..2).for_each(|_| script.next_page()));
        }
        assert_eq!(first.progress().repaired, records / 2 * 3);
        assert_eq!(copy.send("HLEN idgen-dual:test:index:order:{id}"), (records / 2).to_string());

        let mut clean = Backfill::new(&shop.ids);
        while timed(&mut of_clean, || clean.next_page(&mut shop.store)).unwrap() {}
        clean.check(Phase::Backfilled).unwrap();

        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap().trim();
        println!(
            "{records} records: script {of_script:.1?}, backfill {of_first:.1?} ({:.2} times), \
             clean pass {of_clean:.1?}, peak memory {peak}",
            of_first.div_duration_f64(of_script)
        );
    }
}
