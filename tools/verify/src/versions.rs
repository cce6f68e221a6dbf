//! Counts the UUIDs of each version in a set that has several versions.

use idgen_core::Scheme;
use idgen_core::layout::Undressing;
use idgen_uuid::{AnyUuid, UuidV1, UuidV6, UuidV7};

use crate::report::{Location, VersionReport};

/// The kinds of UUIDs in RFC 9562. Versions 1 to 8 are at the indices 1 to 8.
const KINDS: [&str; 14] = [
    "nil",
    "version 1",
    "version 2",
    "version 3",
    "version 4",
    "version 5",
    "version 6",
    "version 7",
    "version 8",
    "unknown version",
    "NCS variant",
    "Microsoft variant",
    "reserved variant",
    "max",
];

/// The counts for each of [`KINDS`].
#[derive(Debug)]
pub(crate) struct Versions(Vec<Counts>);

#[derive(Clone, Debug, Default)]
struct Counts {
    /// The scheme of a version that has a time.
    timed: Option<(Scheme, Undressing<u128>)>,
    ids: u64,
    duplicates: u64,
    /// Where the first id of this kind was found, as `(file, record)`.
    first: Option<(u32, u64)>,
    /// The least and the greatest tick.
    ticks: Option<(u64, u64)>,
}

impl Versions {
    /// Returns empty counts if the scheme is `AnyUuid`, which accepts all versions. Returns `None`
    /// for any other scheme.
    pub(crate) fn for_scheme(scheme: &Scheme) -> Option<Self> {
        (*scheme == Scheme::of::<AnyUuid>()).then(|| {
            let mut kinds = vec![Counts::default(); KINDS.len()];
            let timed = [Scheme::of::<UuidV1>(), Scheme::of::<UuidV6>(), Scheme::of::<UuidV7>()];
            for (version, scheme) in [1, 6, 7].into_iter().zip(timed) {
                kinds[version].timed = Some(scheme).zip(Undressing::new(&scheme.layout).ok());
            }
            Self(kinds)
        })
    }

    pub(crate) fn see(&mut self, file: u32, record: u64, word: u128) {
        let counts = &mut self.0[kind(word)];
        counts.ids += 1;
        counts.first.get_or_insert((file, record));
        if let Some((_, undressing)) = &counts.timed {
            let tick = undressing.tick(word);
            let (least, greatest) = counts.ticks.unwrap_or((tick, tick));
            counts.ticks = Some((least.min(tick), greatest.max(tick)));
        }
    }

    pub(crate) fn see_duplicate(&mut self, word: u128) {
        self.0[kind(word)].duplicates += 1;
    }

    /// The scheme of version 6 or 7, whichever is more frequent. Only these two versions sort by
    /// time when compared as integers.
    pub(crate) fn sortable(&self) -> Option<Scheme> {
        Some(self.0[6..=7].iter().max_by_key(|counts| counts.ids)?.timed?.0)
    }

    pub(crate) fn report(&self, place: &dyn Fn(u32, u64) -> Location) -> Vec<VersionReport> {
        let report = |(counts, version): (&Counts, _)| {
            let (file, record) = counts.first?;
            let time = |tick: Option<u64>| Some(counts.timed?.0.timebase?.time_of(tick?));
            let (least, greatest) = counts.ticks.unzip();
            Some(VersionReport {
                version,
                ids: counts.ids,
                duplicates: counts.duplicates,
                first: place(file, record),
                from: time(least),
                to: time(greatest),
            })
        };
        self.0.iter().zip(KINDS).filter_map(report).collect()
    }
}

/// Returns the index of this UUID's kind in [`KINDS`]. The variant is in the high bits of octet 8,
/// and the version is in the high four bits of octet 6.
fn kind(word: u128) -> usize {
    let octets = word.to_be_bytes();
    match (word, octets[8], octets[6] / 16) {
        (0, ..) => 0,
        (u128::MAX, ..) => 13,
        (_, 0x80..0xC0, version @ 1..=8) => version.into(),
        (_, 0x80..0xC0, _) => 9,
        (_, ..0x80, _) => 10,
        (_, 0xC0..0xE0, _) => 11,
        (_, 0xE0.., _) => 12,
    }
}
