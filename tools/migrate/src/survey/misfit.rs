//! Finds out whether a column's type can take the new ids, which a declaration needs.

use super::sample::is_text;
use super::text_references;
use crate::engine::dialect;
use crate::schema::{Column, Kind, Plan};

/// Why a column cannot be declared, and what the operator can do about it.
pub(super) struct Misfit {
    pub(super) cause: String,
    pub(super) advice: String,
}

/// Finds out whether a column's SQL type prevents its declaration.
pub(super) fn misfit(plan: &Plan, column: &Column, is_polymorphic: bool) -> Option<Misfit> {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    // Only the type of the new column matters here, so it needs no name.
    let new = sql.new_column(&plan.target, "");

    if !sql.enforces_types() {
        None
    } else if column.kind != key.kind {
        let cause = format!(
            "is of type {own_type}, but the key is of type {key_type}",
            own_type = column.sql_type,
            key_type = key.sql_type
        );
        if plan.widens() {
            return Some(Misfit { cause, advice: "widen it yourself".into() });
        }
        let otherwise = match is_text(column) {
            true => text_references::advice(),
            false => "declare it with --keep-old-ids".into(),
        };
        let advice = format!(
            "change the column's type to the key's before you use --reference, or {otherwise}"
        );
        Some(Misfit { cause, advice })
    } else if is_polymorphic && column.kind != new.kind {
        let cause = format!(
            "is polymorphic, and the ids of other tables, of type {own_type}, do not fit a new column of type {new_type}",
            own_type = column.sql_type,
            new_type = new.sql_type
        );
        let mut advice =
            format!("first move its references to {} into a column of their own", plan.root().name);
        if column.kind == Kind::Text && plan.target.is_uuid() {
            advice += &format!(
                ", or convert it, the keys of all its types and their other references to {}",
                new.sql_type
            );
        }
        Some(Misfit { cause, advice })
    } else {
        None
    }
}
