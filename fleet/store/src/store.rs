//! `RemoteStore` and its settings.
//!
//! The fleet's *terms* are the settings on which all its processes and the server must agree, such as
//! its id and its range of node ids. A *realm* is a scheme with its namespace.

use core::fmt;
use core::time::Duration;
use std::path::Path;
use std::sync::Arc;

use idgen_connect::{Address, Kind};
use idgen_core::UnixTime;
use idgen_core::clock::OnJump;
use idgen_lease::fleet::{FleetId, FleetTerms, Nodes, Records, Reserve};
use idgen_lease::remote::{self, Initialised, Lending, Margins, Terms};
use idgen_lease::{Block, Event, Hold, NodeState, Realm, ReserveStore, Store, StoreError, Wanted};
use idgen_range::{Options, SequenceStore, Sequences, moving};

use crate::client::{Fault, StoreClient};
use crate::connection::Connection;
use crate::request::MissingTables;

/// How many connections [`RemoteStore::lending`] uses at most.
const LENDING_CONNECTIONS: usize = 8;

/// A store on a server that all machines of a fleet share.
///
/// The store connects when the first node id is taken. Within a process, all stores with the same
/// address share one connection. After a fork, the child opens its own.
///
/// # Example
/// ```no_run
/// use idgen_core::generator::{Builder, Generator};
/// use idgen_lease::Lease;
/// use idgen_snowflake::Snowflake;
/// use idgen_store::RemoteStore;
///
/// let store = RemoteStore::connect("postgres://app@db.example.org/shop")?;
/// let ids = Lease::of::<Snowflake>(store)
///     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
/// println!("{}", ids.generate()?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct RemoteStore {
    pub(crate) connection: Arc<Connection>,
    /// Makes all decisions about node ids, and sends its requests through `connection`.
    pub(crate) client: remote::Client,
    /// The sequences of a simulated server.
    pub(crate) simulated: Option<Arc<dyn SequenceStore>>,
    /// The argument of [`in_schema`](Self::in_schema).
    pub(crate) chosen_schema: Option<Arc<str>>,
    /// The file of a SQLite store, as it was resolved when the store was opened.
    pub(crate) file: Option<Arc<Path>>,
    pub(crate) declared: Declared,
}

/// What the operator has said about the server, for a setup or a move.
#[derive(Clone, Copy, Default)]
pub(crate) struct Declared {
    /// See [`RemoteStore::expecting_sequences`].
    pub(crate) expects_sequences: bool,
    /// See [`RemoteStore::detached`].
    pub(crate) is_detached: bool,
}

impl RemoteStore {
    pub(crate) fn new(
        address: Address,
        connect: impl Fn(&Address) -> Result<Arc<dyn StoreClient>, Fault> + Send + Sync + 'static,
    ) -> Self {
        let options = &address.options;
        let mut terms = Terms::default();
        terms.is_durable = options.is_durable;
        terms.takes_over = options.takes_over;

        // If the store uses the program's own connection pool, keep renewing even while idle.
        // Otherwise, the first call after an idle period would have to wait for a new window. That
        // call could block the async runtime that the pool needs to fetch the window.
        let uses_program_pool = address.url().is_empty();
        terms.may_rest = !uses_program_pool;

        let mut terms_in_address = FleetTerms::default();
        terms_in_address.id = options.fleet;
        terms_in_address.nodes = options.nodes;
        terms_in_address.reserve = options.reserve;
        terms_in_address.window = options.window;
        terms_in_address.place = options.place;

        Self::from_connection(Connection::new(address, Arc::new(connect)), terms)
            .naming(terms_in_address)
    }

    /// A store with this address, whose requests go to a simulated server.
    ///
    /// # Errors
    /// If the address is invalid.
    #[cfg(feature = "simulation")]
    pub fn simulated(
        address: &str,
        server: Arc<impl remote::Server + SequenceStore + 'static>,
    ) -> Result<Self, String> {
        let store = Self::new(Address::read(address)?, |_| Err("the server is simulated".into()));
        let client = remote::Client::new(Arc::clone(&server) as _, store.client.terms);
        Ok(Self { client, simulated: Some(server), ..store })
    }

    /// The same store, as if its address had these terms.
    #[must_use]
    pub fn naming(mut self, named: FleetTerms) -> Self {
        let terms = &mut self.client.terms;
        terms.fleet = named.id;
        terms.nodes = named.nodes;
        terms.reserve = named.reserve;
        terms.place = named.place;
        terms.requires_window = named.window.is_some();
        terms.margins.longest_window = named.window.unwrap_or(terms.margins.longest_window);
        if named.id.is_some() { self.with_rule(MissingTables::Refuse) } else { self }
    }

    /// The same store, with this rule for missing tables.
    pub(crate) fn with_rule(self, rule: MissingTables) -> Self {
        if self.connection.missing_tables == rule || self.simulated.is_some() {
            return self;
        }

        let connection = Arc::new(self.connection.with_rule(rule));
        let client = self.client.with_connection(Arc::clone(&connection) as _);
        Self { connection, client, ..self }
    }

    /// The same store for a command that repairs records, and so must also work on a server that may
    /// be a copy.
    #[doc(hidden)]
    #[must_use]
    pub const fn for_repairs(mut self) -> Self {
        self.client.terms.accepts_doubtful_server = true;
        self
    }

    fn from_connection(connection: Connection, terms: Terms) -> Self {
        let connection = Arc::new(connection);
        Self {
            client: remote::Client::new(Arc::clone(&connection) as _, terms),
            connection,
            simulated: None,
            chosen_schema: None,
            file: None,
            declared: Declared::default(),
        }
    }

    /// Sets the margins: the longest window and the allowed clock skews. They take effect when this
    /// client creates a namespace. An existing namespace keeps the margins in its record.
    ///
    /// Set the same margins in every client, including the `idgen` command, because any client may
    /// have to recreate the namespace. That happens if the server loses its records, and the new
    /// margins must then match the lost ones.
    #[must_use]
    pub const fn margins(mut self, margins: Margins) -> Self {
        self.client.terms.margins = margins;
        self
    }

    /// Sets how long a process can be out of contact with the server before its node id counts as
    /// free. The default is 60 s.
    ///
    /// A short time cannot cause duplicate ids. The old and the new holder of a node id get
    /// separate time windows, and if the old holder comes back, it takes another node id.
    #[must_use]
    pub const fn time_to_live(mut self, time: Duration) -> Self {
        self.client.terms.time_to_live = time;
        self
    }

    /// Makes the store take a requested node id at once, even if its last holder may still be
    /// running.
    ///
    /// Use this if each process always asks for the same node id, and no other process asks for it.
    /// For example, a pod of a `StatefulSet` can use its ordinal. If the last holder is in fact
    /// still running, it loses the node id for good, and no id is issued twice. `?take-over=true` in
    /// the address does the same.
    #[must_use]
    pub const fn take_over(mut self) -> Self {
        self.client.terms.takes_over = true;
        self
    }

    /// Refuses the server unless it belongs to this fleet. `?fleet=ID` in the address does the same.
    ///
    /// A wrong address then fails instead of beginning a second set of records. If the server loses
    /// its data, a running process restores the identity; a starting process fails until then. Only
    /// a recovery or a move creates missing tables.
    #[must_use]
    pub fn in_fleet(mut self, id: FleetId) -> Self {
        self.client.terms.fleet = Some(id);
        self.with_rule(MissingTables::Refuse)
    }

    /// Refuses the server unless it grants exactly these node ids. An unused server records the
    /// range. `?nodes=32-511` or `?datacenter=3` in the address does the same.
    #[must_use]
    pub const fn granting(mut self, nodes: Nodes) -> Self {
        self.client.terms.nodes = Some(nodes);
        self
    }

    /// Refuses the server unless it has this reserve, from which ids are generated while the server is unreachable.
    /// An unused server records it. `?outage=1h` in the address does the same.
    #[must_use]
    pub const fn reserving(mut self, reserve: Reserve) -> Self {
        self.client.terms.reserve = Some(reserve);
        self
    }

    /// Sets aside a reserve on a server that is in use: see [`remote::Client::open_reserve`].
    ///
    /// # Errors
    /// As for that method.
    pub fn open_reserve(&self, reserve: Reserve) -> Result<UnixTime, StoreError> {
        self.client.open_reserve(reserve)
    }

    /// Ends the server's reserve, in two calls: see [`remote::Client::end_reserve`].
    ///
    /// # Errors
    /// As for that method.
    pub fn end_reserve(&self) -> Result<Option<UnixTime>, StoreError> {
        self.client.end_reserve()
    }

    /// The fleet that the server must belong to, if the address or [`in_fleet`](Self::in_fleet)
    /// names one.
    #[must_use]
    pub const fn fleet_id(&self) -> Option<FleetId> {
        self.client.terms.fleet
    }

    /// The range that the server must have, if the address or [`granting`](Self::granting) names
    /// one.
    #[must_use]
    pub const fn range(&self) -> Option<Nodes> {
        self.client.terms.nodes
    }

    /// The server's records, for the functions of [`idgen_lease::fleet`].
    #[must_use]
    pub fn records(&self) -> &dyn Records {
        &self.client
    }

    /// Lends this store's node ids to other processes, as `idgen serve` does. On PostgreSQL, MariaDB
    /// and MySQL, where a connection runs one request at a time, it opens up to eight.
    #[must_use]
    pub fn lending(&self) -> Lending {
        let is_serial =
            matches!(self.connection.address.kind(), Some(Kind::Postgres | Kind::MySql));
        let count = if is_serial && self.simulated.is_none() { LENDING_CONNECTIONS } else { 1 };

        // The store's own connection is the first.
        let spares = (1..count).map(|_| Arc::new(self.connection.spare()) as _);
        Lending::new(&self.client, spares)
    }

    /// Gives the server an identity, and prepares the namespace of `realm`, as `idgen store init`
    /// does. See [`remote::Client::init`].
    ///
    /// If the server has no trace of node ids or sequences, and no [fleet](Self::in_fleet) is named,
    /// the call also declares that no sequence is missing.
    ///
    /// # Errors
    /// If the server cannot be reached, belongs to another fleet, has another range, or takes part
    /// in a move. Also if the namespace belongs to another scheme, or if the address lists two
    /// separate servers that both accept writes.
    pub fn init(&self, realm: &Realm) -> Result<Initialised, StoreError> {
        let failed = |error: idgen_range::Error| self.failed("prepare sequences", error.into());
        self.create_file()?;
        self.connection.refuse_separate_hosts()?;
        let done = self.client.init(realm)?;

        let needs_confirmation = done.was_empty
            && !self.declared.expects_sequences
            && moving::survey(self).map_err(failed)?.is_blank;
        if needs_confirmation {
            Sequences::new(Arc::new(self.clone()), Options::new()).confirm().map_err(failed)?;
        }
        Ok(done)
    }

    /// Declares that no id was ever made in the namespace of `realm`, so that the first ids can be
    /// issued without a wait.
    ///
    /// A server cannot tell a new namespace from one whose records it has lost. In case it has
    /// granted ticks and forgotten them, it normally delays the first ids until those ticks would
    /// be over (12 s by default).
    ///
    /// Returns `false`, and changes nothing, if the server already knows the namespace.
    ///
    /// Call this only once, when you set up a new server. Do not call it whenever your program
    /// starts. If the server ever lost its records, the next call would wrongly declare a used
    /// namespace to be unused.
    ///
    /// # Errors
    /// If the server cannot be reached, or the namespace belongs to another scheme.
    pub fn declare_unused(&self, realm: &Realm) -> Result<bool, StoreError> {
        self.client.declare_unused(realm)
    }

    /// Sets the prefix of all table and key names on the server, `idgen` by default, so that
    /// several fleets can share a server. `?idgen=NAME` in the address does the same.
    ///
    /// # Errors
    /// If the name is not 1 to 40 ASCII letters, digits and `_`.
    pub fn named(self, name: &str) -> Result<Self, StoreError> {
        let address = self.connection.address.prefixed(name);
        Ok(self.with_address(address.map_err(|why| self.failed("name tables", why.into()))?))
    }

    /// The same store with another address, and a connection of its own.
    pub(crate) fn with_address(&self, address: Address) -> Self {
        let mut connection = Connection::new(address, Arc::clone(&self.connection.connect));
        connection.missing_tables = self.connection.missing_tables;
        Self {
            chosen_schema: self.chosen_schema.clone(),
            file: self.file.clone(),
            declared: self.declared,
            ..Self::from_connection(connection, self.client.terms)
        }
    }

    /// Returns the SQL that creates the tables, for an administrator, or `None` if the server needs
    /// no tables. The first client creates them itself if it has the privilege.
    ///
    /// # Errors
    /// If the operating system cannot start a thread.
    pub fn schema(&self) -> Result<Option<String>, StoreError> {
        let client =
            self.connection.client().map_err(|fault| self.failed("use the store", fault))?;
        let Some(tables) = client.schema() else { return Ok(None) };
        let Some(schema) = self.connection.address.schema() else { return Ok(Some(tables)) };

        let escaped = schema.replace('"', "\"\"");
        Ok(Some(format!("CREATE SCHEMA IF NOT EXISTS \"{escaped}\";\n{tables}")))
    }

    /// Frees a block of node ids, and returns whether a process held it. This is safe even if that
    /// process is still running: it moves to another block, and no id is issued twice.
    ///
    /// # Errors
    /// If the server cannot be reached, or the namespace belongs to another scheme. Also if a
    /// process holds node ids of the block as part of another block.
    pub fn release(&self, realm: &Realm, block: Block) -> Result<bool, StoreError> {
        self.client.release(realm, block)
    }

    /// The server's address, without a password and without idgen's own options.
    #[must_use]
    pub fn address(&self) -> &str {
        self.connection.address.shown()
    }

    /// The address with all options that have an effect, and without a password. With the password
    /// added, it selects the same records under the same conditions.
    #[must_use]
    pub fn address_with_options(&self) -> String {
        self.client.terms.address(&*self.connection, self.client.named_terms())
    }

    /// Whether the address has a password, which the other methods omit.
    #[must_use]
    pub fn has_password(&self) -> bool {
        self.connection.address.has_password()
            && self.connection.address.options.password_file.is_none()
    }

    /// What an operator should know at the start of a process: options of the address that have no
    /// effect, losses that cannot be noticed on this server, and clocks that are seconds apart.
    ///
    /// The call may wait a few seconds for the server. If the server does not answer, only the
    /// warnings about the address are returned.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let of_address = self.connection.address.warnings();
        let mut warnings: Vec<_> = of_address.iter().map(ToString::to_string).collect();

        // These are only warnings, so a failed request must not keep the process from starting. Its
        // warnings are simply left out.
        let Ok(found) = self.connection.query("inspect the server", StoreClient::warnings) else {
            return warnings;
        };
        warnings.extend(found);
        warnings.extend(self.clock_warning().unwrap_or_default());
        warnings
    }

    pub(crate) fn failed(&self, doing: &'static str, fault: Fault) -> StoreError {
        self.connection.failed(doing, fault)
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Store for RemoteStore {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        self.client.acquire(realm, wanted, events)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.client.nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.client.longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.client.longest_start()
    }

    fn on_jump(&self) -> OnJump {
        self.client.on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        self.client.reserve(realm)
    }

    fn changes(&self) -> Option<&dyn idgen_lease::change::Changes> {
        self.client.changes()
    }
}

impl fmt::Debug for RemoteStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RemoteStore").field(&self.address()).finish()
    }
}
