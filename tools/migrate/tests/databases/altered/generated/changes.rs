//! Lists the changes that an app can make to a table of the model.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use super::model::{Column, Kind, Object, PLAIN, Table, on_new, on_old};
use super::{Scenario, unwatched};

/// A change of the schema. Its statements are separated by `; `, and one that begins with `?` may fail.
/// `@ HOW TABLE WHICH` stands for a call of [`lose`](crate::triggers::lose).
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) kind: &'static str,
    pub(super) table: &'static str,
    /// The columns, keys and indexes that no other change of the run may touch.
    pub(super) subjects: Vec<String>,
    /// The statements for the database that is being migrated.
    pub(super) sql: String,
    /// The statements for the original.
    pub(super) original: String,
    /// Empty if the migration must not ask to undo the change.
    pub(super) undo: String,
    /// Whether the statements rely on the table being as the model has it.
    pub(super) comes_first: bool,
}

impl Change {
    pub(super) fn can_follow(&self, earlier: &Self) -> bool {
        let overlaps = self.subjects.iter().any(|it| earlier.subjects.contains(it));
        self.table != earlier.table || !self.comes_first && !overlaps
    }
}

pub(super) fn of_table(scenario: &Scenario, table: &Table) -> Vec<Change> {
    let Scenario { engine, phase, .. } = *scenario;
    let mut list = List { engine, phase, widens: scenario.widens(), table, changes: Vec::new() };
    list.changes.extend(unwatched::of_table(scenario, table));
    list.whole_table();
    list.additions();
    if list.has_new_columns() {
        list.new_column();
    }
    table.columns.iter().for_each(|column| list.column(*column));
    table.objects.iter().for_each(|object| list.object(object));
    list.changes
}

struct List<'a> {
    engine: Engine,
    phase: Phase,
    widens: bool,
    table: &'a Table,
    changes: Vec<Change>,
}

impl List<'_> {
    /// A widening on MariaDB copies whole tables instead.
    fn has_new_columns(&self) -> bool {
        !(self.widens && self.engine == Engine::MariaDb)
    }

    fn has_twins(&self) -> bool {
        self.has_new_columns() && self.phase >= Phase::Constrained
    }

    /// Adds a change of the old side.
    fn add(&mut self, kind: &'static str, subject: &str, sql: &str, undo: &str) -> &mut Change {
        self.changes.push(Change {
            kind,
            table: self.table.name,
            subjects: vec![on_old(subject)],
            sql: on_old(sql),
            original: on_old(sql),
            undo: on_old(undo),
            comes_first: false,
        });
        self.changes.last_mut().unwrap()
    }

    /// Adds a change of the old side, and the same change of the new side if that has twins.
    fn add_each_side(&mut self, kind: &'static str, subject: &str, sql: &str, undo: &str) {
        let change = self.add(kind, subject, sql, undo).clone();
        if sql.contains('~') && self.has_twins() {
            // A widening keeps each primary key on the narrow columns until its last phase.
            let restores_key = self.widens && undo.contains("PRIMARY KEY");
            let undo = if restores_key { on_old(undo) } else { on_new(undo) };
            self.changes.push(Change { sql: on_new(sql), undo, ..change });
        }
    }

    fn add_rebuild(&mut self, kind: &'static str, subject: &str, now: &Table) {
        // A rebuild of `users` drops the key's new ids, which `new_column` covers.
        if now.name != "users" {
            self.add(kind, subject, &now.rebuild(), &self.table.rebuild()).comes_first = true;
        }
    }

    fn whole_table(&mut self) {
        let table @ Table { name, .. } = self.table;
        let undo = format!("ALTER TABLE former RENAME TO {name}");
        self.add("drop or rename a table", name, &table.alter("RENAME TO former"), &undo);
        if *name != "users" {
            self.add(
                "drop or rename a table",
                name,
                &format!("DROP TABLE {name}"),
                &table.create(),
            )
            .comes_first = true;
        }
        let options: &[_] = match self.engine {
            Engine::Postgres => {
                &["SET (fillfactor = 70)", "REPLICA IDENTITY FULL", "ADD CHECK (k > 0)"]
            }
            Engine::MariaDb => {
                &["ROW_FORMAT = COMPRESSED", "COMMENT 'kept'", "CONVERT TO CHARACTER SET utf8mb4"]
            }
            Engine::Sqlite => return self.add_rebuild("rebuild a table", name, table),
        };
        for option in options {
            self.add("set an option", "options", &table.alter(option), "");
        }
    }

    fn additions(&mut self) {
        let table = self.table;
        let ids = table.ids().name;
        let filled = format!("ADD extra INT; ?UPDATE {} SET extra = k", table.name);
        for clause in [
            &filled,
            "ADD extra INT NOT NULL DEFAULT 7",
            "ADD extra INT GENERATED ALWAYS AS (k + 1) STORED",
            "ADD extra INT GENERATED ALWAYS AS (k + 1) VIRTUAL",
        ] {
            self.add("add a column", "extra", &table.alter(clause), "");
        }
        let name = format!("{}_added", table.name);
        let index = |kind, columns: &[&'static str]| Object {
            name: name.clone(),
            kind,
            columns: columns.into(),
        };
        self.replace("add an index", None, Some(index(PLAIN, &["body", ids])));
        self.replace("add an index", None, Some(index(Kind::Unique, &[ids, "k"])));
        let special = match self.engine {
            Engine::MariaDb => index(Kind::Index("FULLTEXT", ""), &["body"]),
            _ => index(Kind::Index("UNIQUE", " WHERE body <> ''"), &[ids]),
        };
        self.replace("add a special index", None, Some(special));
        for other in
            table.objects.iter().filter(|it| it.name.ends_with('~') && it.constraint().is_none())
        {
            for column in [ids, "body"] {
                let index = Object { name: on_new(&other.name), ..index(PLAIN, &["k", column]) };
                self.add(
                    "take the name of a twin",
                    &other.name,
                    &index.add(table),
                    &index.drop(self.engine, table),
                );
            }
        }
    }

    fn objects_on(&self, column: Column) -> Vec<Object> {
        self.table.objects.iter().filter(|it| it.columns.contains(&column.name)).cloned().collect()
    }

    fn drop_column(&self, name: &str) -> String {
        let cascade = if self.engine == Engine::Postgres { " CASCADE" } else { "" };
        self.table.alter(&format!("DROP COLUMN {name}{cascade}"))
    }

    /// The changes of an ORM or an operator that does not know the new column. The original has none.
    fn new_column(&mut self) {
        let table = self.table;
        let new = on_new(table.ids().name);
        let objects = self.objects_on(table.ids());
        let mut drop = String::new();
        if self.engine == Engine::MariaDb && self.phase >= Phase::Constrained {
            let twins =
                objects.iter().rev().filter(|it| ![PLAIN, Kind::Primary].contains(&it.kind));
            drop.extend(twins.map(|it| on_new(&it.drop(self.engine, table)) + "; "));
        }
        drop += &self.drop_column(&new);
        let add = table.alter(&format!("ADD {new} BIGINT"));
        let mut variants =
            vec![(drop.clone(), String::new()), (format!("{drop}; {add}"), String::new())];
        if table.name == "users" && !self.widens {
            // The comparison with the original omits a table with such a name.
            let backup = if self.engine == Engine::Postgres {
                "idgen_migrate.backup"
            } else {
                "idgen_migrate_backup"
            };
            for (sql, undo) in &mut variants {
                *sql =
                    format!("CREATE TABLE {backup} AS SELECT k, id_new AS kept FROM users; {sql}");
                *undo = format!(
                    "?{add}; UPDATE users SET id_new = (SELECT kept FROM {backup} b WHERE b.k = users.k)"
                );
            }
        }
        variants.push((
            table.alter(&format!("RENAME COLUMN {new} TO stray")),
            table.alter(&format!("RENAME COLUMN stray TO {new}")),
        ));
        for (sql, undo) in variants {
            let change = self.add("lose a new column", table.ids().name, &sql, &undo);
            change.original.clear();
            change.comes_first = true;
        }
    }

    fn column(&mut self, column: Column) {
        let table = self.table;
        let name = column.name;
        let rename = |from, to| table.alter(&format!("RENAME COLUMN {from} TO {to}"));
        self.add("rename a column", name, &rename(name, "renamed"), &rename("renamed", name));
        self.redefine(
            "change NOT NULL",
            column,
            Column { is_required: !column.is_required, ..column },
        );
        let clauses = if name == "created_at" { "DEFAULT '2024-01-02'" } else { "DEFAULT 1" };
        self.redefine("change a type or a default", column, Column { clauses, ..column });
        let sql_type =
            if column.sql_type.starts_with("VARCHAR") { "VARCHAR(40)" } else { "BIGINT" };
        if name != "created_at" {
            self.redefine("change a type or a default", column, Column { sql_type, ..column });
        }
        // Without the old key, no statement could tell which row a reference means.
        if name == "id~" {
            return;
        }
        let objects = self.objects_on(column);
        let mut undo = vec![
            table.alter(&format!("ADD {name} {} NULL", column.sql_type)),
            format!("UPDATE {} SET {name} = {}", table.name, column.value("k")),
        ];
        undo.extend(
            self.modify(Column { is_required: false, ..column }, column)
                .filter(|_| column.is_required),
        );
        for object in &objects {
            let again = format!("?{}; {}", object.drop(self.engine, table), object.add(table));
            if object.kind == PLAIN && !column.holds_ids() && self.has_twins() {
                undo.push(on_new(&again));
            }
            undo.push(if object.kind == PLAIN { again } else { format!("?{}", object.add(table)) });
        }
        let change = self.add("drop a column", name, &self.drop_column(name), &undo.join("; "));
        change.subjects.extend(objects.iter().map(|it| on_old(&it.name)));
        change.comes_first = true;
    }

    fn redefine(&mut self, kind: &'static str, before: Column, now: Column) {
        match self.modify(before, now).zip(self.modify(now, before)) {
            Some((sql, undo)) if before.is_required != now.is_required => {
                self.add_each_side(kind, now.name, &sql, &undo)
            }
            // limits.md rules out another type or a default for a new column.
            Some((sql, undo)) => _ = self.add(kind, now.name, &sql, &undo),
            None => {
                let columns =
                    self.table.columns.iter().map(|it| if it.name == now.name { now } else { *it });
                self.add_rebuild(
                    kind,
                    now.name,
                    &Table { columns: columns.collect(), ..self.table.clone() },
                );
            }
        }
    }

    /// The statement that changes one thing in a column. SQLite has none.
    fn modify(&self, before: Column, now: Column) -> Option<String> {
        let change = match self.engine {
            Engine::Sqlite => return None,
            Engine::MariaDb => {
                return Some(self.table.alter(&format!("MODIFY {}", now.definition())));
            }
            _ if now.sql_type != before.sql_type => format!("TYPE {} ", now.sql_type),
            _ if !now.clauses.is_empty() => format!("SET {}", now.clauses),
            _ if !before.clauses.is_empty() => "DROP DEFAULT".into(),
            _ => format!("{} NOT NULL", if now.is_required { "SET" } else { "DROP" }),
        };
        Some(self.table.alter(&format!("ALTER {} {change}", now.name)))
    }

    fn object(&mut self, object: &Object) {
        let table = self.table;
        let before = Some(object);
        let renamed = Object { name: format!("{}_2", on_old(&object.name)), ..object.clone() };
        self.replace("drop a key or an index", before, None);
        let rename = |from: &Object, to: &Object| match (self.engine, object.kind) {
            (Engine::Postgres, Kind::Foreign(_)) => {
                Some(table.alter(&format!("RENAME CONSTRAINT {} TO {}", from.name, to.name)))
            }
            (Engine::Postgres, _) => {
                Some(format!("ALTER INDEX {} RENAME TO {}", from.name, to.name))
            }
            (Engine::Sqlite, _) | (_, Kind::Foreign(_)) => None,
            (Engine::MariaDb, _) => {
                Some(table.alter(&format!("RENAME INDEX {} TO {}", from.name, to.name)))
            }
        };
        match rename(object, &renamed).zip(rename(&renamed, object)) {
            Some((sql, undo)) => {
                self.add_each_side("rename a key or an index", &object.name, &sql, &undo)
            }
            None => self.replace("rename a key or an index", before, Some(renamed.clone())),
        }
        for successor in [object.clone(), renamed] {
            let with_kind = |kind| Some(Object { kind, ..successor.clone() });
            match object.kind {
                Kind::Foreign(_) => {
                    self.replace(
                        "replace a foreign key",
                        before,
                        with_kind(Kind::Foreign("RESTRICT")),
                    );
                    continue;
                }
                Kind::Unique => {
                    self.replace("make a key primary", before, with_kind(Kind::Primary))
                }
                Kind::Primary => {
                    self.replace("change a key or an index", before, with_kind(Kind::Unique))
                }
                Kind::Index(..) => self.replace(
                    "change a key or an index",
                    before,
                    with_kind(Kind::Index("UNIQUE", "")),
                ),
            }
            let other = table
                .columns
                .iter()
                .find(|it| it.is_required && !object.columns.contains(&it.name));
            let mut columns = object.columns.clone();
            match other {
                Some(other) => columns.push(other.name),
                None => columns.reverse(),
            }
            self.replace("change a key or an index", before, Some(Object { columns, ..successor }));
        }
    }

    /// Adds the change that drops `before` and adds `now`.
    fn replace(&mut self, kind: &'static str, before: Option<&Object>, now: Option<Object>) {
        let Self { engine, table, .. } = *self;
        let now = now.as_ref();
        let subject = before.or(now).unwrap();
        if engine == Engine::Sqlite && subject.constraint().is_some() {
            let others = table.objects.iter().filter(|it| it.name != subject.name);
            let objects = others.chain(now).cloned().collect();
            return self.add_rebuild(kind, &subject.name, &Table { objects, ..table.clone() });
        }
        let sql = |from: Option<&Object>, to: Option<&Object>| {
            let drop = from.map(|it| it.drop(engine, table));
            match (drop, to) {
                // MariaDB drops the index of a foreign key only if the statement adds another.
                (Some(drop), Some(to @ Object { kind: Kind::Primary | Kind::Unique, .. })) => {
                    format!("{drop}, ADD {}", to.constraint().unwrap())
                }
                (drop, to) => {
                    Vec::from_iter(drop.into_iter().chain(to.map(|it| it.add(table)))).join("; ")
                }
            }
        };
        self.add_each_side(kind, &subject.name, &sql(before, now), &sql(now, before));
        // From `swapped` on, the guide says to drop the twin, and to add the successor on the old columns.
        if let (Some(before), Some(now @ Object { kind: Kind::Foreign(_), .. })) = (before, now)
            && engine == Engine::Postgres
            && self.phase >= Phase::Swapped
        {
            let guided =
                format!("{}; {}", on_new(&before.drop(engine, table)), on_old(&now.add(table)));
            self.add(kind, &subject.name, &sql(Some(before), Some(now)), "").sql = guided;
        }
    }
}
