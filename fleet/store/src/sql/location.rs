//! Decides which tables to use if the address names a PostgreSQL schema.
//!
//! For compatibility: an earlier release sent the schema as the `search_path` login option. If a
//! pooler dropped that option, or a `#` in the address cut it off, that release used the tables on
//! the role's own search path. Later releases write the schema before each table's name. All of
//! them must share one set of tables, because two sets would grant the same node ids.
//!
//! **Invariant:** if the named schema has tables, the client uses those. Otherwise it uses the
//! tables that a login with the option finds, and creates a set only if that login finds none.
//!
//! The client tries that login only if the role's own search path has tables.

use std::sync::{Mutex, MutexGuard};

use idgen_fork::IgnorePoison;
use sqlx::Connection as _;

use super::engine::TableLocation;
use super::identity::Identity;
use super::opening::{OpenConnection, connect_with_retries};
use super::statements::Statements;
use super::{Engine, SqlClient, split_prefix};
use crate::check::Concern;
use crate::request;

/// One set of tables.
pub(super) struct Tables {
    pub(super) prefix: String,
    /// The statements in a form that selects NULL in place of the server's identity. The form that
    /// reads the identity comes from `identity`.
    pub(super) statements: Statements,
    pub(super) identity: Identity,
}

/// The sets of tables that a client could use, and its decision between them.
pub(crate) struct Location<DB: Engine> {
    tables: Tables,
    /// Present if the address names a schema.
    fallback: Option<Fallback<DB>>,
    /// `None` while the question is open. The client then uses `tables`. A decision is final.
    decision: Mutex<Option<Decision>>,
}

/// What the earlier release may have used in place of the named schema.
struct Fallback<DB: Engine> {
    /// The tables on the role's search path.
    tables: Tables,
    /// Logs in as that release did.
    legacy_login: OpenConnection<DB>,
}

enum Decision {
    /// The client uses `Location::tables`, in the schema that the user has chosen.
    UseNamedSchema,
    /// The option does not reach the server, so the earlier release used the tables on the role's
    /// search path. They are in this schema, and the client uses them too.
    UseSearchPath(String),
}

impl Tables {
    fn new<DB: Engine>(prefix: &str) -> Self {
        let statements = Statements::new::<DB>(prefix, "NULL", None);
        Self { prefix: prefix.into(), statements, identity: Identity::new(prefix) }
    }
}

impl<DB: Engine> Location<DB> {
    /// For a client that has no second set to consider: it uses the program's pool, or its prefix
    /// has no schema. [`is_schema_explicit`](Self::is_schema_explicit) explains the flag, which
    /// never changes here.
    pub(crate) fn fixed(prefix: &str, is_schema_explicit: bool) -> Self {
        let decision =
            Mutex::new(if is_schema_explicit { Some(Decision::UseNamedSchema) } else { None });
        Self { tables: Tables::new::<DB>(prefix), fallback: None, decision }
    }

    /// For a prefix that begins with the address's schema. `legacy_login` logs in as the earlier
    /// release did: it sends that schema as an option, unless a `#` cuts the option off.
    pub(crate) fn with_fallback(prefix: &str, legacy_login: OpenConnection<DB>) -> Self {
        let (_, unqualified) = split_prefix(prefix);
        let fallback = Some(Fallback { tables: Tables::new::<DB>(unqualified), legacy_login });
        Self { tables: Tables::new::<DB>(prefix), fallback, decision: Mutex::new(None) }
    }

    fn decision(&self) -> MutexGuard<'_, Option<Decision>> {
        self.decision.lock().ignore_poison()
    }

    /// The tables to use, as far as [`SqlClient::locate`] has found out.
    pub(super) fn tables(&self) -> &Tables {
        match (&*self.decision(), &self.fallback) {
            (Some(Decision::UseSearchPath(_)), Some(fallback)) => &fallback.tables,
            _ => &self.tables,
        }
    }

    /// Whether the user has selected the schema, and no process of the earlier release can be using
    /// another one with the same address. Only then may the schema get tables although another has
    /// a set.
    pub(super) fn is_schema_explicit(&self) -> bool {
        matches!(*self.decision(), Some(Decision::UseNamedSchema))
    }

    /// The schema whose tables the client uses in place of the named one, if it does.
    pub(super) fn fallback_schema(&self) -> Option<String> {
        match &*self.decision() {
            Some(Decision::UseSearchPath(schema)) => Some(schema.clone()),
            _ => None,
        }
    }

    /// The fact and the remedy for a client that uses a [substitute](Self::fallback_schema).
    pub(super) fn warning(&self) -> Option<Concern> {
        let (Some(named), prefix) = split_prefix(&self.tables.prefix) else { return None };
        let used = self.fallback_schema()?;

        let fact = format!(
            "the address names the schema {named}, but uses the tables {prefix}_* in the schema \
             {used}, because a pooler drops that option or a # cuts it off; without that, it \
             could create a second set"
        );
        Some(Concern::new(fact, "remove the schema from the address"))
    }
}

impl<DB: Engine> SqlClient<DB> {
    /// Returns the tables to use. Each request must begin with this. If the address names a schema,
    /// each call asks the server until [`decide`](Self::decide) has reached a decision.
    pub(super) async fn locate(&self) -> sqlx::Result<&Tables> {
        let location = &self.location;
        let is_undecided = location.decision().is_none();
        if is_undecided
            && let Some(fallback) = &location.fallback
            && let Some(decision) = self.decide(&fallback.legacy_login).await?
        {
            // Another thread may have decided meanwhile, and may use its tables already.
            location.decision().get_or_insert(decision);
        }
        Ok(location.tables())
    }

    /// Looks for the tables. Returns `None` if the question stays open: the client finds no tables
    /// yet, or the login with the option is refused.
    async fn decide(&self, legacy_login: &OpenConnection<DB>) -> sqlx::Result<Option<Decision>> {
        let prefix = &self.location.tables.prefix;
        let mut connection = self.borrow_connection().await?;
        let found = DB::find_tables(&mut connection, prefix).await?;
        if !matches!(found, TableLocation::SearchPath(_)) {
            connection.give_back();
            return Ok(if found == TableLocation::NamedSchema {
                Some(Decision::UseNamedSchema)
            } else {
                None
            });
        }

        // The named schema has no tables, but the search path has some. Log in with the option, to
        // see whether the earlier release would have used those. A pooler or a role may allow only
        // one session, so the usual connection must end first.
        // The guard keeps other requests from opening it again meanwhile.
        let _slot_guard = connection.close().await;
        let mut legacy_connection = match connect_with_retries(|| legacy_login(None)).await {
            // The server or a pooler refuses this login, so it cannot show which tables the earlier
            // release used. Without a decision, `make_tables` refuses to begin a second set.
            Err(sqlx::Error::Database(_)) => return Ok(None),
            legacy_connection => legacy_connection?,
        };

        // The login counts as a response, so that its duration does not cause a timeout.
        request::restart_timeout();
        let found = DB::find_tables(&mut legacy_connection, prefix).await?;
        // Even after an error, the socket is closed.
        _ = legacy_connection.close().await;

        Ok(Some(match found {
            // The login still finds tables outside the named schema, as the earlier release did.
            TableLocation::SearchPath(schema) => Decision::UseSearchPath(schema),
            // `Nowhere`: the option has replaced the search path, so the earlier release did not
            // see the other tables. `NamedSchema`: another client has just made tables in our schema.
            TableLocation::NamedSchema | TableLocation::Nowhere => Decision::UseNamedSchema,
        }))
    }
}
