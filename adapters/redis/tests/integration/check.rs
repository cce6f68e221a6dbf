//! The testkit's check of a store. Its writes spell out the stored format.

use std::num::NonZeroU32;
use std::sync::Mutex;

use idgen::prelude::*;
use idgen_rig::Redis;
use idgen_testkit::{Sample, backfill_store};

use crate::shop::{Store, Uuid, new_id, plain, store};

fn kind(sample: &Sample<Uuid, u64>) -> &'static str {
    if sample.reference.is_some() { "order" } else { "customer" }
}

#[test]
#[ignore = "needs Redis: scripts/test stores"]
fn the_store_keeps_the_rules_of_the_backfill() {
    let redis = Redis::start();
    let app = Mutex::new(plain(&redis.address()));

    let put = |_: &mut Store, sample: &Sample<Uuid, u64>| {
        let key = format!("{}:{}", kind(sample), sample.old);
        let mut write = redis::pipe();
        write.atomic().del(&key).hset(&key, "name", "Ada");
        if let Some(new) = sample.new {
            let index = format!("idgen-dual:test:index:{}:{{id}}", kind(sample));
            write.hset(&key, "idgen:id", new).hset(index, new, sample.old.to_string());
        }
        if let Some(old) = sample.reference.and_then(|ids| ids.old) {
            write.hset(&key, "customer", old.to_string());
        }
        if let Some(new) = sample.reference.and_then(|ids| ids.new) {
            write.hset(&key, "idgen:ref:customer", new.0);
        }
        Ok(write.exec(&mut *app.lock().unwrap())?)
    };
    let delete = |_: &mut Store, sample: &Sample<Uuid, u64>| {
        let key = format!("{}:{}", kind(sample), sample.old);
        Ok(redis::cmd("DEL").arg(key).exec(&mut *app.lock().unwrap())?)
    };

    backfill_store(
        || store(&redis.address()).page_size(NonZeroU32::new(50).unwrap()),
        || (UuidV4::generate(), new_id()),
        put,
        delete,
    );
    assert!(redis.send("GET idgen-dual:test:phase").starts_with("format=1 "));
}
