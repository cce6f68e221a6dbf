//! Reads a lender's answer to a request for windows.

use core::fmt;
use core::str::FromStr;
use core::time::Duration;

use idgen_core::layout::{Layout, Parts};
use idgen_core::{Timebase, UnixTime};
use serde_json::Value;

use crate::error::printable;

#[derive(Clone, Debug)]
pub(super) struct Answer {
    pub(super) ticket: String,
    /// The request's nonce.
    pub(super) nonce: String,
    pub(super) shape: Shape,
    /// The store's time.
    pub(super) now: UnixTime,
    /// How far ahead of `now` a window can end.
    pub(super) longest_window: Duration,
    /// How long after its arrival the next request is due.
    pub(super) again: Duration,
    /// In rising order, without overlaps.
    pub(super) windows: Vec<LentWindow>,
}

/// The ticks `from..until` of a node id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LentWindow {
    pub(super) node: u64,
    pub(super) from: u64,
    pub(super) until: u64,
}

/// The `layout` field of an answer: everything that determines the id for a given tick, node id and
/// sequence number.
#[derive(Clone, Debug)]
pub(super) struct Shape {
    bits: u64,
    fields: String,
    timing: Timing,
    masks: Masks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Timing {
    epoch: UnixTime,
    tick_nanos: u64,
}

/// The bits of an id that hold each of its parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Masks {
    tick: u128,
    node: u128,
    sequence: u128,
    /// The bits that are set in every id.
    constant: u128,
}

impl Answer {
    /// Returns `None` if a field is missing or impossible.
    pub(super) fn read(json: &Value) -> Option<Self> {
        let shape = Shape::read(&json["layout"])?;
        let windows = json["windows"].as_array()?.iter().map(|window| shape.read_window(window));
        let windows: Vec<_> = windows.collect::<Option<_>>()?;
        if !windows.is_sorted_by(|earlier, later| earlier.until <= later.from) {
            return None;
        }

        Some(Self {
            ticket: json["ticket"].as_str().filter(|ticket| !ticket.is_empty())?.into(),
            nonce: json["nonce"].as_str()?.into(),
            shape,
            now: UnixTime::from_nanos(number::<i64>(&json["now"])?.into()),
            longest_window: millis(&json["window_ms"])?,
            again: millis(&json["again_ms"])?,
            windows,
        })
    }
}

impl Shape {
    pub(super) fn of(layout: &Layout, timebase: Timebase) -> Self {
        Self {
            bits: layout.width().into(),
            fields: layout.to_string(),
            timing: Timing { epoch: timebase.epoch(), tick_nanos: timebase.tick_nanos() },
            masks: Masks::of(layout),
        }
    }

    /// Whether both give the same ids. The names of fields do not count.
    pub(super) fn has_same_ids(&self, other: &Self) -> bool {
        if self.bits != other.bits || self.timing != other.timing || self.masks != other.masks {
            return false;
        }

        // The node id, for example, can consist of several fields, and its mask does not show their
        // order. So also compare what each single bit means, if both layouts can be parsed.
        match (self.meaning_of_bits(), other.meaning_of_bits()) {
            (Some(ours), Some(theirs)) => ours == theirs,
            _ => true,
        }
    }

    /// Returns the parts of each id that has a single bit set, or `None` if `fields` is no layout.
    fn meaning_of_bits(&self) -> Option<Vec<Parts>> {
        let layout = self.fields.parse::<Layout>().ok()?;
        Some((0..layout.width()).map(|bit| layout.unpack(1 << bit)).collect())
    }

    fn read(json: &Value) -> Option<Self> {
        Some(Self {
            bits: json["bits"].as_u64().filter(|bits| (1..=128).contains(bits))?,
            fields: printable(json["fields"].as_str()?),
            timing: Timing {
                epoch: UnixTime::from_nanos(number(&json["epoch_unix_nanos"])?),
                tick_nanos: json["tick_nanos"].as_u64().filter(|&nanos| nanos > 0)?,
            },
            masks: Masks::read(json)?,
        })
    }

    fn read_window(&self, json: &Value) -> Option<LentWindow> {
        let node = number(&json["node"])?;
        let from = number(&json["from"])?;
        let until = number(&json["until"])?;

        let is_possible =
            from < until && fits(until - 1, self.masks.tick) && fits(node, self.masks.node);
        is_possible.then_some(LentWindow { node, from, until })
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tick = Duration::from_nanos(self.timing.tick_nanos);
        write!(f, "ids of {} in ticks of {tick:?} since {}", self.fields, self.timing.epoch)
    }
}

impl Masks {
    fn of(layout: &Layout) -> Self {
        let constant = layout.pack(Parts::default()).unwrap_or_default();
        let mut masks = Self { tick: 0, node: 0, sequence: 0, constant };
        for bit in (0..layout.width()).map(|index| 1 << index) {
            let parts = layout.unpack(bit);
            if parts.tick != 0 {
                masks.tick |= bit;
            } else if parts.node != 0 {
                masks.node |= bit;
            } else if parts.sequence != 0 {
                masks.sequence |= bit;
            }
        }
        masks
    }

    /// Returns `None` if a mask is missing, or a bit belongs to two of them.
    fn read(json: &Value) -> Option<Self> {
        let masks = Self {
            tick: hex(&json["tick_mask"])?,
            node: hex(&json["node_mask"])?,
            sequence: hex(&json["sequence_mask"])?,
            constant: hex(&json["constant"])?,
        };

        let mut used = masks.constant;
        for mask in [masks.tick, masks.node, masks.sequence] {
            if used & mask != 0 {
                return None;
            }
            used |= mask;
        }
        Some(masks)
    }
}

/// Returns whether a field with this mask has enough bits for the value.
fn fits(value: u64, mask: u128) -> bool {
    u64::BITS - value.leading_zeros() <= mask.count_ones()
}

fn number<T: FromStr>(json: &Value) -> Option<T> {
    json.as_str()?.parse().ok()
}

fn hex(json: &Value) -> Option<u128> {
    u128::from_str_radix(json.as_str()?, 16).ok()
}

fn millis(json: &Value) -> Option<Duration> {
    let millis = u32::try_from(json.as_u64()?).ok()?;
    Some(Duration::from_millis(millis.into()))
}
