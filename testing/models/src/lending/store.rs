//! The store in the `Lending` model. It keeps small records, and lets the real rules decide.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::{Scheme, UnixTime};
use idgen_lease::remote::{Acquisition, Incarnation, Present, Record, Update};
use idgen_lease::{Block, Realm};

use crate::remote::rule::{self, MARGINS, time};

/// The scheme of the other models, with two node ids.
const REALM: Realm = Realm::of(Scheme {
    layout: Layout::new(
        64,
        &[Field::new(Kind::Unused, 31), Field::new(Kind::Tick, 32), Field::new(Kind::Node, 1)],
    ),
    ..*rule::REALM.scheme()
});

/// The two parts of a stamp. A record without a holder has the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Stamp {
    /// The bits that stay the same across renewals.
    pub(super) holder: u8,
    /// The bits that identify the last request.
    pub(super) digest: u8,
}

/// The record of a node id. One that was never used has the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Entry {
    pub(super) stamp: Stamp,
    pub(super) mark: u8,
    pub(super) term: u16,
}

/// A node id, and what its record contained at some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Ticket {
    pub(super) node: usize,
    pub(super) record: Entry,
}

/// The time of the store's loss, which identifies its second incarnation. `None` is the first.
pub(super) type LostAt = Option<u8>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Store {
    pub(super) lost_at: LostAt,
    pub(super) records: [Entry; 2],
}

impl Stamp {
    fn real(self) -> u64 {
        u64::from(self.digest) << 32 | u64::from(self.holder)
    }
}

impl Entry {
    fn real(self) -> Record {
        let written = UnixTime::EPOCH;
        Record { stamp: self.stamp.real(), mark: self.mark.into(), term: self.term.into(), written }
    }

    fn of(record: Record) -> Self {
        let stamp = Stamp { holder: record.stamp as u8, digest: (record.stamp >> 32) as u8 };
        Self { stamp, mark: record.mark as u8, term: record.term as u16 }
    }

    /// How many microseconds the term is past the start of its tick.
    pub(super) const fn terms_in_tick(self) -> u16 {
        self.term % 1_000
    }

    /// The tick of the term plus a microsecond. The holder's windows began no later.
    pub(super) fn tick_of_term(self) -> u8 {
        let time = UnixTime::from_nanos((i128::from(self.term) + 1) * 1_000);
        REALM.tick_at(time).map_or(u8::MAX, |tick| tick as u8)
    }
}

impl Store {
    pub(super) fn begins(&self) -> u8 {
        begins(self.lost_at)
    }

    pub(super) const fn ticket(&self, node: usize) -> Ticket {
        Ticket { node, record: self.records[node] }
    }

    /// Whether one holder has both node ids.
    pub(super) fn has_leak(&self) -> bool {
        let [first, second] = self.records.map(|record| record.stamp.holder);
        first != 0 && first == second
    }

    /// Returns the store after an acquisition, unless it refuses. The client has read the
    /// incarnation `lost_at` and the record `read`.
    pub(super) fn acquire(mut self, lost_at: LostAt, read: Ticket, stamp: Stamp) -> Option<Self> {
        let block = block(read.node);
        let known = incarnation(lost_at);
        let records = [(block, read.record.real())];
        let acquisition = Acquisition::new(&REALM, &MARGINS, &known, block, stamp.real(), records);
        let records = [(block, self.records[read.node].real())];
        let written = acquisition.decide(&present(&incarnation(self.lost_at), 0), &records);
        self.records[read.node] = Entry::of(written.ok()?.pop()?.1);
        Some(self)
    }

    /// Returns the store after an update to this stamp and mark, unless it refuses.
    pub(super) fn update(
        mut self,
        lost_at: LostAt,
        read: Ticket,
        (stamp, mark): (Stamp, u8),
        now: u8,
    ) -> Option<Self> {
        let update = Update {
            incarnation: incarnation(lost_at).token,
            block: block(read.node),
            read: (read.record.stamp.real(), read.record.mark.into()),
            write: (stamp.real(), mark.into()),
            not_before: MARGINS.not_before(&REALM, mark.into()),
        };
        let record = self.records[read.node].real();
        let written = update.decide(&present(&incarnation(self.lost_at), now), Some(&record));
        self.records[read.node] = Entry::of(written.ok()?);
        Some(self)
    }

    /// Returns the store after a release that leaves this mark, unless it refuses.
    pub(super) fn release(self, ticket: Ticket, mark: u8, now: u8) -> Option<Self> {
        self.update(self.lost_at, ticket, (Stamp::default(), mark), now)
    }
}

/// The first tick of an incarnation's windows.
pub(super) fn begins(lost_at: LostAt) -> u8 {
    incarnation(lost_at).begins(&REALM, &MARGINS) as u8
}

/// The end of a window that is asked for at the tick `now`.
pub(super) fn window_end(now: u8) -> u8 {
    now + MARGINS.longest_window.as_millis() as u8
}

fn incarnation(lost_at: LostAt) -> Incarnation {
    let first_seen = lost_at.map(|tick| time(tick.into()));
    Incarnation { token: lost_at.is_some().into(), server: String::new(), first_seen }
}

fn present(incarnation: &Incarnation, now: u8) -> Present<'_> {
    Present { server: &incarnation.server, now: time(now.into()), incarnation: Some(incarnation) }
}

fn block(node: usize) -> Block {
    REALM.block(node as u64, 0).unwrap_or_else(|error| unreachable!("{error}"))
}
