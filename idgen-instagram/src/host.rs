//! Manages the generators of one server, one for each shard that lives there.
//!
//! **Invariant:** a shard has one generator at a time. When a shard moves, its old generator is
//! stopped first, while no caller is using it. Only then does the old server create a `Handover`,
//! which lets another server start the next generator.

use std::collections::BTreeMap;
use std::fmt;

use idgen_core::clock::{CachedTicks, Ticker, Ticks};
use idgen_core::generator::{BuildError, Builder, Generator, Shared};
use idgen_core::{GenerateError, Id, IdScheme, Window};

use crate::{Instagram, Shard};

/// The generators of one server, one for each logical shard that it hosts.
///
/// Start each shard on exactly one server. Nothing checks this across servers, and two hosts that
/// start the same shard issue duplicate ids.
///
/// After that, a shard can move between servers. On the old server, [`release`](Self::release)
/// stops the shard's generator and returns a [`Handover`]. On the new server (which may be the same
/// one), [`accept`](Self::accept) starts the next generator at the first tick that the old one did
/// not use. A moved shard therefore never repeats an id, even if the servers' clocks disagree.
///
/// # Example
/// ```
/// use idgen_instagram::{Host, Router};
///
/// let router = Router::new(["db1", "db2"])?;
/// let (mut db1, mut db2) = (Host::new(), Host::new());
/// let shard = router.shards_on("db1").next().unwrap();
///
/// db1.start(shard)?;
/// let before = db1.generate(shard)?;
/// let handover = db1.release(shard)?;
/// assert!(db1.generate(shard).is_err());
/// // Wait until the shard's writes on db1 have ended, and make the last copy of its rows.
/// db2.accept(handover)?;
/// assert!(db2.generate(shard)? > before);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Host<T = CachedTicks> {
    ticks: T,
    generators: BTreeMap<Shard, Shared<Instagram, T>>,
}

impl Host {
    /// Creates a host that uses the system clock and has no shards yet.
    #[must_use]
    pub fn new() -> Self {
        let base = const { Instagram::TIMEBASE.expect("the ids have a time") };
        Self::over(Ticker::global().ticks(base))
    }
}

impl Default for Host {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Ticks + Clone> Host<T> {
    /// Creates a host that reads the time from `ticks` and has no shards yet.
    pub fn over(ticks: T) -> Self {
        Self { ticks, generators: BTreeMap::new() }
    }

    /// Starts a new shard, or restarts a shard whose previous server was lost.
    ///
    /// A lost server may have issued ids ahead of its clock, up to the allowed drift. So the new
    /// generator starts one tick after the current time plus that drift. It then repeats no id of
    /// the lost server, provided that the clocks of the two servers agree.
    ///
    /// There are two alternatives that do not depend on the clocks:
    ///
    /// - If the previous server still exists, [`release`](Self::release) the shard there and
    ///   [`accept`](Self::accept) it here.
    /// - If you record in a store which ranges of ticks the shard has used, call
    ///   [`start_in`](Self::start_in).
    ///
    /// # Errors
    /// Returns an error if the shard is already on this server, or the clock is after the layout's
    /// last tick.
    pub fn start(&mut self, shard: Shard) -> Result<(), HostError> {
        self.begin(shard, |settings| settings)
    }

    /// Starts a shard that may issue ids only in `window`, a range of ticks.
    ///
    /// Take `window` from a store that records all of the shard's windows, across all servers. The
    /// shard then repeats no id of an earlier server, whatever the clocks show. To add later
    /// windows, call `line().grant` on the shard's [generator](Self::generator), as in the example.
    ///
    /// # Errors
    /// Returns an error if the shard is already on this server, or the layout ends before the
    /// window begins.
    ///
    /// # Example
    /// ```
    /// use idgen_core::Window;
    /// use idgen_instagram::{Host, Shard};
    ///
    /// let mut host = Host::new();
    /// let shard = Shard::new(5)?;
    ///
    /// // Milliseconds since the epoch.
    /// host.start_in(shard, Window::new(471_000_000_000, 471_000_002_000)?)?;
    /// let ids = host.generator(shard).unwrap();
    /// ids.line().grant(Window::new(471_000_002_000, 471_000_004_000)?)?; // once it is durable
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn start_in(&mut self, shard: Shard, window: Window) -> Result<(), HostError> {
        self.begin(shard, |settings| settings.window(window))
    }

    fn begin(
        &mut self,
        shard: Shard,
        configure: impl FnOnce(Builder<Instagram, T>) -> Builder<Instagram, T>,
    ) -> Result<(), HostError> {
        if self.generators.contains_key(&shard) {
            return Err(HostError::Here { shard });
        }

        let generator = configure(self.settings(shard)).shared()?;
        self.generators.insert(shard, generator);
        Ok(())
    }

    /// Stops a shard's generator on this server, and returns the handover for its next server.
    ///
    /// No other caller can be using the generator, because this method borrows the host
    /// exclusively. A caller may still write a row with an id that it got earlier, so wait for such
    /// writes before you make the last copy of the shard's rows.
    ///
    /// # Errors
    /// Returns an error if the shard is not on this server.
    pub fn release(&mut self, shard: Shard) -> Result<Handover, HostError> {
        let generator = self.generators.remove(&shard).ok_or(HostError::NotHere { shard })?;
        let line = generator.line();
        let axis = line.axis();

        // A window that reaches the end of the layout is open-ended.
        let window_end = line.window_end();
        let end_tick = (window_end < axis.end_tick()).then_some(window_end);
        line.revoke();

        // A partly used tick counts as used.
        let next = line.next();
        let next_tick = axis.tick_of(next);
        let first_tick = if axis.first_of(next_tick) == next { next_tick } else { next_tick + 1 };
        Ok(Handover { shard, first_tick, end_tick })
    }

    /// Starts the next generator of a shard that another server has released.
    ///
    /// The new generator continues at the handover's first tick. If this server's clock is behind,
    /// that tick lies in the future. Ids can run ahead of the clock only by the allowed drift, so
    /// the generator issues none until the clock is close enough.
    ///
    /// If the shard was started [in a window](Self::start_in), the new generator gets the rest of
    /// that window. Grant it further windows as before.
    ///
    /// # Errors
    /// Returns an error if the shard is already on this server, or the layout has run out of ticks.
    /// The error contains the handover, so that you can try again.
    pub fn accept(&mut self, handover: Handover) -> Result<(), AcceptError> {
        let Handover { shard, first_tick, end_tick } = handover;
        match Window::new(first_tick, end_tick.unwrap_or(u64::MAX)) {
            Ok(rest) => self.start_in(shard, rest),
            Err(_) => self.start_used_up(shard, first_tick),
        }
        .map_err(|source| AcceptError { handover, source: Box::new(source) })
    }

    /// Starts a generator that waits for a window from `first_tick` on.
    fn start_used_up(&mut self, shard: Shard, first_tick: u64) -> Result<(), HostError> {
        self.begin(shard, Builder::no_window)?;
        let resumed = self.generators[&shard].line().resume_at(first_tick);
        resumed.map_err(|error| {
            self.generators.remove(&shard);
            BuildError::from(error).into()
        })
    }

    /// Returns the next id for a shard, waiting for up to one second if necessary.
    ///
    /// # Errors
    /// Returns an error if the shard is not on this server, or its generator cannot issue an id
    /// within one second.
    pub fn generate(&self, shard: Shard) -> Result<Id<Instagram>, HostError> {
        let generator = self.generator(shard).ok_or(HostError::NotHere { shard })?;
        Ok(generator.generate()?)
    }

    /// Returns a shard's generator, for example to generate batches or create a `Lane`. Returns
    /// `None` if the shard is not on this server.
    #[must_use]
    pub fn generator(&self, shard: Shard) -> Option<&Shared<Instagram, T>> {
        self.generators.get(&shard)
    }

    /// Returns the shards on this server, in ascending order.
    pub fn shards(&self) -> impl Iterator<Item = Shard> {
        self.generators.keys().copied()
    }

    fn settings(&self, shard: Shard) -> Builder<Instagram, T> {
        Builder::over(self.ticks.clone()).node(shard.number().into())
    }
}

impl<T> fmt::Debug for Host<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Host").field("shards", &self.generators.keys()).finish_non_exhaustive()
    }
}

/// The right to generate a shard's ids, starting at a given tick. Only one server at a time has
/// this right.
///
/// A handover cannot be cloned. With the `serde` feature, it can be sent to another server. The
/// sender must then ensure that it is accepted only once, because two servers that both accept it
/// would issue duplicate ids.
///
/// If the shard uses windows, send its handover in a human-readable format such as JSON. Compact
/// formats omit the end of the window.
#[derive(Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[must_use = "a shard that is released and not accepted has no generator"]
pub struct Handover {
    shard: Shard,
    first_tick: u64,
    /// The end of the old generator's window, if it had an end.
    #[cfg_attr(
        feature = "serde",
        serde(default, skip_serializing_if = "Option::is_none", with = "if_readable")
    )]
    end_tick: Option<u64>,
}

/// Keeps a field only in human-readable formats. Compact formats have no names for their fields,
/// so with one more field they could not read the handovers of earlier versions.
#[cfg(feature = "serde")]
mod if_readable {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub(super) fn serialize<S: Serializer>(end: &Option<u64>, to: S) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() { end.serialize(to) } else { to.serialize_unit() }
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Option<u64>, D::Error> {
        match from.is_human_readable() {
            true => Option::deserialize(from),
            false => <()>::deserialize(from).map(|()| None),
        }
    }
}

impl Handover {
    /// Returns the shard that is being handed over.
    #[must_use]
    pub fn shard(&self) -> Shard {
        self.shard
    }

    /// Returns the first tick that the old generator did not use.
    #[must_use]
    pub fn first_tick(&self) -> u64 {
        self.first_tick
    }
}

/// An error returned when a [`Host`] cannot start, release or use a shard.
#[derive(Debug)]
#[non_exhaustive]
pub enum HostError {
    /// The shard is already on this server.
    Here {
        /// The shard that is already running.
        shard: Shard,
    },
    /// The shard is not on this server.
    NotHere {
        /// The shard that was requested.
        shard: Shard,
    },
    /// The shard's generator could not be built.
    Build(BuildError),
    /// The shard's generator failed to issue an id.
    Generate(GenerateError),
}

impl fmt::Display for HostError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Here { shard } => {
                write!(f, "shard {shard} is already on this server; release it first")
            }
            Self::NotHere { shard } => {
                write!(f, "shard {shard} is not on this server; ask the router where it is")
            }
            Self::Build(error) => error.fmt(f),
            Self::Generate(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for HostError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Here { .. } | Self::NotHere { .. } => None,
            Self::Build(error) => error.source(),
            Self::Generate(error) => error.source(),
        }
    }
}

impl From<BuildError> for HostError {
    fn from(error: BuildError) -> Self {
        Self::Build(error)
    }
}

impl From<GenerateError> for HostError {
    fn from(error: GenerateError) -> Self {
        Self::Generate(error)
    }
}

/// An error from [`Host::accept`]. It contains the handover, so that the caller can try again.
#[derive(Debug)]
pub struct AcceptError {
    /// The handover that was not accepted.
    pub handover: Handover,
    /// The reason why the handover was not accepted.
    pub source: Box<HostError>,
}

impl fmt::Display for AcceptError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.source.fmt(f)
    }
}

impl core::error::Error for AcceptError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        Some(&self.source)
    }
}
