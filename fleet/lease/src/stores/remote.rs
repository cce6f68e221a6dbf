//! The protocol for leasing node ids and windows of ticks from a server. All backends use it.
//!
//! A client reads the records, decides what to write, and sends one conditional write. The store
//! checks the conditions and applies or refuses the write, all in one atomic step. This module
//! defines the conditions in three functions:
//!
//! | function | what it decides in the store's atomic step |
//! |---|---|
//! | [`Present::found`] | whether the namespace's record gets a new [`Incarnation`] |
//! | [`Acquisition::decide`] | whether a client takes a block of node ids |
//! | [`Update::decide`] | whether a holder is granted a window, or gives the rest of one back |
//!
//! Each backend implements [`Server`]: the read and the atomic step, as SQL, a Lua script or a
//! transaction. The step must check the same conditions as these functions, and use the store's own
//! clock. [`Client`] is the other side, for every backend and for the simulator. It leaves the
//! choice of each request to [`Holding`], which sends nothing itself.
//!
//! # What keeps windows apart
//!
//! 1. Each block of node ids has a [`Record`]. It holds a stamp, which identifies the holder, and a
//!    high-water mark, which is the end of the last window. A write succeeds only if neither has
//!    changed since the client read them. So each window begins after the previous one, whichever
//!    client writes.
//! 2. A window may end only a limited time ahead of the store's clock: 11 s by default.
//!    [`Margins::last_end`] computes the limit.
//! 3. A store can forget its latest writes, for example if a replica is promoted, a backup is
//!    restored, or all its data is lost. It then begins a new [`Incarnation`]. Because of rule 2,
//!    the store knows by when all forgotten windows must have ended, and it starts no new window
//!    before then ([`Incarnation::begins`]). Every write also names the incarnation that the client
//!    read, so the store can refuse writes that were prepared before the loss.
//! 4. A store can also forget writes without noticing, as after some restores. Every holder checks
//!    for that: if its record shows less than it was granted, it begins the new incarnation
//!    ([`Holding::forgotten`]).
//!
//! These rules do not depend on the holders' clocks, on how long holders are paused, or on how soon
//! a silent holder loses its node id. They need only two assumptions:
//!
//! - The clocks of the store's servers differ by at most [`Margins::server_skew`].
//! - Only one server at a time accepts writes.
//!
//! # Example
//! ```
//! use idgen_core::{Scheme, UnixTime};
//! use idgen_lease::remote::{Acquisition, Conflict, Holding, Margins, Present};
//! use idgen_lease::{Ask, Realm};
//! use idgen_snowflake::Snowflake;
//!
//! let (realm, margins) = (Realm::of(Scheme::of::<Snowflake>()), Margins::default());
//! let now = UnixTime::from_seconds(1_800_000_000);
//! let empty = Present { server: "a", now, incarnation: None };
//! let first = empty.found(1).unwrap(); // the store's namespace gets its record
//! let present = Present { incarnation: Some(&first), ..empty };
//!
//! let acquisition = Acquisition::new(&realm, &margins, &first, realm.block(7, 0)?, 99, []);
//! let (_, record) = acquisition.decide(&present, &[]).unwrap()[0];
//! let mut hold = Holding::new(realm, margins, first.clone(), &acquisition);
//!
//! // Windows of a new store begin 10 s + 1 s + 1 s after it was first seen.
//! let ask = Ask { from: hold.begins(), length: 5_000 };
//! let update = hold.ask(ask, UnixTime::from_seconds(1_800_000_012))?;
//! assert_eq!(update.decide(&present, Some(&record)), Err(Conflict::TooEarly));
//! let later = Present { now: UnixTime::from_seconds(1_800_000_012), ..present };
//! assert!(update.decide(&later, Some(&record)).is_ok());
//! let promoted = Present { server: "b", ..later }; // which may not know of it
//! assert_eq!(update.decide(&promoted, Some(&record)), Err(Conflict::Incarnation));
//! assert_eq!(hold.granted().map(|window| window.start()), Some(ask.from));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use idgen_core::UnixTime;

use crate::Realm;
use crate::rules::grant::first_after;
use crate::rules::margins::{before, nanos};

mod choosing;
mod client;
mod clock;
mod holding;
mod inventory;
mod lending;
mod longer_wait;
mod namespaces;
mod occupancy;
mod remote_hold;
mod server;
mod steady_time;
mod step;
mod taking;
mod visits;

pub use client::{Client, Terms};
pub use clock::ServerClock;
pub use holding::{Holding, Seen};
pub use inventory::Initialised;
pub use lending::{Borrower, LendError, Lending, Lent, LentWindow, Loan, Usage};
#[cfg(feature = "tickets")]
pub use lending::{TicketKeys, TicketScope};
pub use namespaces::CLOCKS_AGREE_WITHIN;
pub(crate) use namespaces::{NamespaceSettings, TRIES};
pub use server::{Namespace, Reading, Rewrite, Server};
pub use step::{Acquisition, Conflict, Update};
pub(crate) use taking::{MOVE_POLL_PERIOD, MOVE_POLLS_AT_START};

pub use crate::rules::margins::Margins;
pub(crate) use crate::rules::margins::after;
pub use crate::rules::node::{Node, Record};
#[doc(hidden)]
pub use crate::stores::host::host_name;

/// A period in which a store loses no acknowledged write. A new incarnation begins whenever the
/// server may have lost writes, such as after a failover.
///
/// The namespace's record contains the current incarnation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incarnation {
    /// A random number that identifies the incarnation. Every write includes it.
    ///
    /// The client that records the incarnation draws the number. Because it is random, a namespace
    /// that is removed and created again gets a different token, even on the same server.
    pub token: u64,
    /// How the server identified itself when the incarnation was recorded.
    ///
    /// **Contract.** If the server may have lost writes (after a crash, a promotion or a restored
    /// backup), it must return an identity that no server of the store has had before. After a
    /// restart without a loss it should return the same identity as before, or else holders wait
    /// needlessly.
    pub server: String,
    /// When the incarnation was first seen, by the store's clock. `None` if the operator has
    /// declared that no id was ever issued in this namespace. Then windows begin at once.
    pub first_seen: Option<UnixTime>,
}

impl Incarnation {
    /// Returns the earliest tick at which a window of this incarnation may begin. All windows from
    /// earlier incarnations have ended by that tick.
    ///
    /// A scheme without time uses a plain counter as its ticks. For such a scheme, this function
    /// computes the time by which earlier windows would have ended, and returns it in microseconds
    /// since 1970. The counter jumps to that number. If the jump would skip half or more of the
    /// layout's ticks, the result is 0 instead. So a layout with few ticks is safe only on a store
    /// that never loses a write.
    #[must_use]
    pub fn begins(&self, realm: &Realm, margins: &Margins) -> u64 {
        let Some(seen) = self.first_seen else { return 0 };
        // The previous server's clock may have been up to `server_skew` ahead of this server's.
        // Begin where the latest window that such a server could have granted would end.
        let latest = after(seen, margins.server_skew);
        first_after(realm, after(latest, margins.max_skew), margins.longest_window)
    }
}

/// The server's state while it checks a write: its identity, its time and the recorded incarnation.
#[derive(Clone, Copy, Debug)]
pub struct Present<'a> {
    /// How the server identifies itself: see [`Incarnation::server`].
    pub server: &'a str,
    /// The time of its clock.
    pub now: UnixTime,
    /// The incarnation in the namespace's record, if there is a record.
    pub incarnation: Option<&'a Incarnation>,
}

impl Present<'_> {
    /// Checks whether a new incarnation has begun. If so, returns the incarnation that the store
    /// must record, with `token` as its random token. Returns `None` if the namespace's record is
    /// up to date.
    ///
    /// If several clients detect the same new incarnation, only the first one records it.
    #[must_use]
    pub fn found(&self, token: u64) -> Option<Incarnation> {
        let is_up_to_date = self.incarnation.is_some_and(|recorded| recorded.server == self.server);
        if is_up_to_date {
            return None;
        }
        Some(Incarnation { token, server: self.server.to_owned(), first_seen: Some(self.now) })
    }

    /// Whether this token names the present incarnation.
    fn is_current_token(&self, token: u64) -> bool {
        self.incarnation
            .is_some_and(|recorded| recorded.token == token && recorded.server == self.server)
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use idgen_core::{Scheme, Timebase};
    use idgen_snowflake::Snowflake;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// For any tick length and margins:
        ///
        /// - `not_before` is the inverse of `last_end`, to the microsecond.
        /// - A new incarnation never begins before the previous one's `last_end`.
        #[test]
        fn prop_no_window_of_an_earlier_incarnation_reaches_a_later_one(
            tick in 1..20_000_000_000_u64, longest in 0..30_000_u64,
            skews in proptest::array::uniform2(0..5_000_u64),
            now in 1_600_000_000_000_000..1_900_000_000_000_000_i128, passed in 0..9_000_000_i128,
            behind in 0..=1_000_i128, end in any::<prop::sample::Index>(),
        ) {
            let epoch = UnixTime::from_seconds(1_500_000_000);
            let base = Timebase::new(epoch, Duration::from_nanos(tick));
            let realm = Realm::of(Scheme { timebase: Some(base), ..Scheme::of::<Snowflake>() });
            let [max_skew, server_skew] = skews.map(Duration::from_millis);
            let margins =
                Margins { longest_window: Duration::from_millis(longest), max_skew, server_skew };
            let now = UnixTime::from_nanos(now * 1_000);
            let last = margins.last_end(&realm, now);
            prop_assert!(margins.not_before(&realm, last) <= now);
            prop_assert!(margins.not_before(&realm, last + 1) > now);
            let end = last - end.index(1_000) as u64;
            prop_assert!(margins.not_before(&realm, end) <= now);
            // Simulate a failover: some time passes, and another server begins a new incarnation.
            // That server's clock is behind by up to `server_skew`.
            let behind = nanos(server_skew) * behind / 1_000;
            let seen = UnixTime::from_nanos(now.as_nanos() + passed - behind);
            let next = Incarnation { token: 2, server: "b".into(), first_seen: Some(seen) };
            prop_assert!(next.begins(&realm, &margins) >= last);
        }
    }

    #[test]
    fn a_namespace_without_ids_begins_at_once() {
        let realm = Realm::of(Scheme::of::<Snowflake>());
        let unused = Incarnation { token: 1, server: String::new(), first_seen: None };
        assert_eq!(unused.begins(&realm, &Margins::default()), 0);
    }

    #[test]
    fn an_incarnation_is_recorded_once() {
        let now = UnixTime::from_seconds(5);
        let empty = Present { server: "a", now, incarnation: None };
        let first = empty.found(1).unwrap();
        let present = Present { incarnation: Some(&first), ..empty };
        assert_eq!(present.found(2), None);
        assert!(
            present.is_current_token(1)
                && !present.is_current_token(2)
                && !empty.is_current_token(1)
        );
        let promoted = Present { server: "b", ..present };
        assert!(!promoted.is_current_token(1), "the record is that of another server");
        assert_eq!(promoted.found(2).map(|next| next.token), Some(2));
    }
}
