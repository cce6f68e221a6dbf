//! Changes the layout, tick, range or windows of a namespace by vote, while its processes run.
//!
//! Each [`Configuration`] has a namespace of its own, so the rules of the stores apply to it
//! unchanged. The *fence* is the time at which a change takes effect. A note (a short text in the
//! store) says which configuration follows a namespace, and how far that [`Change`] has come:
//!
//! | [stage](Stage) | written by | old namespace | new namespace |
//! |---|---|---|---|
//! | voting | [`Vote::open`] | goes on; its holders vote | grants nothing |
//! | committed | [`Vote::decide`] | grants no tick from the fence on | grants nothing |
//! | final | the first process that follows | grants no tick from the fence on | grants ticks from the fence on |
//! | aborted | [`Vote::decide`] or [`abort`] | goes on | grants nothing |
//!
//! The vote only protects availability. These rules keep ids unique:
//!
//! 1. A holder reads the note *after* each grant, and before it uses the window. So it either sees
//!    the commit and cuts the window at the fence, or got the window before the commit. The fence
//!    lies at least the longest window after the commit.
//! 2. An abort and the first follower replace the same note by compare-and-set, so only one wins.
//! 3. A holder that knows a later state than the note shows writes it back. The store must have
//!    forgotten it.
//! 4. Meanwhile a new process may have got old windows past the fence. A successor layout leaves a
//!    gap for their ids. With an unchanged layout, new windows begin after those windows,
//!    and the holders of the old namespace must read the note again before they get another.
//!
//! # Example
//! ```
//! use core::time::Duration;
//! use idgen_core::Scheme;
//! use idgen_lease::change::{Proposal, Stage, Vote};
//! use idgen_lease::{FileStore, Realm, Store, Wanted};
//! use idgen_snowflake::Snowflake;
//!
//! let folder = tempfile::tempdir()?;
//! let (store, realm) = (FileStore::new(folder.path()), Realm::of(Scheme::of::<Snowflake>()));
//! drop(store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ())?); // the namespace exists
//!
//! let mut proposal = Proposal::default();
//! proposal.layout = Some("43:10:10".parse()?);
//! let mut vote = Vote::open(&store, &realm, &proposal)?;
//! while !vote.count(&store)? {
//!     std::thread::sleep(Duration::from_millis(200));
//! }
//! assert_eq!(vote.decide(&store, false)?, Stage::Committed); // no holder objects
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod following;
mod proposal;
mod status;
mod vote;

pub use proposal::Proposal;
pub use status::{Status, Voter, for_file, present, starting_nodes, status};
pub use vote::{Vote, abort};

#[doc(hidden)]
pub use crate::rules::configuration::{Ballot, Known};
pub use crate::rules::configuration::{Change, Changes, Configuration, NewIds, Stage};
