//! Looks into a program's parentheses: common table expressions, subqueries and calls.

use super::{Program, Word};

/// PostgreSQL's usual functions that take an `integer`, but no `bigint`.
#[cfg(any(feature = "postgres", feature = "mysql"))]
const NARROW_FUNCTIONS: &str =
    "chr hashint4 left lpad make_date make_interval repeat right rpad split_part substr substring";

impl Program {
    /// The place of each `(`, with the words within it. Of inner parentheses, only the `)` is there.
    pub(super) fn groups(&self) -> Vec<(usize, Vec<&Word>)> {
        let (mut open, mut closed) = (Vec::new(), Vec::new());
        for (at, word) in self.words.iter().enumerate() {
            if word.spells("(") {
                open.push((at, Vec::new()));
                continue;
            }
            closed.extend(open.pop_if(|_| word.spells(")")));
            if let Some((_, words)) = open.last_mut() {
                words.push(word);
            }
        }
        closed
    }

    /// These tables, and the program's common table expressions that have all their columns.
    pub(super) fn with_aliases<'a>(&'a self, tables: &[&'a str]) -> Vec<&'a str> {
        let mut tables = tables.to_vec();
        for (at, words) in self.groups() {
            let mut before =
                self.words[..at].iter().rev().filter(|it| !it.is_any(&["NOT", "MATERIALIZED"]));
            if before.next().is_some_and(|it| it.spells("AS")) && self.selects_all(&words, &tables)
            {
                tables.extend(before.next().filter(|it| !it.spells(")")).map(|it| it.0.as_str()));
            }
        }
        tables
    }

    /// The built-in functions of PostgreSQL that get this column without a cast, and take no `bigint`.
    #[cfg(any(feature = "postgres", feature = "mysql"))]
    pub(super) fn narrow_calls(&self, column: &str) -> impl Iterator<Item = &str> {
        let is_id = move |argument: &[&Word]| {
            argument.iter().any(|it| it.spells(column))
                && !argument.iter().any(|it| it.is_any(&[":", "|"]))
        };
        self.groups().into_iter().filter_map(move |(at, words)| {
            let name = self.words[..at].last()?.0.as_str();
            let mut arguments = words.split(|word| word.spells(","));
            // An advisory lock takes one `bigint`, or two `integer`s.
            let is_narrow = NARROW_FUNCTIONS.split(' ').any(|it| it == name)
                || name.starts_with("pg_")
                    && name.contains("_advisory_")
                    && arguments.clone().count() == 2;
            (is_narrow && arguments.any(is_id)).then_some(name)
        })
    }
}
