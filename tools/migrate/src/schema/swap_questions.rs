//! The questions about statements that silently change their meaning once SQLite's tables are
//! recreated in the phase `swapped`.

use super::{Plan, Question};
use crate::check::{DEFERRED_KEY, ROWID};
use crate::object::Object;

impl Plan {
    pub(crate) fn swap_questions(&self) -> Vec<Question> {
        let all =
            [self.rowid_question(), self.reference_rowid_question(), self.deferred_key_question()];
        all.into_iter().flatten().collect()
    }

    /// Asks if a reference is its table's rowid, which it stops being in the swap.
    fn reference_rowid_question(&self) -> Option<Question> {
        if !self.is_rebuilt() {
            return None;
        }

        let carrier = self.carriers[1..].iter().find(|carrier| carrier.column.is_identity())?;
        let text = format!(
            "a reference is the rowid of its table: from the phase swapped on, last_insert_rowid() \
             returns another number than {table}.{column}, without an error; accept this only if the \
             app does not read that id from it",
            table = self.tables[carrier.table].name,
            column = carrier.column.name
        );
        Some(Question::new(ROWID, Object::Migration, text))
    }

    /// Asks if a foreign key is deferred. The triggers that take over its work cannot wait for the commit.
    fn deferred_key_question(&self) -> Option<Question> {
        if !self.is_rebuilt() {
            return None;
        }

        let reference = self.references.iter().find(|reference| reference.is_deferred())?;
        let text = format!(
            "a foreign key is deferred: from the phase swapped on, {name} cascades a change of \
             {table}.{key} at once, and with recursive triggers, a reference that moves from a deleted \
             row to a future one becomes NULL; accept this only if the app renumbers no rows of \
             {table}, and inserts a row before it moves references to it",
            name = reference.name,
            table = self.root().name,
            key = self.key().column.name
        );
        Some(Question::new(DEFERRED_KEY, Object::Migration, text))
    }
}
