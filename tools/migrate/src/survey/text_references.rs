//! Advice on references that an app stores as text, such as Django's `object_id`. They stay outside
//! the migration, and the operator replaces their ids with `idgen migrate repair`.

use idgen_core::shell::quoted;

use super::roles::{Certainty, text_rows};
use crate::schema::{Catalog, Plan};

pub(super) const GUIDE: &str = "docs/guides/migration/references.md#ids-stored-as-text";

/// Says what to do about a text column if it is a reference.
pub(super) fn advice() -> String {
    format!(
        "declare it with --text-reference, and replace its ids with `idgen migrate repair` ({GUIDE})"
    )
}

pub(super) fn repair_command(plan: &Plan, column: &str) -> String {
    format!("idgen migrate repair {} {}", quoted(&plan.name), quoted(column))
}

/// Returns a reminder for each text reference.
pub(crate) fn warnings(catalog: &Catalog, plan: &Plan) -> Vec<String> {
    let mut warnings = Vec::new();
    for found in text_rows(catalog, plan) {
        if found.certainty == Certainty::Declared {
            warnings.push(format!(
                "{name} is a text reference: as soon as the old version has stopped, run the SQL \
                 that `{repair}` prints; until then, the next version misses these rows or fails on \
                 them, and its deletes leave orphans",
                name = found.name,
                repair = repair_command(plan, &found.name)
            ));
        }
    }
    warnings
}
