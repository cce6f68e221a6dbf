use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_core::clock::ClockTicks;
use idgen_core::generator::Builder;
use idgen_lease::Lease;

use super::*;

/// Generators are all that a switch can leave behind.
#[test]
fn ten_thousand_switches_build_only_a_few_generators() {
    static BUILT: AtomicUsize = AtomicUsize::new(0);
    let mut drill = Drill::new(0);
    drill.address = drill.new_store();
    let scheme = Scheme { layout: "39:20:4".parse().unwrap(), ..*realm(0).scheme() };
    let (lease, time) = (Lease::new(Realm::of(scheme), drill.store().unwrap()), drill.clock());
    let ids = lease.without_keeper().start(move |settings| {
        BUILT.fetch_add(1, Ordering::Relaxed);
        let ticks = ClockTicks::new(Arc::clone(&time), scheme.timebase.unwrap());
        Builder::of(scheme).ticks(ticks).settings(settings).erased()
    });
    let (ids, mut last) = (ids.unwrap(), (0, 0));
    for _ in 0..10_000 {
        drill.home().flush();
        drill.true_time.pass(8 * STEP);
        ids.keep();
        let (id, term) = (ids.generate_word().unwrap(), ids.held().unwrap().1);
        assert!(id > last.0 && term > last.1);
        last = (id, term);
    }
    assert!(BUILT.load(Ordering::Relaxed) <= 8, "{BUILT:?}");
}
