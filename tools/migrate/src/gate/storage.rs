//! Finds new ids of the wrong storage class on SQLite, where any column accepts any value.
//!
//! A client may write a UUID as text, as Django's `UUIDField` does. That text never equals the BLOB
//! of the same UUID, so other clients do not find the row.

use crate::check::{Check, STORAGE};
use crate::engine::{StorageClasses, dialect, keeps_value_condition};
use crate::schema::Plan;
use crate::session::Session;
use crate::{Error, plural};

/// Checks the new key and all references to it.
pub(super) async fn check(
    session: &mut Session,
    plan: &Plan,
    classes: &dyn StorageClasses,
) -> Result<Check, Error> {
    let sql = dialect(plan.engine);
    let class = classes.of_new_ids(&plan.target);

    // The key comes first, so the triggers find it when a reference is repaired.
    let mut found = Vec::new();
    let mut repairs = Vec::new();
    for carrier in &plan.carriers {
        let table = sql.table(plan, carrier.table);
        let new = sql.quote(&carrier.new);
        let mut is_wrong = classes.has_other_class(&new, class);
        if let Some(is_no_id) =
            keeps_value_condition(plan, carrier, &|name| sql.quote(name), &carrier.new)
        {
            is_wrong += &format!(" AND NOT {is_no_id}");
        }

        let count =
            session.number(&format!("SELECT count(*) FROM {table} WHERE {is_wrong}"), &[]).await?;
        if count > 0 {
            found.push(format!("{} of {table}.{new}", plural::rows(count)));
            repairs.push(classes.convert_uuids(&table, &new, &is_wrong));
        }
    }

    let advice = if plan.target.is_uuid() {
        let script = classes.without_foreign_keys(&repairs);
        format!(
            "make every client write 16 bytes (docs/guides/migration/sqlite.md#uuids), and run \
             `{script}` with SQLite 3.41 or later"
        )
    } else {
        "make every client write integers, and replace these values with the ids' numbers".into()
    };
    let fine = format!("all new ids have the storage class {class}");
    let fault = |rows| format!("the storage class is not {class} in {rows}: {advice}");
    Ok(Check::of_list(STORAGE, &found, &fine, fault))
}
