//! A server that restarts, hangs or loses an answer, and an instance that lags.

use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::time::Duration;

use idgen::ErrorKind;
use idgen::dual::{BackfillStore, Dual, Operator, Phase};
use idgen::prelude::*;
use idgen_rig::{Fate, Proxy, Redis, wait_until};

use crate::shop::{CUSTOMER, Shop, new_id, persistent, store};

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn an_instance_works_again_after_redis_has_restarted() {
    let mut redis = persistent();
    let mut store = store(&redis.address());
    Operator::new().limit(Duration::from_millis(200)).create(&mut store).unwrap();
    let ids = Dual::connect(UuidV4::generate, new_id, store.clone()).unwrap();

    redis.kill();
    wait_until("the instance is stale", || ids.moment().is_err());
    redis.restart();
    wait_until("the instance writes", || store.insert(&ids, CUSTOMER, &[("a", 1)], &[]).is_ok());
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_request_to_a_frozen_server_times_out_and_its_late_answer_is_never_read() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()).timeout(Duration::from_secs(2)));
    let ada = shop.customer("Ada");
    let grace = shop.customer("Grace");

    let error = redis.daemon.frozen(|| shop.store.get(&shop.ids, CUSTOMER, ada.id)).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert_eq!(shop.store.get(&shop.ids, CUSTOMER, grace.id).unwrap().unwrap().key, grace.key);
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn an_insert_whose_answer_is_lost_stores_one_record() {
    let redis = Redis::start();
    let proxy = Proxy::in_front_of(&redis.address());
    let mut shop = Shop::create(store(proxy.address()));

    let mut is_lost = false;
    proxy.set_rule(move |chunk| match chunk.is_answer && !std::mem::replace(&mut is_lost, true) {
        true => Fate::Close,
        false => Fate::Pass,
    });
    let ada = shop.customer("Ada");
    assert_eq!(redis.send("KEYS customer:*"), ada.key);
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_write_that_was_prepared_in_an_earlier_phase_follows_the_stored_one() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()));
    let mut lagging = Shop::open(store(&redis.address()));
    shop.customer("Ada");
    shop.go(Phase::Contracted).unwrap();

    assert_eq!(lagging.ids.moment().unwrap().phase(), Phase::Planned);
    let grace = lagging.customer("Grace");
    assert!(grace.ids.new.is_some() && grace.ids.old.is_none());
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_pass_skips_no_record_if_redis_restarts_between_its_pages() {
    let mut redis = persistent();
    let mut shop = Shop::create(store(&redis.address()).page_size(NonZeroU32::new(20).unwrap()));
    let all = BTreeSet::from_iter((0..100).map(|_| shop.customer("Ada").key));

    let mut page = shop.store.page(None).unwrap();
    redis.restart();
    wait_until("Redis has loaded its data", || redis.send("DBSIZE") == "101");

    let mut seen = BTreeSet::new();
    loop {
        seen.extend(page.records.iter().map(|record| format!("{:?}", record.location)));
        let Some(cursor) = page.next else { break };
        page = shop.store.page(Some(&cursor)).unwrap();
    }
    assert_eq!(seen, all);
}
