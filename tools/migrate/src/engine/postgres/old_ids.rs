//! Builds the SQL with which triggers generate old ids, once the app writes only new ids.

use super::{Dialect, Postgres, names};
use crate::engine::ids;
use crate::schema::{Kind, Plan, ROOT};

/// Where a trigger gets an old id from.
enum Maker<'a> {
    /// The column's own default.
    Default(&'a str),
    /// The sequence that belongs to the column.
    Counter,
    /// A sequence that the migration creates. It starts below zero and below all existing ids, and
    /// counts down. Its numbers are negative so that they cannot collide with old ids that an app
    /// still generates.
    Downwards,
    /// A random UUID.
    Uuid,
    /// The text of a random UUID.
    Text,
}

fn maker(plan: &Plan) -> Maker<'_> {
    let column = &plan.key().column;
    match (column.default.as_deref(), column.kind) {
        (Some(default), _) if default != "identity" => Maker::Default(default),
        (_, Kind::Uuid) => Maker::Uuid,
        (Some(_), _) => Maker::Counter,
        (None, Kind::Integer) => Maker::Downwards,
        (None, _) => Maker::Text,
    }
}

/// The expression that makes an old id.
pub(super) fn expression(plan: &Plan) -> String {
    match maker(plan) {
        Maker::Default(default) => default.into(),
        Maker::Counter => {
            let [table, column, _] = names::literals(plan, plan.key());
            format!("nextval(pg_get_serial_sequence({table}, {column}))")
        }
        Maker::Downwards => format!("nextval({})", Postgres.literal(&names::old_ids(plan))),
        Maker::Uuid => "gen_random_uuid()".into(),
        Maker::Text => match ids::random_digits(&plan.key().column) {
            None => "gen_random_uuid()::text".into(),
            Some(digits) => format!("left(md5(gen_random_uuid()::text), {digits})"),
        },
    }
}

/// Returns SQL for an example of the old ids that triggers generate. If the column's type is an SQL
/// domain, the example is used to test whether the domain accepts such ids.
///
/// Returns `None` if the ids come from the column's own default or sequence.
pub(super) fn example(plan: &Plan) -> Option<String> {
    match maker(plan) {
        Maker::Default(_) | Maker::Counter => None,
        Maker::Downwards => Some("-1".into()),
        Maker::Uuid | Maker::Text => Some(expression(plan)),
    }
}

/// The statements that create the sequence of old ids, if one is needed.
pub(super) fn create_sequence(plan: &Plan) -> Vec<String> {
    if !matches!(maker(plan), Maker::Downwards) {
        return Vec::new();
    }

    let sequence = names::old_ids(plan);
    let root = Postgres.table(plan, ROOT);
    let old = Postgres.quote(&plan.key().column.name);
    vec![
        format!("CREATE SEQUENCE IF NOT EXISTS {sequence} AS bigint INCREMENT BY -1"),
        format!(
            "SELECT setval({}, least((SELECT min({old}) FROM {root}), 0) - 1)",
            Postgres.literal(&sequence)
        ),
    ]
}
