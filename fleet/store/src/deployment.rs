//! Sets up a store for a fleet, and builds the address that all its processes should use.
//!
//! The address repeats the fleet's *terms*: its id, its range of node ids, its reserve for outages,
//! its longest window, and the server's location (`place`). A *realm* is a scheme with its namespace.

use idgen_connect::Kind;
use idgen_lease::change::Changes;
use idgen_lease::fleet::{self, Fleet, Nodes, Records, Reserve};
use idgen_lease::remote::Margins;
use idgen_lease::{Realm, StoreError};
use idgen_range::moving::survey;
use idgen_range::{Loss, Options, Sequences};

use crate::RemoteStore;
use crate::client::SecondSet;
use crate::request::MissingTables;

pub(crate) const NO_SCHEMAS: &str = "only PostgreSQL has schemas; omit the schema";

/// What [`RemoteStore::set_up`] has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Setup {
    /// The server was unused, and has a new fleet.
    Founded,
    /// The server had records, and got only an identity.
    Identified,
    /// The server had lost the fleet that the address names. Its sequences need a recovery.
    Restored,
    /// The server has the fleet that the address names.
    Confirmed,
    /// The server has a fleet, and the address names none. Nothing has changed. Treat this as a
    /// failure: on an emptied server, the same call would found a second fleet.
    Occupied,
}

impl RemoteStore {
    /// The address for all processes, without a password. It has the terms that the server has now,
    /// so that an emptied server can learn them back. Writes nothing.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn address_to_deploy(&self) -> Result<String, StoreError> {
        Ok(self.as_deployed()?.address_with_options())
    }

    /// The same store, as a new process with the [address to deploy](Self::address_to_deploy) sees it.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[doc(hidden)]
    pub fn as_deployed(&self) -> Result<Self, StoreError> {
        let mut terms = fleet::terms(&self.client)?;
        let in_address = self.client.named_terms();

        // Include the window if the address has one, or the server's is longer than the default. In
        // these `Option` comparisons, `None` is less than any `Some`.
        let needs_window =
            in_address.window.is_some() || terms.window > Some(Margins::default().longest_window);
        terms.window = if needs_window { terms.window.max(in_address.window) } else { None };
        // Omit a range that only repeats the default.
        terms.nodes = terms.nodes.or(in_address.nodes).filter(|&nodes| nodes != Nodes::All);

        // A place has a meaning only together with a fleet id.
        terms.id = terms.id.or(in_address.id);
        if terms.id.is_none() {
            terms.place = None;
        }

        let mut deployed = self.clone().naming(terms);
        deployed.client = deployed.client.without_memory();
        Ok(deployed)
    }

    /// Keeps the tables in this schema of PostgreSQL, where an app's schema tools leave them alone.
    /// The [address](Self::address_to_deploy) gets the option `options[search_path]`.
    ///
    /// [`set_up`](Self::set_up) creates the schema, and refuses if another schema has the tables.
    /// The SQL of [`schema`](Self::schema) creates it too.
    ///
    /// # Errors
    /// If the server is not PostgreSQL, or the address names another schema. Also if the address
    /// does not name this one, and `name` is not 1 to 63 lower-case ASCII letters, digits and `_`.
    ///
    /// # Example
    /// ```no_run
    /// let store = idgen_store::RemoteStore::connect("postgres://app@db/shop")?.in_schema("idgen")?;
    /// assert_eq!(store.address(), "postgres://app@db/shop?options[search_path]=idgen");
    /// # Ok::<(), idgen_lease::StoreError>(())
    /// ```
    pub fn in_schema(self, name: &str) -> Result<Self, StoreError> {
        let address = &self.connection.address;
        let refused = |why: String| Err(self.failed("choose a schema", why.into()));
        if address.kind().is_some_and(|kind| kind != Kind::Postgres) {
            return refused(NO_SCHEMAS.into());
        }

        let address = match address.search_path() {
            Some(_) if address.schema().as_deref() == Some(name) => address.clone(),
            Some(path) => {
                return refused(format!("the address already has the search_path {path}"));
            }
            None if is_plain_schema(name) => address.with_schema(name),
            None => {
                return refused(format!(
                    "'{name}' is not a valid name; use 1 to 63 lower-case ASCII letters, digits \
                     and _, and do not start with a digit or pg_"
                ));
            }
        };
        Ok(Self { chosen_schema: Some(name.into()), ..self.with_address(address) })
    }

    /// Declares that each subscriber of the database's publications has idgen's tables, or needs
    /// none. Otherwise the tables are not created where a publication would take them in, because a
    /// subscriber that lacks them stops applying all changes.
    #[must_use]
    pub fn with_subscribers_ready(self) -> Self {
        match self.connection.missing_tables {
            MissingTables::CreateUnlessPublished => self.with_rule(MissingTables::Create),
            _ => self,
        }
    }

    /// Makes the setup leave it open whether sequences are missing, because another store may have
    /// the fleet's. A move from there, or [`Sequences::confirm`], settles that.
    #[doc(hidden)]
    #[must_use]
    pub const fn expecting_sequences(mut self) -> Self {
        self.declared.expects_sequences = true;
        self
    }

    /// Prepares the server, as `idgen store setup` does after its [check](Self::check). Then deploy
    /// the [address](Self::address_to_deploy).
    ///
    /// An unused server gets the namespaces of `realms`, those of `spares` that fit its range, and
    /// `reserve` unless the address names one. Their ids begin at once. If the address names a
    /// fleet, the call declares nothing, and every deployment may repeat it.
    ///
    /// # Errors
    /// As for [`init`](Self::init), and see [`in_schema`](Self::in_schema).
    pub fn set_up(
        &self,
        realms: &[Realm],
        spares: &[Realm],
        reserve: Option<Reserve>,
    ) -> Result<Setup, StoreError> {
        self.create_file()?;
        self.connection.refuse_separate_hosts()?;
        // Refuse to create tables in the chosen schema if another schema has them already.
        if self.chosen_schema.is_some() {
            let doing = "set up the store";
            self.connection
                .query(doing, |client| client.refuse_hidden_records(SecondSet::Refused))?;
        }

        // This also fails if the server belongs to another fleet, or takes part in a move.
        let found = self.client.inspect()?;
        if self.fleet_id().is_some() {
            return self.set_up_named_fleet(realms);
        }

        let is_unused = self.is_unused(&found)?;
        if is_unused {
            self.declare_all_unused(&self.realms_to_prepare(realms, spares)?, reserve)?;
        }

        // The printed address will vouch for this place, so the server must not be a copy.
        self.client.admit_place()?;
        let (_, has_new_identity) = self.client.identify()?;
        Ok(if !has_new_identity {
            Setup::Occupied
        } else if is_unused {
            Setup::Founded
        } else {
            Setup::Identified
        })
    }

    /// The setup for an address that already names its fleet.
    fn set_up_named_fleet(&self, realms: &[Realm]) -> Result<Setup, StoreError> {
        let is_restored = self.client.restore_identity()?;
        self.client.admit_place()?;
        for realm in realms {
            self.client.prepare(realm)?;
        }
        self.client.review_settings()?;
        Ok(if is_restored { Setup::Restored } else { Setup::Confirmed })
    }

    /// Whether the server, whose fleet record is `found`, has no trace of node ids or sequences.
    fn is_unused(&self, found: &Fleet) -> Result<bool, StoreError> {
        let sequences =
            survey(self).map_err(|error| self.failed("prepare sequences", error.into()))?;
        // A complete search can be forbidden, as on Redis without `SCAN`. Fall back to a quick one.
        let names = self.client.namespaces().or_else(|_| self.client.likely_namespaces())?;

        let never_had_sequences = sequences.is_blank && sequences.loss == Some(Loss::Unconfirmed);
        Ok(*found == Fleet::default() && names.is_empty() && never_had_sequences)
    }

    /// Declares that the server has lost nothing, so that sequences and these realms work at once.
    fn declare_all_unused(
        &self,
        realms: &[Realm],
        reserve: Option<Reserve>,
    ) -> Result<(), StoreError> {
        let mut client = self.client.clone();
        client.terms.reserve = client.terms.reserve.or(reserve);

        if !self.declared.expects_sequences {
            let sequences = Sequences::new(self.stored_sequences(), Options::new());
            sequences.confirm().map_err(|error| self.failed("prepare sequences", error.into()))?;
        }

        for realm in realms {
            client.declare_unused(realm)?;
        }
        Ok(())
    }

    /// Returns all `realms`, which are required, and the optional `spares` that
    /// [fit](Self::check_fits).
    fn realms_to_prepare(
        &self,
        realms: &[Realm],
        spares: &[Realm],
    ) -> Result<Vec<Realm>, StoreError> {
        let failed = |why: String| self.failed("prepare namespaces", why.into());

        let mut chosen = Vec::new();
        for realm in realms {
            self.check_fits(realm, &chosen).map_err(failed)?;
            chosen.push(*realm);
        }

        // A spare that does not fit is an error only if nothing is left to prepare.
        let mut last_misfit = None;
        for spare in spares {
            match self.check_fits(spare, &chosen) {
                Ok(()) => chosen.push(*spare),
                Err(why) => last_misfit = Some(why),
            }
        }
        match last_misfit {
            Some(why) if chosen.is_empty() => Err(failed(why)),
            _ => Ok(chosen),
        }
    }

    /// Fails if one of `others` uses the realm's name, or the realm has no node id in the range.
    fn check_fits(&self, realm: &Realm, others: &[Realm]) -> Result<(), String> {
        let name = realm.namespace();
        if others.iter().any(|other| other.namespace() == name && !other.has_same_ids(realm)) {
            return Err(format!("two schemes have the namespace {name}; rename one"));
        }
        // `of` resolves the range for this layout, and fails if no node id is left.
        self.range().unwrap_or(Nodes::All).of(&realm.scheme().layout).map(drop)
    }

    /// Creates the missing file of a new fleet on SQLite. Does nothing for other addresses.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn create_file(&self) -> Result<(), StoreError> {
        let Some(file) = &self.file else { return Ok(()) };

        // With `mode=`, SQLite decides. If the address names a fleet, its file should exist already.
        let has_mode = self.connection.address.url().contains("mode=");
        if !file.exists() && !has_mode && self.fleet_id().is_none() {
            let created = std::fs::File::options().append(true).create(true).open(file);
            created.map_err(|error| self.failed("create the file", error.into()))?;
        }
        Ok(())
    }
}

/// Whether PostgreSQL can create this schema, and finds it by an unquoted search path.
fn is_plain_schema(name: &str) -> bool {
    (1..=63).contains(&name.len())
        && name.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '_'))
        && !name.starts_with(|c: char| c.is_ascii_digit())
        && !name.starts_with("pg_")
}
