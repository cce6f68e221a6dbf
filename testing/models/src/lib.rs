//! Small models of leases, windows and dual write. A model checker explores every order of their
//! events. Users do not need this crate: it tests idgen itself.
//!
//! Each model of a lease follows one node id and two generators that want it. It has few ticks, and
//! each tick holds one id. So a tick that is issued twice is a duplicate id. Small models are
//! explored completely within seconds.
//!
//! - [`Lease`]: a lease that simply expires after a fixed time allows duplicates, even if all
//!   clocks are perfect. Ids may run ahead of the clock, so one holder can issue ticks that fall
//!   into the next holder's lease.
//! - [`Windows`]: durable windows prevent duplicates, whatever clocks show and whichever processes
//!   crash. The model also shows how long a store must wait after it has lost its data, and which
//!   ids a cloned machine repeats.
//! - [`Remote`]: windows from a server also prevent duplicates, even if the server loses its last
//!   writes. The model can switch off each [`Part`] of the protocol, to show that the part is
//!   needed.
//! - [`Fleet`]: no tick is granted twice when a fleet moves to another store, when a node id passes
//!   from one store's range to another's, or after a witness has noticed a restore. The model can
//!   switch off each [`Guard`].
//! - [`Reserve`]: id generation continues from the reserve in an outage. No tick is issued twice if the store
//!   loses writes, or if the reserve ends, or if it loses writes once while the reserve ends. The
//!   model can switch off each [`Rule`].
//! - [`Vote`]: no tick is issued twice when a namespace changes its configuration, through aborts,
//!   restarts and losses. The model can switch off each [`Safeguard`].
//! - [`Lending`]: no tick is granted twice when replicas without state lend node ids, even if
//!   requests are repeated, borrowers are cloned and the store loses writes. The model can switch off
//!   each [`Precaution`].
//! - [`Failover`]: no tick is granted twice while two primaries of Redis accept writes, if holders ask
//!   the Sentinels after each grant. Every other [`Confirmation`] fails.
//! - [`Sentinels`]: a process follows Sentinels whose epoch has begun at 0 again, and that harms no fleet.
//! - [`Copies`]: a copied or emptied store does not start over, and a crash locks out no proxy. The
//!   model can switch off each [`Check`].
//! - [`Recoveries`]: no window is granted twice if the original of a replacement still runs, or if a copy
//!   is refreshed under running processes. The model can switch off each [`Duty`].
//! - [`DualWrite`]: a reference keeps its target, whatever steps the operator tries and whichever
//!   processes pause or crash. The model can switch off each [`Protection`].
//!
//! `cargo test` shows which models hold, and a shortest counterexample for each model that does
//! not.

mod copies;
mod dual_write;
mod failover;
mod fleet;
mod lease;
mod lending;
mod recoveries;
mod remote;
mod reserve;
mod sentinels;
mod verdict;
mod vote;
mod windows;

pub use copies::{Check, Copies};
pub use dual_write::{DualWrite, Mistake, Protection};
pub use failover::{Confirmation, Failover};
pub use fleet::{Change, Fleet, Guard, Loss};
pub use lease::Lease;
pub use lending::{Lending, Precaution};
pub use recoveries::{Duty, Recoveries};
pub use remote::{Part, Remote};
pub use reserve::{Reserve, Rule};
pub use sentinels::{Listing, Operation, Sentinels};
pub use verdict::{Verdict, check};
pub use vote::{Safeguard, Vote};
pub use windows::{Clocks, Clones, StoreRule, Windows};
