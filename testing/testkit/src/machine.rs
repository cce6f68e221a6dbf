//! Runs a real handle through clock jumps, crashes and restarts.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_core::scriptable::Scriptable;
use idgen_core::{Scheme, UnixTime};

/// The time at which a machine starts, 2026-01-01, if the scheme's lifetime includes it.
const BEGIN: UnixTime = UnixTime::from_seconds(1_767_225_600);

/// How far from both ends of the scheme's lifetime a machine starts, so that its clock can jump.
const MARGIN_NANOS: i128 = 30 * 24 * 3_600 * 1_000_000_000;

/// How long a process takes to notice a jump of wall time.
const NOTICE: Duration = Duration::from_millis(10);

/// Something that happens to a [`Machine`].
///
/// With the `proptest` feature, `any::<Fault>()` generates these, with durations from a millisecond
/// to about an hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// This much time passes.
    Pause(Duration),
    /// Wall time jumps forward.
    JumpForward(Duration),
    /// Wall time jumps back.
    JumpBack(Duration),
    /// The process exits normally, and a new one starts.
    Restart,
    /// The process is killed, and a new one starts.
    Crash,
    /// Like `Crash`, but wall time goes back to when the killed process started, as on a machine
    /// without a clock battery. Only the store can then keep the ids from repeating.
    CrashAndRewind,
}

/// A scripted machine that runs one process, whose handle is an `idgen::Ids` of any scheme.
///
/// The handle leases its node id from a state folder in memory, and reads no environment variable.
/// Time passes only in a [`Fault`], and while a call waits, so a test never sleeps.
///
/// ```ignore
/// let mut machine = Machine::<Ids<Snowflake>>::new();
/// let before = machine.ids().generate()?;
/// machine.apply(Fault::CrashAndRewind);
/// assert_ne!(machine.ids().generate()?, before);
/// ```
pub struct Machine<H: Scriptable> {
    ids: H,
    clock: Arc<ScriptedClock>,
    disk: H::Disk,
    /// Wall time when the present process started.
    started: UnixTime,
}

impl<H: Scriptable> Machine<H> {
    /// Starts a machine with an empty disk.
    ///
    /// # Panics
    /// Panics if the scheme has no generator.
    #[must_use]
    pub fn new() -> Self {
        let started = first_time(&Scheme::of::<H::Scheme>());
        let clock = Arc::new(ScriptedClock::at(started));
        let disk = H::Disk::default();
        Self { ids: start(&clock, &disk), clock, disk, started }
    }

    /// Returns the handle of the present process. A restart closes it and its clones.
    pub const fn ids(&self) -> &H {
        &self.ids
    }

    /// Lets a fault happen.
    ///
    /// # Panics
    /// Panics if a new process cannot start. The store refuses one whose clock is more than a day
    /// behind its records.
    pub fn apply(&mut self, fault: Fault) {
        match fault {
            Fault::Pause(duration) => self.pause(duration),
            Fault::JumpForward(duration) => self.jump(duration.as_nanos().cast_signed()),
            Fault::JumpBack(duration) => self.jump(-duration.as_nanos().cast_signed()),
            Fault::Restart => {
                self.ids.exit();
                self.start_next();
            }
            Fault::Crash => {
                self.ids.crash();
                self.start_next();
            }
            Fault::CrashAndRewind => {
                self.ids.crash();
                self.clock.set(self.started);
                self.start_next();
            }
        }
    }

    fn pause(&self, duration: Duration) {
        self.clock.advance(duration);
        self.ids.keep();
    }

    fn jump(&self, nanos: i128) {
        self.clock.set(UnixTime::from_nanos(self.clock.wall().as_nanos() + nanos));
        self.pause(NOTICE);
    }

    fn start_next(&mut self) {
        self.started = self.clock.wall();
        self.ids = start(&self.clock, &self.disk);
    }
}

impl<H: Scriptable> Default for Machine<H> {
    fn default() -> Self {
        Self::new()
    }
}

impl<H: Scriptable> fmt::Debug for Machine<H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Machine").field("time", &self.clock.wall()).finish_non_exhaustive()
    }
}

fn start<H: Scriptable>(clock: &Arc<ScriptedClock>, disk: &H::Disk) -> H {
    H::start_on(Arc::clone(clock), disk)
        .unwrap_or_else(|error| panic!("the process cannot start at {}: {error}", clock.wall()))
}

fn first_time(scheme: &Scheme) -> UnixTime {
    let Some(base) = scheme.timebase else { return BEGIN };
    let earliest = UnixTime::from_nanos(base.time_of(0).as_nanos() + MARGIN_NANOS);
    let ends_soon = scheme.has_ended(UnixTime::from_nanos(BEGIN.as_nanos() + MARGIN_NANOS));
    if ends_soon { earliest } else { BEGIN.max(earliest) }
}

#[cfg(feature = "proptest")]
impl proptest::arbitrary::Arbitrary for Fault {
    type Parameters = ();
    type Strategy = proptest::strategy::BoxedStrategy<Self>;

    fn arbitrary_with((): ()) -> Self::Strategy {
        use proptest::prelude::{Just, Strategy, prop_oneof};

        // Each order of magnitude is equally likely, because the clock treats them differently.
        let duration = || {
            let millis = (0..=22_u32).prop_flat_map(|bits| 1..=1_u64 << bits);
            millis.prop_map(Duration::from_millis)
        };
        prop_oneof![
            2 => duration().prop_map(Self::Pause),
            2 => duration().prop_map(Self::JumpForward),
            3 => duration().prop_map(Self::JumpBack),
            1 => Just(Self::Restart),
            1 => Just(Self::Crash),
            1 => Just(Self::CrashAndRewind),
        ]
        .boxed()
    }
}
