//! A phase record that lives in one process.

use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_fork::IgnorePoison;

use crate::follower::Follower;
use crate::{PhaseRecord, PhaseStore};

/// A phase record in memory, for examples and tests. It starts in `planned`, and clones share it.
///
/// A [`Dual::in_memory`](crate::Dual::in_memory) reads it directly, so its staleness limit is zero
/// and each phase settles at once. Nothing waits for requests in flight, so change the phase only
/// between requests.
///
/// # Example
/// ```
/// use idgen_dual::{Dual, MemoryPhase, Operator, Phase};
///
/// let mut record = MemoryPhase::new();
/// let ids = Dual::in_memory(|| 1, || 'a', &record);
///
/// let operator = Operator::new();
/// operator.settle(&mut record)?;
/// operator.set_phase(&mut record, Phase::Expanded)?;
/// assert_eq!(ids.phase(), Phase::Expanded);
/// # Ok::<(), idgen_dual::PhaseError>(())
/// ```
#[derive(Clone)]
pub struct MemoryPhase {
    record: Arc<Mutex<PhaseRecord>>,
    follower: Arc<Follower>,
}

impl MemoryPhase {
    /// Creates a record in `planned`.
    #[must_use]
    pub fn new() -> Self {
        let record = PhaseRecord::created(0);
        let follower = Arc::new(Follower::without_store(record.phase()));
        Self { record: Arc::new(Mutex::new(record)), follower }
    }

    pub(crate) fn follower(&self) -> Arc<Follower> {
        Arc::clone(&self.follower)
    }

    fn lock(&self) -> MutexGuard<'_, PhaseRecord> {
        self.record.lock().ignore_poison()
    }
}

impl Default for MemoryPhase {
    fn default() -> Self {
        Self::new()
    }
}

impl PhaseStore for MemoryPhase {
    fn read_phase(&mut self) -> Result<Option<String>, Box<dyn Error + Send + Sync>> {
        Ok(Some(self.lock().to_string()))
    }

    fn replace_phase(
        &mut self,
        read: Option<&str>,
        record: &str,
    ) -> Result<bool, Box<dyn Error + Send + Sync>> {
        let mut stored = self.lock();
        if read != Some(&stored.to_string()) {
            return Ok(false);
        }

        *stored = record.parse()?;
        self.follower.set(*stored);
        Ok(true)
    }
}

impl fmt::Debug for MemoryPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "MemoryPhase({})", self.lock())
    }
}
