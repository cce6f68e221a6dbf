//! Runs the conformance suite on the schemes `Lamport` and `Hlc`, and on their generators.

use core::time::Duration;

use idgen_core::generator::{Builder, ErasedGenerator};
use idgen_core::{Scheme, Timebase, UnixTime};
use idgen_lamport::{Hlc, Lamport};
use idgen_testkit::{Promise, erased, generator, scheme};

#[test]
fn the_schemes_conform() {
    scheme::<Lamport>();
    scheme::<Hlc>();
}

/// The suite drives a generator by setting its current tick. A Lamport clock has no time, so a
/// higher tick just raises its counter, as observing a remote id would. There is no drift limit:
/// the counter can run ahead of that tick until its window ends.
#[test]
fn lamport_conforms() {
    generator(Promise::STRICT, |setup| setup.builder::<Lamport>().shared());
}

#[test]
fn a_block_of_lamport_nodes_conforms() {
    let promise = Promise { block_bits: 4, ..Promise::STRICT };
    generator(promise, |setup| setup.builder::<Lamport>().shared());
}

/// Without a leased window, a Lamport generator does not know where its last run ended. In that
/// case the catalog makes the counter follow the wall clock, in microseconds. This test checks that
/// variant.
#[test]
fn lamport_on_a_clock_conforms() {
    let timebase = Timebase::new(UnixTime::EPOCH, Duration::from_micros(1));
    let timed = Scheme { timebase: Some(timebase), ..Scheme::of::<Lamport>() };
    erased(timed, Promise::STRICT, |setup| setup.configure(Builder::of(timed)).erased());
}

#[test]
fn hlc_conforms() {
    generator(Promise::STRICT, |setup| setup.builder::<Hlc>().shared());
    erased(Scheme::of::<Hlc>(), Promise::STRICT, |setup| {
        setup.builder::<Hlc>().shared().map(|ids| Box::new(ids) as Box<dyn ErasedGenerator>)
    });
}
