//! Schedules: lists of calls, clock faults and restarts that the suite applies to a generator.

use core::fmt;

use idgen_core::Scheme;

use crate::SplitMix64;
use crate::grid::Grid;

/// The greatest number of ids that a schedule requests when it tries to exhaust a generator.
const MAX_IDS_TO_EXHAUST: u128 = 1 << 17;

/// One step of a schedule. Times and lengths are in ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// Advances the clock by the given number of ticks.
    Advance(u64),
    /// Moves the clock back by the given number of ticks.
    Back(u64),
    /// Sets the clock to the given tick.
    Jump(u64),
    /// Sets the clock to the first tick of the window.
    Settle,
    /// Freezes the clock, so that waits no longer advance it.
    Freeze,
    /// Unfreezes the clock, so that waits advance it again.
    Thaw,
    /// Requests the given number of ids. A method that returns one id is called that many times. A
    /// batch method is called once, for all the ids.
    Call(Call, usize),
    /// Generates ids until the generator stalls, up to a limit of about 2^17 ids.
    Exhaust,
    /// Makes the given number of non-blocking calls, alternating between `try_generate` and
    /// `try_fill`. It continues even if the generator stalls.
    Poll(usize),
    /// Simulates a process restart. A new generator gets the next window, whose length is the given
    /// number of ticks. The window starts at the end of the previous window or at the clock's
    /// current tick, whichever is later.
    Restart(u64),
}

/// The generator method that a schedule calls to request ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Call {
    /// A call to `try_generate`, which returns one id without waiting.
    TryGenerate,
    /// A call to `generate`, which returns one id and may wait.
    Generate,
    /// A call to `try_fill`, which writes ids to a slice without waiting.
    TryFill,
    /// A call to `fill`, which fills a slice with ids and may wait.
    Fill,
    /// A call to `generate_batch`, which returns a vector of ids and may wait.
    Batch,
}

impl Call {
    /// All variants, in declaration order.
    pub const ALL: [Self; 5] =
        [Self::TryGenerate, Self::Generate, Self::TryFill, Self::Fill, Self::Batch];

    /// Returns `true` if a call can return several ids.
    #[must_use]
    pub const fn is_batch(self) -> bool {
        matches!(self, Self::TryFill | Self::Fill | Self::Batch)
    }
}

/// A sequence of events, with the settings of the generators.
///
/// A schedule prints as the Rust code that constructs it, so you can keep a failing schedule as a
/// test.
///
/// # Example
/// ```
/// # use idgen_core::{IdScheme, Scheme, Timebase, UnixTime};
/// # use idgen_core::{layout::{Field, Kind, Layout}, text::Form};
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
/// use idgen_testkit::{Call, Event, Promise, Schedule, Suite};
///
/// let suite = Suite::of_generator(Promise::STRICT, |setup| setup.builder::<Snowflake>().shared());
/// suite.play(&Schedule {
///     name: "an hour back, and a crash".into(),
///     start_tick: 4_000_000,
///     window_ticks: 5_000,
///     max_drift_ticks: 10,
///     node: 7,
///     events: vec![
///         Event::Call(Call::Generate, 100),
///         Event::Back(3_600_000),
///         Event::Restart(5_000),
///         Event::Call(Call::TryGenerate, 1),
///         Event::Settle,
///         Event::Call(Call::Fill, 10_000),
///     ],
/// });
/// assert_eq!(suite.schedule(42), suite.schedule(42));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// A short description of the schedule, or the seed that it was generated from.
    pub name: String,
    /// The tick at which the clock and the first window start.
    pub start_tick: u64,
    /// The length of the first window, in ticks.
    pub window_ticks: u64,
    /// The maximum number of ticks by which ids may run ahead of the clock.
    pub max_drift_ticks: u64,
    /// The generator's node id, or the first node id of its block.
    pub node: u64,
    /// The events to run, in order.
    pub events: Vec<Event>,
}

impl Schedule {
    /// Generates a random schedule from `seed`, for a scheme and a block size.
    pub(crate) fn of_seed(seed: u64, scheme: &Scheme, block_bits: u32) -> Self {
        let limits = Limits::for_scheme(scheme, block_bits);
        let mut random = SplitMix64::new(seed);
        let near_the_end = random.below(4) == 0;
        let start_tick =
            if near_the_end { limits.end_tick.saturating_sub(20) } else { limits.middle() };

        Self {
            name: format!("seed {seed}"),
            start_tick,
            window_ticks: 1 + random.below(40),
            max_drift_ticks: random.below(limits.drift + 1),
            node: limits.node(random.next_u64()),
            events: (0..60).map(|_| limits.event(&mut random)).collect(),
        }
    }

    /// The same calls and clock faults, for one generator whose window has no end. The clock begins
    /// two hours into the window, or half-way to the layout's end if that is nearer.
    pub(crate) fn in_wide_window(self, scheme: &Scheme, block_bits: u32) -> Self {
        let limits = Limits::for_scheme(scheme, block_bits);
        let lead = Event::Advance(limits.middle().min(2 * limits.hour));
        // After a jump far ahead, the generator would stall for the rest of the schedule.
        let stays = |event: &Event| !matches!(event, Event::Restart(_) | Event::Jump(_));
        Self {
            name: format!("{}, in a wide window", self.name),
            start_tick: limits.middle(),
            window_ticks: u64::MAX,
            events: [lead].into_iter().chain(self.events.into_iter().filter(stays)).collect(),
            ..self
        }
    }
}

/// The limits that a layout and a timebase set for schedules.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// The first tick that is too large for the layout.
    pub(crate) end_tick: u64,
    /// Positions in a tick.
    pub(crate) per_tick: u128,
    /// How many ticks ids may run ahead of the clock; 0 without a timebase. Normally 3, but reduced
    /// to 2 or 1 if `Event::Exhaust` could not otherwise use up all available ids.
    pub(crate) drift: u64,
    /// Ticks in an hour, at least 100.
    pub(crate) hour: u64,
    node_bits: u32,
    block_bits: u32,
}

impl Limits {
    pub(crate) fn for_scheme(scheme: &Scheme, block_bits: u32) -> Self {
        let grid = Grid::for_scheme(scheme, block_bits);
        let fits = |drift: &u64| (u128::from(*drift) + 1) * grid.per_tick() <= MAX_IDS_TO_EXHAUST;
        let hour = scheme.timebase.map_or(0, |base| 3_600_000_000_000 / base.tick_nanos());
        Self {
            end_tick: u64::try_from(grid.end_tick()).unwrap_or(u64::MAX),
            per_tick: grid.per_tick(),
            // Without a timebase there is no drift.
            drift: scheme.timebase.map_or(0, |_| [3, 2, 1].into_iter().find(fits).unwrap_or(1)),
            hour: hour.max(100),
            node_bits: scheme.layout.node_bits(),
            block_bits,
        }
    }

    /// Returns a tick far from both ends of the layout's range of time: a third of the way through.
    /// If the range is long enough, the clock can jump hours in either direction from this tick.
    pub(crate) const fn middle(&self) -> u64 {
        self.end_tick / 3
    }

    /// Lengths for steps of the clock, in ticks: each power of two, and one more. Together they fit
    /// between the [middle](Self::middle) and the end of the layout.
    pub(crate) fn distances(&self) -> impl Iterator<Item = u64> + use<> {
        let longest = self.end_tick / 8;
        let powers = (1..u64::BITS).map(|bits| 1 << bits);
        powers.take_while(move |&power| power <= longest).flat_map(|power| [power, power + 1])
    }

    /// Whether this many ticks hold so few ids that a test can use them all up.
    pub(crate) fn can_exhaust(&self, ticks: u64) -> bool {
        self.per_tick * u128::from(ticks) <= MAX_IDS_TO_EXHAUST
    }

    /// Turns `random` into the first node id of a block. The first and the last block are chosen
    /// often, to test the limits.
    pub(crate) fn node(&self, random: u64) -> u64 {
        let max = u64::MAX.checked_shr(64 - self.node_bits).unwrap_or(0);
        let node = match random % 4 {
            0 => 0,
            1 => max,
            _ => random.checked_shr(64 - self.node_bits).unwrap_or(0),
        };
        node >> self.block_bits << self.block_bits
    }

    fn event(&self, random: &mut SplitMix64) -> Event {
        let count = |random: &mut SplitMix64, bound| {
            usize::try_from(random.below(bound)).unwrap_or(usize::MAX)
        };
        match random.below(100) {
            0..40 => {
                let call = Call::ALL[count(random, 5)];
                let bound = if call.is_batch() && random.below(8) == 0 { 5_000 } else { 50 };
                Event::Call(call, count(random, bound))
            }
            40..55 => Event::Advance(1 + random.below(3)),
            55..60 => Event::Advance(1 + random.below(1_000)),
            60..68 => Event::Back(1 + random.below(5)),
            68..71 => Event::Back(1 + random.below(2 * self.hour)),
            71..76 => Event::Freeze,
            76..82 => Event::Thaw,
            82..85 => Event::Jump(self.middle().saturating_add(random.below(200))),
            85..86 => Event::Jump(random.next_u64() >> random.below(64)),
            86..92 => Event::Settle,
            92..94 if self.can_exhaust(32) => Event::Exhaust,
            92..95 => Event::Poll(count(random, 50)),
            _ => Event::Restart(1 + random.below(40)),
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Schedule {{")?;
        writeln!(f, "    name: {:?}.into(),", self.name)?;
        writeln!(f, "    start_tick: {},", self.start_tick)?;
        writeln!(f, "    window_ticks: {},", self.window_ticks)?;
        writeln!(f, "    max_drift_ticks: {},", self.max_drift_ticks)?;
        writeln!(f, "    node: {},", self.node)?;
        writeln!(f, "    events: vec![")?;
        for event in &self.events {
            match event {
                Event::Call(call, count) => {
                    writeln!(f, "        Event::Call(Call::{call:?}, {count}),")?;
                }
                event => writeln!(f, "        Event::{event:?},")?,
            }
        }
        writeln!(f, "    ],")?;
        write!(f, "}}")
    }
}
