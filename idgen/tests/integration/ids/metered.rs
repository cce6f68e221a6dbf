//! `Metered` has the calls of the handle that it wraps.

use idgen::metrics::{Metered, Metrics};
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
    let typed = Ids::<Sharded>::open(store).unwrap();
    let meter = |name| metrics.meter(name, typed.scheme());
    let any = Metered::new(AnyIds::open("sharded", store).unwrap(), meter("any"));
    let typed = Metered::new(typed.clone(), meter("typed"));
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
