//! Runs views, routines and probes before and after a rehearsal, and compares their results, which
//! are called *answers* here.

use std::collections::HashMap;

use crate::engine::mapping;
use crate::schema::{Kind, Plan};
use crate::session::{Row, Session};
use crate::{Error, plural};

/// The maximum number of rows whose values are compared. For a longer answer, only the row count
/// is.
pub(super) const MOST_ROWS: usize = 100_000;

/// How much of a row a report shows, in characters.
const SHOWN: usize = 200;

/// A statement that runs before and after the migration. `object` names it in the report.
pub(super) struct Question {
    pub(super) object: String,
    pub(super) sql: String,
}

/// The rows of a statement, or its error.
#[derive(Default)]
pub(super) struct Answer {
    pub(super) error: Option<String>,
    pub(super) count: usize,
    rows: Vec<Vec<Option<String>>>,
}

impl Answer {
    /// Counts a row, and keeps its values unless the answer is too long.
    fn add(&mut self, row: &Row) {
        self.count += 1;
        if self.count <= MOST_ROWS {
            self.rows.push((0..row.0.len()).map(|at| row.optional(at)).collect());
        } else {
            // Only the number of rows will be compared.
            self.rows.clear();
        }
    }

    /// The columns whose values differ in a second answer, such as times and generated ids.
    pub(super) fn varying(&self, again: &Self) -> Vec<usize> {
        let width = self.rows.first().map_or(0, Vec::len);
        (0..width)
            .filter(|&column| self.sorted_column(column) != again.sorted_column(column))
            .collect()
    }

    /// Describes both answers if they differ. The order of the rows does not count.
    pub(super) fn compare(&self, later: &Self, varying: &[usize]) -> Option<[String; 2]> {
        let is_steady = |column| !varying.contains(&column);
        let own = self.sorted(&is_steady);
        let other = later.sorted(&is_steady);

        let end_alike = self.error.is_some() == later.error.is_some();
        if end_alike && self.count == later.count && own == other {
            return None;
        }

        // Show the first row that differs.
        let common = own.iter().zip(&other).take_while(|(own, other)| own == other).count();
        Some([self.describe(own.get(common)), later.describe(other.get(common))])
    }

    /// Describes the answer by its error, or by its number of rows and an example.
    fn describe(&self, example: Option<&Vec<Option<&str>>>) -> String {
        if let Some(error) = &self.error {
            return format!("fails: {error}");
        }

        let count = plural::counted_as(self.count, "row", "rows");
        match example {
            Some(row) if !row.is_empty() => {
                let cells: Vec<_> = row.iter().map(|cell| cell.unwrap_or("NULL")).collect();
                format!("{count}, with {:.SHOWN$}", cells.join("|"))
            }
            _ => count,
        }
    }

    /// Returns the sorted rows, with only this column.
    fn sorted_column(&self, column: usize) -> Vec<Vec<Option<&str>>> {
        self.sorted(&|other| other == column)
    }

    /// Returns the sorted rows, with only the columns whose position `is_included`.
    fn sorted(&self, is_included: &dyn Fn(usize) -> bool) -> Vec<Vec<Option<&str>>> {
        let cut = self.rows.iter().map(|row| {
            (0..row.len()).filter(|at| is_included(*at)).map(|at| row[at].as_deref()).collect()
        });
        let mut rows: Vec<_> = cut.collect();
        rows.sort();
        rows
    }
}

/// Runs the questions in one transaction, and rolls it back.
pub(super) async fn ask(
    session: &mut Session,
    questions: &[Question],
) -> Result<Vec<Answer>, Error> {
    let mut answers = Vec::new();
    session.run("BEGIN").await?;

    for question in questions {
        session.run("SAVEPOINT idgen_probe").await?;
        let mut answer = Answer::default();
        let mut keep = |row: Row| {
            answer.add(&row);
            Ok(())
        };

        match session.stream_batch(&question.sql, &mut keep).await {
            Err(Error::Database { source: sqlx::Error::Database(error), .. }) => {
                answer = Answer { error: Some(error.message().into()), ..Answer::default() };
                session.run("ROLLBACK TO SAVEPOINT idgen_probe").await?;
            }
            ended => ended?,
        }
        answers.push(answer);
    }

    session.run("ROLLBACK").await?;
    Ok(answers)
}

/// Replaces each new id in the answers with its old id, also inside a longer text.
pub(super) async fn restore_ids(
    session: &mut Session,
    plan: &Plan,
    answers: &mut [Answer],
) -> Result<(), Error> {
    let is_uuid = plan.target.is_uuid();
    let is_binary = plan.key().column.kind == Kind::Bytes;
    let is_gap =
        |c: char| if is_uuid { !c.is_ascii_hexdigit() && c != '-' } else { !c.is_ascii_digit() };

    // Any word of any cell may be a new id. Keep the old ids of only these words, because the whole
    // mapping may not fit in memory.
    let cells: Vec<_> =
        answers.iter_mut().flat_map(|answer| &mut answer.rows).flatten().flatten().collect();
    let mut old_ids: HashMap<_, Option<String>> = cells
        .iter()
        .flat_map(|cell| cell.split(is_gap))
        .map(|word| (without_hyphens(word), None))
        .collect();
    let mut keep = |old: String, new: String| {
        if let Some(slot) = old_ids.get_mut(&without_hyphens(&new)) {
            *slot = Some(if is_binary { without_hyphens(&old) } else { old });
        }
        Ok(())
    };
    mapping::pairs(session, plan, &mut keep).await?;

    for cell in cells {
        let mut restored = String::new();
        for piece in cell.split_inclusive(is_gap) {
            let word = piece.trim_end_matches(is_gap);
            let gap = &piece[word.len()..];
            let old_id = old_ids.get(&without_hyphens(word)).and_then(Option::as_deref);
            restored += old_id.unwrap_or(word);
            restored += gap;
        }
        *cell = restored;
    }
    Ok(())
}

/// Returns an id in the form in which binary ids arrive: as digits without hyphens.
fn without_hyphens(id: &str) -> String {
    id.replace('-', "")
}
