//! The address that a fleet deploys, and the setup that prints it first.

use std::sync::Arc;

use idgen_connect::Kind;
use idgen_lease::change::Changes;
use idgen_lease::fleet::{self, Fleet, Nodes, Records, Reserve};
use idgen_lease::remote::Margins;
use idgen_lease::{Realm, StoreError};
use idgen_range::moving::survey;
use idgen_range::{Options, Sequences};

use crate::RemoteStore;
use crate::client::SecondSet;

pub(crate) const NO_SCHEMAS: &str = "only PostgreSQL has schemas; leave the schema out";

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
        let (mut terms, named) = (fleet::terms(&self.client)?, self.client.named_terms());
        let is_needed =
            named.window.is_some() || terms.window > Some(Margins::default().longest_window);
        terms.window = terms.window.max(named.window).filter(|_| is_needed);
        terms.nodes = terms.nodes.or(named.nodes).filter(|&nodes| nodes != Nodes::All);
        terms.id = terms.id.or(named.id);
        terms.place = terms.id.and(terms.place);
        Ok(self.clone().naming(terms).address_with_options())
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
        let address = match address.search_path() {
            _ if address.kind().is_some_and(|kind| kind != Kind::Postgres) => {
                return refused(NO_SCHEMAS.into());
            }
            Some(_) if address.schema().as_deref() == Some(name) => address.clone(),
            Some(path) => {
                return refused(format!("the address has the search_path {path} already"));
            }
            None if is_plain_schema(name) => address.with_schema(name),
            None => {
                return refused(format!(
                    "'{name}' is not a valid name; use 1 to 63 lower-case ASCII letters, digits \
                     and _, and begin with neither a digit nor pg_"
                ));
            }
        };
        Ok(Self { chosen_schema: Some(name.into()), ..self.at(address) })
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
        if self.chosen_schema.is_some() {
            let doing = "set up the store";
            self.connection.query(doing, |it| it.refuse_hidden_records(SecondSet::Refused))?;
        }
        let found = self.client.inspect()?;
        if self.fleet_id().is_some() {
            let is_restored = self.client.restore_identity()?;
            realms.iter().try_for_each(|realm| self.client.prepare(realm))?;
            self.client.review_settings()?;
            return Ok(if is_restored { Setup::Restored } else { Setup::Confirmed });
        }
        let failed = |error: idgen_range::Error| self.failed("prepare sequences", error.into());
        let sequences = survey(self).map_err(failed)?;
        let names = self.client.namespaces().or_else(|_| self.client.likely_namespaces())?;
        let is_unused = found == Fleet::default()
            && names.is_empty()
            && (sequences.is_blank && sequences.loss.is_none());
        if is_unused {
            let realms = self.fitting(realms, spares)?;
            let mut client = self.client.clone();
            client.terms.reserve = client.terms.reserve.or(reserve);
            Sequences::new(Arc::new(self.clone()), Options::new()).confirm().map_err(failed)?;
            realms.iter().try_for_each(|realm| client.declare_unused(realm).map(drop))?;
        }
        Ok(match self.client.identify()? {
            (_, true) if is_unused => Setup::Founded,
            (_, true) => Setup::Identified,
            _ => Setup::Occupied,
        })
    }

    /// All `realms`, and the `spares` that have a free name and node ids in the range.
    fn fitting(&self, realms: &[Realm], spares: &[Realm]) -> Result<Vec<Realm>, StoreError> {
        let (mut all, nodes) = (Vec::<Realm>::new(), self.range().unwrap_or(Nodes::All));
        for (index, realm) in realms.iter().chain(spares).enumerate() {
            let name = realm.namespace();
            let fits = match all.iter().any(|it| it.namespace() == name && !it.has_same_ids(realm))
            {
                true => Err(format!("two schemes have the namespace {name}; rename one")),
                false => nodes.of(&realm.scheme().layout),
            };
            match fits {
                Ok(_) => all.push(*realm),
                Err(why) if index < realms.len() || all.is_empty() && index + 1 == spares.len() => {
                    return Err(self.failed("prepare namespaces", why.into()));
                }
                Err(_) => {}
            }
        }
        Ok(all)
    }

    /// Creates the missing file of a new fleet on SQLite. Does nothing for other addresses.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn create_file(&self) -> Result<(), StoreError> {
        if let Some(file) = &self.file
            && !(file.exists() || self.connection.address.url().contains("mode="))
            && self.fleet_id().is_none()
        {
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
