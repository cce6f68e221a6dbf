//! Settings of a generator.

use core::marker::PhantomData;
use core::time::Duration;

use super::engine::{Engine, LineShifts, TickShifts};
use super::{BuildError, DefaultTicks, Shared, Start, Ticked};
use crate::clock::{Clock, ClockTicks, OnJump, Ticks};
use crate::layout::{Dressing, DressingError, Layout};
use crate::observer::{Observer, Silent};
use crate::spread::{Spread, mix};
use crate::{IdScheme, Line, Scheme, UnixTime, Window, Word};

#[cfg(feature = "std")]
use super::Laned;
#[cfg(feature = "random")]
use super::Tailed;
#[cfg(feature = "std")]
use super::any::{AnyGenerator, Inner};
#[cfg(feature = "random")]
use super::custom_random_tail::{AnyWord, CustomRandomTail};
#[cfg(feature = "alloc")]
use super::ticked::{CustomTicked, ids_per_tick_of};
#[cfg(feature = "alloc")]
use super::{Custom, ErasedGenerator, settings::Settings};
#[cfg(feature = "random")]
use crate::random::{RandomSource, Seeded};
#[cfg(feature = "alloc")]
use alloc::boxed::Box;

/// How far ids may run ahead of the clock by default.
const MAX_DRIFT: Duration = Duration::from_millis(10);

/// Configures and builds a generator for the scheme `S`. If the scheme is known only at run time,
/// `S` is [`AtRunTime`].
///
/// | setting | default |
/// |---|---|
/// | [`node`](Self::node) | none: required if the layout has a node field |
/// | [`block`](Self::block) | 0: one node id |
/// | [`max_drift`](Self::max_drift) | 10 ms; no limit if the scheme keeps no time |
/// | [`max_wait`](Self::max_wait) | 1 s, and at least two ticks |
/// | [`not_before`](Self::not_before) | the epoch |
/// | [`spread`](Self::spread) | off |
/// | [`window`], [`no_window`] | from `now + drift + 1` on: see [below](#static-node-ids) |
/// | [`clock`], [`ticks`] | the operating system's clock, via the shared ticker thread |
/// | [`observer`](Self::observer) | none |
///
/// [`window`]: Self::window
/// [`no_window`]: Self::no_window
/// [`clock`]: Self::clock
/// [`ticks`]: Self::ticks
///
/// # Static node ids
///
/// If you give no window, uniqueness across restarts depends on the clock. An earlier process with
/// the same node id might have run ahead of the clock, by up to the allowed drift. So the new
/// generator starts at the tick `now + drift + 1`. The builder waits until that tick is within the
/// allowed drift, which takes at most one tick.
///
/// Ids can still repeat in two cases: if the clock was set back between the two processes, or if
/// two generators use the node id at the same time. Windows from a store prevent both.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # struct Snowflake;
/// # impl IdScheme for Snowflake {
/// #     type Word = u64;
/// #     const NAME: &'static str = "snowflake";
/// #     const LAYOUT: Layout = Layout::new(64, &[
/// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
/// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// use core::time::Duration;
/// use idgen_core::clock::ScriptedClock;
/// use idgen_core::generator::{Builder, Generator};
/// use idgen_core::Window;
///
/// let clock = ScriptedClock::at(UnixTime::from_millis(1_000));
/// let ids = Builder::<Snowflake>::on(&clock)
///     .node(64)
///     .block(6) // node ids 64 to 127
///     .window(Window::new(1_000, 2_000)?)
///     .max_wait(Duration::from_millis(50))
///     .shared()?;
/// assert_eq!(ids.generate()?.tick(), 1_000);
///
/// let error = Builder::<Snowflake>::on(&clock).node(1_025).shared().unwrap_err();
/// assert_eq!(error.to_string(), "node id 1025 is not in 0..=1023 for the snowflake layout");
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Debug)]
#[must_use = "settings make no generator before `shared`, `laned` or `erased` is called"]
pub struct Builder<S, T = DefaultTicks, O = Silent> {
    scheme: Scheme,
    options: Options,
    ticks: Result<T, BuildError>,
    observer: O,
    marker: PhantomData<fn() -> S>,
}

/// The settings that do not change a builder's type.
#[derive(Debug, Default)]
struct Options {
    node: Option<u64>,
    block_bits: u32,
    max_drift: Option<Duration>,
    max_wait: Option<Duration>,
    not_before: Option<UnixTime>,
    window: Start,
    refined: Option<Layout>,
    spread: bool,
    on_jump: OnJump,
}

/// Stands in for the scheme's type if the scheme is known only at run time. See [`Builder::of`].
#[derive(Debug)]
pub enum AtRunTime {}

#[cfg(feature = "std")]
impl<S: IdScheme> Shared<S> {
    /// Settings of a generator that uses the operating system's clock.
    pub fn builder() -> Builder<S> {
        Builder::new()
    }
}

#[cfg(feature = "std")]
impl<S: IdScheme> Builder<S> {
    /// Settings that use the operating system's clock, through the shared ticker thread.
    pub fn new() -> Self {
        Self::with(Scheme::of::<S>(), system_ticks)
    }
}

#[cfg(feature = "std")]
impl<S: IdScheme> Default for Builder<S> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(feature = "std")]
impl Builder<AtRunTime> {
    /// Settings for a scheme that is known only at run time, with the operating system's clock.
    pub fn of(scheme: Scheme) -> Self {
        Self::with(scheme, system_ticks)
    }

    /// Builds the same generator as [`erased`](Self::erased), as a type that is faster to call.
    ///
    /// # Errors
    /// The same errors as [`shared`](Self::shared).
    pub fn any(self) -> Result<AnyGenerator, BuildError> {
        let scheme = self.scheme;
        if scheme.layout.width() == 64 {
            Ok(AnyGenerator(Inner::Narrow(Custom { engine: self.engine()?, scheme })))
        } else {
            self.erased().map(AnyGenerator::from)
        }
    }
}

impl<S: IdScheme> Builder<S> {
    /// Settings that use this clock. The generator reads it for each id.
    pub fn on<C: Clock>(clock: C) -> Builder<S, ClockTicks<C>> {
        Builder::with(Scheme::of::<S>(), |scheme| clock_ticks(scheme, clock))
    }

    /// Settings that use this source of ticks. The ticks must count from the scheme's epoch; this
    /// is not checked.
    pub fn over<T: Ticks>(ticks: T) -> Builder<S, T> {
        Builder::with(Scheme::of::<S>(), |_| Ok(ticks))
    }
}

impl<S, T: Ticks> Builder<S, T> {
    fn with(scheme: Scheme, ticks: impl FnOnce(&Scheme) -> Result<T, BuildError>) -> Self {
        Self {
            ticks: ticks(&scheme),
            scheme,
            options: Options::default(),
            observer: Silent,
            marker: PhantomData,
        }
    }
}

impl<S, T: Ticks, O: Observer> Builder<S, T, O> {
    /// The node id, which names this generator. No other generator may have the same node id at the
    /// same time.
    pub fn node(mut self, node: u64) -> Self {
        self.options.node = Some(node);
        self
    }

    /// Makes the generator use a block of 2^`bits` neighbouring node ids, which gives it 2^`bits`
    /// times as many ids per tick. The block starts at [`node`](Self::node), which must be a
    /// multiple of 2^`bits`.
    pub fn block(mut self, bits: u32) -> Self {
        self.options.block_bits = bits;
        self
    }

    /// Sets how far the time in an id may be ahead of the clock. Ids get ahead when a tick's
    /// sequence is used up, or when the clock steps back. The drift is rounded down to whole ticks.
    pub fn max_drift(mut self, drift: Duration) -> Self {
        self.options.max_drift = Some(drift);
        self
    }

    /// How long a call may wait for its next id. A batch can wait longer in total, because the
    /// limit starts again whenever the batch gets more ids.
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.options.max_wait = Some(wait);
        self
    }

    /// Sets the earliest time that an id may have, as a [successor](crate::succession) needs.
    ///
    /// While the clock is before this time, building the generator fails. If the clock steps back
    /// later, the generator stalls instead of issuing an earlier tick, whatever its window is.
    pub fn not_before(mut self, time: UnixTime) -> Self {
        self.options.not_before = Some(time);
        self
    }

    /// Makes `id % n` even for every n up to 64, at any rate. Without it, rare ids all have the
    /// sequence number 0, and sharding by a remainder fills one table.
    ///
    /// After a quiet tick, the sequence then begins at a varying number. Ids stay in order, and a busy
    /// generator keeps its capacity. Building fails unless the ids end in random bits, or in a
    /// sequence of at least 7 bits.
    pub fn spread(mut self, spread: bool) -> Self {
        self.options.spread = spread;
        self
    }

    /// Sets the first window, the range of ticks in which the generator may issue ids.
    ///
    /// The window must have been granted for this node id, usually by a store. To give the
    /// generator further windows, grant them to its [`Line`], the counter from which it draws ids.
    pub fn window(mut self, window: Window) -> Self {
        self.options.window = Start::Granted(window);
        self
    }

    /// Starts without a window. The generator issues no ids until you grant one to its [`Line`].
    pub fn no_window(mut self) -> Self {
        self.options.window = Start::Nothing;
        self
    }

    /// Makes the generator use a finer layout, which divides the same bits into different fields.
    ///
    /// This lets a generator count in bits that the scheme declares as random or as part of the
    /// node id. For example, the ULID scheme has only a time and random bits, but a generator can
    /// use some of the random bits as a sequence. The value of [`node`](Self::node) goes into the
    /// node field of the finer layout.
    pub fn refined(mut self, layout: Layout) -> Self {
        self.options.refined = Some(layout);
        self
    }

    /// Applies all of these settings at once.
    #[cfg(feature = "alloc")]
    pub fn settings(mut self, settings: &Settings) -> Self {
        self.options.node = settings.node;
        self.options.block_bits = settings.block_bits;
        self.options.max_drift = settings.max_drift.or(self.options.max_drift);
        self.options.max_wait = settings.max_wait.or(self.options.max_wait);
        self.options.not_before = settings.not_before.max(self.options.not_before);
        self.options.spread |= settings.spread;
        if settings.start != Start::Static {
            self.options.on_jump = settings.on_jump;
            self.options.window = settings.start;
        }
        self
    }

    /// Uses this clock. The generator reads it for each id.
    pub fn clock<C: Clock>(self, clock: C) -> Builder<S, ClockTicks<C>, O> {
        let ticks = clock_ticks(&self.scheme, clock);
        self.map_ticks(|_| ticks)
    }

    /// Uses this source of ticks. The ticks must count from the scheme's epoch; this is not
    /// checked.
    pub fn ticks<U: Ticks>(self, ticks: U) -> Builder<S, U, O> {
        self.map_ticks(|_| Ok(ticks))
    }

    fn map_ticks<U>(
        self,
        map: impl FnOnce(Result<T, BuildError>) -> Result<U, BuildError>,
    ) -> Builder<S, U, O> {
        let Self { scheme, options, ticks, observer, marker } = self;
        Builder { scheme, options, ticks: map(ticks), observer, marker }
    }

    /// Sets the observer, which is notified of what the generator does.
    pub fn observer<P: Observer>(self, observer: P) -> Builder<S, T, P> {
        let Self { scheme, options, ticks, marker, .. } = self;
        Builder { scheme, options, ticks, observer, marker }
    }

    pub(super) fn engine<W: Word>(self) -> Result<Engine<W, T, O>, BuildError> {
        let layout = self.layout()?;
        if !layout.is_positional() {
            return Err(BuildError::NotPositional { scheme: self.scheme.name });
        }
        self.engine_over(&layout)
    }

    /// Builds an engine that counts only ticks, and the dressing that adds a sequence to its ids.
    #[expect(clippy::type_complexity, reason = "both callers take the pair apart at once")]
    fn engine_of_ticks<W: Word>(self) -> Result<(Engine<W, T, O>, Dressing<W>), BuildError> {
        let layout = self.layout()?;
        let packer = Dressing::new(&layout.sequence_alone(), 0, 0);
        let sequence = packer.map_err(|error| self.packing_error(error))?;
        Ok((self.refined(layout.without_sequence()).engine()?, sequence))
    }

    /// Returns the layout that the generator uses: the finer layout if one was set, else the
    /// scheme's.
    pub(super) fn layout(&self) -> Result<Layout, BuildError> {
        let Some(finer) = self.options.refined else { return Ok(self.scheme.layout) };
        if finer.refines(&self.scheme.layout) {
            Ok(finer)
        } else {
            Err(BuildError::NotFiner { scheme: self.scheme.name })
        }
    }

    fn packing_error(&self, error: DressingError) -> BuildError {
        match error {
            DressingError::Range(error) => BuildError::Range(error.in_scheme(self.scheme.name)),
            DressingError::Layout(error) => BuildError::Layout(error),
        }
    }

    /// Gives the generator an unlimited window, and unlimited drift unless a drift was set. Ids
    /// with random bits do not need these limits to stay unique, so the generator can start at
    /// once.
    #[cfg(feature = "random")]
    fn unbounded(mut self) -> Self {
        self.options.window = Start::Granted(Window::from_start(0));
        // With a limit on the drift, the correction of a mistaken jump would stop the generator.
        if self.options.max_drift.is_none() {
            (self.options.max_drift, self.options.on_jump) = (Some(Duration::MAX), OnJump::AtOnce);
        }
        self
    }

    /// Returns the first tick that `not_before` allows, or an error if the clock is before it.
    fn first_tick(&self) -> Result<Option<u64>, BuildError> {
        let (Some(first), scheme) = (self.options.not_before, self.scheme.name) else {
            return Ok(None);
        };
        let base = self.scheme.timebase.ok_or(BuildError::NoTimebase { scheme })?;
        let tick = base.tick_from(first).unwrap_or(u64::MAX);
        match &self.ticks {
            Ok(ticks) if ticks.read() < tick => Err(BuildError::NotBegun { scheme, first }),
            // The clock is before the epoch. That error would advise another epoch.
            Err(BuildError::Time(_)) => Err(BuildError::NotBegun { scheme, first }),
            _ => Ok(Some(tick)),
        }
    }

    pub(super) fn engine_over<W: Word>(
        mut self,
        layout: &Layout,
    ) -> Result<Engine<W, T, O>, BuildError> {
        let Scheme { name, timebase, .. } = self.scheme;
        let node = match self.options.node {
            None if layout.node_bits() > 0 => {
                let max = u64::MAX >> (64 - layout.node_bits());
                return Err(BuildError::NodeMissing { scheme: name, max });
            }
            node => node.unwrap_or(0),
        };
        let packer = Dressing::new(layout, node, self.options.block_bits);
        let packer = packer.map_err(|error| self.packing_error(error))?;
        let finer = Scheme { layout: *layout, ..self.scheme };
        let offsets = if self.options.spread { finer.spread_offsets()? } else { 1 };
        if let Ok(ticks) = &mut self.ticks
            && (self.options.on_jump != OnJump::Hold || self.options.window == Start::Static)
        {
            ticks.set_on_jump(self.options.on_jump);
        }
        let first_tick = self.first_tick()?;
        let ticks = self.ticks?;
        // If the scheme has no time, drift does not apply, and only the window limits the
        // generator.
        let max_drift = self.options.max_drift.unwrap_or(MAX_DRIFT);
        let drift = timebase.map_or(u64::MAX, |base| base.ticks_in(max_drift));
        let two_ticks = timebase.map_or(Duration::ZERO, |base| base.tick() * 2);
        let mut line = Line::observed(packer.axis(), ticks, drift, self.observer);
        line.spread = Spread { mask: offsets - 1, salt: mix(node) };
        if let Some(tick) = first_tick {
            line.begin_at(tick);
        }
        match self.options.window {
            Start::Static if timebase.is_none() => {
                return Err(BuildError::WindowMissing { scheme: name });
            }
            Start::Static => start_past_predecessor(&line, drift, two_ticks)?,
            Start::Granted(window) => line.grant(window)?,
            Start::Nothing => {}
        }
        let max_wait = self.options.max_wait.unwrap_or(default_max_wait(timebase));
        Ok(Engine {
            line,
            packer,
            max_wait,
            scheme: name,
            #[cfg(feature = "std")]
            queue: super::queue::Queue::new(),
            uses_const_shifts: false,
        })
    }
}

/// Grants `line` a window that cannot overlap the ids of an earlier process with the same node id.
///
/// The earlier process might have issued ids up to `drift` ticks ahead of the clock, so the window
/// starts at `now + drift + 1`. That is one tick further ahead than the new generator is allowed to
/// run, so this function waits for the clock's next tick.
fn start_past_predecessor<T: Ticks, O: Observer>(
    line: &Line<T, O>,
    drift: u64,
    at_most: Duration,
) -> Result<(), BuildError> {
    let now = line.ticks().read();
    let start = now.saturating_add(drift).saturating_add(1);
    line.grant(Window::from_start(start))?;
    line.ticks().wait_for(now.saturating_add(1), at_most);
    Ok(())
}

impl<S: IdScheme, T: Ticks, O: Observer> Builder<S, T, O> {
    /// Builds a generator whose ids are in strict order over all threads.
    ///
    /// # Errors
    /// If a setting is missing or out of range, or the clock is before the scheme's epoch or past
    /// its end.
    pub fn shared(self) -> Result<Shared<S, T, O>, BuildError> {
        Ok(Shared { engine: self.engine()?.with_const_shifts::<LineShifts<S>>() })
    }

    /// Builds a generator for a scheme whose tick and sequence have more than 64 bits together,
    /// such as a scheme with nanosecond ticks. Each call starts a new tick. A single id has the
    /// sequence 0, and only a batch counts through the sequence.
    ///
    /// # Errors
    /// The same errors as [`shared`](Self::shared).
    pub fn ticked(self) -> Result<Ticked<S, T, O>, BuildError> {
        let (engine, sequence) = self.engine_of_ticks()?;
        Ok(Ticked { engine: engine.with_const_shifts::<TickShifts<S>>(), sequence })
    }

    /// Builds a generator of ids that end in random bits from the cryptographically secure source.
    ///
    /// # Errors
    /// The same errors as [`shared`](Self::shared).
    #[cfg(feature = "random")]
    pub fn tailed(self) -> Result<Tailed<S, T, O>, BuildError> {
        self.tailed_from(crate::random::SystemRandom)
    }

    /// Builds a generator of ids that end in random bits from this source.
    ///
    /// # Errors
    /// The same errors as [`shared`](Self::shared).
    #[cfg(feature = "random")]
    pub fn tailed_from<R: RandomSource>(self, random: R) -> Result<Tailed<S, T, O, R>, BuildError> {
        let layout = self.layout()?;
        let unbounded = matches!(self.options.window, Start::Static);
        let settings = if unbounded { self.unbounded() } else { self };
        // In each tick, the sequence starts at a random value in the lower half of its range. This
        // leaves at least half of the range for the ids of that tick.
        let seed_bits = layout.sequence_bits().saturating_sub(1);
        let settings = settings.map_ticks(|ticks| Ok(Seeded::new(ticks?, seed_bits, &random)));
        let engine = settings.engine_over(&layout)?.with_const_shifts::<LineShifts<S>>();
        let mask = layout.payload_mask();
        Ok(Tailed { engine, random, mask, unbounded })
    }

    /// Builds a generator in which each thread reserves a short range of ids for itself. It is
    /// faster than `shared`, but ids are in order only within a thread.
    ///
    /// # Errors
    /// The same errors as [`shared`](Self::shared).
    #[cfg(feature = "std")]
    pub fn laned(self) -> Result<Laned<S, T, O>, BuildError> {
        Ok(Laned::over(self.shared()?))
    }
}

#[cfg(feature = "alloc")]
impl<T: Ticks + 'static, O: Observer + 'static> Builder<AtRunTime, T, O> {
    /// Builds a generator whose ids are in strict order, for a scheme that is known only at run
    /// time. If tick and sequence have more than 64 bits together, it works like [`Ticked`].
    ///
    /// # Errors
    /// The same errors as [`shared`](Self::shared).
    pub fn erased(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let scheme = self.scheme;
        let layout = self.layout()?;
        if scheme.layout.width() == 64 {
            Ok(Box::new(Custom::<u64, T, O> { engine: self.engine()?, scheme }))
        } else if layout.counted() != layout {
            self.erased_ticked()
        } else {
            Ok(Box::new(Custom::<u128, T, O> { engine: self.engine()?, scheme }))
        }
    }

    /// Like [`ticked`](Self::ticked), for a scheme of 128 bits.
    pub(crate) fn erased_ticked(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let scheme = self.scheme;
        let ids_per_tick = ids_per_tick_of(&self.layout()?);
        let (engine, sequence) = self.engine_of_ticks()?;
        Ok(Box::new(CustomTicked { engine, sequence, ids_per_tick, scheme }))
    }

    /// Like [`tailed`](Self::tailed).
    #[cfg(feature = "random")]
    pub(crate) fn erased_random_tail(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        match self.scheme.layout.width() {
            64 => self.random_tail_of_width::<u64>(),
            _ => self.random_tail_of_width::<u128>(),
        }
    }

    #[cfg(feature = "random")]
    fn random_tail_of_width<W: Word>(self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let Self { scheme, options, ticks, observer, .. } = self;
        let marker = PhantomData::<fn() -> AnyWord<W>>;
        let ids = Builder { scheme, options, ticks, observer, marker }.tailed()?;
        Ok(Box::new(CustomRandomTail { ids, scheme }))
    }
}

pub(super) fn clock_ticks<C: Clock>(
    scheme: &Scheme,
    clock: C,
) -> Result<ClockTicks<C>, BuildError> {
    let base = scheme.timebase.ok_or(BuildError::NoTimebase { scheme: scheme.name })?;
    let now = clock.wall();
    base.tick_at(now)?;
    if scheme.has_ended(now) {
        let last = base.time_of(scheme.layout.unpack(u128::MAX).tick);
        return Err(BuildError::Ended { scheme: scheme.name, last });
    }
    Ok(ClockTicks::new(clock, base))
}

#[cfg(feature = "std")]
pub(super) fn system_ticks(scheme: &Scheme) -> Result<crate::clock::CachedTicks, BuildError> {
    let base = *clock_ticks(scheme, crate::clock::SystemClock)?.timebase();
    let ticker = crate::clock::Ticker::global();
    ticker.ticks(base).map_err(|_| BuildError::Ticker { scheme: scheme.name })
}
