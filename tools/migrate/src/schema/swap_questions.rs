//! The questions about statements that silently change their meaning once SQLite's tables are
//! recreated in the phase `swapped`.
//!
//! Stored text: the part of each question before the colon, by which a gate recognises the answer.

use super::Plan;

impl Plan {
    /// Asks if a reference is its table's rowid, which it stops being in the swap.
    pub(crate) fn reference_rowid_question(&self) -> Option<String> {
        if !self.is_rebuilt() {
            return None;
        }

        let carrier = self.carriers[1..].iter().find(|carrier| carrier.column.is_identity())?;
        Some(format!(
            "a reference is the rowid of its table: from the phase swapped on, last_insert_rowid() \
             returns another number than {table}.{column}, without an error; accept this only if the \
             app does not read that id from it",
            table = self.tables[carrier.table].name,
            column = carrier.column.name
        ))
    }

    /// Asks if a foreign key is deferred. The triggers that take over its work cannot wait for the commit.
    pub(crate) fn deferred_key_question(&self) -> Option<String> {
        if !self.is_rebuilt() {
            return None;
        }

        let reference = self.references.iter().find(|reference| reference.is_deferred())?;
        Some(format!(
            "a foreign key is deferred: from the phase swapped on, {name} cascades a change of \
             {table}.{key} at once, and with recursive triggers, a reference that moves from a deleted \
             row to a future one becomes NULL; accept this only if the app renumbers no rows of \
             {table}, and inserts a row before it moves references to it",
            name = reference.name,
            table = self.root().name,
            key = self.key().column.name
        ))
    }
}
