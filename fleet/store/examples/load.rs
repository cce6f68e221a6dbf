//! Measures how much a store slows its generators down, and how much load a fleet of generators
//! puts on the store.
//!
//! ```sh
//! cargo run --release -p idgen-store --features redis --example load redis://127.0.0.1 20
//! ```

use std::error::Error;
use std::hint::black_box;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use idgen_core::Scheme;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::{Builder, Generator};
use idgen_lease::fleet::Reserve;
use idgen_lease::{Event, Idle, Lease, Realm};
use idgen_snowflake::Snowflake;
use idgen_store::RemoteStore;

/// The number of windows that the store has granted. Each grant is one write.
static GRANTS: AtomicU32 = AtomicU32::new(0);

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().collect();
    let [_, address, seconds] = &arguments[..] else {
        return Err("usage: load URL SECONDS".into());
    };
    let time = Duration::from_secs(seconds.parse()?);
    let store = RemoteStore::connect(address)?.named("idgen_load")?;
    store.declare_unused(&Realm::of(Scheme::of::<Snowflake>()))?;
    let start_on = |store: &RemoteStore| {
        let build = |settings: &_| Builder::<Snowflake>::new().settings(settings).shared();
        Lease::of::<Snowflake>(store.clone()).when_idle(Idle::Renew).watch(count).start(build)
    };

    let (leased, plain) = (start_on(&store)?, Builder::<Snowflake>::new().node(0).shared()?);
    println!("an id takes {:.2} times as long as without a lease", ratio(&leased, &plain));

    let reserve = Reserve::new(Duration::from_secs(3_600))?;
    let reserving = RemoteStore::connect(address)?.named("idgen_load_reserve")?.reserving(reserve);
    reserving.declare_unused(&Realm::of(Scheme::of::<Snowflake>()))?;
    let reserved = start_on(&reserving)?;
    while reserved.reserve().is_none_or(|reserve| reserve.left.is_zero()) {
        SystemClock.wait(Duration::from_millis(100));
    }
    println!("with a reserve, it takes {:.2} times as long again", ratio(&reserved, &leased));
    drop(reserved);

    let mut fleet = vec![leased];
    for size in [10, 100, 1_000] {
        while fleet.len() < size {
            fleet.push(start_on(&store)?);
        }
        GRANTS.store(0, Ordering::Relaxed);
        SystemClock.wait(time);
        let rate = f64::from(GRANTS.load(Ordering::Relaxed)) / time.as_secs_f64();
        println!("{size} generators: {rate:.1} writes a second");
    }
    Ok(())
}

fn count(event: &Event) {
    GRANTS.fetch_add(matches!(event, Event::Granted { .. }).into(), Ordering::Relaxed);
}

/// The median time of an id from `ids`, divided by that of an id from `other`.
fn ratio(ids: &impl Generator, other: &impl Generator) -> f64 {
    let mut ratios: Vec<_> = (0..501).map(|_| burst(ids) / burst(other)).collect();
    ratios.sort_by(f64::total_cmp);
    ratios[ratios.len() / 2]
}

/// Returns how many seconds it takes to make 4,096 ids, which is all that fit into one tick.
///
/// The function first waits for a fresh tick. Otherwise the generator could run out of ids, and we
/// would measure how long it waits for the clock.
fn burst(ids: &impl Generator) -> f64 {
    SystemClock.wait(Duration::from_millis(1));
    let began = SystemClock.monotonic();
    for _ in 0..4_096 {
        assert!(ids.generate().map(black_box).is_ok());
    }
    (SystemClock.monotonic() - began).as_secs_f64()
}
