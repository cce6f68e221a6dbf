//! Opens and ends a server's [reserve](crate::fleet::Reserve).
//!
//! The reserve is a part of the node ids with windows that outlast an outage. The others are the
//! *usual* node ids. A *loss* means that the server may have forgotten writes, as after a failover
//! or a restore.
//!
//! To *fence* the holders of node ids is to fail their next renewal, so that they read the fleet's
//! record before they get another window.

use core::time::Duration;

use idgen_address::{Nodes, Reserve};
use idgen_core::{Name, UnixTime};

use super::fleet::{check_voted_ranges, record_range};
use crate::rules::fleet_record::{FENCED, Fleet};
use crate::rules::margins::{after, before};
use crate::rules::records::{
    Records, check_open, contention_error, error_with_remedy, update_fleet,
};
use crate::rules::reserve::{Recorded, Stage};
use crate::stores::remote::{Client, Incarnation, Namespace, Rewrite, TRIES};
use crate::{Block, Realm, Remedy, StoreError};

/// The server's time and this machine's. Either may be wrong, so a wait begins by the later clock
/// and ends by the earlier one.
struct Clocks {
    earlier: UnixTime,
    later: UnixTime,
}

impl Client {
    /// Creates the reserve of a namespace that was just declared to be unused, if the fleet has one.
    pub(super) fn create_unused_reserve(
        &self,
        realm: &Realm,
        last_loss: Option<UnixTime>,
    ) -> Result<(), StoreError> {
        let reserve = self.memory().fleet.reserve();
        let usual = self.read(realm, Some(Block::FIRST))?.reading.namespace;
        let (Some(reserve), Some(usual)) = (reserve, usual) else { return Ok(()) };
        self.create_reserve(reserve.namespace(realm.namespace()), reserve, &usual, last_loss)
    }

    /// Sets aside a reserve on a server that is in use, and returns the time from which processes
    /// can use it. After a failure, call it again.
    ///
    /// A holder of one of its node ids takes another, or stops if it asked for that one. Programs
    /// that know no reserve stop.
    ///
    /// # Errors
    /// If the server cannot be reached, belongs to another fleet, takes part in a move, or has
    /// another reserve. Also if a vote has given a namespace only node ids of this reserve.
    pub fn open_reserve(&self, reserve: Reserve) -> Result<UnixTime, StoreError> {
        let fleet = check_open(self)?;
        if fleet.reserve().is_none() {
            check_voted_ranges(self, fleet.nodes.or(self.terms.nodes), Some(reserve))?;
        }
        let mut usable_from = self.set_aside(reserve)?;

        // After a loss or a move, the reserve also waits for the windows of a forgotten one.
        for usual in self.likely_namespaces()? {
            if !Reserve::is_namespace(usual)
                && let Some(contents) = self.contents(reserve.namespace(usual))?
                && let Some(end) = contents.end_of_wait()
            {
                usable_from = usable_from.max(end);
            }
        }
        Ok(usable_from)
    }

    /// Gives the server the range and the reserve that its address names, after a loss. Ids could
    /// repeat without them, so they come back even if a namespace then has no node id.
    ///
    /// # Errors
    /// If the server cannot be reached, belongs to another fleet, or takes part in a move.
    #[doc(hidden)]
    pub fn restore_terms(&self) -> Result<(), StoreError> {
        let fleet = self.fleet()?;

        // `record_range` refuses if the address has a reserve that the store lacks. That is the
        // very state to be repaired, so use a client whose address has none.
        let mut client = self.clone();
        let reserve = client.terms.reserve.take();
        if let Some(nodes) = self.terms.nodes
            && fleet.nodes != Some(nodes)
        {
            record_range(&client, nodes)?;
        }

        let has_recorded_reserve =
            fleet.open_reserve().is_some() || fleet.end_of_reserve().is_some();
        if !has_recorded_reserve && let Some(reserve) = reserve {
            client.set_aside(reserve)?;
        }
        Ok(())
    }

    /// Takes the reserve's node ids out of usual use, creates its namespaces, and records it as
    /// open.
    fn set_aside(&self, reserve: Reserve) -> Result<UnixTime, StoreError> {
        let fleet = check_open(self)?;
        if fleet.reserve().is_some_and(|other| other != reserve) {
            return Err(error_with_remedy(
                self,
                "has another reserve; end it first with",
                Remedy::Reserve(None),
            ));
        }
        if let Some((_, from)) = fleet.open_reserve() {
            // An earlier call has opened the reserve, but may have failed before its last step.
            self.fence_all(&fleet)?;
            return Ok(from);
        }

        // In the stage `Changing`, the reserve's node ids get no windows of either kind.
        let fleet = self
            .write_reserve_and_fence(&fleet, Some(Recorded { reserve, stage: Stage::Changing }))?;

        let namespaces = self.namespaces.read_all(None)?;
        // A loss may have hidden an earlier reserve, whose windows are still in use.
        let last_loss = namespaces.iter().filter_map(|(_, read)| read.reading.last_loss()).max();
        let mut wait = self.terms.margins.wait();
        for (name, read) in namespaces.iter().filter(|(name, _)| !Reserve::is_namespace(*name)) {
            let Some(usual) = &read.reading.namespace else { continue };
            wait = wait.max(usual.margins.wait());
            self.create_reserve(reserve.namespace(*name), reserve, usual, last_loss)?;
        }

        // Usual windows that were granted before the fence may still cover the reserve's node ids.
        // The reserve begins after the longest of them.
        let from = seconds_after(self.clocks()?.later, wait);
        self.write_reserve(&fleet, Some(Recorded { reserve, stage: Stage::Open(from) }))?;

        // The holders read the record again, and find the reserve open.
        self.fence_all(&fleet)?;
        Ok(UnixTime::from_seconds(from.cast_signed()))
    }

    /// Ends the reserve. Processes that are cut off can still use it, so its node ids stay aside
    /// until the returned time, and every address must name it until then. A call after that time
    /// makes the node ids usual ones, and returns `None`.
    ///
    /// # Errors
    /// If the server cannot be reached, belongs to another fleet, takes part in a move, or has lost
    /// the fleet's record.
    pub fn end_reserve(&self) -> Result<Option<UnixTime>, StoreError> {
        let fleet = check_open(self)?;

        // If the address has terms that the store lacks, the store may have been emptied. Its
        // missing reserve then does not mean that no process uses one.
        let lacks_id = fleet.id.is_none() && self.terms.fleet.is_some();
        if fleet.nodes.is_none() && (self.terms.reserve.is_some() || lacks_id) {
            let why = "may have lost the record of a reserve that is still in use; first run";
            return Err(error_with_remedy(self, why, Remedy::Recover));
        }

        match fleet.reserve {
            // An earlier call may have removed the reserve, and failed before its last step.
            None => {
                self.fence_all(&fleet)?;
                Ok(None)
            }
            Some(Recorded { stage: Stage::Ended(ends_at), .. }) => {
                let ends_at = UnixTime::from_seconds(ends_at.cast_signed());
                if self.clocks()?.earlier < ends_at {
                    return Ok(Some(ends_at));
                }

                // A holder whose clock is behind must not get ticks that the reserve has issued.
                for namespace in self.namespaces()? {
                    self.skip_past(namespace)?;
                }
                self.write_reserve_and_fence(&fleet, None)?;
                Ok(None)
            }
            Some(Recorded { reserve, .. }) => self.stop_granting(&fleet, reserve).map(Some),
        }
    }

    /// Makes the reserve grant no more windows. Records and returns the time at which all that it
    /// has granted are over.
    fn stop_granting(&self, expected: &Fleet, reserve: Reserve) -> Result<UnixTime, StoreError> {
        // Read the clock only after the fence. Until then, a holder can still extend its window.
        let fleet = self.write_reserve_and_fence(
            expected,
            Some(Recorded { reserve, stage: Stage::Changing }),
        )?;

        // Namespaces may allow different clock skews, so take the longest wait of all.
        let outage = reserve.outage();
        let mut wait = self.terms.margins.with_window(outage).wait();
        for (_, timed) in self.namespaces.read_all(None)? {
            if let Some(namespace) = timed.reading.namespace {
                wait = wait.max(namespace.margins.with_window(outage).wait());
            }
        }

        let ends_at = seconds_after(self.clocks()?.later, wait);
        self.write_reserve(&fleet, Some(Recorded { reserve, stage: Stage::Ended(ends_at) }))?;
        Ok(UnixTime::from_seconds(ends_at.cast_signed()))
    }

    /// Records a reserve, and makes every holder read it before its next window.
    fn write_reserve_and_fence(
        &self,
        expected: &Fleet,
        reserve: Option<Recorded>,
    ) -> Result<Fleet, StoreError> {
        let fleet = self.write_reserve(expected, reserve)?;
        self.fence_all(&fleet)?;
        Ok(fleet)
    }

    /// Records a reserve, unless the record has changed since it was read.
    fn write_reserve(
        &self,
        expected: &Fleet,
        reserve: Option<Recorded>,
    ) -> Result<Fleet, StoreError> {
        update_fleet(self, |fleet| {
            if fleet != expected {
                return Err(contention_error(self));
            }

            // A reserve is a share of the range, so the record needs a range too.
            let nodes = fleet.nodes.or(self.terms.nodes).or(Some(Nodes::All));
            let set_at = fleet.next_set_at(self.wall());
            Ok(Fleet { nodes, reserve, set_at, ..fleet.clone() })
        })
    }

    /// Makes every holder read the fleet's record before its next window.
    pub(super) fn fence_all(&self, fleet: &Fleet) -> Result<(), StoreError> {
        self.namespaces()?.into_iter().try_for_each(|namespace| self.fence(namespace, fleet))
    }

    /// Creates the namespace of a reserve, unless it exists. It waits only for an earlier loss.
    fn create_reserve(
        &self,
        name: Name,
        reserve: Reserve,
        usual: &Namespace,
        last_loss: Option<UnixTime>,
    ) -> Result<(), StoreError> {
        let margins = usual.margins.with_window(reserve.outage());
        for _ in 0..TRIES {
            let reading = self.namespaces.read(name, Some(Block::FIRST))?.reading;
            if reading.namespace.is_some() {
                return Ok(());
            }

            // A server without an identity has just had a loss. The first process that needs the
            // namespace then creates it, with the full wait.
            let Some(server) = reading.server else { return Ok(()) };

            // Windows begin one wait after `first_seen`. Backdating it by that wait makes them
            // begin now: without a delay, and without past ticks for a holder whose clock is
            // behind.
            let first_seen = last_loss.max(Some(before(reading.now, margins.wait())));
            let incarnation = Incarnation { token: self.server().random()?, server, first_seen };
            let realm = usual.realm.clone();
            let record = Namespace { format: FENCED, realm, margins, incarnation };
            if self.server().rewrite(name, Rewrite { replaces: None, record, is_loss: false })? {
                return Ok(());
            }
        }
        Err(self.namespaces.contention_error())
    }

    fn clocks(&self) -> Result<Clocks, StoreError> {
        // Any namespace will do, and it need not exist.
        let server = self.server().read(Name::new("any"), Some(Block::FIRST))?.now;
        Ok(Clocks { earlier: server.min(self.wall()), later: server.max(self.wall()) })
    }
}

/// The first whole second after `time + wait`.
fn seconds_after(time: UnixTime, wait: Duration) -> u64 {
    u64::try_from(after(time, wait).as_millis() / 1_000).unwrap_or(0) + 1
}
