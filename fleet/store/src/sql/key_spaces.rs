//! Stores named sequences and notes (fleet-wide metadata) in SQL databases.
//!
//! Each of the two is a *key space* of key-value records. An entry's *incarnation* is the server's
//! identity at the time of the read. Writing a sequence succeeds only if that is unchanged.

use std::sync::atomic::Ordering;

use idgen_range::Entry;

use super::evidence::note_name;
use super::identity::split_reads_error;
use super::{Dialect, Engine, Identified, PickStatement, Row, SqlClient, TRIES, Value};
use crate::client::{Fault, KeySpace, KeySpaces, Pending};
use crate::paging::{self, Origin, PAGE_SIZE, Page};

/// The answer to a query for sequences. It has no rows if a table is missing.
struct SequenceRows {
    rows: Vec<Row>,
    /// See [`Entry::is_provisional`].
    is_provisional: bool,
}

impl<DB: Engine> SqlClient<DB> {
    async fn read_note(&self, key: &str) -> Result<Entry, Fault> {
        let sql = &self.locate().await?.statements.note;

        // A note's write does not depend on the identity. Its incarnation only tells `replace`
        // whether the table exists.
        let Some(rows) = self.query(sql, &[note_name(key).into()]).await? else {
            return Ok(Entry::new(key, None, ""));
        };
        let text = rows.iter().find_map(|row| row.text(0)).map(Into::into);
        Ok(Entry::new(key, text, "table"))
    }

    /// Reads a note from the server that takes the writes. Creates missing tables and repairs the
    /// token if that is needed to recognise it.
    async fn read_confirmed_note(&self, key: &str) -> Result<Option<String>, Fault> {
        let name = [note_name(key).into()];
        for _ in 0..TRIES {
            match self.queries_with_identity(&[(|sql| &sql.identified_note, &name)]).await? {
                Some(Identified { results, is_confirmed: true }) => {
                    return Ok(results
                        .iter()
                        .flatten()
                        .find_map(|row| row.text(1))
                        .map(Into::into));
                }
                _ => self.ensure_tables_for(|sql| &sql.note).await?,
            }
        }
        Err(split_reads_error())
    }

    async fn read_sequence(&self, key: &str) -> Result<Entry, Fault> {
        let values = [key.to_owned().into()];
        let SequenceRows { rows, is_provisional } =
            self.sequence_rows(|sql| &sql.sequence, &values).await?;
        Ok(entry(key, rows.first().unwrap_or(&Row::default()), is_provisional))
    }

    /// Reads the sequences whose keys follow `after`, in the server's order.
    async fn read_page(&self, after: Option<String>) -> Result<Page, Fault> {
        let after = [after.unwrap_or_default().into()];
        let SequenceRows { rows, is_provisional } =
            self.sequence_rows(|sql| &sql.sequences, &after).await?;
        let origin = Origin {
            connections: self.connections_opened.load(Ordering::Relaxed),
            identity: rows.first().and_then(|row| row.text(0)).unwrap_or_default().into(),
        };

        let mut entries = Vec::new();
        for row in &rows {
            // An empty page has one row without a key.
            if let [_identity, Some(key)] = row.texts() {
                entries.push(entry(key, row, is_provisional));
            }
        }
        let next = entries.get(PAGE_SIZE - 1).map(|last| last.key.clone());
        Ok(Page { entries, next, origin })
    }

    async fn sequence_rows(
        &self,
        pick: PickStatement,
        values: &[Value],
    ) -> Result<SequenceRows, Fault> {
        Ok(match self.queries_with_identity(&[(pick, values)]).await? {
            Some(Identified { results, is_confirmed }) => SequenceRows {
                rows: results.into_iter().flatten().collect(),
                is_provisional: !is_confirmed,
            },
            // A table is missing, perhaps only on a replica. SQLite has none.
            None => {
                SequenceRows { rows: Vec::new(), is_provisional: DB::DIALECT != Dialect::Sqlite }
            }
        })
    }

    /// Runs a conditional write whose values are strings. Returns whether it changed a row.
    async fn write(&self, pick: PickStatement, texts: &[&str]) -> Result<bool, Fault> {
        let values: Vec<_> = texts.iter().map(|&text| Value::Text(text.into())).collect();
        Ok(self.conditional_write(pick, &values).await?.is_some())
    }
}

impl<DB: Engine> KeySpaces for SqlClient<DB> {
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, Entry> {
        match key_space {
            KeySpace::Notes => Box::pin(self.read_note(key)),
            KeySpace::Sequences => Box::pin(self.read_sequence(key)),
        }
    }

    fn confirmed_note<'a>(&'a self, key: &'a str) -> Pending<'a, Option<String>> {
        Box::pin(self.read_confirmed_note(key))
    }

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a Entry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            // The tables or the server's identity are missing, or the token needs a repair. Do
            // that, and let the caller read again.
            if read.incarnation.is_empty() || read.is_provisional {
                let needed: PickStatement = match key_space {
                    KeySpace::Notes => |sql| &sql.note,
                    KeySpace::Sequences => |sql| &sql.sequence,
                };
                self.ensure_tables_for(needed).await?;
                return Ok(false);
            }

            let Entry { key, incarnation, .. } = read;
            let note = note_name(key);
            match (key_space, &read.text) {
                (KeySpace::Sequences, Some(old)) => {
                    self.write(|sql| &sql.replace_sequence, &[text, key, old, incarnation]).await
                }
                (KeySpace::Sequences, None) => {
                    self.write(|sql| &sql.add_sequence, &[text, key, incarnation]).await
                }
                (KeySpace::Notes, Some(old)) => {
                    self.write(|sql| &sql.replace_note, &[text, &note, old]).await
                }
                (KeySpace::Notes, None) => self.write(|sql| &sql.add_note, &[text, &note]).await,
            }
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<Entry>> {
        Box::pin(paging::read_all(|after| self.read_page(after)))
    }
}

/// Parses a row of `Statements::sequence`. Without a valid identity, the incarnation is empty, and
/// so differs from that of every record.
fn entry(key: &str, row: &Row, is_provisional: bool) -> Entry {
    let [identity, _key, record, restore] = row.texts();
    // Clients store only a decimal `i64` as the note of a restore.
    let restore = restore.and_then(|token| token.parse().ok()).map(i64::cast_unsigned);

    let mut entry = Entry::new(key, record.map(Into::into), identity.unwrap_or_default());
    entry.is_provisional = is_provisional;
    entry.with_restore(restore)
}
