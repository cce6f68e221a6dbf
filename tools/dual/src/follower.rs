//! An instance's copy of the phase record, which requests read without a lock.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use idgen_core::clock::Clock;

use crate::{AsyncPhaseStore, Freshness, Phase, PhaseError, PhaseRecord, Stale, phase_store};

/// A background refresh runs this many times per staleness limit, so several in a row may fail.
const REFRESHES_PER_LIMIT: u32 = 10;

/// The newest phase that an instance has read, and how long it may use it.
pub(crate) struct Follower {
    /// A `Seen`. `Freshness` orders it with the time of its read, so relaxed ordering is enough.
    seen: AtomicU64,
    /// `None` if the phase does not come from a store, and so cannot be out of date.
    expiry: Option<Expiry>,
}

struct Expiry {
    freshness: Freshness,
    clock: Arc<dyn Clock>,
}

impl Follower {
    pub(crate) async fn open(
        store: &mut impl AsyncPhaseStore,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, PhaseError> {
        let began = clock.monotonic();
        let record = phase_store::read(store).await?;
        if record.limit() == Duration::ZERO {
            return Err(PhaseError::ZeroLimit);
        }

        let expiry = Expiry { freshness: Freshness::new(record.limit(), began), clock };
        Ok(Self { seen: AtomicU64::new(Seen::of(record).0), expiry: Some(expiry) })
    }

    /// Creates a follower whose phase changes only through `set`.
    pub(crate) fn without_store(phase: Phase) -> Self {
        Self { seen: AtomicU64::new(phase as u64), expiry: None }
    }

    pub(crate) fn set(&self, record: PhaseRecord) {
        self.seen.store(Seen::of(record).0, Ordering::Relaxed);
    }

    /// Reads the record and follows it, however far it has moved.
    pub(crate) async fn refresh(
        &self,
        store: &mut impl AsyncPhaseStore,
    ) -> Result<PhaseRecord, PhaseError> {
        let Some(Expiry { freshness, clock }) = &self.expiry else {
            return phase_store::read(store).await;
        };

        // Compare with what was seen before the read. A concurrent refresh may overtake this one.
        let before = self.seen();
        let began = clock.monotonic();
        let record = phase_store::read(store).await?;
        let seen = Seen::of(record);
        if !seen.continues(before) || record.limit() != freshness.limit() {
            return Err(PhaseError::Replaced);
        }

        self.seen.fetch_max(seen.0, Ordering::Relaxed);
        freshness.renew(began);
        Ok(record)
    }

    /// Refreshes the phase until its `Dual` is dropped, or it can no longer change.
    pub(crate) async fn keep_fresh<F: Future<Output = ()>>(
        follower: Weak<Self>,
        store: &mut impl AsyncPhaseStore,
        mut sleep: impl FnMut(Duration) -> F,
    ) {
        let mut last_failure = None;
        while let Some(interval) = follower.upgrade().and_then(|follower| follower.interval()) {
            sleep(interval).await;
            let Some(follower) = follower.upgrade() else { return };

            // No caller gets this error, and a later `Stale` does not know its cause.
            let failure = follower.refresh(store).await.err().map(|error| error.to_string());
            if let Some(cause) = &failure
                && failure != last_failure
            {
                _ = writeln!(
                    io::stderr(),
                    "idgen: cannot refresh the phase of dual write: {cause}"
                );
            }
            last_failure = failure;
        }
    }

    /// Returns the time between two refreshes, or `None` if the phase needs none.
    fn interval(&self) -> Option<Duration> {
        let limit = self.expiry.as_ref()?.freshness.limit();
        (!self.seen().is_final()).then(|| limit / REFRESHES_PER_LIMIT)
    }

    /// Returns the phase, however old it is.
    pub(crate) fn last_phase(&self) -> Phase {
        self.seen().phase()
    }

    /// Returns the phase if a request may still act on it.
    pub(crate) fn fresh_phase(&self) -> Result<Phase, Stale> {
        if let Some(Expiry { freshness, clock }) = &self.expiry
            && !self.seen().is_final()
        {
            freshness.check(&**clock)?;
        }
        Ok(self.last_phase())
    }

    fn seen(&self) -> Seen {
        Seen(self.seen.load(Ordering::Relaxed))
    }
}

/// What an instance keeps of a record. A later record has a greater value.
///
/// The low four bits are the phase's index in `Phase::ALL`, and the next bit says whether the phase
/// is final. The others are the version.
#[derive(Clone, Copy)]
struct Seen(u64);

impl Seen {
    const PHASE_MASK: u64 = 0b1111;
    const FINAL: u64 = 1 << 4;
    const VERSION_SHIFT: u32 = 5;

    fn of(record: PhaseRecord) -> Self {
        let is_final = if record.is_final() { Self::FINAL } else { 0 };
        Self(u64::from(record.version()) << Self::VERSION_SHIFT | is_final | record.phase() as u64)
    }

    fn phase(self) -> Phase {
        Phase::ALL[(self.0 & Self::PHASE_MASK) as usize]
    }

    fn is_final(self) -> bool {
        self.0 & Self::FINAL != 0
    }

    fn version(self) -> u64 {
        self.0 >> Self::VERSION_SHIFT
    }

    /// Returns `true` if one record can show `earlier` first, and then `self`.
    fn continues(self, earlier: Self) -> bool {
        if self.version() == earlier.version() {
            self.phase() == earlier.phase()
        } else {
            self.version() > earlier.version()
        }
    }
}
