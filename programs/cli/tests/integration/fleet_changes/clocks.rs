//! A server whose wall time jumps while its monotonic time does not.

use std::fs;

use idgen_rig::{Redis, wait_until};

use super::machine::{Machine, Replica, millis_of, now};

#[test]
#[ignore = "needs a Redis and faketime: scripts/test stores"]
fn a_server_follows_only_a_jump_that_its_store_confirms() {
    let (machine, redis) = (Machine::new(), Redis::start());
    let offset = machine.path("offset");
    // SQLite has the clock of the process, so it jumps too.
    for (store, hours) in [(machine.sqlite("store"), 8), (redis.address(), 0)] {
        fs::write(&offset, "+0").unwrap();
        let line = format!("serve --listen 0 --store {}", machine.init(&store));
        let mut command = machine.with_clock("+0", &line);
        command.env_remove("FAKETIME").env("FAKETIME_TIMESTAMP_FILE", &offset);
        let replica = Replica::start(command.env("FAKETIME_NO_CACHE", "1"));
        wait_until("the replica is healthy", || replica.page("/health").is_some());
        fs::write(&offset, "+8h").unwrap();
        let lead = |ids: Vec<u64>| (millis_of(ids[0]) - now() + 60_000) / 3_600_000;
        wait_until("ids have the store's time", || replica.ids().map(lead) == Some(hours));
        let words = if hours == 0 { "28800 s behind wall time" } else { r#""status":"ready""# };
        wait_until("health tells the truth", || {
            let page = replica.page("/health/ready").unwrap_or_default();
            page.contains(words) && page.contains(r#""can_generate":true"#)
        });
    }
}
