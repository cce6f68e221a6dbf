//! Looks into a program's parentheses: common table expressions, subqueries and calls.

use super::{Program, Word};
use crate::engine::Dialect;

/// Computes [`Program::groups`].
pub(super) fn of(all: &[Word]) -> Vec<(usize, Vec<Word>)> {
    let (mut open, mut closed) = (Vec::new(), Vec::new());
    for (at, word) in all.iter().enumerate() {
        if word.spells("(") {
            open.push((at, Vec::new()));
            continue;
        }
        closed.extend(open.pop_if(|_| word.spells(")")));
        if let Some((_, words)) = open.last_mut() {
            words.push(word.clone());
        }
    }
    closed
}

impl Program {
    /// These tables, and the program's common table expressions that have all their columns.
    pub(super) fn with_aliases<'a>(&'a self, tables: &[&'a str]) -> Vec<&'a str> {
        let mut tables = tables.to_vec();
        for (at, words) in &self.groups {
            let mut before =
                self.words[..*at].iter().rev().filter(|it| !it.is_any(&["NOT", "MATERIALIZED"]));
            if before.next().is_some_and(|it| it.spells("AS")) && self.selects_all(words, &tables) {
                tables.extend(before.next().filter(|it| !it.spells(")")).map(|it| it.0.as_str()));
            }
        }
        tables
    }

    /// The built-in functions that get this column without a cast, and take no `bigint`.
    pub(super) fn narrow_calls(
        &self,
        sql: &dyn Dialect,
        column: &str,
    ) -> impl Iterator<Item = &str> {
        let is_id = move |argument: &[Word]| {
            argument.iter().any(|it| it.spells(column))
                && !argument.iter().any(|it| it.is_any(&[":", "|"]))
        };
        self.groups.iter().filter_map(move |(at, words)| {
            let name = self.words[..*at].last()?.0.as_str();
            let mut arguments = words.split(|word| word.spells(","));
            let is_narrow = sql.takes_no_bigint(name, arguments.clone().count());
            (is_narrow && arguments.any(is_id)).then_some(name)
        })
    }
}
