//! The client of a server: its settings, and how it opens a namespace and obeys the fleet's record.
//!
//! A *loss* means that the server may have forgotten writes, as after a failover or a restore. The
//! client then records a new *incarnation* of the namespace, whose windows begin after all
//! forgotten ones. A *seal* marks a store whose fleet has moved away.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::{Name, UnixTime};

use super::namespaces::{Namespaces, TRIES, TimedReading};
use super::server::{Namespace, Reading, Server};
use super::steady_time::SteadyTime;
use super::{Incarnation, Margins, Node, after};
use crate::process::lock;
use crate::rules::configuration::{Configuration, Known};
use crate::rules::fleet_record::{Door, Fleet, FleetId, PLAIN};
use crate::rules::granted::GrantedNodes;
use crate::rules::nodes::Nodes;
use crate::rules::records::{
    Records, check_id, check_terms, error_with_remedy, flag, is_elsewhere, update_fleet,
};
use crate::rules::reserve::Reserve;
use crate::rules::stored_scheme::is_same_space;
use crate::rules::terms::{FleetTerms, Term};
use crate::stores::notes::{self, check_format_has_reason};
use crate::text::shell::with_options;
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

    /// See [`Hold::keep_period`](crate::Hold::keep_period).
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
        }
    }
}

/// A [`Store`](crate::Store) on a [`Server`]. Its clones share what they have seen of the server.
#[derive(Clone, Debug)]
pub struct Client {
    /// The settings.
    pub terms: Terms,
    pub(crate) namespaces: Namespaces,
    /// Set in a client that leases the node ids of this reserve instead of the usual ones of this
    /// namespace.
    pub(crate) leases: Option<(Reserve, Name)>,
    pub(crate) shared: Arc<Shared>,
}

#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) known: Known,
    /// A forked child starts without a memory, as a new process does.
    memory: PerProcess<Mutex<Memory>>,
    /// The smallest `longest_window` of the namespaces opened so far, in nanoseconds, or 0 before
    /// the first is opened. That margin limits how far ahead a holder may reserve ticks.
    pub(super) longest: AtomicU64,
    /// Whether the process [lends](super::Lending) node ids. It guards no other memory.
    pub(super) lends: AtomicBool,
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
    pub(crate) replaced_in: Vec<Name>,
    /// The server's time without its jumps, once an answer has shown it.
    pub(crate) time: Option<SteadyTime>,
    /// The namespaces that this process has opened.
    pub(crate) opened: Vec<Name>,
    /// The server's identity at the last visit that this process has recorded.
    pub(crate) visited: Option<String>,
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
        Self { terms, namespaces: Namespaces(server), leases: None, shared: Arc::default() }
    }

    /// The same client on another connection to its server.
    pub(crate) fn through(&self, server: Arc<dyn Server>) -> Self {
        Self { namespaces: Namespaces(server), ..self.clone() }
    }

    pub(crate) fn server(&self) -> &dyn Server {
        &*self.namespaces.0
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
        let known = self.memory().fleet.clone();
        self.admit_knowing(&known)
    }

    pub(crate) fn admit_knowing(&self, known: &Fleet) -> Result<Fleet, StoreError> {
        let place = self.server().place();
        known.check_not_moving(place)?;
        let mut fleet = self.fleet()?;
        if fleet.restored(known) != fleet && fleet.door == Door::Open {
            check_id(self, &fleet.restored(known))?;
            fleet = self.restore(known)?;
        }
        check_id(self, &fleet)?;
        if matches!(fleet.door, Door::Sealed { .. }) {
            self.memory().fleet = fleet.clone();
        }
        fleet.check_not_moving(place)?;
        if known.id.is_none() {
            check_terms(self, (&fleet).into(), &[Term::Id])?;
            self.check_is_no_copy()?;
        }
        let mut memory = self.memory();
        // Another thread may have seen a seal meanwhile.
        memory.fleet.check_not_moving(place)?;
        memory.fleet = fleet.restored(&memory.fleet);
        Ok(fleet)
    }

    /// Fails on a copy of the store for which the address was printed.
    pub(crate) fn check_is_no_copy(&self) -> Result<(), StoreError> {
        if !is_elsewhere(self) || !self.server().is_copy()? {
            return Ok(());
        }
        let why = format!(
            "is a copy of the store that this address was printed for; correct the address; if the \
             copy replaces that store, run {}; if it is for other ids, as in staging, run",
            Remedy::MovedHere.text(&flag(self))
        );
        Err(error_with_remedy(self, &why, Remedy::NewFleet))
    }

    /// Records a loss everywhere, and then writes back the parts of `known` that the server lacks.
    fn restore(&self, known: &Fleet) -> Result<Fleet, StoreError> {
        let read = self.namespaces.read_all(None)?;
        // Many processes notice the same loss. If another has restored the record by now, the
        // namespaces that were just read may be newer than the loss, and need no second wait.
        let fleet = self.fleet()?;
        if fleet.restored(known) == fleet {
            return Ok(fleet);
        }
        // Terms that came back from an address lack only their times. That loss is recorded, and the
        // operator may have set the sequences since.
        if fleet.set_at != 0 || FleetTerms::from(&fleet) != known.into() {
            self.namespaces.record_loss_in(&read)?;
        }
        // Without the record, such a namespace may have granted node ids of the reserve.
        let settled = read.iter().filter_map(|(_, TimedReading { reading, .. })| {
            let usual = reading.namespace.as_ref().filter(|it| it.format == PLAIN)?;
            Some(after(reading.now, usual.margins.wait()))
        });
        let settled = settled.max();
        let fleet =
            update_fleet(self, |fleet| Ok(fleet.restored(known).with_reserve_after(settled)))?;
        // Processes that know no range may have opened namespaces while the record was missing.
        for name in if fleet.restricts() { self.likely_namespaces()? } else { Vec::new() } {
            self.fence(name, &fleet)?;
        }
        Ok(fleet)
    }

    /// Like `admit`, and at the start of a process also checks the range and the reserve that its
    /// address names. `reading` is of the namespace that the process is about to use.
    pub(crate) fn admit_with_range(&self, reading: &Reading) -> Result<Fleet, StoreError> {
        let mut fleet = self.admit()?;
        let Terms { nodes, reserve, .. } = self.terms;
        if (nodes, reserve) == (None, None) || self.memory().is_range_checked {
            return Ok(fleet);
        }
        if fleet.nodes.is_none() {
            if reading.namespace.is_none() && self.likely_namespaces()?.is_empty() {
                update_fleet(self, |fleet| Ok(fleet.or_named(nodes, reserve)))?;
            }
            fleet = self.admit()?;
        }
        check_terms(self, (&fleet).into(), &[Term::Reserve])?;
        check_terms(self, (&fleet).into(), &[Term::Nodes])?;
        self.memory().is_range_checked = true;
        Ok(fleet)
    }

    /// The node ids that this client may take: the usual ones, or those of its reserve.
    pub(crate) fn granted(&self, realm: &Realm, fleet: &Fleet) -> Result<GrantedNodes, StoreError> {
        let place = self.server().place();
        let all = GrantedNodes::of_store(fleet.nodes, &realm.scheme().layout, self)?;
        let (usual, reserved) = all.split(realm, fleet.reserve());
        let origin = self.origin(realm);
        let Some((leased, _)) = self.leases else { return usual.within(origin.as_ref()) };
        let is_open = fleet.open_reserve().is_some_and(|(open, _)| open == leased);
        reserved
            .filter(|_| is_open)
            .ok_or_else(|| StoreError::fleet(place, "has ended its reserve"))?
            .within(origin.as_ref())
    }

    /// The namespace of `realm`, or the usual one if this client leases a reserve.
    pub(crate) fn usual_namespace(&self, realm: &Realm) -> Name {
        self.leases.map_or(realm.namespace(), |(_, usual)| usual)
    }

    /// The configuration that has this realm, unless it is the first.
    pub(super) fn origin(&self, realm: &Realm) -> Option<Configuration> {
        self.shared.known.origin(self.usual_namespace(realm)).map(|change| change.configuration)
    }

    /// The margins with which this client creates a namespace.
    fn new_margins(&self, realm: &Realm) -> Margins {
        let origin = self.origin(realm).filter(|_| self.leases.is_none());
        origin.map_or(self.terms.margins, |it| self.terms.margins.with_window(it.window))
    }

    /// Reads a namespace's record, and the records that overlap `block` (all if `None`). First
    /// begins a new incarnation if there is no record, or if the server may have lost writes.
    pub(crate) fn open(
        &self,
        realm: &Realm,
        block: Option<Block>,
    ) -> Result<OpenNamespace, StoreError> {
        let name = realm.namespace();
        let mut unexplained = None;
        for _ in 0..TRIES {
            let read = self.read(realm, block)?;
            let fleet = self.admit_with_range(&read.reading)?;
            if realm.scheme().timebase.is_some() {
                notes::next(self, self.usual_namespace(realm))?;
            }
            let granted = self.granted(realm, &fleet)?;
            let known = read.reading.namespace.as_ref();
            if let Some(known) = known
                && let Err(lost) = check_format_has_reason(self, &fleet, name, known.format)
            {
                // A move may have ended between the two reads. Its end changes the token.
                let token = Some(known.incarnation.token);
                if core::mem::replace(&mut unexplained, token) == token {
                    return Err(lost);
                }
                continue;
            }
            self.visit_namespace(&read.reading);
            match read.reading.current() {
                Some(known) if known.format == PLAIN && fleet.restricts() => {
                    self.namespaces.replace_token(name, known, fleet.format())?;
                }
                Some(known) if self.cover_forgotten_window(name, known, read.reading.now)? => {}
                Some(known) => return self.opened(realm, known.clone(), read, block, granted),
                None => {
                    let margins = known.map_or_else(|| self.new_margins(realm), |it| it.margins);
                    let realm = known.map_or_else(|| realm.describe(), |it| it.realm.clone());
                    let format = known.map_or(PLAIN, |known| known.format).max(fleet.format());
                    let record = (format, &*realm, margins);
                    self.namespaces.record_loss(name, &read, record, UnixTime::EPOCH)?;
                }
            }
        }
        Err(self.namespaces.contended())
    }

    /// Reads records without writing. Fails if the namespace belongs to another scheme.
    pub(crate) fn read(
        &self,
        realm: &Realm,
        block: Option<Block>,
    ) -> Result<TimedReading, StoreError> {
        let read = self.namespaces.read(realm.namespace(), block)?;
        if let Some(known) = &read.reading.namespace {
            self.check_realm(realm.namespace(), &realm.describe(), known)?;
        }
        Ok(read)
    }

    pub(crate) fn check_realm(
        &self,
        namespace: Name,
        ours: &str,
        known: &Namespace,
    ) -> Result<(), StoreError> {
        if is_same_space(&known.realm, ours) {
            return Ok(());
        }
        let theirs = known.realm.clone();
        let path = self.server().place().into();
        Err(StoreError::Foreign { namespace, theirs, ours: ours.into(), path })
    }

    #[allow(deprecated, reason = "`try_update` needs Rust 1.95")]
    fn opened(
        &self,
        realm: &Realm,
        Namespace { margins, incarnation, .. }: Namespace,
        TimedReading { reading, .. }: TimedReading,
        block: Option<Block>,
        granted: GrantedNodes,
    ) -> Result<OpenNamespace, StoreError> {
        self.observe_time(reading.now);
        let has_time = realm.scheme().timebase.is_some();
        if incarnation.first_seen.is_some() && !has_time && incarnation.begins(realm, &margins) == 0
        {
            let why = "the server may have lost writes, and these ids have no timestamp and too \
                few tick bits to skip the lost range; use a state folder, or run \
                `idgen store init` before a namespace's first use";
            return Err(self.namespaces.failed("read node ids", why));
        }
        // Around a change, an address may name the old window or the new one.
        let is_first = self.origin(realm).is_none();
        let is_ending = self.shared.known.next(realm.namespace()).is_some_and(|it| it.is_binding());
        if self.terms.requires_window && is_first && !is_ending {
            let window = Some(margins.longest_window);
            check_terms(self, FleetTerms { window, ..self.named_terms() }, &[Term::Window])?;
        }
        let longest = u64::try_from(margins.longest_window.as_nanos()).unwrap_or(u64::MAX);
        // If namespaces have different limits, the shortest is safe for all of them.
        let shortest = |known| Some(if known == 0 { longest } else { longest.min(known) });
        if self.leases.is_none() && is_first {
            _ = self.shared.longest.fetch_update(Ordering::Relaxed, Ordering::Relaxed, shortest);
        }
        Ok(OpenNamespace {
            margins,
            incarnation,
            now: reading.now,
            nodes: reading.nodes,
            block,
            granted,
        })
    }

    /// Notes the server's time in an answer that has just arrived.
    pub(super) fn observe_time(&self, now: UnixTime) {
        let clock = self.server().clock();
        self.memory().time.get_or_insert_with(|| SteadyTime::new(now, clock)).observe(now, clock);
    }

    /// A client that leases the node ids of this reserve.
    pub(crate) fn leasing(&self, reserve: Reserve, usual: Name) -> Self {
        let mut client = self.clone();
        client.leases = Some((reserve, usual));
        client.terms.takes_over = false;
        client.terms.requires_window = false;
        client.terms.margins = self.terms.margins.with_window(reserve.outage());
        client
    }

    /// Fails if a starting process would not tell an emptied server of the fleet's reserve. It could
    /// then take a node id that a running process still uses. A process with
    /// [`Terms::fleet`](super::Terms::fleet) refuses such a server anyway.
    pub(crate) fn check_reserve_is_named(&self) -> Result<(), StoreError> {
        let mut memory = self.memory();
        let is_safe = self.terms.reserve.is_some() || self.terms.fleet.is_some();
        if let Some((reserve, _)) = memory.fleet.open_reserve()
            && !(is_safe || memory.has_started)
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
