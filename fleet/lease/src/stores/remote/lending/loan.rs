//! What a borrower sends with a request, and why a request fails.
//!
//! A *borrower* is a process that gets its node id from a server, the *lender*, instead of from the
//! store. It carries its own state, a [`Loan`], in a signed *ticket*.

use idgen_core::Window;
use serde::{Deserialize, Serialize};

use crate::stores::host::Holder;
use crate::{Block, StoreError};

/// A loan keeps at most this many windows, so that its text stays short.
const MOST_WINDOWS: usize = 4;

/// The longest name of an account that is recorded, in characters.
const MAX_ACCOUNT: usize = 100;

const TAG_START: &str = " (lent to ";

/// The sender of one request.
#[derive(Clone, Copy, Debug)]
pub struct Borrower<'a> {
    /// The borrower's own name, such as `web-1:4711`. It must be short, and contain no space.
    pub holder: &'a str,
    /// The name of the group of borrowers that share the cap.
    pub account: &'a str,
    /// How many node ids the account may have in a namespace. `None` means half of all.
    pub cap: Option<u64>,
    /// A hash of the request with its nonce and its loan. A borrower must be unable to predict it.
    pub digest: u64,
}

/// A borrower's state between two requests. The lender must protect it from forgery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loan {
    /// The fleet's identity, if the store had one.
    pub(super) fleet: Option<String>,
    pub(super) namespace: String,
    pub(super) node: u64,
    /// The stamp, the mark and the term that the node id's record had after the last request.
    pub(super) stamp: u64,
    pub(super) mark: u64,
    pub(super) term: u64,
    /// A checksum of what the borrower has last voted on, or 0.
    pub(super) ballot: u32,
    pub(super) windows: Vec<LentWindow>,
}

/// A window, with the node id that it belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LentWindow {
    /// The node id.
    pub node: u64,
    /// The first tick.
    pub from: u64,
    /// The first tick after the window.
    pub until: u64,
}

/// How much of its cap an account uses in a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Usage {
    /// The node ids that count against the cap.
    pub lent: u64,
    /// How many node ids the account may have.
    pub cap: u64,
}

/// Why a borrower gets no window.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LendError {
    /// The record no longer matches the loan. The borrower has to ask without one.
    #[error("the ticket is outdated, or its node id has another holder; ask without a ticket")]
    Outdated,
    /// The loan comes from the store of another fleet.
    #[error("the ticket belongs to another fleet; ask without a ticket")]
    OtherFleet,
    /// The account has this many node ids already.
    #[error("the token has {0} node ids, and may have no more; raise its `lease`")]
    Cap(u64),
    /// No window can begin yet.
    #[error("no node id has a window yet, because {0}; try again")]
    NotYet(&'static str),
    /// A vote has replaced the borrower's layout.
    #[error("the fleet has changed its layout, which a borrower cannot follow: {0}")]
    Replaced(Box<StoreError>),
    /// The scheme's windows do not expire, so a borrower would not know when to ask again.
    #[error("only node ids of a scheme with a timestamp can be lent")]
    NoTime,
    /// The store refuses, or does not answer.
    #[error(transparent)]
    Store(Box<StoreError>),
    /// The ticket is not genuine, for this reason.
    #[error("{0}; ask without a ticket")]
    BadTicket(&'static str),
}

impl From<StoreError> for LendError {
    fn from(error: StoreError) -> Self {
        Self::Store(error.into())
    }
}

impl Borrower<'_> {
    /// The holder in a record, such as `web-1 (lent to shop):4711`.
    pub(super) fn holder_name(&self) -> String {
        let Holder { host, process } = Holder::parse(self.holder);
        Holder { host: host + &self.tag(), process }.to_string()
    }

    /// The text that the holder has in all records of this account, and in no others.
    pub(super) fn tag(&self) -> String {
        let account = self.account.escape_default().take(MAX_ACCOUNT);
        format!("{TAG_START}{})", account.collect::<String>())
    }

    /// The digest as a record's stamp, which has 63 bits. The lowest bit is set, because a stamp of
    /// 0 would mean that the node id has no holder.
    pub(super) const fn stamp(&self) -> u64 {
        (self.digest >> 1) | 1
    }
}

/// The [tag](Borrower::tag) in the holder of a record, if that is a borrower.
pub(super) fn tag_in(holder: &str) -> Option<&str> {
    let start = holder.find(TAG_START)?;
    let end = holder.rfind(')')?;
    holder.get(start..=end)
}

impl Loan {
    /// The windows that have not ended, in rising order.
    #[must_use]
    pub fn windows(&self) -> &[LentWindow] {
        &self.windows
    }

    pub(super) const fn block(&self) -> Block {
        Block::containing(self.node, 0)
    }

    /// A number below 256 that differs among borrowers, and stays the same across renewals.
    pub(super) fn jitter(&self) -> u32 {
        // The lower four bytes are random, and identify the holder. Byte 0 has a bit that is always
        // set.
        self.stamp.to_le_bytes()[1].into()
    }

    /// Adds a window of the loan's node id.
    pub(super) fn add(&mut self, window: Window) {
        let node = self.node;
        let until = window.end();
        match self.windows.last_mut() {
            Some(last) if last.node == node && last.until == window.start() => last.until = until,
            last => {
                // A window of the old node id can reach past the time of a voted change.
                let from = window.start().max(last.map_or(0, |last| last.until));
                if from < until {
                    self.windows.push(LentWindow { node, from, until });
                }
            }
        }
    }

    /// Drops the windows that have ended, and the oldest ones if there are still too many.
    pub(super) fn forget_before(&mut self, now: u64) {
        self.windows.retain(|window| window.until > now);
        self.windows.drain(..self.windows.len().saturating_sub(MOST_WINDOWS));
    }
}
