//! The app's calls in each phase, and the data and servers that the adapter refuses.

use std::sync::atomic::{AtomicU64, Ordering};

use idgen::ErrorKind;
use idgen::dual::{BackfillError, Dual, New, Old, Phase};
use idgen::prelude::*;
use idgen_redis::RedisStore;
use idgen_rig::Redis;

use crate::shop::{CUSTOMER, ORDER, Shop, Store, new_id, operator, store};

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_record_from_any_phase_is_found_by_either_id_in_every_later_one() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()));
    let mut orders = Vec::new();
    for phase in Phase::ALL {
        shop.go(phase).unwrap();
        let customer = shop.customer(phase.name());
        orders.push((phase, shop.order(&customer)));

        for (created, order) in &orders {
            assert_eq!(shop.customer_of(order).unwrap(), created.name());
            let by_snapshot = shop.store.follow(&shop.ids, order, "customer").unwrap().unwrap();
            assert_eq!(by_snapshot.field::<String>("name").unwrap(), created.name());

            let ids = shop.store.get(&shop.ids, ORDER, order.id).unwrap().unwrap().ids;
            assert_eq!(ids.old.is_none(), *created == Phase::Contracted);
            if let Some(new) = ids.new {
                assert_eq!(shop.store.get(&shop.ids, ORDER, new).unwrap().unwrap().key, order.key);
                assert!(shop.store.get(&shop.ids, CUSTOMER, new).unwrap().is_none());
            }
        }
    }

    for (_, order) in &orders {
        assert!(shop.store.set_reference(&shop.ids, order, "customer", None).unwrap());
        assert_eq!(shop.customer_of(order), None);
        shop.store.delete(order).unwrap();
        assert!(!shop.store.set_reference(&shop.ids, order, "customer", None).unwrap());
    }
    assert_eq!(redis.send("KEYS *order*"), "");
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn after_a_full_rollback_the_original_app_finds_a_record_from_old_writes_stopped() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()));
    shop.customer("Ada");
    shop.go(Phase::OldWritesStopped).unwrap();
    let grace = shop.customer("Grace");
    let order = shop.order(&grace);

    shop.go(Phase::DualWrite).unwrap();
    assert_eq!(shop.customer_of(&order).unwrap(), "Grace");

    shop.go(Phase::Planned).unwrap();
    let customer = redis.send(&format!("HGET order:{} customer", order.ids.old.unwrap()));
    assert_eq!(redis.send(&format!("HGET customer:{customer} name")), "Grace");
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_reference_to_the_wrong_kind_stops_the_migration_until_it_is_corrected() {
    let redis = Redis::start();
    let [order, product] = [(); 2].map(|()| UuidV4::generate());
    redis.send(&format!("HSET product:{product} name tea"));
    redis.send(&format!("HSET order:{order} product {product}"));
    let described = |target| store(&redis.address()).references(ORDER, "product", target).unwrap();

    let error = Shop::create(described(CUSTOMER)).go(Phase::Contracted).unwrap_err();
    assert!(error.to_string().contains(&format!("such as `product` in order:{order}")), "{error}");

    let mut shop = Shop::open(described("product:{id}"));
    shop.go(Phase::Contracted).unwrap();
    let order = shop.store.get(&shop.ids, ORDER, Old(order)).unwrap().unwrap();
    assert!(shop.store.follow(&shop.ids, &order, "product").unwrap().is_some());
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_misspelt_or_omitted_reference_stops_the_migration_until_it_is_declared() {
    for (pattern, field) in [(ORDER, "custommer"), ("orders:{id}", "customer")] {
        let redis = Redis::start();
        let [order, ada] = [(); 2].map(|()| UuidV4::generate());
        redis.send(&format!("HSET customer:{ada} id {ada} name Ada"));
        redis.send(&format!("HSET order:{order} customer {ada} token {}", UuidV4::generate()));
        redis.send(&format!("HSET audit seen {ada}"));

        let wrong = Store::new(redis.address(), "test").unwrap().ignore_field("seen");
        let mut shop = Shop::create(wrong.references(pattern, field, CUSTOMER).unwrap());
        let error = shop.go(Phase::Contracted).unwrap_err().to_string();
        assert!(error.contains(&format!("`customer` in order:{order} holds")), "{error}");
        assert_eq!(shop.ids.phase(), Phase::Swapped);

        let mut shop = Shop::open(store(&redis.address()).ignore_field("seen"));
        shop.go(Phase::Contracted).unwrap();
        let order = shop.store.get(&shop.ids, ORDER, Old(order)).unwrap().unwrap();
        assert_eq!(shop.customer_of(&order).unwrap(), "Ada");
    }
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_rollback_needs_the_references_that_may_have_only_new_ids() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()));
    let ada = shop.customer("Ada");
    shop.go(Phase::OldWritesStopped).unwrap();
    let ada = shop.store.get(&shop.ids, CUSTOMER, ada.id).unwrap().unwrap();
    let order = shop.order(&ada);

    for (field, target) in [("custommer", CUSTOMER), ("customer", "customers:{id}")] {
        let wrong = Store::new(redis.address(), "test").unwrap().references(ORDER, field, target);
        let error = Shop::open(wrong.unwrap()).go(Phase::Planned).unwrap_err().to_string();
        assert!(error.contains("'order:{id} customer customer:{id}'"), "{error}");
    }

    shop.go(Phase::Planned).unwrap();
    let customer = redis.send(&format!("HGET {} customer", order.key));
    assert_eq!(format!("customer:{customer}"), ada.key);
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_record_that_cannot_be_migrated_is_named_and_other_keys_are_left_alone() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()));
    let ada = shop.customer("Ada");
    let id = UuidV4::generate().to_string();
    redis.send("SET order:2027 17");
    redis.send(&format!("RPUSH order:{id}:items tea"));
    redis.send(&format!("HSET order:{} customer ", UuidV4::generate()));
    shop.go(Phase::Verified).unwrap();
    assert!(shop.store.get(&shop.ids, ORDER, New(2027)).unwrap().is_none());

    let upper = id.to_uppercase();
    for (command, key, advice) in [
        (format!("SET order:{id} json"), format!("order:{id}"), "is a string, but records must be"),
        (format!("HSET order:{upper} item tea"), format!("order:{upper}"), "keeps the spelling"),
        (format!("HSET order:{id} customer 7"), format!("order:{id}"), "is not an id of the type"),
        (format!("COPY {} customer:{id}", ada.key), format!("customer:{id}"), "is a copy"),
    ] {
        redis.send(&command);
        let Err(BackfillError::Store(error)) = shop.go(Phase::Swapped) else { panic!("{command}") };
        let message = error.to_string();
        assert!(message.contains(&key) && message.contains(advice), "{message}");
        assert_eq!(error.kind(), ErrorKind::Refused);
        redis.send(&format!("DEL {key}"));
    }
    shop.go(Phase::Contracted).unwrap();
    assert_eq!(redis.send("GET order:2027"), "17");
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn serial_keys_under_a_pattern_with_glob_characters_get_numeric_new_ids() {
    const PAGE: &str = r"[a*\]:{id}:page";
    let redis = Redis::start();
    redis.send(r"HSET [a*\]:1:page parent 1");
    let store = RedisStore::new(redis.address(), "test").unwrap();
    let mut store = store.references(PAGE, "parent", PAGE).unwrap();
    operator().create(&mut store).unwrap();
    let serial = AtomicU64::new(1);
    let ids =
        Dual::open(move || serial.fetch_add(1, Ordering::Relaxed), new_id, &mut store).unwrap();

    let repeated = store.insert(&ids, PAGE, &[("title", "home")], &[]).unwrap_err();
    assert!(repeated.to_string().contains("already exists"), "{repeated}");

    operator().advance(&ids, &mut store, Phase::Contracted, |_| {}).unwrap();
    let root = store.get(&ids, PAGE, Old(1)).unwrap().unwrap();
    assert_eq!(store.follow(&ids, &root, "parent").unwrap().unwrap().ids, root.ids);
    let child = store.insert(&ids, PAGE, &[("title", "tea")], &[("parent", &root)]).unwrap();
    assert_eq!(store.get(&ids, PAGE, child.id).unwrap().unwrap().ids.old, None);
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_wrong_call_writes_nothing() {
    let redis = Redis::start();
    let mut shop = Shop::create(store(&redis.address()));
    let ada = shop.customer("Ada");
    let order = shop.order(&ada);
    let Shop { store, ids } = &mut shop;
    let unrelated = Dual::for_test(UuidV4::generate, new_id, Phase::Swapped);

    for outcome in [
        store.insert(ids, "orders:{id}", &[("item", "tea")], &[]).map(drop),
        store.insert(ids, ORDER, &[("customer", "Ada")], &[]).map(drop),
        store.insert(ids, ORDER, &[("item", "tea")], &[("buyer", &ada)]).map(drop),
        store.insert(&unrelated, ORDER, &[("item", "tea")], &[]).map(drop),
        store.set_reference(ids, &order, "customer", Some(&order)).map(drop),
        store.clone().records("order").map(drop),
        store.clone().references(ORDER, "customer", ORDER).map(drop),
        Store::new("localhost", "test").map(drop),
    ] {
        assert_eq!(outcome.unwrap_err().kind(), ErrorKind::Invalid);
    }
    assert_eq!(redis.send("DBSIZE"), "3");
    assert_eq!(shop.customer_of(&order).unwrap(), "Ada");
}

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_cluster_and_a_replica_are_refused() {
    let primary = Redis::start();
    let bus = idgen_rig::free_port().to_string();
    for (redis, cause) in [
        (Redis::with(&["--cluster-enabled", "yes", "--cluster-port", &bus]), "Redis Cluster"),
        (Redis::with(&["--replicaof", "127.0.0.1", &primary.port.to_string()]), "not a primary"),
    ] {
        let error = Dual::connect(UuidV4::generate, new_id, store(&redis.address())).unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
}
