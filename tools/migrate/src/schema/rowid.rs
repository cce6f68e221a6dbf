//! When a key that is SQLite's rowid stops being the primary key.
//!
//! No trigger can imitate a rowid exactly: the two drift apart after a delete or a restore. So by
//! default, a key that SQLite generates stays the rowid until the last phase.

use super::{Finding, Order, Plan, Property};

impl Plan {
    /// On SQLite, makes the new id the declared primary key in the phase `swapped`, even if the old
    /// key is the rowid. Call it before the migration begins. It has no effect on other databases.
    ///
    /// From that phase on, `last_insert_rowid()` can name the wrong row, and AFTER INSERT triggers see
    /// NULL as the old id. The plan gets a finding that says so.
    pub fn move_primary_key_early(&mut self) {
        if self.keeps_rowid() {
            self.set(Property::KeepsOldKeys, false);
            self.findings.extend(self.rowid_warning().map(Finding::care));
        }
    }

    /// Whether the old key is still the rowid in the phase `swapped`.
    pub(crate) fn keeps_rowid(&self) -> bool {
        self.can_keep_rowid() && self.has(Property::KeepsOldKeys) && !self.has(Property::RowidMoved)
    }

    /// Describes the silent faults of a swap that takes the rowid from the old key, if this one does.
    pub(crate) fn rowid_warning(&self) -> Option<String> {
        if !self.replaces_rowid() || self.keeps_rowid() {
            return None;
        }

        let way_out = match self.can_keep_rowid() {
            true if self.has(Property::KeepsOldKeys) => {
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

    fn replaces_rowid(&self) -> bool {
        self.is_rebuilt() && self.key().column.is_identity()
    }

    /// Old ids of a scheme get negative placeholders, which SQLite cannot generate.
    fn can_keep_rowid(&self) -> bool {
        self.replaces_rowid() && !matches!(self.order, Order::Id { .. })
    }
}
