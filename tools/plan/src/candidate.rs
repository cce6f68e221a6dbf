//! Describes the candidates: the ways to generate ids that the planner compares.

use std::time::Duration;

use idgen_core::blueprint::Method;
use idgen_core::catalog::{Entry, Settings};
use idgen_core::layout::{Field, Kind, Layout, database_nodes};
use idgen_core::{Scheme, Timebase, UnixTime};

use crate::bits::values_of;
use crate::load::{Database, Load};
use crate::wish::Wish;

/// UUIDv7 and ULID have 48 bits for the time, but our generators count ticks in only 44 of them.
const COUNTED_TICK_BITS: u32 = 44;

/// The number of random bits in a UUID of version 1 or 6 if no node id is set. The planner relies
/// on these bits to keep two generators' UUIDs of the same tick apart.
const GREGORIAN_RANDOM_BITS: u32 = 57;

/// The default drift: how far a generator's ids are allowed to run ahead of the clock.
pub(crate) const DEFAULT_DRIFT: Duration = Duration::from_millis(10);

/// The default drift of a hybrid logical clock.
const HLC_DRIFT: Duration = Duration::from_millis(500);

/// What makes ids unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    /// Each generator has its own node id.
    NodeIds,
    /// Each id has this many random bits.
    Random(u32),
    /// Each generator picks a random node id with this many bits.
    RandomNode(u32),
    /// Each id has this many bits of the hash of a name.
    Names(u32),
    /// One counter in a database hands out single numbers.
    Sequence,
    /// One counter in a store hands out ranges of numbers.
    Ranges,
}

/// One way to generate ids: a scheme with its settings, or plain numbers from a counter.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Candidate {
    pub(crate) basis: Basis,
    /// `None` for plain numbers.
    pub(crate) scheme: Option<Scheme>,
    pub(crate) settings: Settings,
    /// The number of bits that an id uses.
    pub(crate) bits: u32,
    pub(crate) in_catalog: bool,
    /// The Rust type of a scheme from the catalog: see [`Entry::type_name`].
    pub(crate) type_name: Option<&'static str>,
}

impl Candidate {
    pub(crate) fn of_entry(entry: &Entry) -> Self {
        let own = Self::of_scheme(entry.scheme);
        let layout = &entry.scheme.layout;
        // The catalog entry says more about uniqueness than the layout does. The first match wins.
        let basis = match entry.scheme.name.as_str() {
            _ if layout.data_fields().next().is_some() => Basis::NodeIds,
            _ if !entry.generates() => Basis::Names(layout.payload_bits()),
            _ if entry.needs_node() => Basis::NodeIds,
            // Treat the counter's bits as random, because the counter starts at a random value. The
            // top bit of that value is always 0, so subtract one bit.
            "uuid-v7" => Basis::Random(layout.payload_bits() - 1),
            // A ULID's counter also skips bit 63.
            "ulid" => Basis::Random(layout.payload_bits() - 2),
            "uuid-v1" | "uuid-v6" => Basis::Random(GREGORIAN_RANDOM_BITS),
            _ if layout.payload_bits() == 0 => Basis::RandomNode(layout.node_bits()),
            _ => own.basis,
        };
        Self { basis, in_catalog: true, type_name: Some(entry.type_name()), ..own }
    }

    pub(crate) fn of_scheme(scheme: Scheme) -> Self {
        let basis = match scheme.capacity().random_bits {
            0 => Basis::NodeIds,
            _ if Method::of(&scheme).is_ok_and(Method::needs_lease) => Basis::NodeIds,
            bits => Basis::Random(bits),
        };
        Self { scheme: Some(scheme), ..Self::numbers(basis, scheme.layout.significant_bits()) }
    }

    pub(crate) fn numbers(basis: Basis, bits: u32) -> Self {
        Self {
            basis,
            scheme: None,
            settings: Settings::default(),
            bits,
            in_catalog: false,
            type_name: None,
        }
    }

    /// Returns the name to display. A scheme that is not in the catalog is named after the widths
    /// of its fields, such as `39:9:5`.
    pub(crate) fn name(&self) -> String {
        match &self.scheme {
            None if self.basis == Basis::Sequence => "database sequence".into(),
            None => "number ranges".into(),
            Some(scheme) if self.in_catalog => scheme.name.to_string(),
            Some(scheme) => {
                let used =
                    scheme.layout.fields().iter().filter(|field| field.kind() != Kind::Unused);
                used.map(|field| field.bits().to_string()).collect::<Vec<_>>().join(":")
            }
        }
    }

    /// Whether the candidate is a scheme from the catalog with one of these names.
    pub(crate) fn is_one_of(&self, names: &[&str]) -> bool {
        self.in_catalog && names.contains(&self.name().as_str())
    }

    pub(crate) fn layout(&self) -> Option<&Layout> {
        self.scheme.as_ref().map(|scheme| &scheme.layout)
    }

    pub(crate) fn timebase(&self) -> Option<Timebase> {
        self.scheme.filter(|scheme| scheme.layout.tick_bits() > 0)?.timebase
    }

    pub(crate) fn drift(&self) -> Duration {
        let usual = if self.is_one_of(&["hlc"]) { HLC_DRIFT } else { DEFAULT_DRIFT };
        self.settings.max_drift.unwrap_or(usual)
    }

    pub(crate) fn tick_seconds(&self) -> Option<f64> {
        self.timebase().map(|base| base.tick().as_secs_f64())
    }

    /// Returns how many bits of the tick field are usable. The generator may use fewer than the
    /// layout has, and a signed column cannot use the top bit.
    pub(crate) fn usable_tick_bits(&self, load: &Load) -> u32 {
        let is_signed = load.database != Database::MariaDb || load.bits == Some(64);
        match self.layout() {
            None => 0,
            Some(_) if self.is_one_of(&["uuid-v7", "ulid"]) => COUNTED_TICK_BITS,
            Some(layout) => {
                layout.tick_bits() - u32::from(is_signed && self.has_tick_in_sign_bit())
            }
        }
    }

    pub(crate) fn has_tick_in_sign_bit(&self) -> bool {
        self.layout()
            .is_some_and(|layout| layout.width() == 64 && layout.fields()[0].kind() == Kind::Tick)
    }

    /// The fields that the caller fills with each id.
    pub(crate) fn data_fields(&self) -> impl Iterator<Item = &Field> {
        self.layout().into_iter().flat_map(Layout::data_fields)
    }

    /// The number of shards, if the shard is data. Any generator can then generate ids for any of
    /// them.
    pub(crate) fn shards_as_data(&self) -> Option<f64> {
        let field = self.data_fields().find(|field| field.name().as_str() == "shard")?;
        Some(values_of(field.bits().into()))
    }

    /// Whether the shard is the node id, so that each shard has one generator.
    pub(crate) fn has_shard(&self) -> bool {
        self.layout()
            .is_some_and(|layout| layout.fields().iter().any(|field| field.kind() == Kind::Shard))
    }

    /// The number of shards that the load asks for, or `None` if the shard is not the node id.
    pub(crate) fn shards(&self, load: &Load) -> Option<u64> {
        if self.has_shard() { load.shards } else { None }
    }

    /// Whether the generator is a leased counter without time, such as Lamport's clock.
    pub(crate) fn is_leased_counter(&self) -> bool {
        self.basis == Basis::NodeIds && self.timebase().is_none()
    }

    /// Whether a generator can observe the ids of others and issue greater ones, even if their
    /// clocks disagree. If ids contain a timestamp, that needs the large drift of a hybrid clock.
    pub(crate) fn is_logical_clock(&self) -> bool {
        let has_own_line = matches!(self.basis, Basis::NodeIds | Basis::RandomNode(_));
        let has_drift = self.is_one_of(&["hlc"]) || self.drift() >= HLC_DRIFT;
        let tolerates_skew = self.timebase().is_none() || has_drift;
        has_own_line && tolerates_skew && self.layout().is_some_and(Layout::is_causal)
    }

    /// Whether a ticket server can generate these ids. A server cannot observe other ids, and it
    /// leases an arbitrary node id instead of a shard's.
    pub(crate) fn can_be_served(&self, load: &Load) -> bool {
        let must_observe = load.wants(Wish::Causal) && self.is_logical_clock();
        !must_observe && self.shards(load).is_none()
    }

    /// Whether the ids have 128 bits.
    pub(crate) fn is_wide(&self) -> bool {
        self.layout().is_some_and(|layout| layout.width() > 64)
    }

    /// Whether the ids of all generators sort by time.
    pub(crate) fn is_sorted(&self) -> bool {
        let by_clock = |layout: &Layout| layout.is_time_ordered() && self.timebase().is_some();
        self.layout().map_or(self.basis == Basis::Sequence, by_clock)
    }

    /// Returns how many ids one generator can issue in a tick, or `None` if no sequence field
    /// limits that number.
    pub(crate) fn ids_per_tick(&self) -> Option<f64> {
        let has_node_id = matches!(self.basis, Basis::NodeIds | Basis::RandomNode(_));
        if !has_node_id || self.timebase().is_none() {
            return None;
        }
        let layout = self.layout()?;

        // In some layouts, each call uses up a whole tick unless it asks for a batch. That does not
        // limit `nano128`, because its ticks are so short.
        let takes_ticks = !self.in_catalog && layout.counted() != *layout;
        let sequence_bits = if takes_ticks { 0 } else { layout.sequence_bits() };
        Some(values_of(sequence_bits + self.settings.block_bits))
    }

    /// Returns how many generators can run at the same time, or `None` if they need no node ids.
    pub(crate) fn max_generators(&self) -> Option<f64> {
        if self.basis != Basis::NodeIds {
            return None;
        }
        let layout = self.layout()?;
        let blocks = values_of(layout.node_bits().saturating_sub(self.settings.block_bits));

        // A store grants no block with one of the database's two node ids, unless it has no other.
        let withheld = match (database_nodes(layout), self.settings.block_bits) {
            (None, _) => 0.0,
            (Some(_), 0) => 2.0,
            (Some(_), _) => 1.0,
        };
        Some((blocks - withheld).max(1.0))
    }
}

pub(crate) fn seconds_between(earlier: UnixTime, later: UnixTime) -> f64 {
    (later.as_nanos() - earlier.as_nanos()) as f64 / 1e9
}
