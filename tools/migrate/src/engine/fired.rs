//! Reports which of the app's own triggers would fire when the backfill fills the new columns.

use serde::Deserialize;

use super::dialect;
use super::tokens::{Syntax, tokens_of};
use crate::check::ON_UPDATE;
use crate::object::Object;
use crate::schema::{Plan, Question};

/// One of the app's triggers or rules that fires on updates of a table.
#[derive(Deserialize)]
pub(super) struct Fired {
    /// The number of its table in the plan.
    pub(super) table: usize,
    /// The kind and the name, such as `trigger set_updated_at`.
    pub(super) what: String,
    /// The columns whose updates fire the trigger. Empty if every update fires it.
    pub(super) columns: Vec<String>,
    /// Whether the trigger fires for each row. Otherwise it fires for each statement.
    pub(super) each_row: bool,
    /// The condition of the trigger's WHEN clause.
    pub(super) condition: Option<String>,
    /// Further advice for the operator.
    pub(super) remark: Option<String>,
}

impl Fired {
    /// Whether the trigger fires for an update that sets only new columns.
    fn is_for(&self, plan: &Plan) -> bool {
        let is_new = |column: &String| {
            plan.carriers_of(self.table).any(|carrier| carrier.new.eq_ignore_ascii_case(column))
        };
        let is_listed = self.columns.is_empty() || self.columns.iter().any(is_new);

        let syntax = dialect(plan.engine).facts().syntax;
        let watched = self.condition.as_ref().and_then(|sql| columns_that_must_change(syntax, sql));
        is_listed && watched.is_none_or(|columns| columns.iter().any(is_new))
    }
}

/// If a condition only tests whether columns have changed, as `OLD.a <> NEW.a OR OLD.b IS DISTINCT FROM
/// NEW.b` does, returns the names in it. It is then false for an update that changes none of them.
fn columns_that_must_change(syntax: Syntax, condition: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    for token in tokens_of(syntax, condition) {
        if !token.is_any(&["(", ")"]) {
            words.push(token.name().unwrap_or(token.text.into()).to_lowercase());
        }
    }

    let mut columns = Vec::new();
    for test in words.split(|word| word == "or" || word == "and") {
        // PostgreSQL prints casts to text around a comparison of strings.
        let test = test.concat().replace("::text", "");
        let (left, right) = ["isdistinctfrom", "isnot", "<>", "!="]
            .iter()
            .find_map(|sign| test.split_once(sign))?;

        let column = match (left.split_once('.')?, right.split_once('.')?) {
            (("old", one), ("new", other)) | (("new", one), ("old", other)) if one == other => one,
            _ => return None,
        };
        if !column.chars().all(|character| character.is_alphanumeric() || character == '_') {
            return None;
        }
        columns.push(column.to_owned());
    }
    Some(columns)
}

/// Returns a message for each of the app's triggers that the backfill would fire.
///
/// The engine supplies two pieces of the message:
///
/// - `how` tells the user how to limit a trigger to certain columns, such as "UPDATE OF, or WHEN".
/// - `also` names any other writes of the migration that fire the trigger. It may be empty.
pub(super) fn findings(plan: &Plan, found: &[Fired], how: &str, also: &str) -> Vec<Question> {
    let fired = found.iter().filter(|fired| fired.is_for(plan));
    let findings = fired.map(|fired| {
        let Fired { table, what, each_row, .. } = fired;
        let table = &plan.tables[*table].name;
        let each = if *each_row { "every row" } else { "every chunk" };
        let trigger = format!("{what} of {table}");
        let object = Object::Trigger { name: what.clone(), table: table.clone() };

        let remark = fired.remark.as_ref().map(|remark| format!("; {remark}")).unwrap_or_default();
        if fired.condition.is_some() {
            let what = format!(
                "{trigger} has a WHEN clause, which decides whether it fires for {each} that the \
                 backfill fills{also}: if the clause is false when only new columns change, pass \
                 --accept on-update; otherwise limit the trigger with UPDATE OF{remark}"
            );
            return Question::new(ON_UPDATE, object, what);
        }

        let what = format!(
            "{trigger} fires for {each} that the backfill fills{also}, as if the app had made \
             the update: limit it to the app's columns ({how}), or drop it until the backfill is \
             done{remark}"
        );
        Question::new(ON_UPDATE, object, what)
    });
    findings.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tests_for_a_change_limit_a_trigger() {
        let columns =
            |sql| columns_that_must_change(Syntax::POSTGRES, sql).map(|names| names.join(" "));
        let limited = "(((old.a)::text IS DISTINCT FROM (new.a)::text) OR (NEW.b <> OLD.b))";
        assert_eq!(columns(limited).as_deref(), Some("a b"));

        for other in [
            "old.* IS DISTINCT FROM new.*",
            "old.a IS NOT DISTINCT FROM new.a",
            "NOT (old.a <> new.a)",
            "old.a <> new.b",
            "old.a <> new.a OR new.b > 0",
        ] {
            assert_eq!(columns(other), None, "{other}");
        }
    }
}
