//! The store in SQL databases.
//!
//! Three tables hold the namespaces, the blocks of node ids, and the sequences. A fourth table
//! holds one random token, and serves to detect lost writes. It is `UNLOGGED` on PostgreSQL and
//! `MEMORY` on MySQL, so a crash empties it. A missing token therefore warns that the other three
//! tables may have lost writes.

mod connection;
mod engine;
#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "sqlite")]
mod sqlite;
mod statements;

use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{
    Acquisition, Incarnation, Margins, Namespace, Node, Present, Reading, Record, Rewrite, Update,
};
use idgen_range::Entry;
use sqlx::Connection;

use crate::client::{Answer, Client, Fault, Pending, Search, Shelf, Shelves};
pub(crate) use connection::Connections;
pub(crate) use engine::{Engine, Row, Value};
use statements::Statements;

/// The most attempts at creating the tables, which can conflict with other clients.
const TRIES: u32 = 20;

/// How long to wait for the tables that another client makes.
const PAUSE: Duration = Duration::from_millis(20);

/// A client of one database.
pub(crate) struct SqlClient<DB: Engine> {
    connections: Connections<DB>,
    statements: Statements,
}

impl<DB: Engine> SqlClient<DB> {
    pub(crate) fn on(connections: Connections<DB>, prefix: &str) -> Arc<dyn Client> {
        Arc::new(Self { connections, statements: Statements::with_prefix::<DB>(prefix) })
    }

    async fn run(&self, sql: &str, values: &[Value]) -> sqlx::Result<Vec<Row>> {
        let mut connection = self.connections.lend().await?;
        let rows = DB::rows(&mut connection, sql, values).await?;
        connection.give_back();
        Ok(rows)
    }

    /// Runs a query. Returns `None` if a table is missing.
    async fn query(&self, sql: &str, values: &[Value]) -> sqlx::Result<Option<Vec<Row>>> {
        match self.run(sql, values).await {
            Err(sqlx::Error::Database(error)) if is_missing_table(&*error) => Ok(None),
            rows => rows.map(Some),
        }
    }

    /// Runs a conditional write, and returns whether it changed a row. Of several clients that
    /// insert the same row, only the first succeeds.
    async fn change(&self, sql: &str, values: &[Value]) -> Result<bool, Fault> {
        let mut connection = self.connections.lend().await?;
        DB::isolate(&mut connection).await?;
        let changed = match DB::updated(&mut connection, sql, values).await {
            Err(sqlx::Error::Database(error)) if error.is_unique_violation() => Ok(None),
            changed => changed.map_err(Fault::from),
        };
        let changed =
            changed.or_else(|error| if is_conflict(&error) { Ok(None) } else { Err(error) })?;
        connection.give_back();
        Ok(changed.is_some())
    }

    /// Runs a query on the table of sequences. Returns the server's identity, which is empty if it
    /// has none, and the rows.
    async fn find_sequences(
        &self,
        sql: &str,
        values: &[Value],
    ) -> Result<(String, Vec<Row>), Fault> {
        for _ in 0..TRIES {
            let rows = self.query(sql, values).await?.unwrap_or_default();
            match rows.first().map(|row| (row.text(0), row.text(1))) {
                Some((Some(server), _)) => return Ok((server.into(), rows)),
                // Records outlive the token in a crash. They must be compared with a new identity.
                Some((None, Some(_))) => self.make_identity().await?,
                _ => return Ok((String::new(), Vec::new())),
            }
        }
        Err("the server does not keep the token that identifies it".into())
    }

    /// Makes the tables and the token that identifies the server, as far as they are missing.
    async fn make_identity(&self) -> Result<(), Fault> {
        let (mut tries, key) = (0..TRIES, [Value::Text(String::new())]);
        let rows = loop {
            let has_sequences = self.query(&self.statements.sequence, &key).await?.is_some();
            match self.query(&self.statements.find, &key).await? {
                Some(rows) if has_sequences || tries.start > 0 => break rows,
                _ => {}
            }
            let made = self.make_tables().await;
            // If several clients make the tables at the same time, some of them may fail.
            match (tries.next(), made) {
                (None, made) => return Ok(made?),
                (_, Err(_)) => tokio::time::sleep(PAUSE).await,
                (_, Ok(())) => {}
            }
        };
        if read_found(&rows)?.server.is_none() {
            match self.run(&self.statements.add_server_token, &[crate::random()?.into()]).await {
                Err(sqlx::Error::Database(error)) if error.is_unique_violation() => {}
                added => _ = added?,
            }
        }
        Ok(())
    }

    async fn make_tables(&self) -> sqlx::Result<()> {
        let mut connection = self.connections.lend().await?;
        for sql in self.statements.schema.split_terminator(";\n") {
            DB::rows(&mut connection, sql, &[]).await?;
        }
        connection.give_back();
        Ok(())
    }

    async fn take(
        &self,
        namespace: Name,
        acquisition: &Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, Fault> {
        let (own, name) = (acquisition.block, Value::Text(namespace.to_string()));
        let mut connection = self.connections.lend().await?;
        DB::isolate(&mut connection).await?;
        // A transaction that is dropped is rolled back.
        let mut transaction = connection.begin_with(DB::BEGIN).await?;
        let rows =
            DB::rows(&mut transaction, &self.statements.lock, std::slice::from_ref(&name)).await?;
        if rows.is_empty() {
            return Ok(None);
        }
        let found = read_found(&rows)?;
        let (Some(server), Some(Namespace { incarnation, .. })) = (&found.server, &found.namespace)
        else {
            return Ok(None);
        };
        let range = [name.clone(), own.first().into(), own.last().into()];
        let rows = DB::rows(&mut transaction, &self.statements.lock_nodes, &range).await?;
        let known = acquisition.overlapping.iter().map(|&(block, _)| block);
        let nodes = rows.iter().map(|row| {
            let node = read_node(row)?;
            let is_same_block =
                |block: &Block| (block.first(), block.bits()) == (node.first, node.bits);
            Some((known.clone().find(is_same_block)?, node.record))
        });
        let Some(nodes) = nodes.collect::<Option<Vec<_>>>() else { return Ok(None) };
        let present = Present { server, now: found.now, incarnation: Some(incarnation) };
        let Ok(records) = acquisition.decide(&present, &nodes) else { return Ok(None) };
        for (block, record) in records {
            let key = [name.clone(), block.first().into(), i64::from(block.bits()).into()];
            let (sql, values) = if block == own {
                let is_known = nodes.iter().any(|&(block, _)| block == own);
                let sql = if is_known { &self.statements.take } else { &self.statements.add };
                let record = [
                    record.stamp.into(),
                    record.mark.into(),
                    record.term.into(),
                    micros(record.written).into(),
                    holder.clone().into(),
                ];
                (sql, [&record[..], &key, &[own.last().into()]].concat())
            } else {
                (&self.statements.vacate, key.to_vec())
            };
            DB::rows(&mut transaction, sql, &values).await?;
        }
        transaction.commit().await?;
        connection.give_back();
        Ok(Some(found.now))
    }
}

impl<DB: Engine> Client for SqlClient<DB> {
    fn shelves(&self) -> &dyn Shelves {
        self
    }

    fn schema(&self) -> Option<String> {
        Some(self.statements.schema.clone())
    }

    fn read(self: Arc<Self>, namespace: Name, block: Option<Block>) -> Answer<Reading> {
        Box::pin(async move {
            // Read the namespace before the blocks, because the server may lose writes between the
            // two reads. If we read the blocks first, we would get them from before the loss, and
            // the namespace's incarnation from after it. The outdated blocks would then look
            // current.
            let name = Value::Text(namespace.to_string());
            let found = self.query(&self.statements.find, std::slice::from_ref(&name)).await?;
            let (first, last) = block.map_or((0, i64::MAX as u64), |it| (it.first(), it.last()));
            let range = [name, first.into(), last.into()];
            let (Some(found), Some(rows)) =
                (found, self.query(&self.statements.nodes, &range).await?)
            else {
                let (now, nodes) = (SystemClock.wall(), Vec::new());
                return Ok(Reading { server: None, now, namespace: None, nodes });
            };
            let nodes = rows.iter().map(read_node).collect::<Option<_>>();
            let nodes = nodes.ok_or("the tables are not in idgen's format")?;
            Ok(Reading { nodes, ..read_found(&found)? })
        })
    }

    fn prepare(self: Arc<Self>) -> Answer<()> {
        Box::pin(async move { self.make_identity().await })
    }

    fn rewrite(self: Arc<Self>, namespace: Name, rewrite: Rewrite) -> Answer<bool> {
        Box::pin(async move {
            let Namespace { format, realm, margins, incarnation } = rewrite.record;
            let name = Value::Text(namespace.to_string());
            let seen = incarnation.first_seen.map_or(Value::Null, |seen| micros(seen).into());
            let is_loss = i64::from(rewrite.is_loss).into();
            let new =
                [incarnation.token.into(), incarnation.server.into(), is_loss, seen.clone(), seen];
            let Some(token) = rewrite.replaces else {
                let Margins { longest_window, max_skew, server_skew } = margins;
                let margins = [longest_window, max_skew, server_skew]
                    .map(|time| Value::from(u64::try_from(time.as_micros()).unwrap_or(0)));
                let values = [&[name, format.into(), realm.into()][..], &margins, &new].concat();
                return self.change(&self.statements.add_namespace, &values).await;
            };
            let values = [&[format.into()][..], &new, &[name, token.into()]].concat();
            self.change(&self.statements.renew, &values).await
        })
    }

    fn namespaces(self: Arc<Self>, _: Search) -> Answer<Vec<Name>> {
        Box::pin(async move {
            let rows = self.query(&self.statements.namespaces, &[]).await?.unwrap_or_default();
            Ok(rows.iter().filter_map(|row| Name::try_new(row.text(0)?).ok()).collect())
        })
    }

    fn acquire(
        self: Arc<Self>,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Answer<Option<UnixTime>> {
        Box::pin(async move {
            match self.take(namespace, &acquisition, holder).await {
                Err(error) if is_conflict(&error) => Ok(None),
                taken => taken,
            }
        })
    }

    fn update(self: Arc<Self>, namespace: Name, update: Update) -> Answer<Option<UnixTime>> {
        Box::pin(async move {
            let values = [
                update.write.0.into(),
                update.write.1.into(),
                namespace.to_string().into(),
                update.block.first().into(),
                i64::from(update.block.bits()).into(),
                update.read.0.into(),
                update.read.1.into(),
                update.incarnation.into(),
                micros(update.not_before).into(),
            ];
            let mut connection = self.connections.lend().await?;
            DB::isolate(&mut connection).await?;
            let now = DB::updated(&mut connection, &self.statements.update, &values).await?;
            connection.give_back();
            Ok(now.map(time))
        })
    }
}

impl<DB: Engine> Shelves for SqlClient<DB> {
    fn entry<'a>(&'a self, shelf: Shelf, key: &'a str) -> Pending<'a, Entry> {
        Box::pin(async move {
            if shelf == Shelf::Notes {
                let rows = self.query(&self.statements.note, &[note_name(key).into()]).await?;
                let text = rows.iter().flatten().find_map(|row| row.text(0)).map(Into::into);
                return Ok(Entry::new(key, text, if rows.is_some() { "table" } else { "" }));
            }
            let values = [key.to_owned().into()];
            let (server, rows) = self.find_sequences(&self.statements.sequence, &values).await?;
            Ok(Entry::new(key, rows.first().and_then(|row| row.text(2)).map(Into::into), &server))
        })
    }

    fn replace<'a>(&'a self, shelf: Shelf, read: &'a Entry, text: &'a str) -> Pending<'a, bool> {
        Box::pin(async move {
            if read.incarnation.is_empty() {
                return self.make_identity().await.map(|()| false);
            }
            let Statements { add_sequence, replace_sequence, add_note, replace_note, .. } =
                &self.statements;
            let (key, note, server) = (&*read.key, &*note_name(&read.key), &*read.incarnation);
            let (sql, values) = match (shelf, read.text.as_deref()) {
                (Shelf::Sequences, Some(old)) => (replace_sequence, vec![text, key, old, server]),
                (Shelf::Sequences, None) => (add_sequence, vec![text, key, server]),
                (Shelf::Notes, Some(old)) => (replace_note, vec![text, note, old]),
                (Shelf::Notes, None) => (add_note, vec![text, note]),
            };
            let values: Vec<_> = values.into_iter().map(|text| Value::Text(text.into())).collect();
            self.change(sql, &values).await
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<Entry>> {
        Box::pin(async move {
            let (server, rows) = self.find_sequences(&self.statements.sequences, &[]).await?;
            let entry =
                |row: &Row| Some(Entry::new(row.text(1)?, row.text(2).map(Into::into), &server));
            Ok(rows.iter().filter_map(entry).collect())
        })
    }
}

/// The name of a note's row in the table of namespaces.
fn note_name(key: &str) -> String {
    format!("{}/{key}", Shelf::Notes.name())
}

/// Whether the server aborted a transaction because it conflicted with another.
fn is_conflict(error: &Fault) -> bool {
    let error = error.downcast_ref::<sqlx::Error>().and_then(sqlx::Error::as_database_error);
    matches!(error.and_then(|error| error.code()).as_deref(), Some("40001" | "40P01"))
}

fn is_missing_table(error: &dyn sqlx::error::DatabaseError) -> bool {
    let code = error.code();
    matches!(code.as_deref(), Some("42P01" | "42S02"))
        || error.message().starts_with("no such table")
}

fn time(micros: i64) -> UnixTime {
    UnixTime::from_nanos(i128::from(micros) * 1_000)
}

fn micros(time: UnixTime) -> i64 {
    i64::try_from(time.as_nanos().div_euclid(1_000)).unwrap_or(i64::MAX)
}

/// Parses the row returned by `Statements::find`. The result has no records of blocks.
fn read_found(rows: &[Row]) -> Result<Reading, Fault> {
    let row = rows.first().ok_or("the query for the namespace returned no row")?;
    let duration = |index| row.unsigned(index).map(Duration::from_micros);
    let record = || {
        let margins = Margins {
            longest_window: duration(4)?,
            max_skew: duration(5)?,
            server_skew: duration(6)?,
        };
        let incarnation = Incarnation {
            token: row.unsigned(7)?,
            server: row.text(8)?.into(),
            first_seen: row.number(9).map(time),
        };
        Some(Namespace {
            format: row.unsigned(2)?,
            realm: row.text(3)?.into(),
            margins,
            incarnation,
        })
    };
    let now = row.number(0).map(time).ok_or("the server's time is not a number")?;
    Ok(Reading { server: row.text(1).map(Into::into), now, namespace: record(), nodes: Vec::new() })
}

fn read_node(row: &Row) -> Option<Node> {
    let record = Record {
        stamp: row.unsigned(2)?,
        mark: row.unsigned(3)?,
        term: row.unsigned(4)?,
        written: time(row.number(5)?),
    };
    let bits = u32::try_from(row.number(1)?).ok()?;
    Some(Node { first: row.unsigned(0)?, bits, record, holder: row.text(6)?.into() })
}
