//! The settings of Sonyflake's version 2: field widths, tick length and start time, chosen at run
//! time.
//!
//! Source: `Settings` and `New` in `v2/sonyflake.go` of github.com/sony/sonyflake.

use core::fmt;
use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout, LayoutError};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime, ValueError};

use crate::sonyflake::{DEFAULT_TICK, V2_START};

/// Bits of tick, sequence and machine together: all except the sign bit.
const BITS: u8 = 63;

/// The minimum width of the tick field, in bits.
const MIN_TICK_BITS: u8 = 32;

/// The maximum width of the sequence field and of the machine id field, in bits.
const MAX_BITS: u8 = 30;

/// A custom Sonyflake layout, with the same settings as version 2 of Sony's library.
///
/// Call [`scheme`](Self::scheme) to get a [`Scheme`] from which you can build a generator.
///
/// | setting | range | default |
/// |---|---|---|
/// | [`sequence_bits`](Self::sequence_bits) | 1 to 30 | 8 |
/// | [`machine_bits`](Self::machine_bits) | 1 to 30 | 16 |
/// | [`tick`](Self::tick) | 1 ms to 1 day | 10 ms |
/// | [`start`](Self::start) | not in the future | 2025-01-01T00:00:00Z |
///
/// `sequence_bits` and `machine_bits` must add up to at most 31, because the tick field needs at
/// least 32 of the 63 bits.
///
/// A setting of 0 is an error, although Sony's library takes it to mean "use the default".
///
/// # Example
/// This example uses a fixed machine id. Nothing stops a second generator from using the same one
/// and issuing duplicate ids, so applications should lease it through `idgen::AnyIds`.
/// ```
/// # #[cfg(feature = "std")] {
/// use core::time::Duration;
/// use idgen_core::generator::Builder;
/// use idgen_sonyflake::Settings;
///
/// let scheme = Settings::new()
///     .sequence_bits(12)
///     .machine_bits(10)
///     .tick(Duration::from_millis(1))
///     .scheme()?;
/// let ids = Builder::of(scheme).node(1_023).erased()?;
/// let word = ids.generate_word()?;
/// assert_eq!(scheme.layout.unpack(word).node, 1_023);
/// assert_eq!(scheme.layout.tick_bits(), 41);
/// # }
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use = "settings do nothing before `scheme` is called"]
pub struct Settings {
    sequence_bits: u8,
    machine_bits: u8,
    tick: Duration,
    start: UnixTime,
}

impl Settings {
    /// Creates settings with the defaults of version 2.
    pub const fn new() -> Self {
        Self { sequence_bits: 8, machine_bits: 16, tick: DEFAULT_TICK, start: V2_START }
    }

    /// Sets the width of the sequence, from 1 to 30 bits.
    pub const fn sequence_bits(mut self, bits: u8) -> Self {
        self.sequence_bits = bits;
        self
    }

    /// Sets the width of the machine id, from 1 to 30 bits.
    pub const fn machine_bits(mut self, bits: u8) -> Self {
        self.machine_bits = bits;
        self
    }

    /// Sets the tick length (Sony's *time unit*), from 1 ms to 1 day.
    pub const fn tick(mut self, tick: Duration) -> Self {
        self.tick = tick;
        self
    }

    /// Sets the start time, from which ticks are counted.
    ///
    /// As in Sony's library, ticks begin at whole multiples of their length since 1970. Tick 0 is
    /// the tick that contains the start time, and the scheme's epoch is the beginning of tick 0.
    pub const fn start(mut self, start: UnixTime) -> Self {
        self.start = start;
        self
    }

    /// Builds a scheme named `sonyflake-custom` from these settings.
    ///
    /// # Errors
    /// Returns an error if a setting is out of its range, or fewer than 32 bits remain for the
    /// tick. A start time in the future is rejected later, when a generator is built.
    pub fn scheme(self) -> Result<Scheme, SettingsError> {
        let Self { sequence_bits, machine_bits, tick, start } = self;
        for (what, bits) in [("sequence", sequence_bits), ("machine id", machine_bits)] {
            if !(1..=MAX_BITS).contains(&bits) {
                return Err(SettingsError::Bits { what, bits });
            }
        }

        let tick_bits = BITS - sequence_bits - machine_bits;
        if tick_bits < MIN_TICK_BITS {
            return Err(SettingsError::TickBits { sequence_bits, machine_bits, tick_bits });
        }
        if tick < Duration::from_millis(1) {
            return Err(SettingsError::Tick { tick });
        }

        let fields = [
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, tick_bits),
            Field::new(Kind::Sequence, sequence_bits),
            Field::new(Kind::Node, machine_bits).named("machine"),
        ];
        Ok(Scheme {
            name: Name::new("sonyflake-custom"),
            layout: Layout::try_new(64, &fields)?,
            timebase: Some(Timebase::try_new(beginning_of_tick(start, tick), tick)?),
            text: Form::Decimal,
        })
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self::new()
    }
}

/// Rounds `time` down to a whole multiple of `tick`, counted from 1970.
fn beginning_of_tick(time: UnixTime, tick: Duration) -> UnixTime {
    let past = i128::try_from(tick.as_nanos()).map_or(0, |tick| time.as_nanos().rem_euclid(tick));
    UnixTime::from_nanos(time.as_nanos() - past)
}

/// An error for invalid [`Settings`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SettingsError {
    /// The width of the sequence or the machine id is not between 1 and 30 bits.
    Bits {
        /// The name of the invalid field: `sequence` or `machine id`.
        what: &'static str,
        /// The requested width in bits.
        bits: u8,
    },
    /// The sequence and the machine id leave fewer than 32 bits for the tick.
    TickBits {
        /// The requested width of the sequence, in bits.
        sequence_bits: u8,
        /// The requested width of the machine id, in bits.
        machine_bits: u8,
        /// The number of bits that remain for the tick.
        tick_bits: u8,
    },
    /// The tick length is less than 1 ms.
    Tick {
        /// The requested tick length.
        tick: Duration,
    },
    /// The tick length is more than 1 day, or the start time is out of range.
    Timebase(ValueError),
    /// The fields do not form a valid layout.
    Layout(LayoutError),
}

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bits { what, bits } => {
                write!(f, "the {what} field has {bits} bits; choose 1 to 30")
            }
            Self::TickBits { sequence_bits, machine_bits, tick_bits } => write!(
                f,
                "{sequence_bits} sequence bits and {machine_bits} machine id bits leave only \
                 {tick_bits} for the tick, which needs at least 32; use at most 31 for the two \
                 together"
            ),
            Self::Tick { tick } => {
                write!(f, "tick length {tick:?} is too short; choose 1ms or longer")
            }
            Self::Timebase(error) => error.fmt(f),
            Self::Layout(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for SettingsError {}

impl From<ValueError> for SettingsError {
    fn from(error: ValueError) -> Self {
        Self::Timebase(error)
    }
}

impl From<LayoutError> for SettingsError {
    fn from(error: LayoutError) -> Self {
        Self::Layout(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        /// `scheme` must refuse exactly the settings that `New` in Sony's library refuses. All
        /// other settings make a layout of 64 bits.
        #[test]
        fn prop_settings_are_refused_as_the_original_refuses_them(
            sequence in 0_u8..40, machine in 0_u8..40, micros in 0_u64..20_000,
        ) {
            let settings = Settings::new()
                .sequence_bits(sequence)
                .machine_bits(machine)
                .tick(Duration::from_micros(micros));
            let fits = (1..=30).contains(&sequence)
                && (1..=30).contains(&machine)
                && sequence + machine < 32
                && micros >= 1_000;
            prop_assert_eq!(settings.scheme().is_ok(), fits);
        }
    }

    #[test]
    fn refusals_name_the_value_and_the_way_out() {
        let message = |settings: Settings| settings.scheme().unwrap_err().to_string();
        assert_eq!(
            message(Settings::new().sequence_bits(31)),
            "the sequence field has 31 bits; choose 1 to 30"
        );
        assert_eq!(
            message(Settings::new().sequence_bits(16)),
            "16 sequence bits and 16 machine id bits leave only 31 for the tick, which needs at \
             least 32; use at most 31 for the two together"
        );
        assert_eq!(
            message(Settings::new().tick(Duration::from_micros(999))),
            "tick length 999µs is too short; choose 1ms or longer"
        );
    }

    /// Sony's library divides the start time by the tick length and drops the remainder, so the
    /// epoch must be rounded down here too.
    #[test]
    fn ticks_begin_at_multiples_of_their_length() {
        let start = UnixTime::from_millis(1_735_689_600_017);
        let scheme = Settings::new().start(start).scheme().unwrap();
        let epoch = scheme.timebase.unwrap().epoch();
        assert_eq!(epoch, UnixTime::from_millis(1_735_689_600_010));
    }
}
