//! A tick together with its time, for messages.

use core::fmt;

use idgen_core::UnixTime;

/// A tick for display, with its time if the scheme has one.
///
/// # Example
/// ```
/// use idgen_core::Scheme;
/// use idgen_lease::Realm;
/// use idgen_snowflake::Snowflake;
///
/// let realm = Realm::of(Scheme::of::<Snowflake>());
/// assert_eq!(realm.dated(1_500).to_string(), "tick 1500 (2020-01-01T00:00:01.500Z)");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatedTick {
    /// The tick.
    pub tick: u64,
    /// When the tick begins.
    pub time: Option<UnixTime>,
}

impl fmt::Display for DatedTick {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tick {}", self.tick)?;
        if let Some(time) = self.time {
            write!(f, " ({time})")?;
        }
        Ok(())
    }
}
