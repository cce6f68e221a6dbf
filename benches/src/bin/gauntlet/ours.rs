//! Our generators, set up as users get them: one for each scheme of the catalog that can generate
//! ids.
//!
//! A generator that needs a node id leases a free node id from a folder. The others need nothing.

use std::path::Path;
use std::time::Duration;

use idgen::catalog::{Entry, Settings};
use idgen::generator::{
    Builder, Drawn, ErasedGenerator, Generator, Laned, Monotonic, Shared, SharedMonotonic, Tailed,
    Ticked,
};
use idgen::lease::{FileStore, Lease, Realm};
use idgen::snowflake::Snowflake;
use idgen::uuid::{UuidV4, UuidV7};
use idgen::wide::{Nano128, Ulid};
use idgen::{AnyIds, IdScheme, Recipe, UnixTime};

use crate::subject::{Copying, End, IsClone, Next, Nodes, Not, Subject};

/// The longest window that a lease may reserve. It is short, so that renewals happen during a
/// fault.
const LONGEST_WINDOW: Duration = Duration::from_millis(500);

/// 2020-01-01 in Unix milliseconds. If a scheme's time field has already run out, its test clock
/// starts at this date.
const BEFORE_THE_END: i64 = 1_577_836_800_000;

pub fn subjects() -> Vec<Subject> {
    let generating = idgen::catalog().iter().filter(|entry| entry.makes_ids());
    let mut all: Vec<_> = generating.map(of_entry).collect();
    // idgen's guarantees do not cover this generator. It has no lease that records the ticks it has
    // used, so it can repeat ids if it restarts with the clock set back.
    all.push(Subject {
        name: "idgen snowflake, no windows kept".into(),
        promised: false,
        copying: Copying::Refused,
        build: Box::new(|node, _| {
            let ids = Builder::<Snowflake>::new().node(node.unwrap_or(1)).shared();
            let ids = ids.map_err(|error| error.to_string())?;
            Ok(Box::new(move || ids.generate().map(u128::from).map_err(|error| error.to_string())))
        }),
        ..of_entry(idgen::find("snowflake").expect("a scheme of the catalog"))
    });
    all
}

fn of_entry(entry: &'static Entry) -> Subject {
    let scheme = &entry.scheme;
    let bits = scheme.layout.node_bits();
    let numbered = bits > 0 && entry.needs_node();
    let end = scheme.timebase.map(|base| {
        // Compute when the scheme runs out of time. UUIDv7 and ULID are special cases: their time
        // fields have 48 bits, but our generators use only 44 of them.
        let ends_early = [UuidV7::NAME, Ulid::NAME].contains(&scheme.name.as_str());
        let counted = if ends_early { &UuidV7::COUNTED } else { &scheme.layout };
        let last = u64::MAX >> (64 - counted.tick_bits());
        millis_of(base.time_of(last)) + millis_of_duration(base.tick())
    });
    Subject {
        name: format!("idgen {}", scheme.name),
        package: "idgen",
        build: if entry.needs_node() {
            Box::new(move |node, folder| leased(entry, node, folder).map(with_varied_data))
        } else {
            Box::new(move |_, _| {
                let made = entry.generator(&Settings::default()).ok_or("no generator")?;
                Ok(words(made.map_err(|error| error.to_string())?))
            })
        },
        millis: scheme.timebase.map(|_| -> Box<dyn Fn(u128) -> i64> {
            Box::new(move |word| millis_of(scheme.time(word).expect("a scheme with time")))
        }),
        node: numbered.then(|| Nodes {
            read: Box::new(move |word| scheme.layout.unpack(word).node),
            greatest: u64::MAX >> (64 - bits),
        }),
        ordered: scheme.layout.is_time_ordered(),
        tick: scheme.timebase.map_or(Duration::ZERO, |base| base.tick()),
        begins: end.filter(|&end| end < crate::clock::machine_millis()).map(|_| BEFORE_THE_END),
        ends: End::At(end.unwrap_or(0)),
        promised: true,
        copying: if entry.needs_node() {
            Copying::Made(Box::new(move |folder| {
                let ids = leased(entry, None, folder).expect("a lease");
                [ids.clone(), ids].map(with_varied_data)
            }))
        } else {
            Copying::Refused
        },
    }
}

/// A leased generator. Its clones share one generator.
fn leased(entry: &Entry, node: Option<u64>, folder: &Path) -> Result<AnyIds, String> {
    let store = FileStore::new(folder).longest_window(LONGEST_WINDOW);
    let settings = node.map_or_else(Settings::default, Settings::with_node);
    let lease = Lease::new(Realm::of(entry.scheme), store).settings(settings);
    AnyIds::start(Recipe::of(entry.scheme), lease).map_err(|error| error.to_string())
}

/// If the ids need data, gives each call other values. The data is checked and then set to 0, so that
/// it cannot hide a duplicate.
fn with_varied_data(ids: AnyIds) -> Next {
    let mask = ids.scheme().layout.data_mask();
    if mask == 0 {
        return words(ids);
    }
    let mut calls = 0;
    Box::new(move || {
        calls += 1;
        let (ids, data) = ids.with_any_data(calls);
        let word = ids.generate_word().map_err(|error| error.to_string())?;
        assert_eq!(word & mask, data, "the id has other data than its call gave");
        Ok(word & !mask)
    })
}

fn words(ids: impl ErasedGenerator + 'static) -> Next {
    Box::new(move || ids.generate_word().map_err(|error| error.to_string()))
}

fn millis_of(time: UnixTime) -> i64 {
    i64::try_from(time.as_millis()).expect("a time of some age")
}

fn millis_of_duration(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).expect("a short time")
}

// The report says that our generators without a lease cannot be cloned (`Copying::Refused`). Check
// this claim at compile time. The check also covers the generator inside a lease, which has one of
// these types.
const _: () = {
    assert!(!IsClone::<Shared<Snowflake>>::YES && !IsClone::<Laned<Snowflake>>::YES);
    assert!(!IsClone::<Tailed<UuidV7>>::YES && !IsClone::<Drawn<UuidV4>>::YES);
    assert!(!IsClone::<Ticked<Nano128>>::YES && !IsClone::<Monotonic<Ulid>>::YES);
    assert!(!IsClone::<SharedMonotonic<Ulid>>::YES && !IsClone::<Box<dyn ErasedGenerator>>::YES);
};
