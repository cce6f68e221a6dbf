//! A measured handle exports its calls and its lease.

use idgen::metrics::Metrics;
use idgen::prelude::*;

use super::block_on;

/// Makes 10,007 ids in every way.
macro_rules! make_ids {
    ($ids:expr) => {{
        let own = $ids.for_shard(3).unwrap();
        let mut made = vec![own.try_generate().unwrap(), own.generate().unwrap()];
        made.push(block_on(own.generate_async()).unwrap());
        made.extend(own.generate_batch(10_000).unwrap());
        made.extend(block_on(own.generate_batch_async(2)).unwrap());
        made.extend([$ids.generate_for(3).unwrap(), block_on($ids.generate_for_async(3)).unwrap()]);
        assert!(made.iter().all(|id| id.field("shard") == Some(3)));
        assert!(made.is_sorted_by(|earlier, later| earlier < later));
        assert!($ids.health().is_good() && $ids.node().is_some() && $ids.generate().is_err());
    }};
}

#[test]
fn every_call_of_both_handles_is_measured() {
    let folder = tempfile::tempdir().unwrap();
    let metrics = Metrics::new();
    let store = folder.path().to_str().unwrap();
    let typed = Ids::<Sharded>::open(store).unwrap().measured(&metrics, "typed");
    let any = AnyIds::open("sharded", store).unwrap().measured(&metrics, "any");
    make_ids!(typed);
    make_ids!(any);
    let mut words = [0; 2_000];
    block_on(any.with_field("shard", 3).unwrap().fill_words_async(&mut words)).unwrap();
    assert!(words.is_sorted() && words.iter().all(|word| word % 1_024 == 3));
    for (name, count) in [("typed", 10_007), ("any", 12_007)] {
        let line = format!("idgen_ids_total{{generator=\"{name}\"}} {count}\n");
        assert!(metrics.encode().contains(&line), "{}", metrics.encode());
    }
}

fn labels(metrics: &Metrics) -> Vec<String> {
    metrics.snapshot().generators.into_iter().map(|generator| generator.namespace).collect()
}

#[test]
fn a_measured_handle_exports_its_lease_until_it_is_closed() {
    let folder = tempfile::tempdir().unwrap();
    let store = folder.path().to_str().unwrap();
    let metrics = Metrics::new();
    let first = Ids::<Snowflake>::open(store).unwrap().measured(&metrics, "orders");
    let lease = first.meter().unwrap().snapshot().lease.unwrap();
    assert_eq!(lease.block.map(|block| block.first()), first.node());
    assert_eq!(lease.store_clock_offset_seconds, None, "a folder has no clock");

    first.close();
    let second = AnyIds::open("snowflake", store).unwrap().measured(&metrics, "orders");
    drop(first);
    assert!(metrics.encode().contains(r#"idgen_lease_healthy{generator="orders"} 1"#));

    second.close();
    assert!(labels(&metrics).is_empty());
}

#[test]
fn generators_of_one_name_get_the_lowest_free_label_and_do_not_collide() {
    let metrics = Metrics::new();
    let open = || Ids::<Snowflake>::for_test(7).measured(&metrics, "orders");
    let [first, second, third] = [open(), open(), open()];
    assert_eq!(first.generate().unwrap(), third.generate().unwrap());
    assert!(metrics.snapshot().generators.iter().all(|generator| generator.collisions == 0));

    drop(second);
    assert_eq!(labels(&metrics), ["orders", "orders#3"]);
    let _later = [open(), open()];
    assert_eq!(labels(&metrics), ["orders", "orders#2", "orders#3", "orders#4"]);
}

#[test]
#[cfg(unix)]
fn a_forked_child_has_its_own_counts_and_lease() {
    let folder = tempfile::tempdir().unwrap();
    let metrics = Metrics::new();
    let builder = Ids::<Snowflake>::builder().max_wait(std::time::Duration::from_secs(60));
    let ids = builder.open(folder.path().to_str().unwrap()).unwrap().measured(&metrics, "orders");
    let parents_node = ids.generate_batch(5).unwrap()[0].node();

    let from_child = idgen_testkit::in_child(|| {
        let before = metrics.snapshot().generators.remove(0);
        assert!(before.lease.is_none() && ids.node().is_none());

        let node = ids.generate().unwrap().node();
        assert!(node != parents_node);
        let after = metrics.snapshot().generators.remove(0);
        assert!(after.lease.is_some());
        vec![before.history.total().count.into(), after.history.total().count.into()]
    });
    assert_eq!(from_child, [0, 1]);
}

#[test]
#[cfg(unix)]
fn a_child_that_is_forked_beside_busy_threads_does_not_hang() {
    use std::sync::Arc;

    let metrics = Metrics::new();
    let ids = Ids::<UuidV4>::from_env().unwrap().measured(&metrics, "busy");
    let record = || {
        ids.generate().unwrap();
        metrics.requests("http").record(idgen::metrics::Outcome::Ok, std::time::Duration::ZERO);
    };
    let register = || drop(ids.clone().measured(&metrics, "passing"));

    std::thread::scope(|scope| {
        // The threads also end if the test panics.
        let running = Arc::new(());
        for task in [&record as &(dyn Fn() + Sync), &register] {
            let running = Arc::downgrade(&running);
            scope.spawn(move || {
                while running.strong_count() > 0 {
                    task();
                }
            });
        }

        for _ in 0..30 {
            let counts = idgen_testkit::in_child(|| {
                record();
                register();
                let snapshot = metrics.snapshot();
                let histories = [&snapshot.generators[0].history, &snapshot.requests[0].history];
                histories.map(|history| history.total().count.into()).into()
            });
            assert_eq!(counts, [1, 1]);
        }
    });
}
