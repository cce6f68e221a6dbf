//! Makes a generator for any scheme of the catalog. Several tests use it.

use idgen::UnixTime;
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
