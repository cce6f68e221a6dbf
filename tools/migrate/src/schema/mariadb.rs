//! The part of a plan that only the code for MariaDB and MySQL uses.

use serde::{Deserialize, Serialize};

use super::sparse::{ByName, ByTable};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MariaDbDetails {
    pub(crate) tables: ByTable<MariaDbTable>,
    /// Whether the server is MySQL, and not MariaDB.
    pub(crate) is_mysql: bool,
    /// Whether the server has RANDOM_BYTES, as MySQL and MariaDB 10.10 or later do.
    pub(crate) has_random_bytes: bool,
    /// Whether the server has the setting `innodb_snapshot_isolation`.
    pub(crate) has_snapshot_isolation: bool,
    /// Whether the operator lacks the privilege to read InnoDB's catalog, which tells whether adding
    /// a column makes the server copy a table.
    pub(crate) are_copies_unknown: bool,
    /// Whether the triggers run as a different database user than the current operator.
    pub(crate) has_other_definer: bool,
    /// In a widening, the definitions of the tables, which it copies whole.
    pub(crate) originals: Option<Originals>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MariaDbTable {
    /// By the name of an old or a new column.
    pub(crate) columns: ByName<MariaDbColumn>,
    /// The table's checks that mean the same on the new ids, as they were on the old ids.
    pub(crate) checks: Vec<AppCheck>,
    /// Whether the table has no primary key, and InnoDB stores its rows in a unique index on old ids.
    pub(crate) is_clustered: bool,
    pub(crate) has_virtual_columns: bool,
    /// Whether one of the new columns is NOT NULL, but lacks the placeholder default (the "blank")
    /// that lets an INSERT leave it out.
    pub(crate) lacks_blanks: bool,
    /// The name of the app's first BEFORE INSERT trigger, which an extra trigger of the migration
    /// precedes. It is empty if the app has dropped its triggers, but that extra one still exists.
    pub(crate) first_trigger: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MariaDbColumn {
    /// Whether this new column exists and is not INVISIBLE, so that `SELECT *` includes it.
    pub(crate) is_visible: bool,
    /// The SQL of the default and the comment that the operator has given this new column.
    pub(crate) added_clauses: Option<String>,
    /// The SQL of the column's comment, which MODIFY must repeat.
    pub(crate) comment: Option<String>,
}

/// A check of the app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AppCheck {
    pub(crate) name: String,
    /// The condition.
    pub(crate) sql: String,
    /// Whether the check can be replaced by its name. On MariaDB, a check in the definition of a
    /// column cannot. On MySQL, a check that is not enforced is left to the operator.
    pub(crate) is_plain: bool,
}

/// The tables of a plan, as they were when the plan was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Originals {
    /// In the order of `plan.tables`.
    pub(crate) tables: Vec<Original>,
    /// The foreign keys from and to these tables.
    pub(crate) keys: Vec<ForeignKey>,
}

/// One table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Original {
    /// The result of SHOW CREATE TABLE, without the next AUTO_INCREMENT value.
    pub(crate) definition: String,
    /// The definitions of the columns of ids, as BIGINT.
    pub(crate) widened: Vec<String>,
    /// The names of the columns that are not generated.
    pub(crate) columns: Vec<String>,
}

/// A foreign key from `table` to the table `to`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ForeignKey {
    pub(crate) table: String,
    pub(crate) name: String,
    pub(crate) columns: Vec<String>,
    pub(crate) to: String,
    pub(crate) to_columns: Vec<String>,
    pub(crate) on_delete: String,
    pub(crate) on_update: String,
    /// The name of an index on exactly these columns.
    pub(crate) index: Option<String>,
    /// Whether the copy gets this foreign key. False if only one side is widened, because the types
    /// would differ. The plan reports such a foreign key as lost.
    pub(crate) is_kept: bool,
}

/// How the tables differ from the plan. The default stands for no difference.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Drift {
    /// The names of the tables and copies that no longer exist.
    pub(crate) gone: Vec<String>,
    /// If a table is gone, the names of all tables that have our triggers. It may have been
    /// renamed.
    pub(crate) watched: Vec<String>,
    /// The columns that a table or its copy no longer has, each with its position in `plan.tables`.
    pub(crate) lost_columns: Vec<(usize, String)>,
}
