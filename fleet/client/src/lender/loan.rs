//! Runs a [`Borrower`] on the system's clock and on real replicas.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

use idgen_core::clock::Clock;
use idgen_core::{Timebase, restore};
use idgen_lease::{ClockOffset, Realm, StoreError};
use percent_encoding::utf8_percent_encode;
use serde_json::json;
use ureq::http::Method;

use super::answer::{Answer, LentWindow, Shape};
use super::borrower::{Borrower, Moment, Request, RoundFailure};
use super::replicas::{Miss, Replicas};
use crate::source::ESCAPED;

/// The longest name of a holder that a lender accepts.
const MAX_HOLDER: usize = 100;

/// One borrower of one namespace. It can serve several node ids, one after the other. Dropping it
/// releases its ticket, so no generator may use its windows by then.
pub(super) struct Loan {
    pub(super) realm: Realm,
    pub(super) timebase: Timebase,
    pub(super) borrower: Borrower,
    pub(super) clock_offset: Option<ClockOffset>,
    replicas: Arc<Replicas>,
    /// For each node id, the first tick that has not been handed to a generator or skipped.
    spent: BTreeMap<u64, u64>,
}

impl Loan {
    pub(super) fn new(replicas: Arc<Replicas>, realm: Realm, timebase: Timebase) -> Self {
        let shape = Shape::of(&realm.scheme().layout, timebase);
        let count = replicas.addresses().len();
        let now = moment(replicas.clock());
        let borrower = Borrower::new(count, replicas.preferred(), Some(shape), now);
        Self { realm, timebase, borrower, clock_offset: None, replicas, spent: BTreeMap::new() }
    }

    pub(super) fn moment(&self) -> Moment {
        moment(self.replicas.clock())
    }

    /// Sends the requests that are due. After the time `patience`, it tries no further replica.
    pub(super) fn ask(&mut self, patience: Duration) {
        let began = self.replicas.clock().monotonic();
        while let Some(Request { replica, nonce, ticket }) =
            self.borrower.request(self.moment(), || self.replicas.nonce())
        {
            let mut body = json!({ "holder": holder(), "nonce": nonce });
            if let Some(ticket) = ticket {
                body["ticket"] = ticket.into();
            }

            let route = (&Method::POST, &*self.path(""));
            let clock = self.replicas.clock();
            let sent = clock.monotonic();
            let outcome = self.replicas.ask(replica, route, Some(&body), Answer::read);
            if let Ok(answer) = &outcome {
                self.clock_offset = Some(ClockOffset::measure(answer.now, sent, clock));
            }

            self.borrower.receive(self.moment(), outcome);
            if let Some(RoundFailure::OtherLayout(_)) = self.borrower.failure() {
                // Release the ticket. A generator may still use up the window that it has, because
                // the lender never grants those ticks again.
                self.release();
            }

            let spent = self.replicas.clock().monotonic() - began;
            if self.borrower.is_between_rounds() || spent >= patience {
                return;
            }
        }
    }

    /// The unspent part of the first window that has unspent ticks at or after `tick`.
    pub(super) fn next_window(&mut self, tick: u64) -> Option<LentWindow> {
        self.borrower.windows(self.moment()).iter().find_map(|&window| {
            let from = window.from.max(self.spent.get(&window.node).copied().unwrap_or(0));
            (window.until > from.max(tick)).then_some(LentWindow { from, ..window })
        })
    }

    /// Returns whether the last answer's windows cover the ticks `from..until` of this node id.
    /// Ticks that the store's clock has already passed need not be covered.
    pub(super) fn lists(&mut self, node: u64, from: u64, until: u64) -> bool {
        let from = from.max(self.store_tick().unwrap_or(0));
        let own = self.borrower.windows(self.moment()).iter().filter(|window| window.node == node);
        let extend =
            |end, window: &LentWindow| if window.from <= end { window.until.max(end) } else { end };
        own.fold(from, extend) >= until
    }

    /// Makes sure that no generator gets a tick of this node id before `until` any more.
    pub(super) fn spend(&mut self, node: u64, until: u64) {
        let spent = self.spent.entry(node).or_default();
        *spent = until.max(*spent);
    }

    /// Spends all windows that end at or before `tick`.
    pub(super) fn skip_to(&mut self, tick: u64) {
        while let Some(window) = self.next_window(0).filter(|window| window.until <= tick) {
            self.spend(window.node, window.until);
        }
    }

    /// The tick of the store's clock, if an answer has shown that clock.
    pub(super) fn store_tick(&self) -> Option<u64> {
        self.borrower.store_time(self.moment()).map(|time| self.timebase.nearest_tick(time))
    }

    /// Returns an error if the borrower's last round of requests has failed.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        let declined = |misses, in_short| StoreError::Declined {
            place: self.replicas.place.clone(),
            why: reasons(misses),
            in_short,
        };

        Err(match self.borrower.failure() {
            None => return Ok(()),
            Some(RoundFailure::Unreachable(misses) | RoundFailure::Unavailable(misses)) => {
                self.unavailable(reasons(misses))
            }
            Some(RoundFailure::Refused(misses)) if misses.iter().all(is_wrong_request) => {
                let place = &self.replicas.place;
                let why = format!("{place} lends no node id: {}", reasons(misses));
                StoreError::Unsupported { why }
            }
            Some(RoundFailure::Refused(misses)) => declined(misses, REFUSED),
            Some(RoundFailure::Replaced(misses)) => declined(misses, REPLACED),
            Some(RoundFailure::OtherLayout(theirs)) if self.spent.is_empty() => {
                StoreError::Foreign {
                    namespace: self.realm.namespace(),
                    theirs: theirs.to_string(),
                    ours: self.realm.describe(),
                    path: self.replicas.place.as_str().into(),
                }
            }
            Some(RoundFailure::OtherLayout(theirs)) => StoreError::Declined {
                place: self.replicas.place.clone(),
                why: format!("{} now has {theirs}; {REPLACED}", self.realm.namespace()),
                in_short: REPLACED,
            },
        })
    }

    /// An error that a retry may cure.
    pub(super) fn unavailable(&self, why: String) -> StoreError {
        let place = self.replicas.place.clone();
        StoreError::Server { doing: "borrow a node id", place, source: why.into() }
    }

    /// Stops the borrower, and releases its ticket. Returns whether the lender has confirmed that.
    pub(super) fn release(&mut self) -> bool {
        self.borrower.close(self.moment()).is_some_and(|ticket| {
            let route = (&Method::POST, &*self.path("/release"));
            let body = json!({ "ticket": ticket });
            let is_final = |miss: &Miss| miss.code == "ticket_refused";
            self.replicas.round(route, Some(&body), |_| Some(()), is_final).is_ok()
        })
    }

    fn path(&self, end: &str) -> String {
        let namespace = self.realm.namespace();
        format!("/v1/leases/{}{end}", utf8_percent_encode(namespace.as_str(), ESCAPED))
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        // If this fails, the node id becomes free a minute later.
        self.release();
    }
}

const REFUSED: &str = "the lender refuses this process; see the health of the lease";

const REPLACED: &str = "the fleet has replaced this layout by vote; start the process with the \
    settings that `idgen fleet status` shows";

fn moment(clock: &dyn Clock) -> Moment {
    Moment { monotonic: clock.monotonic(), era: restore::era() }
}

/// Whether the process's own settings are at fault: its token, its namespace or its scheme.
fn is_wrong_request(miss: &Miss) -> bool {
    miss.kind == "invalid"
}

/// The messages of a round. Equal ones are given once.
fn reasons(misses: &[Miss]) -> String {
    match misses {
        [first, rest @ ..] if rest.iter().all(|miss| miss.message == first.message) => {
            first.message.clone()
        }
        _ => misses.iter().map(Miss::to_string).collect::<Vec<_>>().join("; "),
    }
}

fn holder() -> String {
    let process = format!(":{}", std::process::id());
    let host = idgen_lease::remote::host_name();
    let host =
        host.chars().map(|character| if character.is_ascii_graphic() { character } else { '_' });
    host.take(MAX_HOLDER - process.len()).chain(process.chars()).collect()
}
