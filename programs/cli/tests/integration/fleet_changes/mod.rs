//! What an operator does to a fleet, with the real command on real servers: no id and no number may
//! come twice, and each refusal names the way to go on.
//!
//! `scripts/test stores` starts the servers. `scripts/test released` also builds the last release.

#[cfg(feature = "migrate")]
mod addresses;
mod after_votes;
mod borrowers;
mod clocks;
mod combined;
mod health;
mod identity;
mod latency;
mod load;
mod loss_evidence;
mod losses;
pub(crate) mod machine;
mod moves;
mod ranges;
mod recovery;
mod released;
mod reserves;
#[cfg(feature = "migrate")]
mod schemas;
#[cfg(feature = "migrate")]
mod scripts;
mod servers;
mod setup;
mod stalls;
mod starting_over;
mod votes;
