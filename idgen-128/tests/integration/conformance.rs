//! Runs both schemes and their generators through the conformance suite.

use idgen_128::{Nano128, Ulid};
use idgen_core::Scheme;
use idgen_core::generator::{BuildError, ErasedGenerator, Monotonic};
use idgen_core::random::SystemRandom;
use idgen_testkit::{Order, Promise, drawn, erased, positional, scheme};

#[test]
fn the_scheme_of_ulid_conforms() {
    scheme::<Ulid>();
}

#[test]
fn nano128_conforms() {
    positional::<Nano128>();
}

#[test]
fn ulid_conforms() {
    drawn(Some(Order::Strict), |ticks| {
        Ok::<_, BuildError>(Monotonic::<Ulid, _, _>::from(ticks, SystemRandom).shared())
    });
}

/// Tests the ULID generator that combines a counter with new random bits for each id. In each
/// millisecond, the counter starts at a random value in the lower half of its range. So `max_skip`
/// must allow skipping half of the range.
#[test]
fn ulid_with_a_counter_conforms() {
    let layout = Ulid::COUNTED;
    let scheme = Scheme { layout, ..Scheme::of::<Ulid>() };
    let promise = Promise { max_skip: 1 << (layout.sequence_bits() - 1), ..Promise::STRICT };
    erased(scheme, promise, |setup| {
        let ids = setup.configure(Ulid::builder()).tailed();
        ids.map(|ids| Box::new(ids) as Box<dyn ErasedGenerator>)
    });
    drawn(Some(Order::Strict), |ticks| Ulid::builder().ticks(ticks).tailed());
}
