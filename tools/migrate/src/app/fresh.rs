//! Generates the app's new ids, and checks that they cannot collide with other ids of the
//! migration. An id must not have a node id that is reserved for the backfill or the triggers. It
//! also must not lie before the *fence*, the tick that separates the ids of old rows from those of
//! new rows.
//!
//! **Invariant:** a request never gets an id from before the fence. If the clock has not reached
//! the fence yet, the request waits.

use std::time::Duration;

use idgen_core::generator::Generator;
use idgen_core::{GenerateError, Id, IdScheme};

use super::{Live, New, Stale};
use crate::target::{Maker, UUID};
use crate::{Phase, Writes};

/// The longest time that a request waits for the clock to reach the first tick that apps may use.
/// Any wait inside the generator comes on top of this time.
const PATIENCE: Duration = Duration::from_secs(1);

/// The shortest pause before trying again when a generated id lies before the fence.
const MIN_PAUSE: Duration = Duration::from_millis(1);

/// Returns the new id to write in this phase, or `None` if the phase does not write new ids.
pub(super) fn new_id_for<G: Generator>(
    live: &Live,
    new: &G,
    phase: Phase,
) -> Result<Option<New<Id<G::Scheme>>>, MintError> {
    if phase.writes() == Writes::Old {
        return Ok(None);
    }

    let mut waited = Duration::ZERO;
    loop {
        let id = new.generate()?;
        match pause_after(id, live, phase, &mut waited)? {
            Some(pause) => live.wait(pause),
            None => return Ok(Some(New(id))),
        }
    }
}

/// Like `new_id_for`, but waits without blocking the thread.
pub(super) async fn new_id_for_async<G: Generator>(
    live: &Live,
    new: &G,
    phase: Phase,
) -> Result<Option<New<Id<G::Scheme>>>, MintError> {
    if phase.writes() == Writes::Old {
        return Ok(None);
    }

    let mut waited = Duration::ZERO;
    loop {
        let id = new.generate_boxed().await?;
        match pause_after(id, live, phase, &mut waited)? {
            Some(pause) => live.wait_async(pause).await,
            None => return Ok(Some(New(id))),
        }
    }
}

/// Checks that an id has the migration's scheme and an unreserved node id. If the caller must
/// generate another id, returns how long to wait first, and adds that to `waited`.
fn pause_after<S: IdScheme>(
    id: Id<S>,
    live: &Live,
    phase: Phase,
    waited: &mut Duration,
) -> Result<Option<Duration>, MintError> {
    // Before the fence is chosen and after the last phase, there is nothing to check.
    let (Some(fence), Some(lanes)) = live.fence_and_lanes() else { return Ok(None) };
    if phase == Phase::Contracted {
        return Ok(None);
    }

    let target = lanes.scheme();
    let is_plain_uuid = target.layout == UUID && is_plain_uuid_v7::<S>();
    if !(is_plain_uuid || target.layout == S::LAYOUT) || target.timebase != S::TIMEBASE {
        return Err(MintError::Scheme { generator: S::NAME, target: target.name.to_string() });
    }

    if lanes.maker(id.word().into()) != Maker::App {
        // A plain UUID has random bits in place of a node id, so the next one is likely to do.
        if is_plain_uuid {
            return Ok(Some(Duration::ZERO));
        }
        return Err(MintError::Reserved { node: id.node() });
    }
    if id.tick() >= fence {
        return Ok(None);
    }

    let nanos = lanes.timebase().tick_nanos().saturating_mul(fence - id.tick());
    let left = Duration::from_nanos(nanos).max(MIN_PAUSE);
    *waited = waited.saturating_add(left);
    if *waited > PATIENCE {
        return Err(MintError::BeforeFence { tick: id.tick(), fence });
    }
    Ok(Some(left))
}

/// Whether `S` is the ordinary UUIDv7, which has no node id.
fn is_plain_uuid_v7<S: IdScheme>() -> bool {
    let time_and_version = &UUID.fields()[..2];
    S::LAYOUT.fields().starts_with(time_and_version) && S::LAYOUT.node_bits() == 0
}

/// Why a new row gets no ids.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MintError {
    /// The phase is not known.
    #[error(transparent)]
    Stale(#[from] Stale),
    /// The generator makes no id.
    #[error(transparent)]
    Generate(#[from] GenerateError),
    /// The generator's scheme differs from the migration's target scheme.
    #[error(
        "the generator's scheme ({generator}) differs in layout, epoch or tick length from the \
         migration's scheme ({target}); use the scheme of the migration"
    )]
    Scheme {
        /// The generator's scheme.
        generator: &'static str,
        /// The migration's scheme.
        target: String,
    },
    /// The generator's node id is reserved.
    #[error(
        "node id {node} is reserved for the backfill or the triggers; give the generator a \
         different node id"
    )]
    Reserved {
        /// The node id.
        node: u64,
    },
    /// The generator's clock is more than one second before the fence (the first tick that apps may
    /// use). For a smaller gap, the request waits instead of failing.
    #[error(
        "the clock is at tick {tick}, more than {PATIENCE:?} before tick {fence}, the first that \
         apps may use; check the clock of this machine"
    )]
    BeforeFence {
        /// The tick of the generator's id.
        tick: u64,
        /// The fence: the first tick that apps may use.
        fence: u64,
    },
}
