//! This test needs its own process, because other tests start the process clock.

use idgen::clock::ProcessClock;
use idgen_binding::{Ids, Options, SequenceHandle, metrics};

/// If the clock started earlier, it would resist a correction of the system clock that comes before
/// the first id with a timestamp.
#[test]
fn only_a_scheme_with_a_timestamp_starts_the_process_clock() {
    let folder = tempfile::tempdir().unwrap();
    let store = folder.path().to_str().map(String::from);

    let _orders = SequenceHandle::open("orders".into(), store, Some(1)).block().unwrap();
    let random = Ids::open_measured(Options::of("uuid-v4"), true).block().unwrap();
    random.generate().block().unwrap();
    assert!(metrics().contains("idgen_clock_skew_seconds"));
    assert!(ProcessClock::if_started().is_none());

    let timed = Ids::open(Options::of("uuid-v7")).block().unwrap();
    timed.generate().block().unwrap();
    assert!(ProcessClock::if_started().is_some());
}
