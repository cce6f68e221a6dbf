//! The conditional writes that clients send, and the checks that a store makes atomically.

use idgen_core::UnixTime;

use super::{Incarnation, Margins, Present, Record};
use crate::{Block, Realm};

/// Why a store refused a write. It has written nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// The store may have lost writes since the client read the namespace's record, for example in
    /// a failover. The client must read that record again.
    Incarnation,
    /// A record has changed since it was read: the client reads it again.
    Record,
    /// The client asked for a window too early. The end of that window is still too far in the
    /// future, by the store's clock.
    TooEarly,
}

/// A client's request to take a block of node ids.
///
/// **Contract.** The store applies the whole acquisition in one atomic step, or writes nothing. It
/// must run the acquisitions of a namespace one at a time. Locking single records is not enough,
/// because a record that does not exist yet cannot be locked.
///
/// If the answer is lost, read the block's record. It has the new stamp if the acquisition
/// succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acquisition {
    /// Token of the incarnation that was read.
    pub incarnation: u64,
    /// The block.
    pub block: Block,
    /// The records of this block and of all blocks that overlap it, as the client read them.
    ///
    /// The acquisition removes the previous holder from each of these records. For example, a
    /// client that held node ids 0 to 7 falls silent, and another client takes node id 3. If the
    /// first client stayed in its record, it could come back and keep using node id 3 too.
    pub overlapping: Vec<(Block, Record)>,
    /// The stamp that the block's record gets: a new random number.
    pub stamp: u64,
    /// The high-water mark to write to the block's record. The new holder's first window begins at
    /// this tick or later.
    pub mark: u64,
    /// The new holder's term: a number greater than that of every earlier holder.
    pub term: u64,
}

impl Acquisition {
    /// Prepares a request for `block`. The request succeeds if neither the incarnation nor the
    /// records change before the store receives it. `records` must include all records that overlap
    /// the block.
    #[must_use]
    pub fn new(
        realm: &Realm,
        margins: &Margins,
        incarnation: &Incarnation,
        block: Block,
        stamp: u64,
        records: impl IntoIterator<Item = (Block, Record)>,
    ) -> Self {
        let mut overlapping: Vec<_> = records.into_iter().collect();
        overlapping.retain(|(other, _)| other.overlaps(block));

        let last_mark = overlapping.iter().map(|(_, record)| record.mark).max().unwrap_or(0);
        let mark = last_mark.max(incarnation.begins(realm, margins));

        // Each holder must get a greater term than all earlier holders. Adding 1 to the recorded
        // term is not enough, because the store may have lost the latest records. So convert `mark`
        // to microseconds, and use that as a lower bound for the term. After a loss, `mark` is
        // later than all earlier windows, so the bound exceeds every lost term.
        let least_term = match realm.dated(mark).time {
            Some(time) => u64::try_from(time.as_nanos() / 1_000).unwrap_or(0),
            None => mark,
        };
        let last_term = overlapping.iter().map(|(_, record)| record.term).max().unwrap_or(0);
        let term = last_term.saturating_add(1).max(least_term);

        Self { incarnation: incarnation.token, block, overlapping, stamp, mark, term }
    }

    /// Decides whether the store accepts the acquisition. `records` are those that overlap the
    /// block at that moment. Returns the records to write.
    ///
    /// # Errors
    /// If the write is refused.
    pub fn decide(
        &self,
        present: &Present<'_>,
        records: &[(Block, Record)],
    ) -> Result<Vec<(Block, Record)>, Conflict> {
        if !present.is_current_token(self.incarnation) {
            return Err(Conflict::Incarnation);
        }

        let is_unchanged = |(block, record): &(Block, Record)| {
            self.overlapping.iter().any(|(other, read)| {
                other == block && (read.stamp, read.mark) == (record.stamp, record.mark)
            })
        };
        if records.len() != self.overlapping.len() || !records.iter().all(is_unchanged) {
            return Err(Conflict::Record);
        }

        // All other overlapping blocks lose their holders.
        let others = records.iter().filter(|(block, _)| *block != self.block);
        let vacant = others.map(|&(block, record)| (block, Record { stamp: 0, ..record }));
        let Self { block, stamp, mark, term, .. } = *self;
        let own = (block, Record { stamp, mark, term, written: present.now });
        Ok(vacant.chain([own]).collect())
    }
}

/// A holder's write to its own record: a request for a window, a heartbeat, or a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Update {
    /// Token of the incarnation that was read.
    pub incarnation: u64,
    /// The block.
    pub block: Block,
    /// The stamp and the high-water mark that the holder expects in the record. If the record has
    /// other values, the write is refused.
    pub read: (u64, u64),
    /// The stamp and the high-water mark that the record gets.
    pub write: (u64, u64),
    /// The store refuses the write until its clock has reached this time. This stops a holder from
    /// reserving ticks too far in the future. The time is a whole number of microseconds.
    pub not_before: UnixTime,
}

impl Update {
    /// Decides whether the store accepts the update, given the record as it is at that moment.
    /// Returns the record to write.
    ///
    /// # Errors
    /// If the write is refused.
    pub fn decide(
        &self,
        present: &Present<'_>,
        record: Option<&Record>,
    ) -> Result<Record, Conflict> {
        if !present.is_current_token(self.incarnation) {
            return Err(Conflict::Incarnation);
        }
        let record = record.ok_or(Conflict::Record)?;
        if (record.stamp, record.mark) != self.read {
            return Err(Conflict::Record);
        }
        if present.now < self.not_before {
            return Err(Conflict::TooEarly);
        }

        let (stamp, mark) = self.write;
        Ok(Record { stamp, mark, written: present.now, ..*record })
    }
}
