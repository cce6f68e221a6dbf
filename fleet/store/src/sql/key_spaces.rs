//! Stores named sequences and notes (fleet-wide metadata) in SQL databases.
//!
//! Each of the two is a *key space* of key-value records. An entry's *incarnation* is the server's
//! identity at the time of the read. Writing a sequence succeeds only if that is unchanged.

use std::sync::atomic::Ordering;

use idgen_range::Entry;

use super::evidence::note_name;
use super::{Engine, PickStatement, Row, SqlClient, Value};
use crate::client::{Fault, KeySpace, KeySpaces, Pending};
use crate::paging::{self, Origin, PAGE_SIZE, Page};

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

    async fn read_sequence(&self, key: &str) -> Result<Entry, Fault> {
        let rows = self.sequence_rows(|sql| &sql.sequence, &[key.to_owned().into()]).await?;
        Ok(match rows.first() {
            Some(row) => entry(key, row),
            None => Entry::new(key, None, ""),
        })
    }

    /// Reads the sequences whose keys follow `after`, in the server's order.
    async fn read_page(&self, after: Option<String>) -> Result<Page, Fault> {
        let after = [after.unwrap_or_default().into()];
        let rows = self.sequence_rows(|sql| &sql.sequences, &after).await?;
        let origin = Origin {
            connections: self.connections_opened.load(Ordering::Relaxed),
            identity: rows.first().and_then(|row| row.text(0)).unwrap_or_default().into(),
        };

        let mut entries = Vec::new();
        for row in &rows {
            // An empty page has one row without a key.
            if let [_identity, Some(key)] = row.texts() {
                entries.push(entry(key, row));
            }
        }
        let next = entries.get(PAGE_SIZE - 1).map(|last| last.key.clone());
        Ok(Page { entries, next, origin })
    }

    /// Runs a query for sequences. It returns no rows if a table is missing.
    async fn sequence_rows(
        &self,
        pick: PickStatement,
        values: &[Value],
    ) -> Result<Vec<Row>, Fault> {
        let results = self.query_with_identity(pick, values, &[]).await?.unwrap_or_default();
        Ok(results.into_iter().flatten().collect())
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

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a Entry,
        text: &'a str,
    ) -> Pending<'a, bool> {
        Box::pin(async move {
            // The tables or the server's identity are missing. Create them, and let the caller read
            // again.
            if read.incarnation.is_empty() {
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
fn entry(key: &str, row: &Row) -> Entry {
    let [identity, _key, record, restore] = row.texts();
    // Clients store only a decimal `i64` as the note of a restore.
    let restore = restore.and_then(|token| token.parse().ok()).map(i64::cast_unsigned);
    Entry::new(key, record.map(Into::into), identity.unwrap_or_default()).with_restore(restore)
}
