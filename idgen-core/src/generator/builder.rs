//! The settings of a generator. The submodules build the generators from them.

mod assembly;
#[cfg(feature = "alloc")]
mod run_time;
mod typed;

use core::marker::PhantomData;
use core::time::Duration;

use super::settings::Settings;
use super::tick_source::clock_ticks;
use super::{BuildError, DefaultTicks, Start};
#[cfg(feature = "std")]
use super::{Shared, tick_source::system_ticks};
use crate::clock::{Clock, ClockTicks, Ticks};
use crate::layout::Layout;
use crate::observer::{Observer, Silent};
use crate::{IdScheme, Scheme, UnixTime, Window};

/// A builder for low-level generators of the scheme `S`. If the scheme is known only at run time,
/// `S` is [`AtRunTime`].
///
/// These generators trust the node id that you pass. Most applications should use `idgen::Ids`
/// instead, which leases a node id from a store.
///
/// | setting | default |
/// |---|---|
/// | [`node`](Self::node) | none: required if the layout has a node field |
/// | [`block`](Self::block) | 0: one node id |
/// | [`max_drift`](Self::max_drift) | 10 ms; no limit if the scheme has no timestamp |
/// | [`max_wait`](Self::max_wait) | 1 s, and at least two ticks |
/// | [`not_before`](Self::not_before) | the epoch |
/// | [`spread`](Self::spread) | off |
/// | [`window`], [`no_window`] | from `now + drift + 1` on: see [below](#static-node-ids) |
/// | [`clock`], [`ticks`] | the operating system's clock, via the shared ticker thread |
/// | [`observer`](Self::observer) | none |
///
/// Generators with a random tail (`tailed` and `tailed_from`) have different defaults, because
/// random bits keep their ids unique. If you set no window, they start immediately, and their drift
/// is unlimited unless you set `max_drift`. A scheme without a timestamp has no default window, so
/// you must call [`window`] or [`no_window`].
///
/// [`window`]: Self::window
/// [`no_window`]: Self::no_window
/// [`clock`]: Self::clock
/// [`ticks`]: Self::ticks
///
/// # Static node ids
///
/// If you set no window, uniqueness across restarts depends on the clock. An earlier process with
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
#[must_use = "a builder does nothing until you call `shared`, `laned` or `erased`"]
pub struct Builder<S, T = DefaultTicks, O = Silent> {
    scheme: Scheme,
    settings: Settings,
    refined: Option<Layout>,
    ticks: Result<T, BuildError>,
    observer: O,
    marker: PhantomData<fn() -> S>,
}

/// A placeholder for the scheme type when the scheme is known only at run time. See
/// [`Builder::of`].
#[derive(Debug)]
pub enum AtRunTime {}

#[cfg(feature = "std")]
impl<S: IdScheme> Shared<S> {
    /// Returns a builder for a generator that uses the system clock.
    pub fn builder() -> Builder<S> {
        Builder::new()
    }
}

#[cfg(feature = "std")]
impl<S: IdScheme> Builder<S> {
    /// Creates a builder that uses the system clock, through the shared ticker.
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
    /// Creates a builder for a scheme that is known only at run time. It uses the system clock.
    pub fn of(scheme: Scheme) -> Self {
        Self::with(scheme, system_ticks)
    }
}

impl<S: IdScheme> Builder<S> {
    /// Creates a builder for a generator that reads the given clock for each id.
    pub fn on<C: Clock>(clock: C) -> Builder<S, ClockTicks<C>> {
        Builder::with(Scheme::of::<S>(), |scheme| clock_ticks(scheme, clock))
    }

    /// Creates a builder that uses the given tick source. Its ticks must count from the scheme's
    /// epoch; this is not checked.
    pub fn over<T: Ticks>(ticks: T) -> Builder<S, T> {
        Builder::with(Scheme::of::<S>(), |_| Ok(ticks))
    }
}

impl<S, T: Ticks> Builder<S, T> {
    fn with(scheme: Scheme, ticks: impl FnOnce(&Scheme) -> Result<T, BuildError>) -> Self {
        Self {
            ticks: ticks(&scheme),
            scheme,
            settings: Settings::default(),
            refined: None,
            observer: Silent,
            marker: PhantomData,
        }
    }
}

impl<S, T: Ticks, O: Observer> Builder<S, T, O> {
    /// Sets the node id.
    ///
    /// The caller must ensure that no other generator of this scheme uses the same node id at the
    /// same time. Otherwise both issue the same ids, and nothing reports it. `idgen::Ids` checks
    /// this for you.
    pub fn node(mut self, node: u64) -> Self {
        self.settings.node = Some(node);
        self
    }

    /// Makes the generator use a block of 2^`bits` consecutive node ids, which gives it 2^`bits`
    /// times as many ids per tick. The block starts at [`node`](Self::node), which must be a
    /// multiple of 2^`bits`.
    pub fn block(mut self, bits: u32) -> Self {
        self.settings.block_bits = bits;
        self
    }

    /// Sets how far the time in an id may be ahead of the clock. Ids get ahead when a tick's
    /// sequence is exhausted, or when the clock steps back. The drift is rounded down to whole ticks.
    pub fn max_drift(mut self, drift: Duration) -> Self {
        self.settings.max_drift = Some(drift);
        self
    }

    /// Sets how long a call may wait for its next id. A batch can wait longer in total, because the
    /// limit restarts whenever the batch makes progress.
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.settings.max_wait = Some(wait);
        self
    }

    /// Sets the earliest time that an id may have, as a [successor](crate::succession) needs.
    ///
    /// While the clock is before this time, building the generator fails. If the clock steps back
    /// later, the generator stalls instead of issuing an earlier tick, whatever its window is.
    pub fn not_before(mut self, time: UnixTime) -> Self {
        self.settings.not_before = Some(time);
        self
    }

    /// Distributes `id % n` evenly for every `n` up to 64, at any rate.
    ///
    /// At low rates, every id normally has sequence number 0, so sharding by `id % n` can send all
    /// rows to one shard.
    ///
    /// With this setting, the sequence starts at a varying offset unless the previous tick was
    /// nearly full. Ids stay ordered, and a busy generator keeps its full capacity. Building fails
    /// unless the ids end in random bits or in a sequence of at least 7 bits.
    pub fn spread(mut self, spread: bool) -> Self {
        self.settings.spread = spread;
        self
    }

    /// Sets the first window, the range of ticks in which the generator may issue ids.
    ///
    /// The window must have been granted for this node id, usually by a store. To give the
    /// generator further windows, grant them to its [`Line`](crate::Line), the counter from which
    /// it draws ids.
    pub fn window(mut self, window: Window) -> Self {
        self.settings.start = Start::Granted(window);
        self
    }

    /// Starts without a window. The generator issues no ids until you grant one to its
    /// [`Line`](crate::Line).
    pub fn no_window(mut self) -> Self {
        self.settings.start = Start::Nothing;
        self
    }

    /// Makes the generator use a finer layout, which divides the same bits into different fields.
    ///
    /// This lets a generator count in bits that the scheme declares as random or as part of the
    /// node id. For example, the ULID scheme has only a time and random bits, but a generator can
    /// use some of the random bits as a sequence. The value of [`node`](Self::node) goes into the
    /// node field of the finer layout.
    pub fn refined(mut self, layout: Layout) -> Self {
        self.refined = Some(layout);
        self
    }

    /// Applies several settings at once.
    #[cfg(feature = "alloc")]
    pub fn settings(mut self, settings: &Settings) -> Self {
        self.settings = settings.on_top_of(self.settings);
        self
    }

    /// Sets the clock, which the generator then reads for each id.
    pub fn clock<C: Clock>(self, clock: C) -> Builder<S, ClockTicks<C>, O> {
        let ticks = clock_ticks(&self.scheme, clock);
        self.map_ticks(|_| ticks)
    }

    /// Sets the tick source. Its ticks must count from the scheme's epoch; this is not checked.
    pub fn ticks<U: Ticks>(self, ticks: U) -> Builder<S, U, O> {
        self.map_ticks(|_| Ok(ticks))
    }

    fn map_ticks<U>(
        self,
        map: impl FnOnce(Result<T, BuildError>) -> Result<U, BuildError>,
    ) -> Builder<S, U, O> {
        let Self { scheme, settings, refined, ticks, observer, marker } = self;
        Builder { scheme, settings, refined, ticks: map(ticks), observer, marker }
    }

    /// Sets an observer that is notified of the generator's events.
    pub fn observer<P: Observer>(self, observer: P) -> Builder<S, T, P> {
        let Self { scheme, settings, refined, ticks, marker, .. } = self;
        Builder { scheme, settings, refined, ticks, observer, marker }
    }
}
