//! Measures what a lease adds to the cost of each id. A leased generator gets its time windows from
//! a state folder, has a thread that renews them, and checks for forks. The baseline is the same
//! generator without a lease, and with one window that never ends.
//!
//! The layouts `wide` and `roomy` are described in [`snowflake`](crate::snowflake).

#![allow(clippy::disallowed_types, reason = "a benchmark does not fork while it starts")]

use std::borrow::Borrow;
use std::cell::LazyCell;
use std::fmt::Display;
use std::hint::black_box;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};

use idgen::generator::{Builder, Generator, Laned, Shared};
use idgen::instagram::Sharded;
use idgen::lamport::{Hlc, Lamport};
use idgen::layout::{Field, Kind, Layout};
use idgen::lease::{Event, FileStore, Idle, Lease, Leased};
use idgen::text::Form;
use idgen::{AnyIds, IdScheme, Ids, Recipe, Scheme, Timebase, Window};
use idgen_bench::{Contender, look, timed, verify};

use crate::case::{Case, Made, SAMPLE, millis};
use crate::child::Child;
use crate::snowflake::{Roomy, Wide, ferroid_atomic};

const BARE: &str =
    "like `idgen-leased`, but without a lease: it has one time window that never ends";
const LEASED: &str = "time is cached by a ticker thread; ids are ordered; each id is checked \
    against the limits on its time (horizon and window); each window of two seconds is recorded in \
    a folder before it is used; a forked child gets its own node id before it issues ids";
const IDS: &str = "like `idgen-leased`, through the handle `Ids`";
const ANY_IDS: &str = "like `idgen-leased`, through `AnyIds`: the scheme is chosen at run time";
const FORKED: &str = "like `idgen-leased`, in a forked child that has taken its own node id";

const SHARD: &str = "like `idgen-ids`, for a shard that changes with each call";
const OBSERVE: &str = "makes no id: a handle observes one of its 1,024 latest ids";

/// Like `Sharded`, with 4 shards and 20 bits of sequence, so that no call waits for the clock.
enum WideSharded {}

impl IdScheme for WideSharded {
    type Word = u64;
    const NAME: &'static str = "wide-sharded";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 1),
            Field::new(Kind::Sequence, 20),
            Field::new(Kind::Data, 2).named("shard"),
        ],
    );
    const TIMEBASE: Option<Timebase> = Sharded::TIMEBASE;
    const TEXT: Form = Form::Decimal;
}

/// Ids in a batch of 8 KiB.
const BATCH: usize = 1 << 10;

pub fn cases() -> Vec<Case> {
    let bare_ones = [
        one::<Shared<Wide>, _>("wide/leased-one/shared/idgen-bare", BARE, move || {
            Arc::new(bare::<Wide>().shared().expect("a generator"))
        }),
        one::<Laned<Wide>, _>("wide/leased-one/laned/idgen-bare", BARE, move || {
            Arc::new(bare::<Wide>().laned().expect("a generator"))
        }),
        fill::<Shared<Roomy>, _>("roomy/leased-fill/shared/idgen-bare", BARE, move || {
            Arc::new(bare::<Roomy>().shared().expect("a generator"))
        }),
        fill::<Laned<Roomy>, _>("roomy/leased-fill/laned/idgen-bare", BARE, move || {
            Arc::new(bare::<Roomy>().laned().expect("a generator"))
        }),
    ];
    let leased_ones = [
        one::<Leased<Shared<Wide>>, _>(
            "wide/leased-one/shared/idgen-leased",
            LEASED,
            shared::<Wide>,
        ),
        one::<Leased<Laned<Wide>>, _>("wide/leased-one/laned/idgen-leased", LEASED, laned::<Wide>),
        fill::<Leased<Shared<Roomy>>, _>(
            "roomy/leased-fill/shared/idgen-leased",
            LEASED,
            shared::<Roomy>,
        ),
        fill::<Leased<Laned<Roomy>>, _>(
            "roomy/leased-fill/laned/idgen-leased",
            LEASED,
            laned::<Roomy>,
        ),
    ];
    let handles = [
        handle::<Wide>("wide/leased-one/shared/idgen-ids", IDS),
        handle::<Hlc>("wide/leased-one/shared/idgen-hlc", "an id of `Ids<Hlc>`, without a lease"),
        any_ids("wide/leased-one/shared/idgen-any-ids"),
        for_a_shard("wide/leased-one/shared/idgen-shard"),
        observing::<Lamport>("wide/leased-one/shared/idgen-observe-lamport", || {
            Ids::start(lease::<Lamport>()).expect("a lease")
        }),
        observing::<Hlc>("wide/leased-one/shared/idgen-observe-hlc", || {
            Ids::from_env().expect("a clock")
        }),
        forked("wide/leased-one/shared/idgen-forked"),
        ferroid_atomic("wide/leased-one/shared/ferroid-atomic"),
    ];
    leased_ones.into_iter().chain(bare_ones).chain(handles).collect()
}

/// The call that the README shows. If the scheme needs a node id, the handle leases it from a folder.
pub(crate) fn handle<S: IdScheme>(name: &str, carries: &'static str) -> Case {
    one::<Ids<S>, _>(name, carries, || Ids::start(lease::<S>()).expect("a handle"))
}

fn bare<S: IdScheme>() -> Builder<S> {
    Builder::new().node(0).window(Window::from_start(0))
}

/// A lease in its own folder. The folder is removed with the lease's generator.
fn lease<S: IdScheme>() -> Lease {
    let folder = tempfile::tempdir().expect("a folder");
    // Keep renewing the lease while other implementations are measured. Otherwise this generator's
    // next measurement would include the wait for a new window.
    let lease = Lease::of::<S>(FileStore::new(folder.path())).when_idle(Idle::Renew);

    // The callback owns the temporary folder, so the folder lives as long as the lease.
    lease.watch(move |_: &Event| {
        let _kept = &folder;
    })
}

fn shared<S: IdScheme>() -> Leased<Shared<S>> {
    let make = |settings: &_| Builder::<S>::new().settings(settings).shared();
    lease::<S>().start(make).expect("a lease")
}

fn laned<S: IdScheme>() -> Leased<Laned<S>> {
    let make = |settings: &_| Builder::<S>::new().settings(settings).laned();
    lease::<S>().start(make).expect("a lease")
}

/// Returns a function that builds the generator lazily, on its first call, because a lease in a new
/// folder takes two seconds to start. Every call returns a clone of the same handle (an `Arc` or a
/// lease). That is also how the threads of a real program would share the generator.
fn built<G: Clone>(build: impl Fn() -> G) -> impl Fn() -> G {
    let cell = OnceLock::new();
    move || cell.get_or_init(&build).clone()
}

/// Measures single ids from a generator `G`, which threads share through the handle `H`.
fn one<G, H>(name: &str, carries: &'static str, build: impl Fn() -> H + 'static) -> Case
where
    G: Generator + 'static,
    H: Borrow<G> + Clone + 'static,
{
    let ids = Arc::new(built(build));
    let measured = Arc::clone(&ids);
    let contender = Contender::timing(name, 1, move |calls| {
        let ids = measured();
        timed(|| (0..calls).for_each(|_| look(&ids.borrow().generate().expect("an id"))))
    });
    Case::of_ids(contender, carries, Made::Ordered(millis::<G::Scheme>), move || {
        let ids = ids();
        (0..SAMPLE).map(|_| ids.borrow().generate().expect("an id").into()).collect()
    })
}

/// Like [`one`], but measures batches.
fn fill<G, H>(name: &str, carries: &'static str, build: impl Fn() -> H + 'static) -> Case
where
    G: Generator + 'static,
    H: Borrow<G> + Clone + 'static,
{
    let ids = Arc::new(built(build));
    let measured = Arc::clone(&ids);
    let mut out = Vec::new();
    let contender = Contender::timing(name, BATCH as u64, move |calls| {
        let ids = measured();
        if out.is_empty() {
            out = ids.borrow().generate_batch(BATCH).expect("ids");
        }
        timed(|| (0..calls).for_each(|_| ids.borrow().fill(black_box(&mut out)).expect("ids")))
    });
    Case::of_ids(contender, carries, Made::Ordered(millis::<G::Scheme>), move || {
        ids().borrow().generate_batch(SAMPLE).expect("ids").into_iter().map(Into::into).collect()
    })
}

fn any_ids(name: &str) -> Case {
    let recipe = Recipe::of(Scheme::of::<Wide>());
    let ids = Arc::new(built(move || AnyIds::start(recipe, lease::<Wide>()).expect("a lease")));
    let measured = Arc::clone(&ids);
    let contender = Contender::timing(name, 1, move |calls| {
        let ids = measured();
        timed(|| (0..calls).for_each(|_| look(&ids.generate().expect("an id").word())))
    });
    Case::of_ids(contender, ANY_IDS, Made::Ordered(millis::<Wide>), move || {
        let ids = ids();
        (0..SAMPLE).map(|_| ids.generate().expect("an id").word()).collect()
    })
}

fn for_a_shard(name: &str) -> Case {
    let start = || Ids::<WideSharded>::start(lease::<WideSharded>()).expect("a lease");
    let ids = Arc::new(built(start));
    let measured = Arc::clone(&ids);
    let contender = Contender::timing(name, 1, move |calls| {
        let ids = measured();
        let one = |call: u64| look(&ids.generate_for(black_box(call % 4)).expect("an id"));
        timed(|| (0..calls).for_each(one))
    });
    Case::of_ids(contender, SHARD, Made::Ordered(millis::<WideSharded>), move || {
        let ids = ids();
        let id_for = |shard| {
            let id = ids.generate_for(shard).expect("an id");
            assert_eq!(id.word() % 4, shard);
            id.into()
        };
        (0..4).cycle().take(SAMPLE).map(id_for).collect()
    })
}

fn observing<S: IdScheme>(name: &str, open: fn() -> Ids<S>) -> Case {
    let ids = Arc::new(built(open));
    let measured = Arc::clone(&ids);
    let contender = Contender::timing(name, BATCH as u64, move |calls| {
        let ids = measured();
        let older = ids.generate_batch(BATCH).expect("ids");
        let observe = |&id| ids.observe(id).expect("an older id");
        timed(|| (0..calls).for_each(|_| black_box(&older).iter().for_each(observe)))
    });
    Case::new(contender, OBSERVE, move || {
        let (ids, failed) = (ids(), |error: &dyn Display| error.to_string());
        let older = ids.generate().map_err(|error| failed(&error))?;
        ids.observe(older).map_err(|error| failed(&error))?;
        let next = ids.generate().map_err(|error| failed(&error))?;
        verify::increasing(&[older, next]).map_err(|fault| failed(&fault))
    })
}

fn forked(name: &str) -> Case {
    let child = Rc::new(LazyCell::new(|| Child::with(shared::<Wide>())));
    let measured = Rc::clone(&child);
    let contender = Contender::timing(name, 1, move |calls| measured.time(calls));
    Case::of_ids(contender, FORKED, Made::Ordered(millis::<Wide>), move || child.sample())
}
