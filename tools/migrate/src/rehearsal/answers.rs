//! Asks views, routines and probes for their answers, and compares the answers.

use std::collections::HashMap;

use crate::schema::Kind;
use crate::session::{Row, Session};
use crate::{Error, Migration, plural};

/// Of a longer answer, only the number of rows is compared.
pub(super) const MOST_ROWS: usize = 100_000;

/// How much of a row a report shows, in characters.
const SHOWN: usize = 200;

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
    /// The columns whose values differ in a second answer, such as times and generated ids.
    pub(super) fn varying(&self, again: &Self) -> Vec<usize> {
        let width = self.rows.first().map_or(0, Vec::len);
        (0..width)
            .filter(|at| self.sorted(&|it| it == *at) != again.sorted(&|it| it == *at))
            .collect()
    }

    /// Describes both answers if they differ. The order of the rows does not count.
    pub(super) fn compare(&self, later: &Self, varying: &[usize]) -> Option<[String; 2]> {
        let [own, other] = [self, later].map(|it| it.sorted(&|at| !varying.contains(&at)));
        if self.error.is_some() == later.error.is_some()
            && self.count == later.count
            && own == other
        {
            return None;
        }
        let common = own.iter().zip(&other).take_while(|(a, b)| a == b).count();
        Some([(self, own), (later, other)].map(|(answer, rows)| {
            let count = plural::counted_as(answer.count, "row", "rows");
            match (&answer.error, rows.get(common).filter(|row| !row.is_empty())) {
                (Some(error), _) => format!("fails: {error}"),
                (None, None) => count,
                (None, Some(row)) => {
                    let row: Vec<_> = row.iter().map(|it| it.unwrap_or("NULL")).collect();
                    format!("{count}, with {:.SHOWN$}", row.join("|"))
                }
            }
        }))
    }

    fn sorted(&self, counts: &dyn Fn(usize) -> bool) -> Vec<Vec<Option<&str>>> {
        let cut = self.rows.iter().map(|row| {
            (0..row.len()).filter(|at| counts(*at)).map(|at| row[at].as_deref()).collect()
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
            answer.count += 1;
            match answer.count {
                ..=MOST_ROWS => {
                    answer.rows.push((0..row.0.len()).map(|at| row.optional(at)).collect())
                }
                _ => answer.rows.clear(),
            }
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
    migration: &mut Migration,
    answers: &mut [Answer],
) -> Result<(), Error> {
    let is_uuid = migration.plan().target.is_uuid();
    let is_binary = migration.plan().key().column.kind == Kind::Bytes;
    let is_gap =
        |c: char| if is_uuid { !c.is_ascii_hexdigit() && c != '-' } else { !c.is_ascii_digit() };
    // Binary ids arrive as digits without hyphens.
    let plain = |id: &str| id.replace('-', "");
    let cells: Vec<_> =
        answers.iter_mut().flat_map(|it| &mut it.rows).flatten().flatten().collect();
    let mut old_ids: HashMap<_, Option<String>> =
        cells.iter().flat_map(|cell| cell.split(is_gap)).map(|word| (plain(word), None)).collect();
    let mut keep = |old: String, new: String| {
        if let Some(slot) = old_ids.get_mut(&plain(&new)) {
            *slot = Some(if is_binary { plain(&old) } else { old });
        }
        Ok(())
    };
    migration.export(&mut keep).await?;
    for cell in cells {
        let pieces = cell.split_inclusive(is_gap).flat_map(|piece| {
            let word = piece.trim_end_matches(is_gap);
            [
                old_ids.get(&plain(word)).and_then(Option::as_deref).unwrap_or(word),
                &piece[word.len()..],
            ]
        });
        *cell = pieces.collect();
    }
    Ok(())
}
