//! Chooses the checks for a scheme from its layout.

use std::sync::Arc;

use idgen_core::blueprint::{Blueprint, Inlined, Method};
use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, Builder, ErasedGenerator, Lane, Start};
use idgen_core::layout::Layout;
use idgen_core::{IdScheme, Scheme};

use crate::drawn::drawn_erased;
use crate::scheme::check_without_type;
use crate::views::WithoutPayload;
use crate::{Promise, drawn, erased, generator, lane, scheme};

/// Checks a scheme, and the generators that idgen builds for its layout.
///
/// | the layout has | the checks, after those of [`scheme`] |
/// |---|---|
/// | ticks, and neither random bits nor data | [`generator`], [`lane`] and [`erased`], for each kind of generator |
/// | time, a node id, and random bits or data | [`erased`], with all random bits and data 0 |
/// | time and random bits | the same for one generator, and [`drawn`] for independent ones |
/// | only random bits | [`drawn`] |
///
/// # Panics
/// Panics if `Ids` cannot generate the scheme's ids today, for example because its epoch is in the
/// future, and in the same cases as [`generator`]. If the ids rely on too few random bits, the check
/// may also find a duplicate.
///
/// # Example
/// ```
/// idgen_testkit::any_scheme::<idgen_snowflake::Snowflake>();
/// ```
pub fn any_scheme<S: IdScheme>() {
    scheme::<S>();
    let blueprint = blueprint_of_handle::<S>().unwrap_or_else(|error| {
        panic!(
            "{error}\n  if you only read this scheme's ids, test it with `idgen_testkit::scheme`"
        )
    });
    blueprint.warnings().iter().for_each(|warning| eprintln!("{warning}"));

    match blueprint.method() {
        Method::Shared | Method::Ticked | Method::Timeless => {
            typed_generators::<S>(&blueprint);
            // A UUIDv6 has a node id, but its usual generator draws those bits.
            if Method::of(&Scheme { layout: S::LINE, ..Scheme::of::<S>() }) == Ok(Method::Tailed) {
                independent_generators::<S>(S::LINE);
            }
        }
        Method::Tailed => independent_generators::<S>(*blueprint.line()),
        Method::WithPayload | Method::Drawn => {}
    }

    erased_generator(Scheme::of::<S>(), &blueprint);
}

/// The checks of [`any_scheme`] that need no type, for the tests of idgen itself.
///
/// # Panics
/// As that function.
#[doc(hidden)]
pub fn any_layout(scheme: Scheme) {
    check_without_type(&scheme);
    let blueprint = Blueprint::new(scheme).unwrap_or_else(|error| panic!("{error}"));
    if blueprint.method() == Method::Tailed {
        drawn_erased(&scheme, |ticks| blueprint.generator_from(Builder::of(scheme).ticks(ticks)));
    }
    erased_generator(scheme, &blueprint);
}

/// Checks a scheme and its generators. This is an alias for [`any_scheme`].
///
/// # Panics
/// Panics in the same cases as [`any_scheme`].
pub fn positional<S: IdScheme>() {
    any_scheme::<S>();
}

/// Returns the scheme's blueprint, if the generator that `Ids` uses can be built at the present time.
fn blueprint_of_handle<S: IdScheme>() -> Result<Blueprint, BuildError> {
    let blueprint = Blueprint::of::<S>()?;

    let mut settings = Settings::default();
    if Inlined::<S>::NEEDS_NODE {
        // A lease builds its generators like this, and grants their windows later.
        settings.node = Some(0);
        settings.start = Start::Nothing;
    }
    Inlined::<S>::new(&settings)?;
    Ok(blueprint)
}

/// Checks `Shared`, `Laned` and `Lane`, or else `Ticked`.
fn typed_generators<S: IdScheme>(blueprint: &Blueprint) {
    if is_ticked(blueprint) {
        return generator(promise(blueprint), |setup| setup.builder::<S>().ticked());
    }

    generator(Promise::STRICT, |setup| setup.builder::<S>().shared());
    generator(Promise::PER_THREAD, |setup| setup.builder::<S>().laned());
    lane(Promise::PER_THREAD, |setup| {
        let ids = Arc::new(setup.builder::<S>().shared()?);
        let lanes = (0..3).map(|_| {
            let mut lane = Lane::over(Arc::clone(&ids));
            move || lane.try_generate()
        });
        Ok::<_, BuildError>(lanes.collect())
    });
}

/// Checks the generator of `AnyIds`. Random bits could hide a repeated tick and sequence.
fn erased_generator(scheme: Scheme, blueprint: &Blueprint) {
    if blueprint.method() == Method::Drawn {
        return drawn_erased(&scheme, |_| blueprint.generator(&Settings::default()));
    }

    let line = blueprint.line();
    erased(Scheme { layout: line.without_payload(), ..scheme }, promise(blueprint), |setup| {
        let ids = blueprint.generator_from(setup.configure(Builder::of(scheme)));
        ids.map(|ids| Box::new(WithoutPayload::new(ids, line)) as Box<dyn ErasedGenerator>)
    });
}

fn independent_generators<S: IdScheme>(line: Layout) {
    drawn(None, |ticks| Builder::<S>::over(ticks).refined(line).tailed());
}

fn promise(blueprint: &Blueprint) -> Promise {
    let in_a_tick = 1 << blueprint.line().sequence_bits();
    let max_skip = match blueprint.method() {
        // Each tick begins at a random number in the lower half of the sequence.
        Method::Tailed => in_a_tick / 2,
        _ if is_ticked(blueprint) => in_a_tick - 1,
        _ => 0,
    };
    Promise { max_skip, ..Promise::STRICT }
}

/// Whether each call begins a new tick, and skips the rest of the previous one.
fn is_ticked(blueprint: &Blueprint) -> bool {
    blueprint.counted() != *blueprint.line()
}
