//! The everyday operations work for every scheme: generating, inspecting, and setting up a test.

use std::collections::HashSet;
use std::panic::catch_unwind;
use std::time::Duration;

use idgen::UnixTime;
use idgen::prelude::*;
use idgen_testkit::create_test_generator;

/// Every built-in layout includes this time, apart from `sonyflake-v2`, which begins later.
const START: UnixTime = UnixTime::from_seconds(1_700_000_000);

#[test]
fn both_handles_and_both_ids_show_the_same_inspection() {
    fn check<S: IdScheme>() {
        let Ok(any_ids) = AnyIds::for_test(S::NAME, 7) else {
            return assert!(!idgen::find(S::NAME).unwrap().makes_ids());
        };
        let ids = Ids::<S>::for_test(7);
        let id = ids.generate().or_else(|_| ids.generate_for(1)).unwrap();
        let any_id = any_ids.id_of(id).unwrap();

        let shown = ids.inspect(id);
        assert!(shown.to_string().starts_with(&format!("{} {id}\n", S::NAME)));
        assert_eq!([id.inspect(), any_ids.inspect(any_id), any_id.inspect()], [shown; 3]);
    }
    idgen::each_scheme!(S => check::<S>());
}

#[test]
fn a_test_generator_repeats_its_ids_and_follows_its_clock() {
    fn check<S: IdScheme>() {
        let Some(base) = S::TIMEBASE else { return };
        let start = START.max(base.epoch());
        let batch = |seed| create_test_generator::<S>(seed, start).generate_batch(5_000).unwrap();
        assert_eq!(batch(7), batch(7), "{}", S::NAME);
        assert_eq!(HashSet::<_>::from_iter(batch(7)).len(), 5_000, "{}", S::NAME);

        let has_seeded_bits = S::LAYOUT.node_bits() + S::LAYOUT.payload_bits() > 0;
        assert_eq!(batch(7) != batch(8), has_seeded_bits, "{}", S::NAME);

        let ids = create_test_generator::<S>(7, start);
        let first = ids.generate().unwrap();
        assert_eq!(Ok(first.tick()), base.tick_at(start), "{}", S::NAME);

        ids.clock().advance(Duration::from_secs(60));
        let later = ids.generate().unwrap();
        assert_eq!(later.tick() - first.tick(), base.ticks_in(Duration::from_secs(60)));
        assert_eq!(later.to_string().parse(), Ok(later));
    }
    idgen::each_scheme!(S => check::<S>());
}

#[test]
fn a_scheme_without_a_timestamp_is_told_to_use_a_test_handle() {
    fn check<S: IdScheme>() {
        let created = catch_unwind(|| drop(create_test_generator::<S>(7, START)));
        let message = created.unwrap_err().downcast::<String>().unwrap();
        assert!(message.contains("have no timestamp") && message.contains("Ids::for_test"));
        assert!(Ids::<S>::for_test(7).generate().is_ok());
    }
    idgen::each_scheme!(S => if S::TIMEBASE.is_none() { check::<S>() });
}
