//! Runs the conformance suite on all schemes and generators of this crate.

use core::convert::Infallible;

use idgen_core::generator::{Builder, Drawn, ErasedGenerator};
use idgen_core::layout::Layout;
use idgen_core::{IdScheme, Scheme};
use idgen_testkit::{Order, Promise, drawn, erased, scheme};
use idgen_uuid::{AnyUuid, UuidV1, UuidV3, UuidV4, UuidV5, UuidV6, UuidV7, UuidV8};

#[test]
fn the_schemes_conform() {
    scheme::<AnyUuid>();
    scheme::<UuidV1>();
    scheme::<UuidV3>();
    scheme::<UuidV4>();
    scheme::<UuidV5>();
    scheme::<UuidV6>();
    scheme::<UuidV7>();
    scheme::<UuidV8>();
}

/// Returns the scheme `S` with its layout replaced by `layout`. In the standard UUID layouts, the
/// generator's counter is only part of a field. The suite needs it as a field of its own.
fn counted_as<S: IdScheme>(layout: Layout) -> Scheme {
    Scheme { layout, ..Scheme::of::<S>() }
}

/// Runs the suite on a generator whose ids end in random bits. In each tick, the generator's
/// counter starts at a random value, and so skips up to half of its range.
fn tailed_conforms<S: IdScheme>(layout: Layout) {
    let promise = Promise { max_skip: 1 << (layout.sequence_bits() - 1), ..Promise::STRICT };
    erased(counted_as::<S>(layout), promise, |setup| {
        let builder = setup.configure(Builder::<S>::new().refined(layout));
        builder.tailed().map(|ids| Box::new(ids) as Box<dyn ErasedGenerator>)
    });
}

fn with_node_conforms<S: IdScheme>(layout: Layout) {
    erased(counted_as::<S>(layout), Promise::STRICT, |setup| {
        let builder = setup.configure(Builder::<S>::new().refined(layout));
        builder.shared().map(|ids| Box::new(ids) as Box<dyn ErasedGenerator>)
    });
}

#[test]
fn version_1_conforms() {
    tailed_conforms::<UuidV1>(UuidV1::COUNTED);
    with_node_conforms::<UuidV1>(UuidV1::COUNTED_OF_NODE);
}

#[test]
fn version_6_conforms() {
    tailed_conforms::<UuidV6>(UuidV6::COUNTED);
    with_node_conforms::<UuidV6>(UuidV6::COUNTED_OF_NODE);
}

#[test]
fn version_7_conforms() {
    tailed_conforms::<UuidV7>(UuidV7::COUNTED);
}

#[test]
fn version_4_conforms() {
    drawn(None, |_| Ok::<_, Infallible>(Drawn::<UuidV4>::new()));
}

/// Generators of version 7 have no node id. If they run in different processes, only their random
/// bits prevent duplicates.
#[test]
fn independent_generators_of_version_7_conform() {
    drawn(Some(Order::Strict), |ticks| {
        Builder::<UuidV7>::over(ticks).refined(UuidV7::COUNTED).tailed()
    });
}
