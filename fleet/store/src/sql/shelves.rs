//! Sequences and notes in SQL databases.
//!
//! A *shelf* is one of these two kinds of texts under a key. An entry's *incarnation* is the
//! server's identity when it was read, and a write of a sequence succeeds only under the same one.

use idgen_range::Entry;

use super::evidence::note_name;
use super::statements::Statements;
use super::{Engine, Row, SqlClient, Value};
use crate::client::{Pending, Shelf, Shelves};

impl<DB: Engine> Shelves for SqlClient<DB> {
    fn entry<'a>(&'a self, shelf: Shelf, key: &'a str) -> Pending<'a, Entry> {
        Box::pin(async move {
            if shelf == Shelf::Notes {
                let note = &self.locate().await?.statements.note;
                let rows = self.query(note, &[note_name(key).into()]).await?;
                let text = rows.iter().flatten().find_map(|row| row.text(0)).map(Into::into);
                // A note's write does not depend on the identity. Its incarnation only tells
                // `replace` whether the table exists.
                return Ok(Entry::new(key, text, if rows.is_some() { "table" } else { "" }));
            }
            let name = [key.to_owned().into()];
            let results = self.query_identified(|all| &all.sequence, &name, &[]).await?;
            Ok(entry(key, results.iter().flatten().flatten().next().unwrap_or(&Row(Vec::new()))))
        })
    }

    fn replace<'a>(&'a self, shelf: Shelf, read: &'a Entry, text: &'a str) -> Pending<'a, bool> {
        Box::pin(async move {
            // The tables or the server's identity are missing. Create them, and let the caller read
            // again.
            if read.incarnation.is_empty() {
                let needed: fn(&Statements) -> &str = match shelf {
                    Shelf::Notes => |all| &all.note,
                    Shelf::Sequences => |all| &all.sequence,
                };
                return self.prepare_for(needed).await.map(|()| false);
            }
            let key = &*read.key;
            let note = &*note_name(&read.key);
            let server = &*read.incarnation;
            let (sql, values): (fn(&Statements) -> &str, _) = match (shelf, read.text.as_deref()) {
                (Shelf::Sequences, Some(old)) => {
                    (|all| &all.replace_sequence, vec![text, key, old, server])
                }
                (Shelf::Sequences, None) => (|all| &all.add_sequence, vec![text, key, server]),
                (Shelf::Notes, Some(old)) => (|all| &all.replace_note, vec![text, note, old]),
                (Shelf::Notes, None) => (|all| &all.add_note, vec![text, note]),
            };
            let values: Vec<_> = values.into_iter().map(|text| Value::Text(text.into())).collect();
            Ok(self.change(sql, &values).await?.is_some())
        })
    }

    fn sequences(&self) -> Pending<'_, Vec<Entry>> {
        Box::pin(async move {
            let results = self.query_identified(|all| &all.sequences, &[], &[]).await?;
            Ok(results
                .iter()
                .flatten()
                .flatten()
                .filter_map(|row| Some(entry(row.text(1)?, row)))
                .collect())
        })
    }
}

/// Parses a row of `Statements::sequence`. Without a valid identity, the incarnation is empty, and
/// so differs from that of every record.
fn entry(key: &str, row: &Row) -> Entry {
    let restore = row.text(3).and_then(|token| token.parse().ok()).map(i64::cast_unsigned);
    let entry = Entry::new(key, row.text(2).map(Into::into), row.text(0).unwrap_or_default());
    entry.with_restore(restore)
}
