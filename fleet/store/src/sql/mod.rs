//! The store in SQL databases.
//!
//! Three tables hold the namespaces, the blocks of node ids, and the sequences. A fourth table
//! holds one random token, and serves to detect lost writes. It is `UNLOGGED` on PostgreSQL, so a
//! crash empties it. A missing token therefore warns that the other three tables may have lost
//! writes. If the token survives a loss, as on MySQL, clients detect the loss by the *evidence*:
//! facts about the server that they have recorded for that token.
//!
//! The token gives the server its *identity*. Writes of blocks and of sequences are conditional on
//! it; writes of namespaces and of notes are not. To *examine* the server is to compare its present
//! facts with the recorded evidence: see `identity` and `evidence`.

mod check;
mod connection;
mod engine;
mod evidence;
mod facts;
#[cfg(feature = "postgres")]
mod hosts;
mod identity;
mod key_spaces;
mod keys;
mod leftovers;
mod location;
#[cfg(feature = "mysql")]
mod mysql;
mod opening;
#[cfg(feature = "postgres")]
mod postgres;
mod prefix;
mod records;
mod replication;
#[cfg(feature = "postgres")]
mod schemas;
#[cfg(feature = "sqlite")]
mod sqlite;
mod standby;
mod statements;
mod taking;

use core::any::Any;
use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use idgen_connect::Address;
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{Acquisition, Margins, Namespace, Reading, Rewrite, Update};

use crate::check::Finding;
use crate::check::hosts::Hosts;
use crate::client::{
    Answer, Fault, KeySpaces, Refusal, Replication, RunHistory, Search, SecondSet, StoreClient,
};
use crate::request::{self, MissingTables};
pub(crate) use connection::Connections;
use connection::Lent;
use engine::{Batch, is_conflict};
pub(crate) use engine::{Dialect, Engine, OtherTables, Row, Value, is_missing_table};
pub(crate) use identity::Verdict;
use identity::{Examined, Identity, split_reads_error};
pub(crate) use location::Location;
pub(crate) use opening::{OpenConnection, direct};
#[cfg(feature = "postgres")]
pub(crate) use postgres::host as postgres_host;
pub(crate) use prefix::qualified_prefix;
use prefix::split_prefix;
use records::{micros, parse_namespace_row, parse_node_rows, time};
use statements::Statements;

/// [`Engine::NOW`] of MySQL. It uses UTC: `NOW()` is local time, which repeats an hour when
/// daylight saving time ends.
#[cfg(feature = "mysql")]
const MYSQL_NOW: &str = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))";

/// The most attempts at a step that can conflict with other clients.
const TRIES: u32 = 20;

/// How long to wait before retrying, if another client is creating the tables at the same time.
const PAUSE: Duration = Duration::from_millis(20);

const MISSING_TABLES: &str = "the fleet's tables are missing; if they were moved or renamed, correct \
    the address, and if a restore is running, wait for it; only if they are gone for good, run \
    `idgen store recover`, because two sets of tables grant the same node ids";

/// Picks one of the statements. They contain the examined identity, so a request can pick its
/// statement only after it has examined the server.
type PickStatement = fn(&Statements) -> &str;

/// The answer to queries that also return the server's identity.
struct Identified {
    /// The rows of each query.
    results: Vec<Vec<Row>>,
    /// Whether each query has returned the identity under the verdict [`Verdict::Intact`]. Only then
    /// are the rows known to come from the server that takes the writes, and not from a replica.
    is_confirmed: bool,
}

/// A client of one database.
pub(crate) struct SqlClient<DB: Engine> {
    connections: Connections<DB>,
    /// Only the thread of the requests uses this counter, so relaxed ordering is enough.
    connections_opened: AtomicU64,
    location: Location<DB>,
    unconfirmed: standby::UnconfirmedWrites,
}

impl<DB: Engine> SqlClient<DB> {
    pub(crate) fn create(
        connections: Connections<DB>,
        location: Location<DB>,
    ) -> Arc<dyn StoreClient> {
        Arc::new(Self {
            connections,
            connections_opened: AtomicU64::new(0),
            location,
            unconfirmed: Default::default(),
        })
    }

    fn identity(&self) -> &Identity {
        &self.location.tables().identity
    }

    /// The last examination, if it found a valid token. Returns `None` if the next request must
    /// open a connection, because that may lead to a restarted server.
    fn cached_examination(&self) -> Option<Arc<Examined>> {
        let cached = self.identity().cached()?;
        if self.connections.is_closed() { None } else { Some(cached) }
    }

    /// Borrows the connection for one step. Unless the caller gives it back, the step counts as failed.
    async fn borrow_connection(&self) -> sqlx::Result<Lent<'_, DB>> {
        let connection = self.connections.lend().await?;
        // A new connection may lead to a restarted server, so the cached examination is void.
        if connection.is_new {
            self.connections_opened.fetch_add(1, Ordering::Relaxed);
            self.identity().clear_cache();
        }
        Ok(connection)
    }

    /// Runs a query. Returns `None` if a table is missing.
    async fn query(&self, sql: &str, values: &[Value]) -> sqlx::Result<Option<Vec<Row>>> {
        Ok(self.queries(&[(sql, values)]).await?.and_then(|mut results| results.pop()))
    }

    /// Runs queries in one round trip. Returns `None` if a table is missing.
    async fn queries(&self, queries: &Batch<'_>) -> sqlx::Result<Option<Vec<Vec<Row>>>> {
        let mut connection = self.borrow_connection().await?;
        let results = DB::batch(&mut connection, queries).await;
        // The error may come from a failover or a restore, so examine the server again next time.
        if results.is_err() {
            self.identity().clear_cache();
        }
        let results = match results {
            Err(error) if is_missing_table(&error) => None,
            results => Some(results?),
        };

        if results.is_some() {
            // An earlier write may have failed because the standby did not confirm it, and still
            // show on the primary. Its caller would find it here and rely on it, although a
            // failover can lose it. So wait for the standby first.
            let touch = &self.location.tables().statements.touch;
            self.unconfirmed.confirm_earlier_writes(DB::rows(&mut connection, touch, &[])).await?;
        }

        connection.give_back();
        Ok(results)
    }

    /// Returns the cached examination, unless there is none or it is the `outdated` one. In that
    /// case, examines the server. Writes nothing. Returns `None` if a table is missing.
    async fn examine_unless_cached(
        &self,
        outdated: Option<&Arc<Examined>>,
    ) -> Result<Option<Arc<Examined>>, Fault> {
        let mut connection = self.borrow_connection().await?;
        let is_newer = |cached: &_| outdated.is_none_or(|outdated| !Arc::ptr_eq(outdated, cached));
        let examined = match self.identity().cached().filter(is_newer) {
            Some(cached) => Some(cached),
            None => match self.identity().examine::<DB>(&mut connection).await {
                Err(error) if is_missing_table(&error) => None,
                examined => Some(examined?),
            },
        };
        connection.give_back();
        Ok(examined)
    }

    /// Examines the server again, treating the cached examination as outdated.
    async fn examine(&self) -> Result<Option<Arc<Examined>>, Fault> {
        self.examine_unless_cached(self.identity().cached().as_ref()).await
    }

    /// Runs queries in one round trip. The first column of each is the server's identity, or NULL if
    /// it has no valid one. Returns `None` if a table is missing.
    async fn queries_with_identity(
        &self,
        queries: &[(PickStatement, &[Value])],
    ) -> Result<Option<Identified>, Fault> {
        let tables = self.locate().await?;
        let run = async |statements: &Statements| {
            let batch = queries.iter().map(|&(pick, values)| (pick(statements), values));
            self.queries(&Vec::from_iter(batch)).await
        };

        let mut examined = self.cached_examination();
        for _ in 0..TRIES {
            if let Some(examined) = &examined {
                let Some(results) = run(&examined.statements).await? else { break };
                let has_identity =
                    results.iter().all(|rows| rows.iter().any(|row| row.text(0).is_some()));

                // A statement sees no identity once a fact has changed since the examination. Then
                // examine again. If the token was invalid anyway, NULL is the right answer.
                if has_identity || !examined.verdict.is_valid() {
                    let is_confirmed = examined.verdict == Verdict::Intact;
                    return Ok(Some(Identified { results, is_confirmed }));
                }
            }

            examined = self.examine_unless_cached(examined.as_ref()).await?;
            if examined.is_none() {
                break;
            }
        }

        // A table is missing, or the facts keep changing. Read without an identity, which callers
        // treat as a possible loss.
        let results = run(&tables.statements).await?;
        Ok(results.map(|results| Identified { results, is_confirmed: false }))
    }

    /// Reads the record of each namespace, and then its blocks that overlap `block` (all if `None`).
    async fn read_namespaces(
        &self,
        namespaces: &[Name],
        block: Option<Block>,
    ) -> Result<Vec<Reading>, Fault> {
        let node_range = |namespace: &Name| match block {
            Some(block) => {
                [namespace.to_string().into(), block.first().into(), block.last().into()]
            }
            None => [namespace.to_string().into(), Value::Number(0), Value::Number(i64::MAX)],
        };
        let node_ranges: Vec<[Value; 3]> = namespaces.iter().map(node_range).collect();

        // Read the namespace before the blocks, because the server may lose writes between the two
        // reads. If we read the blocks first, we would get them from before the loss, and the
        // namespace's incarnation from after it. The outdated blocks would then look current.
        let mut queries: Vec<(PickStatement, &[Value])> = Vec::new();
        for values in &node_ranges {
            queries.push((|sql| &sql.read_namespace, &values[..1]));
            queries.push((|sql| &sql.nodes, values));
        }

        let Some(Identified { results, is_confirmed }) =
            self.queries_with_identity(&queries).await?
        else {
            // A table is missing. Report only the server's time, without an identity.
            let rows = self.query(&format!("SELECT NULL, {}", DB::NOW), &[]).await?;
            return Ok(vec![parse_namespace_row(&rows.unwrap_or_default())?; namespaces.len()]);
        };

        let mut readings = Vec::new();
        for [found, rows] in results.as_chunks().0 {
            let mut reading =
                Reading { nodes: parse_node_rows(rows)?, ..parse_namespace_row(found)? };

            // The caller would record a loss for a new identity, but this one may be a replica's.
            // Without an identity, the caller first repairs the token, and reads again.
            let shows_loss = reading.namespace.is_some() && reading.current().is_none();
            if shows_loss && !is_confirmed {
                reading.server = None;
            }
            readings.push(reading);
        }
        Ok(readings)
    }

    /// Returns the statements for a write. First gives the server a valid token with evidence.
    async fn ensure_valid_token(&self) -> Result<Arc<Examined>, Fault> {
        self.locate().await?;
        if let Some(cached) = self.cached_examination()
            && cached.verdict == Verdict::Intact
        {
            return Ok(cached);
        }

        let mut connection = self.borrow_connection().await?;
        let ensure_valid_token = self.identity().repair_token::<DB>(&mut connection).await;
        let examined = connection.after_write(ensure_valid_token)?;
        connection.give_back();
        Ok(examined)
    }

    /// Runs a conditional write. Returns the number that it reports if it changed a row. Of several
    /// clients that insert the same row, only the first succeeds.
    async fn conditional_write(
        &self,
        pick: PickStatement,
        values: &[Value],
    ) -> Result<Option<i64>, Fault> {
        let examined = self.ensure_valid_token().await?;
        let mut connection = self.borrow_connection().await?;
        connection.before_write().await?;

        let write = DB::run_update(&mut connection, pick(&examined.statements), values);
        let result = self.unconfirmed.watch(examined.has_synchronous_standby(), write).await;
        let changed = match result {
            // Another client came first.
            Err(sqlx::Error::Database(error)) if error.is_unique_violation() => None,
            Err(error) if is_conflict(&error) => None,
            changed => {
                connection.after_write(changed).inspect_err(|_| self.identity().clear_cache())?
            }
        };
        connection.give_back();
        Ok(changed)
    }

    /// Creates the tables if the picked query or the examination finds that one is missing. Then
    /// gives the server a valid identity.
    async fn ensure_tables_for(&self, pick: PickStatement) -> Result<(), Fault> {
        let any_key = [Value::Text(String::new())];
        for attempt in 0..=TRIES {
            let tables = self.locate().await?;
            let has_tables = self.query(pick(&tables.statements), &any_key).await?.is_some()
                && self.examine().await?.is_some();
            if has_tables {
                return self.ensure_valid_token().await.map(drop);
            }

            self.check_may_create_tables().await?;
            let mut connection = self.borrow_connection().await?;
            // A restore that has dropped or created only some of the tables will create the rest.
            keys::require_primary_keys::<DB>(&mut connection, &tables.prefix).await?;
            let is_schema_explicit = self.location.is_schema_explicit();
            let made = DB::make_tables(&mut connection, &tables.prefix, is_schema_explicit).await;

            let is_last_attempt = attempt == TRIES;
            match connection.after_write(made) {
                // The tables were still missing after all earlier attempts, so give up.
                Ok(()) if is_last_attempt => break,
                Ok(()) => connection.give_back(),
                // A refusal says that another schema has tables. Another client may have made them
                // since `locate` looked, so the first refusal leads to a second look.
                Err(error) if error.is::<Refusal>() && attempt == 0 => connection.give_back(),
                Err(error) if error.is::<Refusal>() || is_last_attempt => return Err(error),
                // If several clients make the tables at the same time, some of them may fail.
                Err(_) => {
                    // This closes the connection, which may be in a failed transaction.
                    drop(connection);
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
        Err("the server does not keep the tables".into())
    }

    /// Fails unless the running request may create missing tables.
    async fn check_may_create_tables(&self) -> Result<(), Fault> {
        match request::missing_tables() {
            MissingTables::Refuse => Err(Refusal(MISSING_TABLES.into()).into()),
            MissingTables::CreateUnlessPublished => self.refuse_publications().await,
            MissingTables::Create => Ok(()),
        }
    }

    /// Creates the nodes table if it is missing, as it is if a process was killed after its first
    /// `CREATE TABLE`. Fails instead if the store has been used, because the table was then lost.
    async fn ensure_nodes_table(&self) -> Result<(), Fault> {
        // A namespace is recorded only once the table exists, so look for namespaces first.
        let was_used = !self.names(|sql| &sql.namespaces).await?.is_empty();
        let tables = self.locate().await?;
        if self.query(&tables.statements.any_node, &[String::new().into()]).await?.is_some() {
            return Ok(());
        }

        // With an empty table, the namespaces would grant their current windows again.
        if was_used {
            let why = format!(
                "the table {prefix}_nodes is missing from a store that was in use; restore it or \
                 drop {prefix}_namespaces too, and then run `idgen store recover`",
                prefix = tables.prefix
            );
            return Err(Refusal(why).into());
        }
        self.ensure_tables_for(|sql| &sql.any_node).await
    }

    /// Runs a query that lists namespaces.
    async fn names(&self, pick: PickStatement) -> Result<Vec<Name>, Fault> {
        let statements = &self.locate().await?.statements;
        let Some(rows) = self.query(pick(statements), &[]).await? else { return Ok(Vec::new()) };

        // The rows of notes have names that are invalid for a namespace.
        Ok(rows.iter().filter_map(|row| Name::try_new(row.text(0)?).ok()).collect())
    }
}

impl<DB: Engine> StoreClient for SqlClient<DB> {
    fn clear_cache(&self) {
        self.identity().clear_cache();
    }

    fn inherit(&self, old: &dyn Any) {
        if let Some(old) = old.downcast_ref::<Self>() {
            self.connections.inherit(&old.connections);
            self.unconfirmed.inherit(&old.unconfirmed);
        }
    }

    fn quit(self: Arc<Self>) -> Option<Answer<()>> {
        // A server counts a connection as aborted if it just ends.
        if DB::DIALECT == Dialect::Sqlite || self.connections.is_closed() {
            return None;
        }
        Some(Box::pin(async move {
            self.connections.quit().await;
            Ok(())
        }))
    }

    fn key_spaces(&self) -> &dyn KeySpaces {
        self
    }

    fn schema(&self) -> Option<String> {
        Some(self.location.tables().statements.schema.clone())
    }

    fn warnings(self: Arc<Self>) -> Answer<Vec<String>> {
        Box::pin(async move { self.startup_warnings().await })
    }

    fn refuse_hidden_records(self: Arc<Self>, second_set: SecondSet) -> Answer<()> {
        Box::pin(async move { self.refuse_hidden(second_set).await })
    }

    fn refuse_split_reads(self: Arc<Self>) -> Answer<()> {
        Box::pin(async move {
            let Some(sql) = DB::SERVER_ID else { return Ok(()) };
            // A proxy sends a query that asks for locks to the primary.
            let of_writes = self.query(&format!("{sql}{}", DB::LOCK), &[]).await?;
            if self.query(sql, &[]).await? == of_writes { Ok(()) } else { Err(split_reads_error()) }
        })
    }

    fn check(self: Arc<Self>, is_durable: bool, _rights_remedy: String) -> Answer<Vec<Finding>> {
        Box::pin(async move { self.findings(is_durable).await })
    }

    fn key_damage(self: Arc<Self>) -> Answer<Option<Finding>> {
        Box::pin(async move { self.missing_keys().await })
    }

    fn replication(self: Arc<Self>) -> Answer<Replication> {
        Box::pin(async move { self.read_replication().await })
    }

    fn hosts(self: Arc<Self>, address: Address) -> Answer<Hosts> {
        DB::hosts(address)
    }

    fn disconnect_if_replica(self: Arc<Self>) -> Answer<bool> {
        Box::pin(async move {
            let Some(sql) = DB::READ_ONLY else { return Ok(false) };
            self.borrow_connection().await?.close_if_query_has_rows(sql).await
        })
    }

    fn has_safe_settings(self: Arc<Self>, identity: String) -> Answer<Option<bool>> {
        Box::pin(async move {
            self.locate().await?;
            for _ in 0..TRIES {
                let Some(examined) = self.examine().await? else { return Ok(None) };
                // A replica often has unsafe settings, which must not stop the primary's sequences.
                if identity.is_empty() || examined.has_identity(&identity) {
                    return Ok(examined.has_safe_settings());
                }
            }
            Err(split_reads_error())
        })
    }

    fn run_history(self: Arc<Self>) -> Answer<RunHistory> {
        Box::pin(async move {
            self.locate().await?;
            Ok(self.examine().await?.map(|examined| examined.run_history()).unwrap_or_default())
        })
    }

    fn has_runs(&self) -> bool {
        DB::DIALECT != Dialect::Sqlite
    }

    fn is_visit_recorded(&self) -> bool {
        self.cached_examination().is_some_and(|cached| cached.is_visit_recorded())
    }

    fn read(self: Arc<Self>, namespace: Name, block: Option<Block>) -> Answer<Reading> {
        Box::pin(async move {
            let mut readings = self.read_namespaces(&[namespace], block).await?;
            Ok(readings.pop().ok_or("the query for the namespace returned no row")?)
        })
    }

    fn read_each(self: Arc<Self>, namespaces: Vec<Name>) -> Answer<Vec<Reading>> {
        Box::pin(async move { self.read_namespaces(&namespaces, None).await })
    }

    fn prepare(self: Arc<Self>) -> Answer<()> {
        Box::pin(async move {
            self.ensure_tables_for(|sql| &sql.note).await?;
            self.ensure_nodes_table().await
        })
    }

    fn rewrite(self: Arc<Self>, namespace: Name, rewrite: Rewrite) -> Answer<bool> {
        Box::pin(async move {
            let Namespace { format, realm, margins, incarnation } = rewrite.record;
            let name = Value::Text(namespace.to_string());
            let seen = incarnation.first_seen.map_or(Value::Null, |seen| micros(seen).into());
            let is_loss = i64::from(rewrite.is_loss).into();

            // After a loss, the statement raises `first_seen` to the server's time. It takes our
            // time twice: once to compare, and once to store.
            let incarnation_values =
                [incarnation.token.into(), incarnation.server.into(), is_loss, seen.clone(), seen];

            let changed = if let Some(old_token) = rewrite.replaces {
                let mut values = vec![format.into()];
                values.extend(incarnation_values);
                values.extend([name, old_token.into()]);
                self.conditional_write(|sql| &sql.update_namespace, &values).await?
            } else {
                let Margins { longest_window, max_skew, server_skew } = margins;
                // Only a margin of over 500,000 years would not fit.
                let in_micros =
                    |time: Duration| Value::from(u64::try_from(time.as_micros()).unwrap_or(0));

                let mut values = vec![name, format.into(), realm.into()];
                values.extend([longest_window, max_skew, server_skew].map(in_micros));
                values.extend(incarnation_values);
                self.conditional_write(|sql| &sql.add_namespace, &values).await?
            };
            Ok(changed.is_some())
        })
    }

    fn namespaces(self: Arc<Self>, _: Search) -> Answer<Vec<Name>> {
        Box::pin(async move { self.names(|sql| &sql.namespaces).await })
    }

    fn used_namespaces(self: Arc<Self>) -> Answer<Vec<Name>> {
        Box::pin(async move { self.names(|sql| &sql.used_namespaces).await })
    }

    fn acquire(
        self: Arc<Self>,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
        lock_wait: Duration,
    ) -> Answer<Option<UnixTime>> {
        Box::pin(async move { self.take(namespace, &acquisition, &holder, lock_wait).await })
    }

    fn update(self: Arc<Self>, namespace: Name, update: Update) -> Answer<Option<UnixTime>> {
        Box::pin(async move {
            let values = Statements::update_parameters(namespace, update);
            Ok(self.conditional_write(|sql| &sql.update, &values).await?.map(time))
        })
    }
}
