//! Lists the queries that a migration breaks unless the app is changed.

use crate::Phase;
use crate::engine::dialect;
use crate::schema::{Breakage, Carrier, Kind, Plan, ROOT};

impl Plan {
    /// Lists the kinds of queries that will fail unless the app is changed. The list is sorted by
    /// the phase in which the queries begin to fail.
    #[must_use]
    pub fn breakages(&self) -> Vec<Breakage> {
        if self.widens() {
            return self.method().breakages(self);
        }

        let name = |carrier: &Carrier| {
            format!("{}.{}", self.tables[carrier.table].name, carrier.column.name)
        };

        // If there are many columns, name only the first three.
        let mut columns: Vec<_> = self.carriers.iter().map(name).collect();
        if columns.len() > 5 {
            let others = columns.split_off(3).len();
            columns.push(format!("or one of {others} other columns"));
        }

        let mut all = self.method().breakages(self);
        let key = self.key();
        let moves_no_key = self.keeps_rowid() && self.primaries().all(|index| index.table == ROOT);
        all.push(Breakage {
            name: "catalog-key",
            from: if moves_no_key { Phase::Contracted } else { Phase::Swapped },
            what: format!(
                "an ORM that reads the key from the catalog, as Rails does, takes {new} for it, and \
                 can lose updates without an error: before you advance, pin the key {old} in the \
                 old version's models, and let them ignore the new columns",
                new = key.new, old = key.column.name
            ),
        });

        // With AUTO_INCREMENT or a rowid, inserting NULL already generates a key, so nothing
        // changes.
        let null_counts =
            key.column.is_identity() && dialect(self.engine).facts().null_generates_key;
        if !null_counts {
            let what =
                format!("an INSERT with NULL as {} gets a key instead of an error", name(key));
            all.push(Breakage { name: "null-key", from: Phase::Swapped, what });
        }

        let new = dialect(self.engine).new_column(&self.target, &key.new);
        let sql_type = &new.sql_type;
        if new.kind == Kind::Bytes {
            let what = format!(
                "a UUID that is sent as text, as by Django's UUIDField, does not match the new \
                 {sql_type} columns: send its 16 bytes (docs/guides/migration/orms.md#django)"
            );
            all.push(Breakage { name: "uuid-as-text", from: Phase::ReadingNew, what });
        }

        let has_views = dialect(self.engine).viewing().is_some();
        let or_views = if has_views { " or to `idgen migrate views`" } else { "" };
        all.push(Breakage {
            name: "old-columns",
            from: Phase::Contracted,
            what: format!(
                "every query that uses {} fails, which with an ORM is nearly every query on these \
                 tables: first switch the app to the new {sql_type} columns{or_views}, or use --keep-key; also, an \
                 INSERT without column names may put its values into the wrong columns",
                columns.join(", ")
            ),
        });

        if self.key().column.default.is_some() && !dialect(self.engine).generates_keys(self) {
            all.push(Breakage {
                name: "key-default",
                from: Phase::Contracted,
                what: format!(
                    "an INSERT into {} without a key fails, because this database cannot generate \
                     the new ids: have the app generate them",
                    self.root().name
                ),
            });
        }

        all.retain(|breakage| self.has_phase(breakage.from));
        all.sort_by_key(|breakage| breakage.from);
        all
    }
}
