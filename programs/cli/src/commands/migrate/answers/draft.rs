//! Adds questions to a file of answers, each with its evidence in a comment.

use idgen::input::escaped;
use idgen_migrate::{AnswerKind, Obstacle};
use toml_edit::{Item, Key, Table, Value};

use super::{AnswerFile, OPEN, subtable};
use crate::text::width::fitted_to;

/// The width of a comment, without its `# `.
const WIDTH: usize = 98;

const ABOUT_COLUMNS: &str = r#"
# These columns have no foreign key. What does each hold?
#   "reference"       ids of the migrated table, which the migration replaces
#   "text-reference"  such ids as text, which you replace with `idgen migrate repair`
#   "keep-old-ids"    such ids that are to stay, as in a history table
#   "dismiss"         no such ids
# An answer for "*.COLUMN" covers all columns of that name that have no answer of their own.
"#;

const ABOUT_VIEWS: &str = "\n# Will the next version use the views? Write true or false.\n";

const ABOUT_CHECKS: &str = "\n# Write \"accept\" for each of these that does no harm.\n";

impl AnswerFile {
    /// Adds the questions that the file lacks. Those about the checks in `accepted` get their answer.
    pub(crate) fn ask(&mut self, obstacles: &[Obstacle], accepted: &[String]) {
        let mut last_advice = "";
        for obstacle in obstacles {
            let section = match &obstacle.migration {
                Some(name) => vec!["migration", name],
                None => vec!["views"],
            };

            let is_added = match (obstacle.answer, &obstacle.object) {
                (Some(AnswerKind::Views), _) => {
                    let views = introduced(self.table(&[]), "views", ABOUT_VIEWS);
                    add(views, "used", OPEN.into(), &comment(&obstacle.to_string()))
                }
                (Some(AnswerKind::Zone), _) => {
                    add(self.table(&section), "zone", OPEN.into(), &comment(&obstacle.to_string()))
                }
                (Some(AnswerKind::Column), Some(column)) => {
                    // Columns of one name follow each other, and share their advice.
                    let above = match obstacle.advice == last_advice {
                        true => String::new(),
                        false => format!("\n{}", comment(&obstacle.advice)),
                    };
                    let evidence = obstacle.fact.strip_prefix(column).unwrap_or(&obstacle.fact);
                    let beside = format!(" # {}", escaped(evidence.trim_start()));

                    let columns = introduced(self.table(&section), "columns", ABOUT_COLUMNS);
                    let is_added =
                        add(columns, column, Value::from(OPEN).decorated(" ", beside), &above);
                    if is_added {
                        last_advice = &obstacle.advice;
                    }
                    is_added
                }
                (Some(AnswerKind::Harmless), _) => {
                    let checks = introduced(self.table(&section), "checks", ABOUT_CHECKS);
                    add_check(checks, obstacle, accepted)
                }
                _ => false,
            };
            self.is_changed |= is_added;
        }
    }
}

/// Whether a file can hold the answer to an obstacle.
pub(crate) fn is_question(obstacle: &Obstacle) -> bool {
    obstacle.answer.is_some_and(|question| question != AnswerKind::HarmlessNow)
}

/// Returns the table under `key`. A new one gets this comment above it.
fn introduced<'a>(section: &'a mut Table, key: &str, comment: &str) -> &'a mut Table {
    let is_new = !section.contains_key(key);
    let table = subtable(section, key);
    if is_new {
        table.set_implicit(false);
        table.decor_mut().set_prefix(comment);
    }
    table
}

fn add_check(checks: &mut Table, obstacle: &Obstacle, accepted: &[String]) -> bool {
    let check = &obstacle.check;
    let value = Value::from(if accepted.contains(check) { "accept" } else { OPEN });
    let gap = if checks.is_empty() { "" } else { "\n" };
    let above = format!("{gap}{}", comment(&obstacle.to_string()));
    let Some(object) = &obstacle.object else { return add(checks, check, value, &above) };

    let is_new = !checks.contains_key(check);
    let objects = subtable(checks, check);
    if is_new {
        objects.set_dotted(true);
    }
    add(objects, object, value, &above)
}

/// Adds a line with a comment above it, unless the key exists. Returns whether it has.
fn add(table: &mut Table, key: &str, value: Value, above: &str) -> bool {
    if table.contains_key(key) {
        return false;
    }

    let mut key = Key::new(key);
    key.leaf_decor_mut().set_prefix(above);
    table.insert_formatted(&key, Item::Value(value));
    true
}

/// Formats text as lines of a comment. It may contain names from the database.
fn comment(text: &str) -> String {
    fitted_to(&escaped(text), WIDTH).lines().map(|line| format!("# {}\n", line.trim())).collect()
}
