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
    /// The request's nonce. Older lenders omit it.
    pub(super) nonce: Option<String>,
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
    epoch: UnixTime,
    tick_nanos: u64,
    /// The bit masks of the tick, the node id and the sequence.
    masks: [u128; 3],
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

        let nonce = match json.get("nonce") {
            Some(nonce) => Some(nonce.as_str()?.into()),
            None => None,
        };

        let millis = |key| u32::try_from(json[key].as_u64()?).ok().map(u64::from);
        Some(Self {
            ticket: json["ticket"].as_str().filter(|ticket| !ticket.is_empty())?.into(),
            nonce,
            shape,
            now: UnixTime::from_nanos(number::<i64>(&json["now"])?.into()),
            longest_window: Duration::from_millis(millis("window_ms")?),
            again: Duration::from_millis(millis("again_ms")?),
            windows,
        })
    }
}

impl Shape {
    pub(super) fn of(layout: &Layout, timebase: Timebase) -> Self {
        let mask = |part: fn(Parts) -> u64| {
            let bits = (0..layout.width()).map(|bit| 1 << bit);
            bits.filter(|&bit| part(layout.unpack(bit)) != 0).sum()
        };
        Self {
            bits: layout.width().into(),
            fields: layout.to_string(),
            epoch: timebase.epoch(),
            tick_nanos: timebase.tick_nanos(),
            masks: [
                mask(|parts| parts.tick),
                mask(|parts| parts.node),
                mask(|parts| parts.sequence),
            ],
            constant: layout.pack(Parts::default()).unwrap_or_default(),
        }
    }

    /// Whether both give the same ids. The names of fields do not count.
    pub(super) fn has_same_ids(&self, other: &Self) -> bool {
        let numbers =
            |shape: &Self| (shape.bits, shape.epoch, shape.tick_nanos, shape.masks, shape.constant);

        // The node id, for example, can consist of several fields, and its mask does not show their
        // order. So also compare what each single bit means, if both layouts can be parsed.
        let places = |shape: &Self| {
            let layout = shape.fields.parse::<Layout>().ok()?;
            Some((0..layout.width()).map(|bit| layout.unpack(1 << bit)).collect::<Vec<_>>())
        };

        numbers(self) == numbers(other)
            && places(self).zip(places(other)).is_none_or(|(ours, theirs)| ours == theirs)
    }

    fn read(json: &Value) -> Option<Self> {
        let hex = |key: &str| u128::from_str_radix(json[key].as_str()?, 16).ok();
        let shape = Self {
            bits: json["bits"].as_u64().filter(|bits| (1..=128).contains(bits))?,
            fields: printable(json["fields"].as_str()?),
            epoch: UnixTime::from_nanos(number(&json["epoch_unix_nanos"])?),
            tick_nanos: json["tick_nanos"].as_u64().filter(|&nanos| nanos > 0)?,
            masks: [hex("tick_mask")?, hex("node_mask")?, hex("sequence_mask")?],
            constant: hex("constant")?,
        };
        // No bit may belong to two masks, or to a mask and the constant.
        let join = |used: u128, &mask: &u128| (used & mask == 0).then_some(used | mask);
        shape.masks.iter().try_fold(shape.constant, join).map(|_| shape.clone())
    }

    fn read_window(&self, json: &Value) -> Option<LentWindow> {
        let node = number(&json["node"])?;
        let from = number(&json["from"])?;
        let until = number(&json["until"])?;
        let fits = |value: u64, mask: u128| u64::BITS - value.leading_zeros() <= mask.count_ones();
        let [tick_mask, node_mask, _] = self.masks;
        (from < until && fits(until - 1, tick_mask) && fits(node, node_mask))
            .then_some(LentWindow { node, from, until })
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tick = Duration::from_nanos(self.tick_nanos);
        write!(f, "ids of {} in ticks of {tick:?} since {}", self.fields, self.epoch)
    }
}

fn number<T: FromStr>(json: &Value) -> Option<T> {
    json.as_str()?.parse().ok()
}
