//! A simulated primary server, and the lagging replicas that can replace it.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use idgen_core::{Name, UnixTime};
use idgen_lease::fleet::{Door, Fleet, Reserve};
use idgen_lease::remote::{
    Acquisition, Margins, Namespace, Node, Present, Reading, Record, Rewrite, Update,
};
use idgen_lease::{Block, Realm};
use idgen_testkit::SplitMix64;

use crate::Mutation;
use crate::fault::pick;
use crate::time::{TrueTime, nanos};

/// The greatest number of writes by which a replica can lag behind.
const MOST_LACKED: usize = 64;

/// The key of the note that holds the fleet's record.
pub(super) const FLEET: &str = "fleet";

/// What a server stores: namespaces and notes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Data {
    spaces: BTreeMap<Name, Arc<Space>>,
    notes: Arc<BTreeMap<String, String>>,
}

/// A namespace, and a record for each of its blocks.
#[derive(Clone, Debug, Default)]
struct Space {
    namespace: Option<Arc<Namespace>>,
    /// Each record has the name of its last holder beside it.
    records: BTreeMap<Block, (Record, Arc<str>)>,
}

/// A conditional write.
#[derive(Clone, Debug)]
pub(super) enum Write {
    Rewrite(Name, Rewrite),
    Acquire(Name, Acquisition, Arc<str>),
    Update(Name, Update),
    Note { key: String, old: Option<String>, new: String },
}

/// The servers of a store.
#[derive(Debug)]
pub(crate) struct Cluster {
    data: Data,
    /// A snapshot of the data after each recent write, oldest first. A lagging replica or a backup
    /// may be in any of these states.
    past: VecDeque<Data>,
    /// Name of the server that answers. The name changes whenever the server may have lost writes,
    /// except in a [`restore`](Self::restore).
    pub(super) server: u64,
    /// Whether the server tells its name. A new server does so only after a client has prepared it.
    is_prepared: bool,
    true_time: Arc<TrueTime>,
    /// How far the server's clock is ahead of true time, in nanoseconds.
    ahead: i128,
    /// Requests that are still on their way, with the true time at which they arrive.
    late: Vec<(Duration, Write)>,
    /// The source of the clients' random numbers.
    random: SplitMix64,
    /// Whether clients cannot reach the server.
    pub(crate) is_down: bool,
    /// Whether a range, once recorded, survives every loss. The record that a fleet has left always
    /// does. Both are conditions of the guarantee.
    pub(crate) keeps_ranges: bool,
    /// Whether the server holds a record that must survive every loss.
    is_kept: bool,
    /// The namespaces whose records were read or updated since the last restore.
    pub(crate) asked: BTreeSet<Name>,
    /// Whether the server shows that it was made from a dump, or was a replica.
    pub(super) is_copy: bool,
    /// Whether the fleet has visited the server since it loaded that copy, and so has made it its store.
    pub(super) is_adopted: bool,
    pub(super) was_replica: bool,
    /// How many calls the server has got, and how many records of blocks it has sent.
    pub(crate) traffic: (u64, u64),
    /// How many writes the server has received, including those that it has refused.
    pub(crate) writes: u64,
    margins: Margins,
    mutation: Option<Mutation>,
}

impl Cluster {
    pub(crate) fn new(
        true_time: Arc<TrueTime>,
        seed: u64,
        margins: Margins,
        mutation: Option<Mutation>,
    ) -> Self {
        Self {
            data: Data::default(),
            past: [Data::default()].into(),
            server: 1,
            is_prepared: false,
            true_time,
            ahead: 0,
            late: Vec::new(),
            random: SplitMix64::new(seed),
            is_down: false,
            keeps_ranges: false,
            is_kept: false,
            asked: BTreeSet::new(),
            is_copy: false,
            is_adopted: false,
            was_replica: false,
            traffic: (0, 0),
            writes: 0,
            margins,
            mutation,
        }
    }

    /// Draws a random number from 1 to 2^63 - 1.
    pub(super) fn number(&mut self) -> u64 {
        1 + self.random.below(u64::MAX / 2)
    }

    /// What the server's clock shows.
    pub(super) fn clock(&self) -> UnixTime {
        UnixTime::from_nanos(self.true_time.unix_time().as_nanos() + self.ahead)
    }

    /// Reads the namespace, and the records that overlap `block` (all if `None`).
    pub(super) fn read(&self, name: Name, block: Option<Block>) -> Reading {
        let space = self.data.space(name);
        let records = space.records.iter();
        let records = records.filter(|(other, _)| block.is_none_or(|it| it.overlaps(**other)));
        let nodes = records.map(|(block, (record, holder))| Node {
            first: block.first(),
            bits: block.bits(),
            record: *record,
            holder: holder.to_string(),
        });
        Reading {
            server: self.is_prepared.then(|| self.server.to_string()),
            now: self.clock(),
            namespace: space.namespace().cloned(),
            nodes: nodes.collect(),
        }
    }

    pub(super) const fn prepare(&mut self) {
        self.is_prepared = true;
    }

    /// The names of the namespaces that have a record.
    pub(super) fn names(&self) -> Vec<Name> {
        self.data.spaces.keys().copied().collect()
    }

    /// The reserve that the fleet's record has open.
    pub(crate) fn open_reserve(&self) -> Option<Reserve> {
        Some(serde_json::from_str::<Fleet>(&self.note(FLEET)?).ok()?.open_reserve()?.0)
    }

    pub(super) fn note(&self, key: &str) -> Option<String> {
        self.data.notes.get(key).cloned()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.data.notes.keys().map(String::as_str)
    }

    /// Loads a dump of another server.
    pub(crate) fn load(&mut self, other: &Self) {
        (self.data, self.server, self.is_copy) = (other.data.clone(), self.number(), true);
        self.is_adopted = false;
        self.past = [self.data.clone()].into();
    }

    /// Starts from a copy of another server's files. That leaves no sign but a new identity.
    #[cfg(test)]
    pub(crate) fn load_files(&mut self, other: &Self) {
        self.load(other);
        self.is_copy = false;
    }

    pub(crate) fn backup(&self) -> Data {
        self.data.clone()
    }

    /// Restores a backup of any age. If the server `keeps_identity`, it shows no sign of that.
    pub(crate) fn load_backup(&mut self, backup: &Data, keeps_identity: bool) {
        (self.data, self.past) = (backup.clone(), [backup.clone()].into());
        self.server += u64::from(!keeps_identity);
    }

    /// Sets the clock far off, until the server is [healed](Self::heal).
    pub(crate) fn jump_clock(&mut self, by: Duration, is_ahead: bool) {
        self.ahead = if is_ahead { nanos(by) } else { -nanos(by) };
    }

    /// Loses all data, whatever it is.
    pub(crate) fn flush(&mut self) {
        (self.data, self.past, self.is_copy) = (Data::default(), [Data::default()].into(), false);
    }

    /// Restarts, or if `lost` is not 0, promotes a replica that lacks so many writes.
    pub(crate) fn replace(&mut self, lost: usize) {
        self.past.truncate(self.past.len().saturating_sub(lost).max(1));
        self.data = self.past[self.past.len() - 1].clone();
        (self.server, self.was_replica) = (self.server + 1, lost > 0);
    }

    /// Carries out a write in one atomic step. Returns `false` if the server refuses it.
    pub(super) fn carry_out(&mut self, write: Write) -> bool {
        self.writes += 1;
        let written = match write {
            Write::Rewrite(name, rewrite) => self.rewrite(name, rewrite),
            Write::Acquire(name, acquisition, holder) => self.acquire(name, acquisition, &holder),
            Write::Update(name, update) => self.update(name, update),
            Write::Note { key, old, new } => self.replace_note(key, old.as_deref(), new),
        };
        if written.is_some() {
            self.past.push_back(self.data.clone());
            if self.past.len() > MOST_LACKED {
                self.past.pop_front();
            }
        }
        written.is_some()
    }

    fn rewrite(&mut self, name: Name, rewrite: Rewrite) -> Option<()> {
        let known = self.data.space(name).namespace();
        let mut record = rewrite.decide(self.clock(), known)?;
        let is_same_server =
            known.is_some_and(|known| known.incarnation.server == record.incarnation.server);
        match self.mutation {
            Some(Mutation::NoWitness) if rewrite.is_loss && is_same_server => return Some(()),
            Some(Mutation::NoWait) => record.incarnation.first_seen = None,
            Some(Mutation::NoReserveWait) if rewrite.is_loss => {
                let longer = nanos(record.margins.wait()) - nanos(self.margins.wait());
                let earlier = |seen: UnixTime| UnixTime::from_nanos(seen.as_nanos() - longer);
                record.incarnation.first_seen = record.incarnation.first_seen.map(earlier);
            }
            // The clients' random numbers are all equal, but only their stamps are meant to be.
            Some(Mutation::OneStamp) => record.incarnation.token = self.number(),
            _ => {}
        }
        self.data.space_mut(name).namespace = Some(Arc::new(record));
        Some(())
    }

    fn acquire(
        &mut self,
        name: Name,
        mut acquisition: Acquisition,
        holder: &Arc<str>,
    ) -> Option<()> {
        let (known, server) =
            (&self.data.space(name).namespace()?.incarnation, self.server.to_string());
        let present = Present { server: &server, now: self.clock(), incarnation: Some(known) };
        let records =
            self.data.space(name).records.iter().map(|(block, (record, _))| (*block, *record));
        let overlapping: Vec<_> =
            records.filter(|(block, _)| block.overlaps(acquisition.block)).collect();
        if self.mutation == Some(Mutation::UnnamedIncarnation) {
            acquisition.incarnation = known.token;
        }
        let mut written = acquisition.decide(&present, &overlapping).ok()?;
        if self.mutation == Some(Mutation::OverlappingHolders) {
            written.retain(|(block, _)| *block == acquisition.block);
        }
        let written = written.into_iter().map(|(block, it)| (block, (it, Arc::clone(holder))));
        self.data.space_mut(name).records.extend(written);
        Some(())
    }

    fn update(&mut self, name: Name, mut update: Update) -> Option<()> {
        let (known, server) =
            (&self.data.space(name).namespace()?.incarnation, self.server.to_string());
        let present = Present { server: &server, now: self.clock(), incarnation: Some(known) };
        match self.mutation {
            Some(Mutation::UnnamedIncarnation) => update.incarnation = known.token,
            Some(Mutation::UnboundedWindow) => update.not_before = UnixTime::EPOCH,
            _ => {}
        }
        let (record, _) = self.data.space(name).records.get(&update.block)?;
        let written = update.decide(&present, Some(record)).ok()?;
        self.data.space_mut(name).records.get_mut(&update.block)?.0 = written;
        Some(())
    }

    fn replace_note(&mut self, key: String, old: Option<&str>, new: String) -> Option<()> {
        (self.data.notes.get(&key).map(String::as_str) == old).then_some(())?;
        let fleet = serde_json::from_str::<Fleet>(&new).ok().filter(|_| key == FLEET);
        let has_left = |fleet: &Fleet| matches!(fleet.door, Door::Sealed { arrival: Some(_), .. });
        if fleet.is_some_and(|fleet| self.keeps_ranges || has_left(&fleet)) {
            self.past.clear();
            self.is_kept = true;
        }
        Arc::make_mut(&mut self.data.notes).insert(key, new);
        Some(())
    }

    /// Queues a write that reaches the server only after this time.
    pub(super) fn delay(&mut self, by: Duration, write: Write) {
        self.late.push((self.true_time.now() + by, write));
    }

    /// Begins a call: carries out the delayed writes that have arrived by now.
    pub(super) fn receive(&mut self) {
        self.traffic.0 += 1;
        let now = self.true_time.now();
        let (due, late) = std::mem::take(&mut self.late).into_iter().partition(|it| it.0 <= now);
        self.late = late;
        for (_, write) in due {
            self.carry_out(write);
        }
    }

    /// Simulates a failover to a lagging replica. Usually up to four of the last writes are lost.
    /// In one failover out of three, many more can be lost, as if the replica had never copied from
    /// the failed server.
    pub(crate) fn promote(&mut self, random: &mut SplitMix64) {
        let most = if random.below(3) == 0 { self.past.len() } else { self.past.len().min(5) };
        self.data = self.past[self.past.len() - 1 - pick(random, most)].clone();
        self.restart(random);
    }

    /// The server loses all data. In half of the cases another server takes its place.
    pub(crate) fn lose(&mut self, random: &mut SplitMix64) {
        if self.is_kept {
            return;
        }
        self.data = Data::default();
        if random.below(2) == 0 {
            self.restart(random);
        }
    }

    /// Restores a backup, and keeps the server's name, so that only a witness can tell.
    ///
    /// The witness holds `block`, and its window ends at `end`. Returns `false`, and restores
    /// nothing, unless the witness can reach the server and will find that window missing.
    pub(crate) fn restore(
        &mut self,
        random: &mut SplitMix64,
        realm: &Realm,
        (block, end): (Block, u64),
    ) -> bool {
        let backup = &self.past[pick(random, self.past.len())];
        let mark = |data: &Data| {
            data.space(realm.namespace()).records.get(&block).map_or(0, |(record, _)| record.mark)
        };
        let begins = backup
            .space(realm.namespace())
            .namespace()
            .map_or(0, |it| it.incarnation.begins(realm, &it.margins));
        let is_witnessed = mark(&self.data) == end && mark(backup).max(begins) < end;
        if !is_witnessed || self.is_down || self.is_clock_far_off() {
            return false;
        }
        self.data = backup.clone();
        // A delayed request could get a window before the witness calls.
        self.late.clear();
        self.asked.clear();
        true
    }

    /// Another server takes over, with the data as it is.
    pub(crate) fn restart(&mut self, random: &mut SplitMix64) {
        (self.server, self.is_prepared) = (self.server + 1, false);
        self.set_clock(random);
    }

    /// Steps the server's clock, to within the skew that servers are allowed.
    pub(crate) fn set_clock(&mut self, random: &mut SplitMix64) {
        self.ahead = nanos(self.margins.server_skew) / 8 * i128::from(random.below(9));
    }

    /// The server crashes, loses its last writes, and returns with a clock far ahead or behind.
    pub(crate) fn crash_clock(&mut self, random: &mut SplitMix64) {
        self.promote(random);
        let error = nanos(self.margins.longest_window * 8 + Duration::from_secs(60));
        self.ahead = if random.below(2) == 0 { error } else { -error };
    }

    fn is_clock_far_off(&self) -> bool {
        !(0..=nanos(self.margins.server_skew)).contains(&self.ahead)
    }

    /// Makes the server reachable, and sets its clock right if that is far off.
    pub(crate) fn heal(&mut self) {
        self.is_down = false;
        if self.is_clock_far_off() {
            self.ahead = 0;
        }
    }
}

impl Data {
    fn space(&self, name: Name) -> &Space {
        static EMPTY: Space = Space { namespace: None, records: BTreeMap::new() };
        self.spaces.get(&name).map_or(&EMPTY, |space| space)
    }

    fn space_mut(&mut self, name: Name) -> &mut Space {
        Arc::make_mut(self.spaces.entry(name).or_default())
    }
}

impl Space {
    fn namespace(&self) -> Option<&Namespace> {
        self.namespace.as_deref()
    }
}
