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
use crate::target::Maker;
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
    match phase.writes() {
        Writes::Old => Ok(None),
        Writes::Both | Writes::New => checked_id(live, new, phase).map(New).map(Some),
    }
}

/// Generates an id, and checks that it has the migration's scheme and an unreserved node id. If the
/// id's tick lies before the fence, waits and generates another id.
fn checked_id<G: Generator>(
    live: &Live,
    new: &G,
    phase: Phase,
) -> Result<Id<G::Scheme>, MintError> {
    let mut id = new.generate()?;
    let (Some(fence), Some(lanes)) = live.fence_and_lanes() else { return Ok(id) };
    if phase == Phase::Contracted {
        return Ok(id);
    }
    if lanes.scheme().layout != G::Scheme::LAYOUT || lanes.scheme().timebase != G::Scheme::TIMEBASE
    {
        return Err(MintError::Scheme {
            generator: G::Scheme::NAME,
            target: lanes.scheme().name.to_string(),
        });
    }
    if lanes.maker(id.word().into()) != Maker::App {
        return Err(MintError::Reserved { node: id.node() });
    }
    let mut waited = Duration::ZERO;
    while id.tick() < fence {
        let nanos = lanes.timebase().tick_nanos().saturating_mul(fence - id.tick());
        let left = Duration::from_nanos(nanos).max(MIN_PAUSE);
        waited = waited.saturating_add(left);
        if waited > PATIENCE {
            return Err(MintError::BeforeFence { tick: id.tick(), fence });
        }
        live.wait(left);
        id = new.generate()?;
    }
    Ok(id)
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
