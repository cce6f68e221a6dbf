//! The errors that a generator returns if it cannot issue an id within the allowed wait.

use core::error::Error;
use core::fmt;
use core::panic::{RefUnwindSafe, UnwindSafe};
use core::time::Duration;

use crate::stall::{MISSING_SHARD_ADVICE, TickCount};
use crate::wraps::wraps;
use crate::{ErrorKind, FieldError, Name, Stall, Timebase};

/// An error returned when a generator cannot issue an id, either at all or within its `max_wait`.
///
/// Use [`kind`](Self::kind) to decide whether to retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GenerateError {
    /// The clock went backwards, or is behind the generator's window, so the next id would exceed
    /// the allowed drift.
    ClockSkew(ClockSkewError),
    /// The caller requested more ids than the layout can provide within the maximum wait time.
    SequenceOverflow(SequenceOverflowError),
    /// The generator's window (the range of ticks granted to it) is missing, expired, exhausted or
    /// revoked, and no new window was granted.
    WindowEnded(WindowEndedError),
    /// The clock has passed the last tick that the layout can represent, or all ids of that tick
    /// have been issued.
    LayoutEnded(LayoutEndedError),
    /// The caller passed no shard although the scheme needs one, or passed a shard that the scheme
    /// does not accept.
    NoShard(NoShardError),
    /// The value of a data field other than the shard is missing or too large, or the field's name
    /// is unknown.
    Field(FieldError),
}

impl fmt::Display for GenerateError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClockSkew(error) => error.fmt(f),
            Self::SequenceOverflow(error) => error.fmt(f),
            Self::WindowEnded(error) => error.fmt(f),
            Self::LayoutEnded(error) => error.fmt(f),
            Self::NoShard(error) => error.fmt(f),
            Self::Field(error) => error.fmt(f),
        }
    }
}

impl Error for GenerateError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::WindowEnded(error) => error.source(),
            _ => None,
        }
    }
}

wraps!(GenerateError: ClockSkew(ClockSkewError), SequenceOverflow(SequenceOverflowError));
wraps!(GenerateError: WindowEnded(WindowEndedError), LayoutEnded(LayoutEndedError));
wraps!(GenerateError: NoShard(NoShardError), Field(FieldError));

/// An error for a clock that went backwards, or is behind the generator's window, and did not catch
/// up in time. The next id would have been ahead of the clock by more than the allowed drift.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClockSkewError {
    /// The name of the generator's scheme.
    pub scheme: Name,
    /// The clock's current time, in ticks since the epoch.
    pub now: u64,
    /// The tick that the clock is behind: the latest tick that it has reported, or the tick that it
    /// must reach for the window to start.
    pub last: u64,
    /// The time that the generator spent waiting before it failed.
    pub waited: Duration,
}

impl fmt::Display for ClockSkewError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scheme, now, last, waited } = self;
        write!(
            f,
            "{scheme}: clock regressed or is behind by {} (now {now}, last {last}) and did not \
             catch up in {waited:?}; check that the time service slews the clock instead of \
             stepping it (chronyc tracking, timedatectl timesync-status), or allow a longer wait \
             or drift; if a test has set its own clock back, advance that clock again",
            TickCount(last - now)
        )
    }
}

impl Error for ClockSkewError {}

/// An error for a generator whose sequence numbers remained exhausted until the maximum wait time
/// elapsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SequenceOverflowError {
    /// The name of the generator's scheme.
    pub scheme: Name,
    /// The clock's current time, in ticks since the epoch.
    pub now: u64,
    /// The last tick for which ids were issued or skipped.
    pub last: u64,
    /// The time that the generator spent waiting before it failed.
    pub waited: Duration,
}

impl fmt::Display for SequenceOverflowError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scheme, now, last, waited } = self;
        write!(
            f,
            "{scheme}: sequence exhausted up to tick {last} (now {now}), and waiting {waited:?} \
             was not enough; allow a longer wait, use more node ids or a block of them, or resize \
             the sequence (more bits only help while tick and sequence total at most 64)"
        )
    }
}

impl Error for SequenceOverflowError {}

/// An error for a generator whose window (the range of ticks granted to it) has ended or is
/// missing, and which was not granted a new one in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WindowEndedError {
    /// The name of the generator's scheme.
    pub scheme: Name,
    /// The clock's current time, in ticks since the epoch.
    pub now: u64,
    /// The first tick after the window, or 0 if there is no window.
    pub end: u64,
    /// The time that the generator spent waiting before it failed.
    pub waited: Duration,
    /// A short explanation of why no new window was granted, if one is available.
    pub why: Option<&'static str>,
    kind: ErrorKind,
    source: StoreCause,
}

/// The store's error. It is a `'static` reference, because the errors of generators are `Copy`.
/// `why` describes it, so comparisons and `Debug` leave it out.
#[derive(Clone, Copy)]
struct StoreCause(Option<&'static (dyn Error + Send + Sync)>);

// The reference is only read, and a panic cannot leave an error half changed.
impl UnwindSafe for StoreCause {}
impl RefUnwindSafe for StoreCause {}

impl PartialEq for StoreCause {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for StoreCause {}

impl fmt::Debug for StoreCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl fmt::Display for WindowEndedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scheme, now, end, waited, why, .. } = self;
        write!(
            f,
            "{scheme}: the window of this node ended at tick {end} (now {now}), and no new window \
             was granted in {waited:?}: {}",
            why.unwrap_or("check the store that grants windows")
        )
    }
}

impl Error for WindowEndedError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(self.source.0?)
    }
}

impl WindowEndedError {
    /// Attaches the store's reason to the error.
    #[must_use]
    pub const fn because(mut self, why: &'static str) -> Self {
        self.why = Some(why);
        self
    }

    /// Attaches the error kind and the source error that the lease reported.
    #[doc(hidden)]
    #[must_use]
    pub const fn caused_by(
        self,
        kind: ErrorKind,
        source: Option<&'static (dyn Error + Send + Sync)>,
    ) -> Self {
        Self { kind, source: StoreCause(source), ..self }
    }
}

/// An error for a layout that has run out of ticks. Retrying does not help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LayoutEndedError {
    /// The name of the generator's scheme.
    pub scheme: Name,
    /// The clock's current time, in ticks since the epoch.
    pub now: u64,
    /// The last tick that the layout can represent.
    pub last: u64,
}

impl fmt::Display for LayoutEndedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scheme, now, last } = self;
        write!(
            f,
            "{scheme}: tick {last} was the layout's last (now {now}); check that the clock is \
             right, or migrate to wider ids, or to a layout from `idgen plan --successor-of`"
        )
    }
}

impl Error for LayoutEndedError {}

/// An error for a missing or invalid [shard](crate::layout::Layout::shard_field).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NoShardError {
    /// The name of the generator's scheme.
    pub scheme: Name,
    /// The shard that the caller passed, if any.
    pub shard: Option<u64>,
    /// The highest valid shard, if the caller passed a greater one.
    pub last: Option<u64>,
}

impl NoShardError {
    /// For the handles of `idgen`.
    #[doc(hidden)]
    #[must_use]
    pub const fn new(scheme: Name, shard: Option<u64>, last: Option<u64>) -> Self {
        Self { scheme, shard, last }
    }
}

impl fmt::Display for NoShardError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = self.scheme;
        match (self.shard, self.last) {
            (None, _) => write!(f, "{scheme}: {MISSING_SHARD_ADVICE}"),
            (Some(shard), Some(last)) => {
                write!(f, "shard {shard} is not in 0..={last} for the {scheme} layout")
            }
            (Some(shard), None) => write!(
                f,
                "{scheme} ids have no field for the caller's shard {shard}; use the sharded \
                 scheme, or open a handle with that node id if the node id is the shard"
            ),
        }
    }
}

impl Error for NoShardError {}

impl GenerateError {
    /// Creates the error for a generator that timed out after waiting for `waited`. `stall` is the
    /// reason why it could not issue an id.
    #[must_use]
    pub fn from_stall(scheme: Name, stall: Stall, waited: Duration) -> Self {
        match stall {
            Stall::ClockRegressed { now, last, .. } => {
                ClockSkewError { scheme, now, last, waited }.into()
            }
            Stall::SequenceExhausted { now, last, .. } => {
                SequenceOverflowError { scheme, now, last, waited }.into()
            }
            Stall::WindowEnded { now, end } => {
                let kind = stall.kind();
                let source = StoreCause(None);
                WindowEndedError { scheme, now, end, waited, why: None, kind, source }.into()
            }
            Stall::LayoutEnded { now, last } => LayoutEndedError { scheme, now, last }.into(),
            Stall::NoShard => NoShardError::new(scheme, None, None).into(),
            Stall::NoData => FieldError::missing(scheme, None).into(),
        }
    }

    /// Returns the kind of error, which tells the caller whether a retry can help.
    ///
    /// | cause | kind |
    /// |---|---|
    /// | the layout's maximum rate is exceeded, the clock is behind, or the store is unreachable | `Unavailable` |
    /// | the layout has run out of ticks, or the store needs an operator's attention | `Refused` |
    /// | the handle is closed, or the shard or other data is missing or wrong | `Invalid` |
    ///
    /// If a store is the cause, [`source`](Error::source) is its error.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::ClockSkew(_) | Self::SequenceOverflow(_) => ErrorKind::Unavailable,
            Self::WindowEnded(error) => error.kind,
            Self::LayoutEnded(_) => ErrorKind::Refused,
            Self::NoShard(_) | Self::Field(_) => ErrorKind::Invalid,
        }
    }

    /// Wraps the error so that its message also shows the ticks as times in UTC. The error alone
    /// cannot show times, because it does not know the epoch.
    ///
    /// # Example
    /// ```
    /// use core::time::Duration;
    /// use idgen_core::{GenerateError, Name, Stall, Timebase, UnixTime};
    ///
    /// let stall = Stall::LayoutEnded { now: 1_700_000_000_123, last: 1_700_000_000_000 };
    /// let error = GenerateError::from_stall(Name::new("short"), stall, Duration::ZERO);
    /// let millis = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));
    /// assert!(error.dated(Some(millis)).to_string().ends_with(
    ///     "; tick 1700000000000 is 2023-11-14T22:13:20Z, and now is 2023-11-14T22:13:20.123Z"
    /// ));
    /// ```
    #[must_use]
    pub const fn dated(self, timebase: Option<Timebase>) -> DatedError {
        DatedError { error: self, timebase }
    }

    /// Returns two ticks: the tick that the error is about (0 if there is none), and the clock's
    /// tick. Returns `None` if the error has nothing to do with time.
    const fn ticks(&self) -> Option<(u64, u64)> {
        match self {
            Self::ClockSkew(error) => Some((error.last, error.now)),
            Self::SequenceOverflow(error) => Some((error.last, error.now)),
            Self::WindowEnded(error) => Some((error.end, error.now)),
            Self::LayoutEnded(error) => Some((error.last, error.now)),
            Self::NoShard(_) | Self::Field(_) => None,
        }
    }

    /// Returns `true` if the clock regressed too far, or is too far behind the window.
    #[must_use]
    pub const fn is_clock_skew(&self) -> bool {
        matches!(self, Self::ClockSkew(_))
    }

    /// Returns `true` if the caller requested more ids than the layout can provide within the
    /// maximum wait time.
    #[must_use]
    pub const fn is_sequence_overflow(&self) -> bool {
        matches!(self, Self::SequenceOverflow(_))
    }

    /// Returns `true` if the generator has no window, because its window has ended or none was
    /// granted.
    #[must_use]
    pub const fn is_window_ended(&self) -> bool {
        matches!(self, Self::WindowEnded(_))
    }

    /// Returns `true` if the clock has passed the layout's last tick, or all ids of that tick have
    /// been issued. This error is permanent.
    #[must_use]
    pub const fn is_layout_ended(&self) -> bool {
        matches!(self, Self::LayoutEnded(_))
    }
}

/// A wrapper for a `GenerateError` that adds the UTC times of its ticks to the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatedError {
    error: GenerateError,
    timebase: Option<Timebase>,
}

impl Error for DatedError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&self.error)
    }
}

impl fmt::Display for DatedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.error)?;
        let Some((base, (tick, now))) = self.timebase.zip(self.error.ticks()) else {
            return Ok(());
        };
        if tick > 0 {
            write!(f, "; tick {tick} is {}, and now is {}", base.time_of(tick), base.time_of(now))
        } else {
            write!(f, "; now is {}", base.time_of(now))
        }
    }
}

/// An error for a batch that was only partly filled. Its first `filled` ids are valid and unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FillError {
    /// The number of ids that were written to the start of the batch.
    pub filled: usize,
    /// The number of ids that the caller requested.
    pub asked: usize,
    /// The error that prevented the rest of the batch from being filled.
    pub error: GenerateError,
}

impl fmt::Display for FillError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { filled, asked, error } = self;
        write!(f, "{filled} of {asked} ids were issued, then: {error}")
    }
}

impl Error for FillError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&self.error)
    }
}

impl FillError {
    /// Creates the error for a batch in which only `filled` of `asked` ids were issued.
    #[must_use]
    pub const fn new(filled: usize, asked: usize, error: GenerateError) -> Self {
        Self { filled, asked, error }
    }

    /// Returns the kind of the underlying error: see [`GenerateError::kind`].
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.error.kind()
    }
}
