//! What a store records about a block of node ids, in the form that servers use.

use core::time::Duration;

use idgen_core::UnixTime;

use super::margins::after;
use crate::Block;

/// The record of a block of node ids, with its last holder.
#[derive(Clone, Debug)]
pub struct Node {
    /// The block's first node id.
    pub first: u64,
    /// The block has 2^`bits` node ids.
    pub bits: u32,
    /// The record.
    pub record: Record,
    /// The last holder's host and process id, such as `web-1:4711`.
    pub holder: String,
}

impl Node {
    /// The block's last node id.
    #[must_use]
    pub const fn last(&self) -> u64 {
        self.block().last()
    }

    pub(crate) const fn block(&self) -> Block {
        Block::containing(self.first, self.bits)
    }
}

/// The record of a block of node ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record {
    /// Identifies the holder and its latest window, or is 0 if the block has no holder.
    ///
    /// A client that takes the block draws a random stamp from 1 to 2^63 - 1. The lower 32 bits
    /// identify that client, and stay the same while it holds the block. The upper 31 bits change
    /// with each new window.
    pub stamp: u64,
    /// End of the last window granted: the earliest tick at which the next window can begin.
    pub mark: u64,
    /// A number that grows with each new holder of the block.
    pub term: u64,
    /// When the record was last written, by the store's clock.
    pub written: UnixTime,
}

impl Record {
    /// Whether the record names a holder, who may have gone silent since.
    pub(crate) const fn has_holder(&self) -> bool {
        self.stamp != 0
    }

    /// Returns whether the block is free to take. It is free if it has no holder, or if the
    /// holder's last write is at least `time_to_live` old.
    ///
    /// A short `time_to_live` is safe. A holder can lose its block early, but no ids are
    /// duplicated, because its windows do not overlap those of the next holder.
    #[must_use]
    pub fn is_free(&self, now: UnixTime, time_to_live: Duration) -> bool {
        !self.has_holder() || now >= after(self.written, time_to_live)
    }
}
