//! What the tests that take each scheme of the catalog share.

use idgen::UnixTime;
use idgen::blueprint::Method;
use idgen::catalog::{Entry, Settings};
use idgen::clock::ScriptedClock;
use idgen::generator::{BuildError, Builder, ErasedGenerator};

/// Makes a generator for this entry. If the scheme's last tick is already in the past, the
/// generator uses a scripted clock that shows an earlier time. If a node id is needed, it is 1, or
/// 0 for a layout without a node field.
pub(crate) fn generator(entry: &Entry) -> Box<dyn ErasedGenerator> {
    let mut settings = Settings::default();
    settings.node = entry.needs_node().then_some(u64::from(entry.scheme.layout.node_bits() > 0));
    match entry.generator(&settings).unwrap() {
        Err(BuildError::Ended { .. }) => {
            let base = entry.scheme.timebase.unwrap();
            let clock = ScriptedClock::at(UnixTime::from_nanos(base.time_of(1 << 20).as_nanos()));
            Builder::of(entry.scheme).clock(clock).settings(&settings).erased().unwrap()
        }
        made => made.unwrap(),
    }
}

/// The crate and the name of the entry's type, such as `idgen-uuid` and `UuidV7`.
pub(crate) fn crate_and_type(entry: &Entry) -> (String, &'static str) {
    let path = entry.type_name();
    (path.split_once("::").unwrap().0.replace('_', "-"), path.rsplit_once("::").unwrap().1)
}

/// Whether two schemes are from one crate, and make their ids in the same way.
pub(crate) fn is_same_kind(one: &Entry, other: &Entry) -> bool {
    let kind = |it: &Entry| {
        (crate_and_type(it).0, Method::of(&it.scheme).ok(), it.needs_node(), it.makes_ids())
    };
    kind(one) == kind(other)
}

/// The entry of this scheme, if it generates ids and is the first of its kind in the catalog. Slow tests
/// take only these.
pub(crate) fn first_of_its_kind(name: &str) -> Option<&'static Entry> {
    let entry = idgen::find(name).filter(|entry| entry.makes_ids())?;
    let first = idgen::catalog().iter().find(|other| is_same_kind(entry, other))?;
    (first.scheme == entry.scheme).then_some(entry)
}
