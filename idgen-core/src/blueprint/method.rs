//! Chooses the generation method for a layout.

use crate::Scheme;
use crate::generator::BuildError;
use crate::layout::{Field, Kind, Layout};

/// The method by which a layout's ids are generated. The first four methods need a leased node id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// The ids have a timestamp, but no random bits or data. One counter holds the tick and the
    /// sequence.
    Shared,
    /// Like `Shared`, but the tick and the sequence together exceed 64 bits, so each call consumes
    /// a whole tick.
    Ticked,
    /// The ids have a logical counter instead of a timestamp, and no random bits or data.
    Timeless,
    /// The ids have a timestamp and a node id, plus random bits or data that uniqueness does not
    /// depend on.
    WithPayload,
    /// The ids have a timestamp and random bits, but no node id.
    Tailed,
    /// The ids consist only of random bits, apart from any constant fields.
    Drawn,
}

impl Method {
    /// Chooses the method for a scheme.
    ///
    /// # Errors
    /// Returns an error if no method suits the layout. The message names the offending field and
    /// suggests a fix.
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
                Err(unsupported_field(scheme, tick, why))
            }
        }
    }

    /// Returns `true` if uniqueness depends on a lease rather than on random bits.
    #[must_use]
    pub const fn needs_lease(self) -> bool {
        !matches!(self, Self::Tailed | Self::Drawn)
    }

    const fn without_tick(scheme: &Scheme) -> Result<Self, BuildError> {
        let layout = &scheme.layout;
        if let Some(data) = layout.first_of(&[Kind::Data]) {
            let why = "holds data, which needs a tick and a node id in the same layout; add the \
                       missing fields, or make this field random";
            return Err(unsupported_field(scheme, data, why));
        }

        if let Some(field) = layout.first_of(&[Kind::Node, Kind::Shard, Kind::Sequence]) {
            let why = "needs a tick in the same layout; add a tick field, or make this field \
                       random";
            return Err(unsupported_field(scheme, field, why));
        }

        if layout.payload_bits() == 0 {
            let why = "is constant, and no other field varies; add a tick or random bits";
            return Err(unsupported_field(scheme, &layout.fields()[0], why));
        }

        Ok(Self::Drawn)
    }
}

/// Whether tick and sequence are too wide for one counter.
pub(super) const fn is_wide(layout: &Layout) -> bool {
    layout.tick_bits() + layout.sequence_bits() > u64::BITS
}

pub(super) const fn unsupported_field(
    scheme: &Scheme,
    field: &Field,
    why: &'static str,
) -> BuildError {
    BuildError::NoGenerator { scheme: scheme.name, field: field.name(), why }
}
