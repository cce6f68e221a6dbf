//! The reserve: a part of a store's node ids whose windows are long enough to outlast an outage.
//!
//! The reserve of a namespace is a second namespace with longer margins. So the rules of
//! [`remote`](crate::remote) apply to it unchanged, including its own wait after a loss.
//!
//! **Invariant:** a node id belongs either to the usual namespace or to its reserve. It changes
//! sides only after all windows from its old side have ended: see [`Stage`].

use core::time::Duration;

use idgen_address::Reserve;
use serde::{Deserialize, Serialize};

/// A reserve as the fleet's record has it. In every stage, usual windows avoid its node ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "(u32, u8, Stage)", try_from = "(u32, u8, Stage)")]
pub(crate) struct Recorded {
    pub(crate) reserve: Reserve,
    pub(crate) stage: Stage,
}

/// Whether a reserve grants windows. Times are Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Stage {
    /// An operator is opening or ending the reserve, and first makes every holder read this record.
    /// The reserve grants nothing meanwhile.
    Changing,
    /// The reserve grants windows. No holder uses a tick before this time, because its node ids may
    /// have had usual windows until then.
    Open(u64),
    /// The reserve grants nothing, and all its windows are over at this time.
    Ended(u64),
}

impl From<Recorded> for (u32, u8, Stage) {
    fn from(Recorded { reserve, stage }: Recorded) -> Self {
        let (seconds, percent) = reserve.seconds_and_percent();
        (seconds, percent, stage)
    }
}

impl TryFrom<(u32, u8, Stage)> for Recorded {
    type Error = String;

    fn try_from((seconds, percent, stage): (u32, u8, Stage)) -> Result<Self, String> {
        let reserve = Reserve::new(Duration::from_secs(seconds.into()))?.with_percent(percent)?;
        Ok(Self { reserve, stage })
    }
}
