//! A simulated primary server, and the lagging replicas that can replace it.

use core::time::Duration;
use std::collections::BTreeMap;

use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{
    Acquisition, Conflict, Margins, Namespace, Node, Present, Reading, Record, Rewrite, Update,
};
use idgen_testkit::SplitMix64;

use crate::Mutation;
use crate::fault::pick;

/// The greatest number of writes by which a replica can lag behind.
const MOST_LACKED: usize = 64;

/// What a server stores: one record for the namespace, and one for each block of node ids.
#[derive(Clone, Debug, Default)]
struct Data {
    namespace: Option<(Name, Namespace)>,
    notes: BTreeMap<String, String>,
    records: BTreeMap<Block, Record>,
}

/// A conditional write.
#[derive(Clone, Debug)]
pub(crate) enum Write {
    Namespace(Name, Rewrite),
    Note { key: String, old: Option<String>, new: String },
    Acquire(Acquisition),
    Update(Update),
}

/// The servers of a store.
#[derive(Debug)]
pub(crate) struct Cluster {
    data: Data,
    /// A snapshot of the data after each recent write, oldest first. A lagging replica may be in
    /// any of these states.
    past: Vec<Data>,
    /// Name of the server that answers. The name changes whenever the server may have lost writes.
    server: u64,
    /// How far the server's clock is ahead of true time.
    ahead: Duration,
    /// Requests that are still on their way, with the true time at which they arrive.
    late: Vec<(Duration, Write)>,
    /// The last value that `number` returned.
    numbers: u64,
    /// Whether clients cannot reach the server.
    pub(crate) is_down: bool,
    pub(crate) margins: Margins,
    mutation: Option<Mutation>,
}

impl Cluster {
    pub(crate) fn new(longest: Duration, mutation: Option<Mutation>) -> Self {
        let skew = longest / 8;
        Self {
            data: Data::default(),
            past: vec![Data::default()],
            server: 1,
            ahead: Duration::ZERO,
            late: Vec::new(),
            numbers: 0,
            is_down: false,
            margins: Margins { longest_window: longest, max_skew: skew, server_skew: skew },
            mutation,
        }
    }

    /// Returns a unique number, to identify the holder of a block or an `Incarnation` of the store.
    /// Real clients draw these numbers at random, but a counter is enough here.
    pub(crate) const fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// What the server's clock shows at this true time.
    fn clock(&self, now: UnixTime) -> UnixTime {
        let ahead = i128::try_from(self.ahead.as_nanos()).unwrap_or(0);
        UnixTime::from_nanos(now.as_nanos() + ahead)
    }

    /// Reads the namespace, and the records that overlap `block`, in one atomic step.
    pub(crate) fn read(&self, now: UnixTime, block: Option<Block>) -> Reading {
        let records = self.data.records.iter();
        let records =
            records.filter(|(other, _)| block.is_none_or(|block| block.overlaps(**other)));
        let node = |(block, &record): (&Block, _)| Node {
            first: block.first(),
            bits: block.bits(),
            record,
            holder: String::new(),
        };
        Reading {
            server: Some(self.server.to_string()),
            now: self.clock(now),
            namespace: self.data.namespace.clone().map(|(_, record)| record),
            nodes: records.map(node).collect(),
        }
    }

    pub(crate) fn namespaces(&self) -> Vec<Name> {
        self.data.namespace.iter().map(|&(name, _)| name).collect()
    }

    pub(crate) fn note(&self, key: &str) -> Option<String> {
        self.data.notes.get(key).cloned()
    }

    /// Records a new incarnation if the server was replaced, as the first client to notice does.
    pub(crate) fn open(&mut self, now: UnixTime) {
        let Some((name, known)) = self.data.namespace.clone() else { return };
        let (token, server) = (self.number(), self.server.to_string());
        let present = Present { server: &server, now, incarnation: Some(&known.incarnation) };
        if let Some(incarnation) = present.found(token) {
            let replaces = Some(known.incarnation.token);
            let rewrite =
                Rewrite { replaces, record: Namespace { incarnation, ..known }, is_loss: true };
            let _ = self.carry_out(now, Write::Namespace(name, rewrite));
        }
    }

    fn write(&mut self, data: Data) {
        self.data = data;
        self.past.push(self.data.clone());
        if self.past.len() > MOST_LACKED {
            self.past.remove(0);
        }
    }

    /// Carries out a write in one atomic step, and returns the server's time.
    pub(crate) fn carry_out(&mut self, now: UnixTime, write: Write) -> Result<UnixTime, Conflict> {
        let known = self.data.namespace.clone().map(|(_, record)| record.incarnation);
        let server = self.server.to_string();
        let now = self.clock(now);
        let mut present = Present { server: &server, now, incarnation: known.as_ref() };
        let mut data = self.data.clone();
        match write {
            Write::Namespace(name, rewrite) => {
                let known = data.namespace.as_ref().map(|(_, record)| record);
                let mut record = rewrite.decide(now, known).ok_or(Conflict::Incarnation)?;
                if self.mutation == Some(Mutation::NoWait) {
                    record.incarnation.first_seen = None;
                }
                data.namespace = Some((name, record));
            }
            Write::Note { key, old, new } => {
                if data.notes.insert(key, new) != old {
                    return Err(Conflict::Record);
                }
            }
            Write::Acquire(mut acquisition) => {
                let overlapping = data.records.iter().map(|(block, record)| (*block, *record));
                let overlapping: Vec<_> =
                    overlapping.filter(|(block, _)| block.overlaps(acquisition.block)).collect();
                if self.mutation == Some(Mutation::UnnamedIncarnation) {
                    acquisition.incarnation = known.as_ref().map_or(0, |known| known.token);
                }
                let mut written = acquisition.decide(&present, &overlapping)?;
                if self.mutation == Some(Mutation::OverlappingHolders) {
                    written.retain(|(block, _)| *block == acquisition.block);
                }
                data.records.extend(written);
            }
            Write::Update(mut update) => {
                let record = data.records.get(&update.block);
                match self.mutation {
                    Some(Mutation::UnnamedIncarnation) => {
                        update.incarnation = known.as_ref().map_or(0, |known| known.token);
                    }
                    Some(Mutation::UnboundedWindow) => present.now = update.not_before.max(now),
                    _ => {}
                }
                let written = update.decide(&present, record)?;
                data.records.insert(update.block, written);
            }
        }
        self.write(data);
        Ok(now)
    }

    /// Queues a write that reaches the server only at the time `until`.
    pub(crate) fn delay(&mut self, until: Duration, write: Write) {
        self.late.push((until, write));
    }

    /// Carries out the writes that have arrived by now.
    pub(crate) fn receive(&mut self, passed: Duration, now: UnixTime) {
        let (due, late) = std::mem::take(&mut self.late).into_iter().partition(|it| it.0 <= passed);
        self.late = late;
        for (_, write) in due {
            let _ = self.carry_out(now, write);
        }
    }

    /// Simulates a failover to a lagging replica. Usually up to four of the last writes are lost.
    /// In one failover out of three, many more can be lost, as if the replica had never copied from
    /// the failed server.
    pub(crate) fn promote(&mut self, random: &mut SplitMix64) {
        let most = if random.below(3) == 0 { self.past.len() } else { self.past.len().min(5) };
        let lacks = pick(random, most.max(1));
        self.data = self.past.get(self.past.len() - 1 - lacks).cloned().unwrap_or_default();
        self.restart(random);
    }

    /// The server loses all data. In half of the cases another server takes its place.
    pub(crate) fn lose(&mut self, random: &mut SplitMix64) {
        self.data = Data::default();
        if random.below(2) == 0 {
            self.restart(random);
        }
    }

    fn restart(&mut self, random: &mut SplitMix64) {
        self.server += 1;
        self.set_clock(random);
    }

    /// Steps the server's clock, within the skew that servers are allowed.
    pub(crate) fn set_clock(&mut self, random: &mut SplitMix64) {
        self.ahead = self.margins.server_skew / 8 * u32::try_from(random.below(9)).unwrap_or(0);
    }
}
