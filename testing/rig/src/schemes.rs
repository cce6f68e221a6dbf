//! The one list of schemes that tests walk: the catalog's entries, and sample layouts.
//!
//! **Invariant:** each row of the table in `docs/guides/own-scheme.md` has a sample.

use core::time::Duration;
use std::fs;
use std::path::Path;

use idgen_core::blueprint::Method;
use idgen_core::catalog::Entry;
use idgen_core::layout::Field;
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};

/// The start of 2024.
const EPOCH: UnixTime = UnixTime::from_seconds(1_704_067_200);

/// The epoch of `snowflake` and `sharded`.
const BUILT_IN_EPOCH: UnixTime = UnixTime::from_seconds(1_577_836_800);

const MILLISECOND: Duration = Duration::from_millis(1);

/// A scheme of the list.
#[derive(Clone, Copy, Debug)]
pub struct Listed {
    /// The scheme.
    pub scheme: Scheme,
    /// Its entry in the catalog. A sample has none.
    pub entry: Option<&'static Entry>,
}

/// Returns the entries of the catalog, and then the samples. Pass `idgen::catalog()`.
#[must_use]
pub fn every_scheme(catalog: &'static [Entry]) -> Vec<Listed> {
    let built_in = catalog.iter().map(|entry| Listed { scheme: entry.scheme, entry: Some(entry) });
    built_in.chain(samples().into_iter().map(|scheme| Listed { scheme, entry: None })).collect()
}

impl Listed {
    /// The name of the scheme.
    #[must_use]
    pub const fn name(&self) -> &str {
        self.scheme.name.as_str()
    }

    /// Whether the ids are hashes of names, so that no generator makes them.
    #[must_use]
    pub fn is_from_names(&self) -> bool {
        self.entry.is_some_and(|entry| !entry.makes_ids())
    }

    /// Whether a lease keeps the ids apart.
    #[must_use]
    pub fn is_leased(&self) -> bool {
        match self.entry {
            _ if self.is_from_names() => false,
            Some(entry) => entry.needs_node(),
            None => Method::of(&self.scheme).is_ok_and(Method::needs_lease),
        }
    }

    /// A value for each data field. None is 0, so a test notices a field that was not filled.
    #[must_use]
    pub fn data(&self) -> Vec<(Field, u64)> {
        self.scheme.layout.data_fields().map(|field| (*field, field.max() / 2 + 1)).collect()
    }

    /// The text of a configuration file for the scheme.
    #[must_use]
    pub fn configuration(&self) -> String {
        let Scheme { name, layout, timebase, text } = self.scheme;
        if self.entry.is_some() {
            return format!("[scheme]\nlike = '{name}'\n");
        }
        let time = match timebase {
            Some(base) => format!("epoch = '{}'\ntick = '{:?}'\n", base.epoch(), base.tick()),
            None if layout.tick_bits() > 0 => "like = 'lamport'\n".into(),
            None => String::new(),
        };
        format!("[scheme]\nname = '{name}'\nlayout = '{layout}'\ntext = '{text}'\n{time}")
    }

    /// What `AnyIds::open` and `--generator` take: the name of a built-in scheme, or else the path of
    /// a file. The call writes that file into `folder`.
    #[must_use]
    pub fn name_or_file(&self, folder: &Path) -> String {
        if self.entry.is_some() {
            return self.name().into();
        }
        let path = folder.join(format!("{}.toml", self.name()));
        fs::write(&path, self.configuration()).unwrap();
        path.display().to_string()
    }
}

fn samples() -> Vec<Scheme> {
    let ticks = |tick| Some(Timebase::new(EPOCH, tick));
    let millis = ticks(MILLISECOND);
    let nanos = ticks(Duration::from_nanos(1));
    let built_in = Some(Timebase::new(BUILT_IN_EPOCH, MILLISECOND));
    let unix = Some(Timebase::new(UnixTime::EPOCH, MILLISECOND));
    let sample = |name, layout: &str, timebase, text| Scheme {
        name: Name::new(name),
        layout: layout.parse().unwrap(),
        timebase,
        text,
    };
    let pin = "tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8";
    vec![
        // The rows of the guide's table.
        sample("order", "tick=39:till(node)=8:sequence=6", ticks(10 * MILLISECOND), Form::Base32),
        sample("ticket", "tick=41:node=6:sequence=8:random=8", millis, Form::Decimal),
        sample("two-data-fields", pin, millis, Form::Decimal),
        sample("event", "tick=44:sequence=20:random=64", millis, Form::Base32),
        sample("token", "high(random)=64:low(random)=64", None, Form::Base62),
        // Layouts that no built-in scheme resembles.
        sample("few-random-bits", "tick=41:sequence=10:random=12", millis, Form::Decimal),
        sample("no-sequence", "tick=53:node=10", ticks(Duration::from_micros(1)), Form::Decimal),
        sample("long-tick", "tick=32:node=16:sequence=14", ticks(2_000 * MILLISECOND), Form::Hex),
        sample("counter", "tick=55:node=8", None, Form::Decimal),
        sample("wide-clock", "tick=64:sequence=16:node=48", nanos, Form::Hex),
        // The bits of `snowflake`, `sharded` and `hlc` under other names.
        sample("like-snowflake", "time=41:region(node)=10:counter=12", built_in, Form::Decimal),
        sample("like-sharded", "time=41:worker=6:counter=6:user(data)=10", built_in, Form::Decimal),
        sample("like-hlc", "time=48:events(sequence)=16:process=64", unix, Form::Hex),
    ]
}
