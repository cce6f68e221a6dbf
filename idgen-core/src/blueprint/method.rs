//! The function that decides how the ids of a layout are made.

use crate::Scheme;
use crate::generator::BuildError;
use crate::layout::{Field, Kind, Layout};

/// How the ids of a layout are made. The first four methods need a leased node id for unique ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// Time, and neither random bits nor data. One counter holds the tick and the sequence.
    Shared,
    /// The same, but tick and sequence have more than 64 bits, so each call takes a tick.
    Ticked,
    /// Ticks that count events, and neither random bits nor data.
    Timeless,
    /// Time, a node id, and random bits or data. The ids are unique without the last two.
    WithPayload,
    /// Time and random bits, without a node id.
    Tailed,
    /// Only random bits.
    Drawn,
}

impl Method {
    /// Chooses the method for a scheme.
    ///
    /// # Errors
    /// If no method suits the layout. The error names a field, and a change that helps.
    pub const fn of(scheme: &Scheme) -> Result<Self, BuildError> {
        let layout = &scheme.layout;
        let has_payload = layout.payload_bits() > 0;
        let Some(tick) = layout.first_of(&[Kind::Tick]) else { return Self::without_tick(scheme) };
        match (scheme.timebase.is_some(), has_payload) {
            (true, false) if is_wide(layout) => Ok(Self::Ticked),
            (true, false) => Ok(Self::Shared),
            (false, false) => Ok(Self::Timeless),
            (true, true) if layout.node_bits() > 0 => Ok(Self::WithPayload),
            (true, true) => Ok(Self::Tailed),
            (false, true) => {
                let why = "must hold a time in a layout with random bits or data; set an epoch \
                           and a tick length for the scheme";
                Err(refusal(scheme, tick, why))
            }
        }
    }

    /// Whether a lease keeps the ids apart. Otherwise chance does.
    #[must_use]
    pub const fn needs_lease(self) -> bool {
        !matches!(self, Self::Tailed | Self::Drawn)
    }

    const fn without_tick(scheme: &Scheme) -> Result<Self, BuildError> {
        let layout = &scheme.layout;
        if let Some(data) = layout.first_of(&[Kind::Data]) {
            let why = "holds data, which needs a tick and a node id in the same layout; add the \
                       missing fields, or make this field random";
            return Err(refusal(scheme, data, why));
        }
        if let Some(field) = layout.first_of(&[Kind::Node, Kind::Shard, Kind::Sequence]) {
            let why = "needs a tick in the same layout; add a tick field, or make this field \
                       random";
            return Err(refusal(scheme, field, why));
        }
        if layout.payload_bits() == 0 {
            let why = "is constant, and no other field varies; add a tick or random bits";
            return Err(refusal(scheme, &layout.fields()[0], why));
        }
        Ok(Self::Drawn)
    }
}

/// Whether tick and sequence are too wide for one counter.
pub(super) const fn is_wide(layout: &Layout) -> bool {
    layout.tick_bits() + layout.sequence_bits() > u64::BITS
}

pub(super) const fn refusal(scheme: &Scheme, field: &Field, why: &'static str) -> BuildError {
    BuildError::NoGenerator { scheme: scheme.name, field: field.name(), why }
}
