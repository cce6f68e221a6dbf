//! Reports what a web framework does by itself, if the database belongs to one of its apps.

use crate::Phase;
use crate::check::ORM;
use crate::engine::dialect;
use crate::object::Object;
use crate::schema::{Catalog, Finding, Kind, Plan, Question};

const RAILS_COLUMNS: &str = "the database belongs to a Rails app, which would use the new columns by \
    itself and can then lose updates: before you advance, set primary_key and ignored_columns in the \
    model of each table of this plan (docs/guides/migration/orms.md)";

/// Returns the changes to the app's models without which it would lose updates or miss rows.
pub(crate) fn questions(catalog: &Catalog, plan: &Plan) -> Vec<Question> {
    let mut questions = Vec::new();
    if is_rails(catalog) && plan.has_phase(Phase::Swapped) {
        questions.push(Question::new(ORM, Object::Migration, RAILS_COLUMNS));
    }
    if is_django(catalog) {
        questions.extend(django_integer_fields(plan));
    }
    questions
}

fn is_rails(catalog: &Catalog) -> bool {
    has_table(catalog, "ar_internal_metadata")
}

pub(super) fn is_django(catalog: &Catalog) -> bool {
    has_table(catalog, "django_content_type") || has_table(catalog, "django_migrations")
}

fn has_table(catalog: &Catalog, name: &str) -> bool {
    catalog.tables.iter().any(|table| table.name == name)
}

/// Rails reads its columns from the catalog. If its primary key stays, that causes only errors.
pub(super) fn rails_to_do(catalog: &Catalog, plan: &Plan) -> Option<Finding> {
    // A widening that copies whole tables adds no column to the app's tables.
    if !is_rails(catalog) || plan.table_copies().is_some() {
        return None;
    }

    if plan.widens() {
        return Some(Finding::care(format!(
            "the database belongs to a Rails app, and a process that starts during the widening \
             caches {new}, and fails after the last phase until it restarts: before you advance, set \
             ignored_columns in the model of each table of this plan (docs/guides/migration/orms.md)",
            new = plan.key().new
        )));
    }
    plan.keep_key.then(|| Finding::care(RAILS_COLUMNS))
}

/// Django gives a foreign key the type of its target, but a column such as `object_id` has a field
/// of its own.
fn django_integer_fields(plan: &Plan) -> Vec<Question> {
    if plan.target.is_uuid() || plan.keep_key {
        return Vec::new();
    }

    let mut questions = Vec::new();
    for carrier in &plan.carriers[1..] {
        let column = &carrier.column;
        let is_narrow =
            column.kind == Kind::Integer && dialect(plan.engine).greatest(column) < i64::MAX.into();
        if is_narrow && plan.references_through(carrier).next().is_none() {
            let name = format!("{}.{}", plan.tables[carrier.table].name, column.name);
            let text = format!(
                "{name} gets 64-bit ids: if it is an IntegerField in Django, make it a \
                 BigIntegerField, or filters silently find no rows (docs/guides/migration/orms.md#django)"
            );
            questions.push(Question::new(ORM, Object::Column(name), text));
        }
    }
    questions
}
