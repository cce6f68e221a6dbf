//! Decides in which phase a key that is SQLite's rowid stops being the primary key: in `swapped`,
//! or only in the last phase. `engine/sqlite/steps.rs` describes the two strategies.
//!
//! Once the old key is not the rowid, a trigger must generate it. The generated id and the rowid
//! can drift apart after a delete or a restore, and `last_insert_rowid()` then returns the wrong
//! id. So by default, a key that SQLite generates stays the rowid until the last phase.

use super::{Finding, Order, Plan, Question};
use crate::check::ROWID;
use crate::object::Object;

impl Plan {
    /// On SQLite, makes the new id the declared primary key in the phase `swapped`, even if the old
    /// key is the rowid. Call it before the migration begins. It has no effect on other databases.
    ///
    /// From that phase on, `last_insert_rowid()` can name the wrong row, and AFTER INSERT triggers see
    /// NULL as the old id. The plan gets a finding that says so.
    pub fn move_primary_key_early(&mut self) {
        if self.keeps_rowid() {
            self.sqlite.keeps_old_keys = false;
            self.findings.extend(self.rowid_warning().map(Finding::care));
        }

        // This call also answers the question about a key that cannot stay the rowid.
        for finding in self.findings.iter_mut().filter(|finding| finding.name == ROWID) {
            *finding = Finding::care(std::mem::take(&mut finding.what));
        }
    }

    /// Returns the warning if the key must stop being the rowid in the swap, so that the operator
    /// has to accept that.
    pub(super) fn rowid_question(&self) -> Option<Question> {
        if self.can_keep_rowid() {
            return None;
        }

        let key =
            Object::Key { column: self.key().column.name.clone(), table: self.root().name.clone() };
        Some(Question::new(ROWID, key, self.rowid_warning()?))
    }

    /// Whether the swap leaves the old key as SQLite's rowid and primary key, so that only the
    /// foreign keys move to the new ids. False with `--early-primary-key`, and if the key has
    /// already moved.
    pub(crate) fn keeps_rowid(&self) -> bool {
        self.can_keep_rowid() && self.sqlite.keeps_old_keys && !self.sqlite.has_moved_rowid
    }

    /// If the old key stops being the rowid in the swap, returns a warning about what then goes
    /// wrong without an error.
    pub(crate) fn rowid_warning(&self) -> Option<String> {
        if !self.replaces_rowid() || self.keeps_rowid() {
            return None;
        }

        let way_out = match self.can_keep_rowid() {
            true if self.sqlite.keeps_old_keys => {
                "roll back to reading-new, and advance again, which keeps the rowid"
            }
            true => {
                "stay in or roll back to reading-new until the app relies on neither, or roll back to \
                 planned, which destroys any new ids, forget the migration, and start again with this \
                 release and without --early-primary-key"
            }
            false => "make the app write the key itself, and not rely on the rowid",
        };
        Some(format!(
            "from the phase swapped on, {key} of {} is not the rowid, so last_insert_rowid() can name \
             another row, and AFTER INSERT triggers see a generated NEW.{key} as NULL, both without \
             an error: {way_out}",
            self.root().name,
            key = self.key().column.name
        ))
    }

    /// Whether the migrated key is SQLite's rowid, and the migration replaces it at some point.
    fn replaces_rowid(&self) -> bool {
        self.is_rebuilt() && self.key().column.is_identity()
    }

    /// Whether the old key can stay the rowid after the swap. It cannot if the old ids come from an
    /// id scheme (`Order::Id`): a row without one must then get a negative placeholder, which
    /// SQLite does not generate.
    fn can_keep_rowid(&self) -> bool {
        self.replaces_rowid() && !matches!(self.order, Order::Id { .. })
    }
}
