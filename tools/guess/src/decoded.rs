//! Defines what a decoder returns: the contents of an id.

use std::fmt;

use idgen_core::UnixTime;

/// Lengths of ticks in nanoseconds.
pub(crate) const MICROSECOND: u64 = 1_000;
pub(crate) const MILLISECOND: u64 = 1_000_000;
pub(crate) const SECOND: u64 = 1_000_000_000;

/// The value of a part of an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// A number of at most 53 bits, which JavaScript holds exactly.
    Number(u64),
    /// Any other value, in printable ASCII.
    Text(String),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Text(text) => text.fmt(f),
        }
    }
}

/// The part of an id that grows from one id to the next.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tick {
    pub(crate) value: u64,
    /// The width of the tick's field, in bits.
    pub(crate) bits: u32,
    /// The tick's beginning, and its length in nanoseconds; `None` for a counter.
    pub(crate) time: Option<(UnixTime, u64)>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Decoded {
    pub(crate) tick: Option<Tick>,
    pub(crate) fields: Vec<(&'static str, Value)>,
    pub(crate) note: Option<String>,
    /// How improbable this id is in its format, ignoring the tick. The unit is bits: -log2 of the
    /// probability. For example, each random bit in the id adds 1.
    pub(crate) cost: f64,
    /// The cost, in bits, of a setting that the decoder had to assume, such as a time unit. It is
    /// kept apart from `cost`, because all ids of a set share the setting.
    pub(crate) setting_cost: f64,
    /// Whether the text fits the format only with unusual settings, such as a Unix time with fewer
    /// than nine digits. Almost any string fits some format that loosely. So an unusual result
    /// counts only if the caller asks for the format by name.
    pub(crate) is_unusual: bool,
}

impl Decoded {
    pub(crate) fn costing(cost: f64) -> Self {
        Self { cost, ..Self::default() }
    }

    /// Sets the id's time to `value` ticks since 1970. A tick is `nanos` nanoseconds long, and the
    /// time field is `bits` bits wide.
    pub(crate) fn time(mut self, value: u64, nanos: u64, bits: u32) -> Self {
        let time = UnixTime::from_nanos(i128::from(value) * i128::from(nanos));
        self.tick = Some(Tick { value, bits, time: Some((time, nanos)) });
        self
    }

    pub(crate) fn number(mut self, name: &'static str, value: u64) -> Self {
        self.fields.push((name, Value::Number(value)));
        self
    }

    pub(crate) fn text(mut self, name: &'static str, value: &str) -> Self {
        self.fields.push((name, Value::Text(value.to_owned())));
        self
    }

    pub(crate) fn note(mut self, note: &str) -> Self {
        self.note = Some(note.to_owned());
        self
    }

    pub(crate) fn unusual_if(mut self, is_unusual: bool) -> Self {
        self.is_unusual = is_unusual;
        self
    }
}
