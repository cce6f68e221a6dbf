//! The key and the encoding of each stored property.
//!
//! One list serves both directions, so that reading and writing cannot disagree. A key is a word,
//! followed by the position of a table and the name of an object if it is about those.
//!
//! **Invariant:** every property is optional, because the first release stored none.

use std::collections::BTreeSet;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Result;

use super::Properties;
use crate::schema::mariadb::MariaDbTable;
use crate::schema::postgres::PostgresTable;
use crate::schema::{ByName, Damage, NarrowSequence, Part, Plan, TableDetails};
use crate::session::Engine;

const DECLARED: &str = "declared";

/// Moves the properties from `stored` into the plan. Unknown and damaged ones stay in `stored`.
pub(super) fn read(plan: &mut Plan, stored: &mut Properties) -> Result<()> {
    let mut converter = Converter { direction: Direction::Read, stored, damage: Vec::new() };
    converter.plan(plan)?;
    plan.unread.damage = converter.damage;
    Ok(())
}

/// Adds the plan's properties to `stored`. A value that the plan has replaces a damaged one.
pub(super) fn write(plan: &mut Plan, stored: &mut Properties) -> Result<()> {
    Converter { direction: Direction::Write, stored, damage: Vec::new() }.plan(plan)
}

/// Whether the operator has declared a reference, even if that declaration is damaged.
pub(super) fn has_declared_reference(plan: &Plan) -> bool {
    plan.carriers.iter().any(|carrier| {
        let table = carrier.table;
        let name = &carrier.column.name;
        plan.details.tables[table].columns[name].declared.is_some()
            || plan.unread.properties.contains_key(&format!("{DECLARED} {table} {name}"))
    })
}

#[derive(Clone, Copy)]
enum Direction {
    Read,
    Write,
}

struct Converter<'a> {
    direction: Direction,
    stored: &'a mut Properties,
    damage: Vec<Damage>,
}

// The list of properties.
impl Converter<'_> {
    fn plan(&mut self, plan: &mut Plan) -> Result<()> {
        let details = &mut plan.details;
        // Releases before `d2df35aa` recorded no settings of columns, and the first ones also left out some
        // details of indexes and foreign keys.
        self.flag("whole-definitions", &mut details.are_complete);
        self.flag("nearly-full", &mut details.is_nearly_full);
        self.flag("lacks-view-rights", &mut details.lacks_view_rights);
        self.text("views", &mut details.view_schema);
        self.flag("views-make-ids", &mut details.views_make_ids);
        self.narrow_sequence(&mut details.narrow_sequence)?;

        let declarations = &mut plan.declarations;
        self.text("created-zone", &mut declarations.zone);
        for (key, name) in self.keys("role", &declarations.roles) {
            self.json(&key, &mut declarations.roles[&name], Part::Roles)?;
        }
        // Releases before 0.2.0 had no roles, and dismissed text references too.
        for (key, name) in self.keys("dismissed", &declarations.dismissed) {
            self.flag(&key, &mut declarations.dismissed[&name]);
        }

        let progress = &mut plan.progress;
        self.json("used-until", &mut progress.used_until, Part::Other)?;
        self.json("adopting", &mut progress.adoption, Part::Adoption)?;
        self.json("repairs", &mut progress.repairs, Part::Adoption)?;
        self.flag("unplanned-rows", &mut progress.has_unplanned_rows);
        self.flag("exchanging", &mut progress.is_exchanging);

        for table in 0..plan.tables.len() {
            self.table(table, &mut plan.details.tables[table])?;
        }
        match plan.engine {
            Engine::Postgres => self.postgres(plan)?,
            Engine::MariaDb => self.mariadb(plan)?,
            Engine::Sqlite => self.sqlite(plan),
        }
        Ok(())
    }

    fn table(&mut self, table: usize, details: &mut TableDetails) -> Result<()> {
        self.flag(&format!("locked {table}"), &mut details.needs_lock);
        self.flag(&format!("identity-index {table}"), &mut details.has_identity_index);
        self.text(&format!("partitioned {table}"), &mut details.partitions);
        self.flag(&format!("dropped {table}"), &mut details.has_lost_old_ids);

        let columns = &mut details.columns;
        for (key, name) in self.keys(&format!("{DECLARED} {table}"), columns) {
            self.json(&key, &mut columns[&name].declared, Part::Triggers)?;
        }
        for (key, name) in self.keys(&format!("had-foreign-key {table}"), columns) {
            self.flag(&key, &mut columns[&name].had_foreign_key);
        }
        for (key, name) in self.keys(&format!("settings {table}"), columns) {
            let mut pairs = Vec::from_iter(columns[&name].settings.clone());
            self.list(&key, &mut pairs)?;
            columns[&name].settings = pairs.into_iter().collect();
        }

        let indexes = &mut details.indexes;
        for (key, name) in self.keys(&format!("shape {table}"), indexes) {
            self.text(&key, &mut indexes[&name].shape);
        }
        for (key, name) in self.keys(&format!("mark {table}"), indexes) {
            self.text(&key, &mut indexes[&name].mark);
        }

        let foreign_keys = &mut details.foreign_keys;
        for (key, name) in self.keys(&format!("not-valid {table}"), foreign_keys) {
            self.flag(&key, &mut foreign_keys[&name].is_not_valid);
        }
        for (key, name) in self.keys(&format!("comment {table}"), foreign_keys) {
            self.text(&key, &mut foreign_keys[&name].comment);
        }
        Ok(())
    }

    fn narrow_sequence(&mut self, sequence: &mut Option<NarrowSequence>) -> Result<()> {
        let mut fields =
            sequence.take().map(|NarrowSequence { name, least, greatest }| (name, least, greatest));
        self.json("narrow-sequence", &mut fields, Part::Sequence)?;
        *sequence = fields.map(|(name, least, greatest)| NarrowSequence { name, least, greatest });
        Ok(())
    }

    fn postgres(&mut self, plan: &mut Plan) -> Result<()> {
        let postgres = &mut plan.postgres;
        self.list("recreated", &mut postgres.recreated)?;
        self.json("time-inputs", &mut postgres.time_inputs, Part::Other)?;
        self.flag("wraps", &mut postgres.sequence_wraps);

        (0..plan.tables.len())
            .try_for_each(|table| self.postgres_table(table, &mut postgres.tables[table]))
    }

    fn postgres_table(&mut self, table: usize, details: &mut PostgresTable) -> Result<()> {
        self.flag(&format!("replicated {table}"), &mut details.is_replicated);
        self.flag(&format!("published {table}"), &mut details.is_published);
        self.flag(&format!("subscribed {table}"), &mut details.is_subscribed);
        self.flag(&format!("unstable-key {table}"), &mut details.has_unstable_key);
        self.list(&format!("checks {table}"), &mut details.checks)
    }

    fn mariadb(&mut self, plan: &mut Plan) -> Result<()> {
        let mariadb = &mut plan.mariadb;
        self.flag("mysql", &mut mariadb.is_mysql);
        self.flag("random-bytes", &mut mariadb.has_random_bytes);
        self.flag("snapshot-isolation", &mut mariadb.has_snapshot_isolation);
        self.flag("copies-unknown", &mut mariadb.are_copies_unknown);
        self.flag("other-definer", &mut mariadb.has_other_definer);
        self.json("originals", &mut mariadb.originals, Part::Copies)?;

        (0..plan.tables.len())
            .try_for_each(|table| self.mariadb_table(table, &mut mariadb.tables[table]))
    }

    fn mariadb_table(&mut self, table: usize, details: &mut MariaDbTable) -> Result<()> {
        self.flag(&format!("clustered {table}"), &mut details.is_clustered);
        self.flag(&format!("virtual {table}"), &mut details.has_virtual_columns);
        self.flag(&format!("lacks-blanks {table}"), &mut details.lacks_blanks);
        self.text(&format!("first-trigger {table}"), &mut details.first_trigger);
        self.list(&format!("checks {table}"), &mut details.checks)?;

        let columns = &mut details.columns;
        for (key, name) in self.keys(&format!("visible {table}"), columns) {
            self.flag(&key, &mut columns[&name].is_visible);
        }
        for (key, name) in self.keys(&format!("added {table}"), columns) {
            self.text(&key, &mut columns[&name].added_clauses);
        }
        for (key, name) in self.keys(&format!("column-comment {table}"), columns) {
            self.text(&key, &mut columns[&name].comment);
        }
        Ok(())
    }

    fn sqlite(&mut self, plan: &mut Plan) {
        let sqlite = &mut plan.sqlite;
        self.flag("utf-16", &mut sqlite.is_utf16);
        // Releases before 0.1.5 ignore the first of these, and so always move the rowid in the swap.
        self.flag("keeps-old-keys", &mut sqlite.keeps_old_keys);
        self.flag("rowid-moved", &mut sqlite.has_moved_rowid);
    }
}

// The encodings.
impl Converter<'_> {
    /// Lists the names that may have a property whose key begins with `start`, each after its whole key.
    fn keys<V: PartialEq>(&self, start: &str, values: &ByName<V>) -> Vec<(String, String)> {
        let start = format!("{start} ");
        let names: BTreeSet<&str> = match self.direction {
            Direction::Read => {
                let following = self.stored.range(start.clone()..);
                following.map_while(|(key, _)| key.strip_prefix(&start)).collect()
            }
            Direction::Write => values.iter().map(|(name, _)| name.as_str()).collect(),
        };
        names.into_iter().map(|name| (format!("{start}{name}"), name.into())).collect()
    }

    /// Converts a flag, which is stored as an empty string if it is set.
    fn flag(&mut self, key: &str, value: &mut bool) {
        let mut text = value.then(String::new);
        self.text(key, &mut text);
        *value = text.is_some();
    }

    fn text(&mut self, key: &str, value: &mut Option<String>) {
        match self.direction {
            Direction::Read => *value = self.stored.remove(key),
            Direction::Write => self.stored.extend(value.clone().map(|text| (key.into(), text))),
        }
    }

    /// Converts a value that is stored as JSON. If its text is damaged, that damages `part`.
    fn json<T: Serialize + DeserializeOwned>(
        &mut self,
        key: &str,
        value: &mut Option<T>,
        part: Part,
    ) -> Result<()> {
        match self.direction {
            Direction::Read => *value = self.take_json(key, part),
            Direction::Write => {
                if let Some(value) = value {
                    self.stored.insert(key.into(), serde_json::to_string(value)?);
                }
            }
        }
        Ok(())
    }

    /// Like `json`, for a list that is not stored if it is empty, and that no rollback needs.
    fn list<T: Serialize + DeserializeOwned>(
        &mut self,
        key: &str,
        list: &mut Vec<T>,
    ) -> Result<()> {
        let mut value = (!list.is_empty()).then(|| std::mem::take(list));
        self.json(key, &mut value, Part::Other)?;
        *list = value.unwrap_or_default();
        Ok(())
    }

    fn take_json<T: DeserializeOwned>(&mut self, key: &str, part: Part) -> Option<T> {
        match serde_json::from_str(self.stored.get(key)?) {
            Ok(value) => {
                self.stored.remove(key);
                Some(value)
            }
            Err(error) => {
                let what = format!(
                    "the plan's property '{key}' is damaged ({error}); restore its value from a backup"
                );
                self.damage.push(Damage { part, what });
                None
            }
        }
    }
}
