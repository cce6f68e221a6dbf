//! The tables of the generated runs, as data from which statements and their undoing follow.
//!
//! In SQL, `~` ends each name that has a twin. Each table also has the column `k`, which numbers the
//! rows and never changes.

use idgen_migrate::session::Engine;

#[derive(Clone, Debug)]
pub(super) struct Table {
    pub(super) name: &'static str,
    pub(super) columns: Vec<Column>,
    pub(super) objects: Vec<Object>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Column {
    pub(super) name: &'static str,
    /// `ID` stands for the type of the ids.
    pub(super) sql_type: &'static str,
    pub(super) is_required: bool,
    pub(super) clauses: &'static str,
}

/// A key or an index.
#[derive(Clone, Debug)]
pub(super) struct Object {
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) columns: Vec<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Kind {
    Primary,
    Unique,
    /// A foreign key to `users`, with its action on a DELETE.
    Foreign(&'static str),
    /// An index, with the SQL before `INDEX` and after its columns.
    Index(&'static str, &'static str),
}

pub(super) const PLAIN: Kind = Kind::Index("", "");

/// Returns `users`, and then the tables that refer to it.
pub(super) fn tables() -> Vec<Table> {
    let optional = |name, sql_type| Column { name, sql_type, is_required: false, clauses: "" };
    let required = |name, sql_type| Column { is_required: true, ..optional(name, sql_type) };
    let id = required("id", "INT");
    let user = required("user_id~", "ID");
    let body = optional("body", "VARCHAR(20)");
    let table = |name, columns: &[Column], objects: &[(&str, Kind, &[&'static str])]| {
        let each = objects.iter().map(|&(name, kind, columns)| Object {
            name: name.into(),
            kind,
            columns: columns.into(),
        });
        Table { name, columns: columns.into(), objects: each.collect() }
    };
    let cascade = Kind::Foreign("CASCADE");
    vec![
        table(
            "users",
            &[required("id~", "ID"), required("created_at", "DATE"), body],
            &[("users_pkey", Kind::Primary, &["id~"])],
        ),
        table(
            "orders",
            &[id, optional("user_id~", "ID"), optional("n", "INT"), body],
            &[
                ("orders_pkey", Kind::Primary, &["id"]),
                ("orders_of~", PLAIN, &["user_id~"]),
                ("orders_by~", PLAIN, &["n", "user_id~"]),
                ("orders_text", PLAIN, &["body"]),
                ("orders_user~", cascade, &["user_id~"]),
            ],
        ),
        table(
            "carts",
            &[id, user, body],
            &[
                ("carts_pkey", Kind::Primary, &["id"]),
                ("carts_once~", Kind::Index("UNIQUE", ""), &["user_id~"]),
                ("carts_user~", cascade, &["user_id~"]),
            ],
        ),
        table(
            "tags",
            &[user, required("tag", "INT"), body],
            &[
                ("tags_once~", Kind::Unique, &["user_id~", "tag"]),
                ("tags_user~", cascade, &["user_id~"]),
            ],
        ),
        table(
            "likes",
            &[user, required("n", "INT"), body],
            &[
                ("likes_pkey", Kind::Primary, &["user_id~", "n"]),
                ("likes_user~", cascade, &["user_id~"]),
            ],
        ),
        table(
            "notes",
            &[id, optional("owner_id~", "ID"), optional("owner_type", "VARCHAR(9)"), body],
            &[
                ("notes_pkey", Kind::Primary, &["id"]),
                ("notes_of~", PLAIN, &["owner_type", "owner_id~"]),
            ],
        ),
    ]
}

/// Returns SQL for the old columns.
pub(super) fn on_old(sql: &str) -> String {
    sql.replace('~', "").replace(" ID ", " INT ")
}

/// Returns SQL for the new columns.
pub(super) fn on_new(sql: &str) -> String {
    sql.replace('~', "_new").replace(" ID ", " BIGINT ")
}

impl Table {
    pub(super) fn ids(&self) -> Column {
        *self.columns.iter().find(|it| it.holds_ids()).unwrap()
    }

    pub(super) fn alter(&self, clause: &str) -> String {
        format!("ALTER TABLE {} {clause}", self.name)
    }

    /// The statements that create the table with its indexes and rows.
    pub(super) fn create(&self) -> String {
        let rows = if self.name == "users" { 1..=4 } else { 1..=2 };
        let statements = [self.definition(self.name)].into_iter().chain(self.indexes());
        on_old(&Vec::from_iter(statements.chain(rows.map(|k| self.insert(k)))).join("; "))
    }

    /// The statements by which an ORM gives a table of SQLite this definition. It knows no new column.
    pub(super) fn rebuild(&self) -> String {
        let name = self.name;
        let statements = [
            self.definition(&format!("new__{name}")),
            format!("INSERT INTO new__{name} SELECT {} FROM {name}", self.column_names()),
            format!("DROP TABLE {name}"),
            format!("ALTER TABLE new__{name} RENAME TO {name}"),
        ];
        on_old(&Vec::from_iter(statements.into_iter().chain(self.indexes())).join("; "))
    }

    pub(super) fn insert(&self, k: u32) -> String {
        let values = Vec::from_iter(self.columns.iter().map(|it| it.value(&k.to_string())));
        on_old(&format!(
            "INSERT INTO {} ({}) VALUES ({k}, {})",
            self.name,
            self.column_names(),
            values.join(", ")
        ))
    }

    fn column_names(&self) -> String {
        format!("k, {}", Vec::from_iter(self.columns.iter().map(|it| it.name)).join(", "))
    }

    fn definition(&self, name: &str) -> String {
        let columns = self.columns.iter().map(Column::definition);
        let items =
            Vec::from_iter(columns.chain(self.objects.iter().filter_map(Object::constraint)));
        format!("CREATE TABLE {name} (k INT, {})", items.join(", "))
    }

    fn indexes(&self) -> impl Iterator<Item = String> {
        self.objects.iter().filter(|it| it.constraint().is_none()).map(|it| it.add(self))
    }
}

impl Column {
    pub(super) fn holds_ids(&self) -> bool {
        self.sql_type == "ID"
    }

    pub(super) fn definition(&self) -> String {
        let null = if self.is_required { "NOT NULL" } else { "NULL" };
        format!("{} {} {null} {}", self.name, self.sql_type, self.clauses)
    }

    /// The column's value in the row `k`.
    pub(super) fn value(&self, k: &str) -> String {
        match self.name {
            "created_at" => "'2024-01-01'".into(),
            "owner_type" => "'User'".into(),
            _ => k.into(),
        }
    }
}

impl Object {
    /// The clause in a table's definition. `None` for an index.
    pub(super) fn constraint(&self) -> Option<String> {
        let columns = self.columns.join(", ");
        let rule = match self.kind {
            Kind::Primary => format!("PRIMARY KEY ({columns})"),
            Kind::Unique => format!("UNIQUE ({columns})"),
            Kind::Foreign(action) => {
                format!("FOREIGN KEY ({columns}) REFERENCES users (id~) ON DELETE {action}")
            }
            Kind::Index(..) => return None,
        };
        Some(format!("CONSTRAINT {} {rule}", self.name))
    }

    pub(super) fn add(&self, table: &Table) -> String {
        match self.kind {
            Kind::Index(kind, rest) => format!(
                "CREATE {kind} INDEX {} ON {} ({}){rest}",
                self.name,
                table.name,
                self.columns.join(", ")
            ),
            _ => table.alter(&format!("ADD {}", self.constraint().unwrap())),
        }
    }

    pub(super) fn drop(&self, engine: Engine, table: &Table) -> String {
        let name = &self.name;
        match (self.kind, engine) {
            (Kind::Primary, Engine::MariaDb) => table.alter("DROP PRIMARY KEY"),
            (Kind::Index(..), Engine::MariaDb) => table.alter(&format!("DROP INDEX {name}")),
            (Kind::Index(..), _) => format!("DROP INDEX {name}"),
            _ => table.alter(&format!("DROP CONSTRAINT {name}")),
        }
    }
}
