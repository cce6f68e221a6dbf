//! The client for all store servers. Before it leases node ids, it *opens* the namespace: it reads
//! the namespace's record, checks it against the fleet's record, and repairs any data loss.
//!
//! A *loss* means that the server may have forgotten writes, as after a failover or a restore. The
//! client then records a new *incarnation* of the namespace, whose windows begin after all
//! forgotten ones. A *seal* marks a store whose fleet has moved away.
//!
//! A namespace's *margins* are its limits on windows and clock skew. The *reserve* is a part of the
//! node ids with long windows for outages, and the others are the *usual* ones. To *fence* a namespace
//! is to give it a new *token*, which makes every holder read the records again.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_address::{FleetId, Nodes, Reserve, with_options};
use idgen_core::clock::Clock;
use idgen_core::{Name, UnixTime};

use super::namespaces::{NamespaceSettings, Namespaces, TRIES, TimedReading};
use super::server::{Namespace, Reading, Server};
use super::steady_time::SteadyTime;
use super::{Incarnation, Margins, Node, after};
use crate::process::lock;
use crate::rules::configuration::{Configuration, Known};
use crate::rules::fleet_record::{Door, Fleet, PLAIN};
use crate::rules::granted::GrantedNodes;
use crate::rules::records::{
    Records, check_id, check_terms, confirmed_fleet, identity_error, is_address_for_other_place,
    update_fleet,
};
use crate::rules::stored_scheme::is_same_space;
use crate::rules::terms::{FleetTerms, Term};
use crate::stores::notes::{self, check_format_has_reason};
use crate::{Block, PerProcess, Realm, Remedy, StoreError};

/// The settings of a [`Client`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Terms {
    /// The margins of the namespaces that the client creates.
    pub margins: Margins,
    /// How long a silent holder keeps its node id: 60 s by default.
    pub time_to_live: Duration,
    /// Whether the client takes a requested node id even if it is held, unless that holder has taken
    /// it from this process.
    pub takes_over: bool,
    /// Whether the operator declares that the server keeps every acknowledged write.
    pub is_durable: bool,
    /// Whether an idle lease may stop renewing its window: see [`Idle`](crate::Idle).
    pub may_rest: bool,
    /// The fleet that the server must belong to.
    pub fleet: Option<FleetId>,
    /// The range that the server must have when the process starts. An unused server records it.
    pub nodes: Option<Nodes>,
    /// The reserve that the server must have when the process starts. An unused server records it.
    pub reserve: Option<Reserve>,
    /// Whether a namespace is refused if its window is longer than that of `margins`.
    pub requires_window: bool,
    /// See [`FleetTerms::place`].
    pub place: Option<u32>,
    /// Whether the client also uses a server that may be a copy of the store, as a repair must.
    pub accepts_doubtful_server: bool,
}

impl Terms {
    /// The address of `server` with the fleet's terms `named`, all options of the connection, and no
    /// password. Every address in an advised command comes from here.
    #[doc(hidden)]
    pub fn address(&self, server: &dyn Server, named: FleetTerms) -> String {
        let password_file = server.password_file().map(|file| format!("password-file={file}"));
        let options = [
            self.is_durable.then_some("durable=true"),
            self.takes_over.then_some("take-over=true"),
            password_file.as_deref(),
        ];
        with_options(&named.address(server.place()), options.into_iter().flatten())
    }

    /// How often the lease checks whether a heartbeat is due: each second, by default.
    pub(crate) fn keep_period(&self) -> Duration {
        self.time_to_live / 60
    }
}

impl Default for Terms {
    fn default() -> Self {
        Self {
            margins: Margins::default(),
            time_to_live: Duration::from_secs(60),
            takes_over: false,
            is_durable: false,
            may_rest: true,
            fleet: None,
            nodes: None,
            reserve: None,
            requires_window: false,
            place: None,
            accepts_doubtful_server: false,
        }
    }
}

/// A [`Store`](crate::Store) on a [`Server`]. Its clones share what they have seen of the server.
#[derive(Clone, Debug)]
pub struct Client {
    /// The settings.
    pub terms: Terms,
    pub(crate) namespaces: Namespaces,
    /// Set in a client that leases the node ids of a reserve instead of the usual ones.
    leased_reserve: Option<LeasedReserve>,
    pub(crate) shared: Arc<Shared>,
}

#[derive(Clone, Copy, Debug)]
struct LeasedReserve {
    reserve: Reserve,
    /// The namespace that the reserve belongs to.
    usual_namespace: Name,
}

/// What the clones of a [`Client`] have in common.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    /// The voted changes of configuration that this process has read.
    pub(crate) known: Known,
    /// A forked child starts without a memory, as a new process does.
    memory: PerProcess<Mutex<Memory>>,
    /// The smallest `longest_window` of the namespaces opened so far, in nanoseconds, or 0 before
    /// the first is opened. That margin limits how far ahead a holder may reserve ticks.
    pub(super) window_limit_nanos: AtomicU64,
    /// Whether the process [lends](super::Lending) node ids. It guards no other memory.
    pub(super) is_lender: AtomicBool,
    /// Whether the server has passed [`Client::admit_place`]. Forked children inherit that. It guards
    /// no other memory.
    pub(super) is_place_admitted: AtomicBool,
}

/// What a running process knows that the server may forget.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    /// The fleet's record as it was last accepted, or the seal that ended the process's use of it.
    pub(crate) fleet: Fleet,
    /// Whether the recorded range and reserve have matched the [`Terms`]. A running process follows
    /// later changes.
    is_range_checked: bool,
    /// Whether the process has been allowed to take a node id.
    pub(crate) has_started: bool,
    /// The namespaces in which a later holder has taken this process's node id. Taking it back would
    /// let the two processes starve each other.
    pub(crate) evicted_from: Vec<Name>,
    /// The server's time without its jumps, once an answer has shown it.
    pub(crate) time: Option<SteadyTime>,
    /// The namespaces for which this process has already run `extend_wait_for_lost_vote`.
    pub(crate) opened: Vec<Name>,
    /// The server identity that this process last recorded as the fleet's own; see `visits.rs`.
    pub(crate) visited: Option<String>,
    /// How many races for a block of the reserve the process has lost since it last took one.
    pub(crate) lost_reserve_races: u32,
}

/// A namespace that is ready for writes, with the requested records of its blocks.
#[derive(Clone, Debug)]
pub(crate) struct OpenNamespace {
    pub(crate) margins: Margins,
    pub(crate) incarnation: Incarnation,
    /// The server's time.
    pub(crate) now: UnixTime,
    /// The records that overlap `block`, or all if that is `None`.
    pub(crate) nodes: Vec<Node>,
    pub(crate) block: Option<Block>,
    pub(crate) granted: GrantedNodes,
}

impl OpenNamespace {
    pub(crate) fn node(&self, block: Block) -> Option<&Node> {
        self.nodes.iter().find(|node| node.block() == block)
    }
}

impl Client {
    /// Creates a client. Sends nothing yet.
    pub fn new(server: Arc<dyn Server>, terms: Terms) -> Self {
        Self { terms, namespaces: Namespaces(server), leased_reserve: None, shared: Arc::default() }
    }

    /// The same client on another connection to its server.
    #[must_use]
    pub fn with_connection(&self, server: Arc<dyn Server>) -> Self {
        Self { namespaces: Namespaces(server), ..self.clone() }
    }

    /// The same client as a new process would have it, which has seen nothing of the server yet.
    #[doc(hidden)]
    #[must_use]
    pub fn without_memory(&self) -> Self {
        Self::new(Arc::clone(&self.namespaces.0), self.terms)
    }

    /// The clock of this process.
    #[doc(hidden)]
    #[must_use]
    pub fn process_clock(&self) -> &dyn Clock {
        self.server().clock()
    }

    pub(crate) fn server(&self) -> &dyn Server {
        &*self.namespaces.0
    }

    pub(super) const fn is_for_reserve(&self) -> bool {
        self.leased_reserve.is_some()
    }

    /// Checks that this process may use the server, and returns the fleet's record.
    ///
    /// If the server has lost an identity or a range that this process has seen there, this call
    /// records the loss, and restores the record.
    ///
    /// # Errors
    /// If the server cannot be reached, does not belong to [`Terms::fleet`], or takes part in a
    /// move. A process that has seen a seal fails from then on, even if the server forgets the seal.
    pub fn admit(&self) -> Result<Fleet, StoreError> {
        let remembered = self.memory().fleet.clone();
        self.admit_expecting(&remembered)
    }

    /// Like `admit`. `remembered` is the record that the server should have, or an earlier one.
    pub(crate) fn admit_expecting(&self, remembered: &Fleet) -> Result<Fleet, StoreError> {
        let place = self.server().place();

        // A seal that this process has seen before counts, whatever the server says now.
        remembered.check_not_moving(place)?;

        // If merging in what this process remembers changes the server's record, the server has
        // lost some of it. Write it back, unless the server is in a move or is another fleet's.
        let mut fleet = self.fleet()?;
        let merged = fleet.merged_with(remembered);
        let has_lost_terms = merged != fleet;
        if has_lost_terms && fleet.door == Door::Open {
            check_id(self, &merged)?;
            fleet = self.restore_fleet_record(remembered)?;
        }
        check_id(self, &fleet)?;

        // Remember a seal before failing, in case the server forgets it.
        if matches!(fleet.door, Door::Sealed { .. }) {
            self.memory().fleet = fleet.clone();
        }
        fleet.check_not_moving(place)?;

        // A process that does not know the fleet's identity yet may have come to the wrong server.
        if remembered.id.is_none() {
            check_terms(self, (&fleet).into(), &[Term::Id])?;
            self.check_not_a_copy()?;
        }

        let mut memory = self.memory();
        // Another thread may have seen a seal meanwhile.
        memory.fleet.check_not_moving(place)?;
        memory.fleet = fleet.merged_with(&memory.fleet);
        Ok(fleet)
    }

    /// Fails on a copy of the store for which the address was printed.
    pub(crate) fn check_not_a_copy(&self) -> Result<(), StoreError> {
        if !is_address_for_other_place(self) || !self.server().is_copy()? {
            return Ok(());
        }
        Err(identity_error(self, "is a copy of the store that this address was printed for"))
    }

    /// Records a loss everywhere, and then writes back the parts of `remembered` that the server
    /// lacks.
    fn restore_fleet_record(&self, remembered: &Fleet) -> Result<Fleet, StoreError> {
        let read = self.namespaces.read_all(None)?;

        // Many processes notice the same loss. If another has restored the record by now, the
        // namespaces that were just read may be newer than the loss, and need no second wait.
        // The caller may also have read an outdated record from a replica.
        let fleet = confirmed_fleet(self)?;
        if fleet.merged_with(remembered) == fleet {
            return Ok(fleet);
        }

        // An operator may have rebuilt the record from the store's address. It then has the right
        // terms, but no time of their last change (`set_at`). That recovery has recorded the loss.
        // Recording it again would stop the sequences that the operator has repaired since.
        let is_restored_from_address =
            fleet.set_at == 0 && FleetTerms::from(&fleet) == FleetTerms::from(remembered);
        if !is_restored_from_address {
            self.namespaces.record_loss_in(&read)?;
        }

        // While the record was missing, usual windows may have covered the node ids of the reserve.
        let usual_windows_end =
            read.iter().filter_map(|(_, timed)| end_of_unrestricted_windows(&timed.reading)).max();
        let fleet = update_fleet(self, |fleet| {
            Ok(fleet.merged_with(remembered).with_reserve_after(usual_windows_end))
        })?;

        // While the record was missing, processes may have taken node ids outside its range. Make
        // them read it.
        if fleet.restricts() {
            for name in self.likely_namespaces()? {
                self.fence(name, &fleet)?;
            }
        }
        Ok(fleet)
    }

    /// Like `admit`, and at the start of a process also checks the range and the reserve that its
    /// address names. `reading` is of the namespace that the process is about to use.
    pub(crate) fn admit_with_range(&self, reading: &Reading) -> Result<Fleet, StoreError> {
        let mut fleet = self.admit()?;
        let Terms { nodes, reserve, .. } = self.terms;
        let address_has_no_range = nodes.is_none() && reserve.is_none();
        if address_has_no_range || self.memory().is_range_checked {
            return Ok(fleet);
        }

        // An unused server takes its range and its reserve from the address.
        if fleet.nodes.is_none() {
            let is_unused = reading.namespace.is_none() && self.likely_namespaces()?.is_empty();
            if is_unused {
                update_fleet(self, |fleet| Ok(fleet.or_from_address(nodes, reserve)))?;
            }
            fleet = self.admit()?;
        }

        // These are two calls, so that the reserve is reported first if both differ.
        check_terms(self, (&fleet).into(), &[Term::Reserve])?;
        check_terms(self, (&fleet).into(), &[Term::Nodes])?;
        self.memory().is_range_checked = true;
        Ok(fleet)
    }

    /// The node ids that this client may take: the usual ones, or those of its reserve.
    pub(crate) fn grantable_nodes(
        &self,
        realm: &Realm,
        fleet: &Fleet,
    ) -> Result<GrantedNodes, StoreError> {
        let place = self.server().place();
        let all = GrantedNodes::of_store(fleet.nodes, &realm.scheme().layout, self)?;
        let (usual, reserved) = all.split(realm, fleet.reserve());
        let voted = self.voted_configuration(realm);
        let Some(leased) = self.leased_reserve else { return usual.within(voted.as_ref()) };

        let is_open = fleet.open_reserve().is_some_and(|(open, _)| open == leased.reserve);
        match reserved {
            Some(reserved) if is_open => reserved.within(voted.as_ref()),
            _ => Err(StoreError::fleet(place, "has ended its reserve")),
        }
    }

    /// The namespace of `realm`, or the usual one if this client leases a reserve.
    pub(crate) fn usual_namespace(&self, realm: &Realm) -> Name {
        match self.leased_reserve {
            Some(leased) => leased.usual_namespace,
            None => realm.namespace(),
        }
    }

    /// The configuration that a vote has given this realm. `None` if no vote has created the realm.
    pub(super) fn voted_configuration(&self, realm: &Realm) -> Option<Configuration> {
        self.shared
            .known
            .change_beginning(self.usual_namespace(realm))
            .map(|change| change.configuration)
    }

    /// The margins with which this client creates a namespace.
    fn new_margins(&self, realm: &Realm) -> Margins {
        match self.voted_configuration(realm) {
            Some(voted) if !self.is_for_reserve() => self.terms.margins.with_window(voted.window),
            _ => self.terms.margins,
        }
    }

    /// Reads a namespace's record, and the records that overlap `block` (all if `None`). First
    /// begins a new incarnation if there is no record, or if the server may have lost writes.
    pub(crate) fn open(
        &self,
        realm: &Realm,
        block: Option<Block>,
    ) -> Result<OpenNamespace, StoreError> {
        let name = realm.namespace();
        let mut suspect_token = None;

        // Each round either returns, or repairs one thing and reads again.
        for _ in 0..TRIES {
            let read = self.read(realm, block)?;
            let fleet = self.admit_with_range(&read.reading)?;
            if realm.scheme().timebase.is_some() {
                // Write back a vote that the server has forgotten.
                notes::sync_change(self, self.usual_namespace(realm))?;
            }
            let granted = self.grantable_nodes(realm, &fleet)?;

            // A namespace has the fenced format only during a move, or for a range or a vote. If
            // the fleet's record shows none of them, the server has lost that record. But a move
            // may also have ended between the two reads above. That changes the token, so fail only
            // if the next round finds the same token.
            if let Some(record) = &read.reading.namespace
                && let Err(lost) = check_format_has_reason(self, &fleet, name, record.format)
            {
                let token = Some(record.incarnation.token);
                if suspect_token == token {
                    return Err(lost);
                }
                suspect_token = token;
                continue;
            }

            self.admit_place()?;
            if let Some(identity) = &read.reading.server {
                self.visit(identity);
            }

            // There is no current record if the namespace is new, or the server has had a loss.
            let Some(record) = read.reading.current() else {
                self.begin_incarnation(realm, &read, &fleet)?;
                continue;
            };

            let must_exclude_old_releases = record.format == PLAIN && fleet.restricts();
            if must_exclude_old_releases {
                self.namespaces.replace_token(name, record, fleet.format())?;
                continue;
            }
            let has_changed = self.extend_wait_for_lost_vote(name, record, read.reading.now)?;
            if has_changed {
                continue;
            }

            self.observe_time(read.reading.now);
            self.check_counter_can_continue(realm, record)?;
            self.adopt_window(realm, record.margins.longest_window)?;
            return Ok(OpenNamespace {
                margins: record.margins,
                incarnation: record.incarnation.clone(),
                now: read.reading.now,
                nodes: read.reading.nodes,
                block,
                granted,
            });
        }
        Err(self.namespaces.contention_error())
    }

    /// Records a loss in a namespace, and creates it if necessary. Another client may be faster, so
    /// the caller must read the record again.
    fn begin_incarnation(
        &self,
        realm: &Realm,
        read: &TimedReading,
        fleet: &Fleet,
    ) -> Result<(), StoreError> {
        let description = realm.describe();
        let mut settings = match &read.reading.namespace {
            Some(record) => NamespaceSettings::from_record(record),
            None => NamespaceSettings {
                format: PLAIN,
                realm: &description,
                margins: self.new_margins(realm),
            },
        };
        settings.format = settings.format.max(fleet.format());

        self.namespaces.record_loss(realm.namespace(), read, settings, UnixTime::EPOCH)?;
        Ok(())
    }

    /// Reads records without writing. Fails if the namespace belongs to another scheme.
    pub(crate) fn read(
        &self,
        realm: &Realm,
        block: Option<Block>,
    ) -> Result<TimedReading, StoreError> {
        let read = self.namespaces.read(realm.namespace(), block)?;
        if let Some(record) = &read.reading.namespace {
            self.check_realm(realm.namespace(), &realm.describe(), record)?;
        }
        Ok(read)
    }

    pub(crate) fn check_realm(
        &self,
        namespace: Name,
        ours: &str,
        record: &Namespace,
    ) -> Result<(), StoreError> {
        if is_same_space(&record.realm, ours) {
            return Ok(());
        }

        let theirs = record.realm.clone();
        let path = self.server().place().into();
        Err(StoreError::Foreign { namespace, theirs, ours: ours.into(), path })
    }

    /// Fails after a loss if the ids are a plain counter that cannot skip the forgotten values.
    fn check_counter_can_continue(
        &self,
        realm: &Realm,
        record: &Namespace,
    ) -> Result<(), StoreError> {
        let had_loss = record.incarnation.first_seen.is_some();
        let is_counter = realm.scheme().timebase.is_none();

        // After a loss, a counter jumps to the microseconds since 1970. `begins` returns 0 if the
        // layout is too small for that.
        if had_loss && is_counter && record.incarnation.begins(realm, &record.margins) == 0 {
            let why = "the server may have lost writes, and these ids have no timestamp and too \
                few tick bits to skip the lost range; ids repeat if the counter starts over, so \
                only if the namespace has issued none, use a state folder, or run `idgen store \
                init` before a namespace's first use";
            return Err(self.namespaces.server_error("read node ids", why));
        }
        Ok(())
    }

    /// Checks a namespace's longest window against the address, and notes it for this client's leases.
    fn adopt_window(&self, realm: &Realm, window: Duration) -> Result<(), StoreError> {
        // Around a voted change, an address may name the old window or the new one.
        let is_voted = self.voted_configuration(realm).is_some();
        let is_ending = self
            .shared
            .known
            .change_ending(realm.namespace())
            .is_some_and(|change| change.is_binding());
        if self.terms.requires_window && !is_voted && !is_ending {
            let recorded = FleetTerms { window: Some(window), ..self.named_terms() };
            check_terms(self, recorded, &[Term::Window])?;
        }

        // A reserve and a voted configuration each bring their own window.
        if self.is_for_reserve() || is_voted {
            return Ok(());
        }

        // If namespaces have different limits, the shortest is safe for all of them.
        // The update cannot fail, because the closure always returns a value.
        let nanos = u64::try_from(window.as_nanos()).unwrap_or(u64::MAX);
        let shortest = |limit| Some(if limit == 0 { nanos } else { nanos.min(limit) });
        _ = self.shared.window_limit_nanos.try_update(
            Ordering::Relaxed,
            Ordering::Relaxed,
            shortest,
        );
        Ok(())
    }

    /// Notes the server's time in an answer that has just arrived.
    pub(super) fn observe_time(&self, now: UnixTime) {
        let clock = self.server().clock();
        self.memory().time.get_or_insert_with(|| SteadyTime::new(now, clock)).observe(now, clock);
    }

    /// A client that leases the node ids of this reserve.
    pub(crate) fn for_reserve(&self, reserve: Reserve, usual: Name) -> Self {
        let mut client = self.clone();
        client.leased_reserve = Some(LeasedReserve { reserve, usual_namespace: usual });
        client.terms.takes_over = false;
        client.terms.requires_window = false;
        client.terms.margins = self.terms.margins.with_window(reserve.outage());
        client
    }

    /// Notes that this process has started. Fails instead if the fleet has a reserve that the
    /// process's address does not mention.
    ///
    /// If the server were emptied, a process with that address would not know of the reserve, and
    /// could take a node id that a running process still uses. An address with
    /// [`Terms::fleet`](super::Terms::fleet) is safe too, because it refuses an emptied server.
    pub(crate) fn admit_start(&self) -> Result<(), StoreError> {
        let mut memory = self.memory();
        let is_safe = self.terms.reserve.is_some() || self.terms.fleet.is_some();
        if let Some((reserve, _)) = memory.fleet.open_reserve()
            && !is_safe
            && !memory.has_started
        {
            let why = format!("has a reserve; add {reserve} to the address of every process");
            return Err(Remedy::Redeploy.error(self.server().place(), why));
        }

        memory.has_started = true;
        Ok(())
    }

    pub(crate) fn memory(&self) -> MutexGuard<'_, Memory> {
        lock(self.shared.memory.here())
    }
}

/// If the namespace's format lets it grant any node id, the time by which all its windows are over.
fn end_of_unrestricted_windows(reading: &Reading) -> Option<UnixTime> {
    let namespace = reading.namespace.as_ref()?;
    if namespace.format != PLAIN {
        return None;
    }
    Some(after(reading.now, namespace.margins.wait()))
}
