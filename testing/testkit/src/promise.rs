//! The promise of a generator, and the settings that it is tested with.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::Ticks;
use idgen_core::generator::Builder;
use idgen_core::observer::Observer;
use idgen_core::{IdScheme, Window};

use crate::ScriptedTicks;

/// The guarantees that a generator makes in addition to uniqueness. The suite checks each of them.
///
/// Start from one of the constants, and override the fields that differ:
///
/// ```
/// use idgen_testkit::{Order, Promise};
///
/// let promise = Promise { block_bits: 3, ..Promise::STRICT };
/// assert_eq!((promise.order, promise.max_skip, promise.borrows), (Order::Strict, 0, true));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promise {
    /// The ordering that the generator guarantees across threads.
    pub order: Order,
    /// The maximum number of possible ids (positions) that the generator may skip between two ids
    /// that it issues. Skips caused by the clock or the window do not count.
    ///
    /// Skips have several causes. For example, a `Lane` reserves positions in advance, and discards
    /// the unused ones when it is asked for a batch. Other generators start each tick at a random
    /// position.
    pub max_skip: u64,
    /// Whether the generator may run ahead of the clock, up to the allowed drift. If not, the suite
    /// expects a drift of 0.
    pub borrows: bool,
    /// The base-2 logarithm of the number of node ids that the generator owns. It is 0 for a single
    /// node id.
    pub block_bits: u32,
}

impl Promise {
    /// The promise that ids are strictly ordered and no positions are skipped.
    /// [`Shared`](idgen_core::generator::Shared) keeps this promise, and so does any generator
    /// behind a lock.
    pub const STRICT: Self =
        Self { order: Order::Strict, max_skip: 0, borrows: true, block_bits: 0 };

    /// The promise that ids are ordered only within each thread. Each thread reserves up to 1,024
    /// positions at a time, as in [`Laned`](idgen_core::generator::Laned) and
    /// [`Lane`](idgen_core::generator::Lane).
    pub const PER_THREAD: Self = Self { order: Order::PerThread, max_skip: 1_024, ..Self::STRICT };
}

/// The ordering that a generator guarantees when several threads use it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// If one call returns before another begins, the later call gets the greater id.
    Strict,
    /// An id is greater than all earlier ids of the same thread.
    PerThread,
}

/// The settings for a generator under test.
///
/// A few tests pass invalid settings on purpose, and expect an error instead of a generator. All
/// other tests pass valid settings.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Setup {
    /// The tick source. The generator must not read any other clock.
    pub ticks: Arc<ScriptedTicks>,
    /// The range of ticks that the generator may use. Ticks outside it could belong to other
    /// generators.
    pub window: Window,
    /// The generator's node id, or the first node id of its block.
    pub node: u64,
    /// The base-2 logarithm of the number of node ids that the generator owns. The value comes from
    /// [`Promise::block_bits`].
    pub block_bits: u32,
    /// The maximum number of ticks by which ids may run ahead of the clock.
    pub max_drift_ticks: u64,
    /// The maximum time that a call may wait for an id.
    pub max_wait: Duration,
}

impl Setup {
    /// Returns a builder for the scheme `S`, with these settings applied.
    ///
    /// # Example
    /// ```
    /// # use idgen_core::{Id, IdScheme, Timebase, UnixTime};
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
    /// use idgen_testkit::{Promise, generator};
    ///
    /// generator(Promise::STRICT, |setup| setup.builder::<Snowflake>().shared());
    /// ```
    pub fn builder<S: IdScheme>(self) -> Builder<S, Arc<ScriptedTicks>> {
        let ticks = Arc::clone(&self.ticks);
        self.configure(Builder::over(ticks))
    }

    /// Applies these settings to any builder, for example one with an observer or a scheme chosen
    /// at run time.
    pub fn configure<S, T: Ticks, O: Observer>(
        self,
        builder: Builder<S, T, O>,
    ) -> Builder<S, Arc<ScriptedTicks>, O> {
        let max_drift = self.max_drift();
        builder
            .ticks(self.ticks)
            .node(self.node)
            .block(self.block_bits)
            .max_drift(max_drift)
            .max_wait(self.max_wait)
            .window(self.window)
    }

    /// Returns the maximum time by which ids may run ahead of the clock.
    #[must_use]
    pub fn max_drift(&self) -> Duration {
        let nanos = u128::from(self.max_drift_ticks) * self.ticks.tick_length().as_nanos();
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }
}
