//! Finds the app's own triggers that the migration's updates would fire, by parsing their SQL.

use serde::Deserialize;

use super::tokens::tokens;
use crate::Error;
use crate::engine::fired::{self, Fired};
use crate::engine::tokens::Token;
use crate::schema::{Plan, Question};
use crate::session::Session;

const TRIGGERS: &str = "
SELECT tbl_name, name, sql FROM sqlite_schema WHERE type = 'trigger'
    AND name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\' ORDER BY name";

#[derive(Deserialize)]
struct TriggerRow {
    tbl_name: String,
    name: String,
    sql: String,
}

/// Returns the columns in a trigger's UPDATE OF. The list is empty if every update fires the
/// trigger. `None` if this is not an update trigger.
fn updated(sql: &str) -> Option<Vec<String>> {
    let words = tokens(sql);
    // Skip three tokens: the stored SQL always begins with `CREATE TRIGGER` and the name.
    let timing = |word: &&Token<'_>| {
        ["BEFORE", "AFTER", "INSTEAD", "OF"].iter().any(|timing| word.is_word(timing))
    };
    let mut event = words.iter().skip(3).skip_while(timing);
    if !event.next()?.is_word("UPDATE") {
        return None;
    }

    let columns =
        event.take_while(|word| !word.is_word("ON")).skip_while(|word| word.is_word("OF"));
    Some(columns.filter_map(Token::name).collect())
}

/// Returns the condition of a trigger's WHEN clause.
fn condition(sql: &str) -> Option<String> {
    let words = tokens(sql);
    let begin = words.iter().position(|word| word.is_word("BEGIN"))?;
    let when = words[..begin].iter().find(|word| word.is_word("WHEN"))?;
    Some(sql[when.end()..words[begin].start].into())
}

/// Extra text for the warning that the backfill fires one of the app's triggers. On SQLite, inserts
/// can fire that trigger too, because the migration's triggers run an UPDATE to fill in the ids of
/// each new row.
const ALSO: &str = ", and for every new row in which the migration's triggers fill in an id";

pub(super) async fn findings(session: &mut Session, plan: &Plan) -> Result<Vec<Question>, Error> {
    let mut found = Vec::new();
    for TriggerRow { tbl_name, name, sql } in session.rows_as(TRIGGERS, &[]).await? {
        let table = plan.tables.iter().position(|table| table.name.eq_ignore_ascii_case(&tbl_name));
        if let (Some(table), Some(columns)) = (table, updated(&sql)) {
            found.push(Fired {
                table,
                what: format!("trigger {name}"),
                columns,
                each_row: true,
                condition: condition(&sql),
                remark: None,
            });
        }
    }
    Ok(fired::findings(plan, &found, "UPDATE OF, or WHEN", ALSO))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_columns_that_fire_a_trigger_are_read_from_its_text() {
        let columns = |sql| updated(sql).map(|columns| columns.join(", "));
        let is_for = |columns: &str| Some(columns.to_owned());
        assert_eq!(columns("CREATE TRIGGER a UPDATE ON t BEGIN SELECT 1; END"), is_for(""));
        assert_eq!(
            columns("CREATE TRIGGER \"of\" before update ON t BEGIN SELECT 1; END"),
            is_for("")
        );
        let two_columns =
            "CREATE TRIGGER a AFTER UPDATE OF name, \"the boss\" ON t BEGIN SELECT 1; END";
        assert_eq!(columns(two_columns), is_for("name, the boss"));
        let insert = "CREATE TRIGGER \"update\" AFTER INSERT ON t BEGIN UPDATE t SET a = 1; END";
        assert_eq!(columns(insert), None);
        assert_eq!(columns("CREATE TRIGGER a DELETE ON t BEGIN SELECT 1; END"), None);
    }
}
