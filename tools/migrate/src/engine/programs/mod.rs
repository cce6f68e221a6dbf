//! Searches the SQL text of the app's triggers, routines and views for uses of old ids.
//!
//! We call these objects *programs*.
//!
//! Databases do not record which columns such a program uses, so we have to guess from its text. A
//! program is reported if it mentions both a table and an old column of that table, unless the
//! column clearly belongs to another table. Doubtful cases are reported too, because the operator
//! can accept a false alarm.

mod groups;
mod positions;

use super::reader::{Dependents, ProgramRow, UNREAD};
use super::tokens::{Syntax, Token, tokens_of};
use crate::Error;
use crate::check::READERS;
use crate::schema::{Carrier, Plan};
use crate::session::Session;

/// The keywords that come before a table's name.
const BEFORE_TABLE: [&str; 3] = ["FROM", "JOIN", "UPDATE"];

/// The functions in which FROM comes before a value, as in `TRIM(LEADING '0' FROM id)`.
const FUNCTIONS_WITH_FROM: [&str; 6] = ["SUBSTRING", "SUBSTR", "MID", "TRIM", "OVERLAY", "EXTRACT"];

/// The integer types that have fewer than 64 bits.
const NARROW: [&str; 7] = ["int", "integer", "int4", "int2", "smallint", "mediumint", "serial"];

/// The functions that access a sequence without naming it.
const SEQUENCE_FUNCTIONS: [&str; 2] = ["lastval", "pg_get_serial_sequence"];

/// A trigger, a routine or a view.
#[derive(Default)]
struct Program {
    /// The program's kind and name, for messages.
    what: String,
    /// For a trigger, the table to which NEW and OLD refer.
    table: Option<String>,
    /// The program's name, if it is a view or function that selects `*`. Other programs can read
    /// the old columns through it. For example, if the view `v` is `SELECT * FROM orders`, then
    /// `v.id` reads `orders.id`. So we treat `v` as another name for the table.
    exposed_as: Option<String>,
    words: Vec<Word>,
    /// Each pair of parentheses, with the words inside.
    groups: Vec<groups::Group>,
    /// The type that a routine returns, or the types of its OUT parameters.
    result: Vec<Word>,
    /// The name of a routine or a type that takes an integer of fewer than 64 bits.
    narrow_name: Option<String>,
}

/// A token of SQL in lower case: a name without its quotes, a keyword, a literal or punctuation.
#[derive(Clone)]
struct Word(String);

impl Word {
    fn of(token: &Token<'_>) -> Self {
        Self(lower(token.name().as_deref().unwrap_or(token.text)).collect())
    }

    fn is_any(&self, names: &[&str]) -> bool {
        names.iter().any(|name| self.spells(name))
    }

    /// Whether this token is `name`, ignoring case and any attached dollar quote such as `$q$`.
    fn spells(&self, name: &str) -> bool {
        let matches_name = |word: &str| word.chars().eq(lower(name));
        matches_name(&self.0) || self.0.contains('$') && self.0.split('$').any(matches_name)
    }
}

/// Finds the programs that read old ids, and returns them as
/// [dependents](super::method::Method::dependents).
///
/// `counters` names the sequences that make the old ids.
pub(super) async fn readers(
    session: &mut Session,
    plan: &Plan,
    counters: &[String],
) -> Result<Dependents, Error> {
    let Programs { readable: programs, hidden } = read(session, plan).await?;

    // A program whose text we may not read could use old ids, so it is always reported.
    let mut found = Vec::new();
    for what in hidden {
        found.push(format!("{what} (possibly; this user may not read its definition)"));
    }

    for carrier in &plan.carriers {
        let tables = sources(plan, carrier, &programs);
        for program in &programs {
            let handles_ids = program.reads(&tables, &carrier.column.name)
                || program.uses_counter(plan, counters);
            if handles_ids {
                found.push(program.what.clone());
            }
        }
    }
    Ok(as_readers(found))
}

/// Like [`readers`], for a widening: finds the programs that may put an id into a narrow integer,
/// or that rely on an order of the columns that the widening changes.
pub(super) async fn narrow_readers(
    session: &mut Session,
    plan: &Plan,
    counters: &[String],
) -> Result<Dependents, Error> {
    let Programs { readable: programs, hidden } = read(session, plan).await?;
    let sql = super::dialect(plan.engine);

    // If an engine widens by replacing columns, the wide ones come last. A copy of the whole table
    // keeps the order.
    let moves_columns = plan.table_copies().is_none();

    let mut found = Vec::new();
    for carrier in &plan.carriers {
        let tables = sources(plan, carrier, &programs);
        let column = &carrier.column.name;
        for program in &programs {
            let handles_ids =
                program.reads(&tables, column) || program.uses_counter(plan, counters);
            if !handles_ids {
                continue;
            }

            let what = &program.what;
            if moves_columns && program.relies_on_order(&tables) {
                found.push(format!("{what} (relies on the order of columns)"));
            }
            if program.mentions_or_returns(&NARROW) {
                found.push(format!("{what} (has ids and narrow integers)"));
            }

            // The id may go to a built-in function, or to a routine or type of the app.
            for function in program.narrow_calls(sql, column) {
                found.push(format!("{what} (may pass an id to {function})"));
            }
            for callee in &programs {
                if let Some(name) = &callee.narrow_name
                    && program.mentions_or_returns(&[name])
                {
                    found.push(format!("{what} (may pass an id to {})", callee.what));
                }
            }
        }
    }

    let mut dependents = as_readers(found);
    for what in hidden {
        let note = format!(
            "{what} was not checked, because this user may not read its definition: make sure that \
             it uses bigint for ids"
        );
        dependents.push((UNREAD.into(), note));
    }
    Ok(dependents)
}

/// Turns these descriptions into dependents that the `readers` check reports, without duplicates.
fn as_readers(mut found: Vec<String>) -> Dependents {
    found.sort();
    found.dedup();
    found.into_iter().map(|what| (READERS.to_owned(), what)).collect()
}

/// Describes the programs that may fail when the migration adds its columns.
/// An example is `INSERT INTO archive SELECT * FROM orders`, which relies on the number of columns.
pub(crate) async fn column_counts(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<String>, Error> {
    let facts = super::dialect(plan.engine).facts();
    if facts.hides_new_columns {
        return Ok(Vec::new());
    }

    let mut found = Vec::new();
    for program in read(session, plan).await?.readable {
        for table in plan.tables.iter().map(|table| table.name.as_str()) {
            let names = program.with_star_ctes(&[table]);
            let does = if program.inserts_from_star(&names) {
                "may insert the result of `SELECT *` from"
            } else if facts.inserts_need_names && program.inserts_without_column_list(&[table]) {
                "inserts without column names into"
            } else if program.relies_on_column_count(&names) {
                "relies on the number of columns of"
            } else {
                continue;
            };
            found.push(format!(
                "{} {does} {table}, which fails from the phase expanded on: name the columns first",
                program.what
            ));
        }
    }
    Ok(found)
}

/// All programs of the app.
#[derive(Default)]
struct Programs {
    readable: Vec<Program>,
    /// Describes each program whose text is hidden from this user.
    hidden: Vec<String>,
}

async fn read(session: &mut Session, plan: &Plan) -> Result<Programs, Error> {
    let sql = super::dialect(plan.engine);
    let mut programs = Programs::default();
    for row in session.rows_as::<ProgramRow>(&sql.programs(), &[]).await? {
        let what = row.what;
        let Some(body) = row.body else {
            programs.hidden.push(what);
            continue;
        };

        let program =
            Program::parse(sql.facts().syntax, &body, &row.result_type.unwrap_or_default());
        let exposed_as = if program.has_star() { row.source_name } else { None };
        programs.readable.push(Program {
            what,
            table: row.trigger_table,
            exposed_as,
            narrow_name: row.narrow_name,
            ..program
        });
    }
    Ok(programs)
}

/// Returns the tables and views through which a program can read the migrated column `carrier`: the
/// column's own table, and every view that selects `*` from that table.
fn sources<'a>(plan: &'a Plan, carrier: &Carrier, programs: &'a [Program]) -> Vec<&'a str> {
    let mut tables = vec![plan.tables[carrier.table].name.as_str()];

    // A view may select from another view, so repeat until no further one is found.
    loop {
        let exposing = programs.iter().filter(|program| program.exposed_as.is_some());
        let readers = exposing.filter(|program| program.mentions(&tables));
        let mut views = readers.filter_map(|program| program.exposed_as.as_deref());
        match views.find(|view| !tables.contains(view)) {
            Some(view) => tables.push(view),
            None => return tables,
        }
    }
}

/// Splits SQL into lower-case tokens. String literals are split into tokens too, because a program
/// may run a string as SQL, for example with EXECUTE.
fn words(syntax: Syntax, text: &str) -> Vec<Word> {
    let mut found = Vec::new();
    for token in tokens_of(syntax, text) {
        found.push(Word::of(&token));
        if let Some(code) = token.code(syntax) {
            found.extend(words(syntax, &code));
        }
    }
    found
}

fn lower(text: &str) -> impl Iterator<Item = char> {
    text.chars().flat_map(char::to_lowercase)
}

impl Program {
    fn parse(syntax: Syntax, text: &str, result: &str) -> Self {
        let result = words(syntax, result);
        let words = words(syntax, text);
        Self { groups: groups::of(&words), words, result, ..Self::default() }
    }

    /// Whether the word at index `at` is one of `names`.
    fn word_is(&self, at: usize, names: &[&str]) -> bool {
        self.words.get(at).is_some_and(|word| word.is_any(names))
    }

    /// Whether the word before `at` is one of `names`.
    fn follows(&self, at: usize, names: &[&str]) -> bool {
        at > 0 && self.word_is(at - 1, names)
    }

    fn mentions(&self, names: &[&str]) -> bool {
        self.words.iter().any(|word| word.is_any(names))
    }

    fn mentions_or_returns(&self, names: &[&str]) -> bool {
        self.mentions(names) || self.result.iter().any(|word| word.is_any(names))
    }

    /// Whether the program has a `*` other than that of `count(*)`.
    fn has_star(&self) -> bool {
        self.words.windows(2).any(|pair| pair[1].spells("*") && !pair[0].spells("("))
    }

    /// The position after `at`, skipping the word `optional` if it stands there.
    fn next_skipping(&self, at: usize, optional: &str) -> usize {
        if self.word_is(at + 1, &[optional]) { at + 2 } else { at + 1 }
    }

    fn is_trigger_of(&self, tables: &[&str]) -> bool {
        self.table.iter().any(|trigger_table| {
            tables.iter().any(|table| table.eq_ignore_ascii_case(trigger_table))
        })
    }

    /// Whether the program uses one of the key's sequences.
    fn uses_counter(&self, plan: &Plan, counters: &[String]) -> bool {
        // If the key has no sequence, even a call of `lastval()` cannot use one.
        if counters.is_empty() {
            return false;
        }

        // A call such as `lastval()` reaches a sequence without naming it.
        counters.iter().any(|name| self.mentions(&[name]))
            || (self.mentions(&SEQUENCE_FUNCTIONS) && self.mentions(&[&plan.root().name]))
    }

    /// Whether the program might read `column` from one of `tables`.
    fn reads(&self, tables: &[&str], column: &str) -> bool {
        let is_trigger_of_table = self.is_trigger_of(tables);
        if !is_trigger_of_table && !self.mentions(tables) && !self.returns_row(tables) {
            return false;
        }

        // The order of the columns changes when the old ones are dropped.
        if self.relies_on_order(tables) {
            return true;
        }

        let tables = &self.with_star_ctes(tables);

        // Examine each occurrence of the column's name. It counts unless it is clearly something
        // else: a qualifier, an alias, a variable, a table, or a column of another table.
        let mut positions = (0..self.words.len()).filter(|at| self.word_is(*at, &[column]));
        positions.any(|at| {
            let is_qualifier = self.word_is(at + 1, &["."]);
            let is_alias_or_variable = self.follows(at, &["AS", "INTO"]);
            if is_qualifier || is_alias_or_variable || self.is_table(at) {
                return false;
            }

            let is_qualified = at >= 2 && self.follows(at, &["."]);
            if !is_qualified {
                return !self.is_inserted_elsewhere(at, tables);
            }

            let qualifier = &self.words[at - 2];
            let is_trigger_row = self.table.is_some() && qualifier.is_any(&["NEW", "OLD"]);
            if is_trigger_row {
                is_trigger_of_table
            } else {
                self.may_stand_for(&qualifier.0, tables)
            }
        })
    }

    /// Whether the token at index `at` is used as a table name, as `orders` is in `FROM orders`.
    fn is_table(&self, at: usize) -> bool {
        // Go back over a schema and opening parentheses, as in `FROM ((shop.orders`.
        let mut start = if self.follows(at, &["."]) { at.saturating_sub(2) } else { at };
        while self.follows(start, &["("]) {
            start -= 1;
        }

        // FROM and UPDATE are not followed by a table name in `IS DISTINCT FROM` and
        // `ON DUPLICATE KEY UPDATE`.
        self.follows(start, &BEFORE_TABLE)
            && !self.follows(start - 1, &["DISTINCT", "KEY"])
            && !self.is_in_call_of(start - 1, &FUNCTIONS_WITH_FROM)
            && !self.word_is(at + 1, &["."])
    }

    /// Whether the token at index `at` is in the column list of an INSERT into another table.
    fn is_inserted_elsewhere(&self, mut at: usize, tables: &[&str]) -> bool {
        // Go back to the first column of the list.
        while at >= 2 && self.follows(at, &[","]) {
            at -= 2;
        }

        // The words before it must be `INTO other_table (`.
        at >= 3
            && self.follows(at, &["("])
            && self.word_is(at - 3, &["INTO"])
            && !self.word_is(at - 2, tables)
    }

    /// Whether a qualifier, such as the `x` in `x.id`, may mean one of these tables.
    ///
    /// If in doubt, this returns true. It returns false only if the qualifier is clearly the name
    /// or alias of another table.
    fn may_stand_for(&self, qualifier: &str, tables: &[&str]) -> bool {
        let mut means_other_table = false;
        for at in 0..self.words.len() {
            let alias = self.next_skipping(at, "AS");
            if !self.word_is(at, &[qualifier]) && !self.word_is(alias, &[qualifier]) {
                continue;
            }
            if self.word_is(at, tables) {
                return true;
            }
            means_other_table = means_other_table || self.is_table(at);
        }

        // If the program uses WITH, we cannot rule the qualifier out. For example, after
        // `WITH w AS (SELECT * FROM orders)`, `w.id` reads `orders.id`.
        !means_other_table || self.mentions(&["WITH"])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_counts_unless_it_belongs_to_another_table() {
        for (text, reads) in [
            ("SELECT ID FROM P", true),
            ("SELECT x.id FROM s.p AS x", true),
            ("SELECT * INTO r FROM p; RETURN r.id", true),
            ("SELECT ARRAY[id] FROM p", true),
            ("EXECUTE 'SELECT id FROM p'", true),
            ("EXECUTE $q$SELECT id FROM p$q$", true),
            ("INSERT INTO p (n, id) VALUES (1, 2)", true),
            ("WITH w AS (SELECT * FROM p) SELECT w.id FROM w", true),
            ("SELECT 1 FROM p WHERE n IS DISTINCT FROM id", true),
            ("SELECT SUBSTRING(lower(n) FROM id FOR 2) FROM p", true),
            ("SELECT TRIM(LEADING '0' FROM (p.id)) FROM p", true),
            ("SELECT OVERLAY(n PLACING 'x' FROM id) FROM p", true),
            ("SELECT TRIM((SELECT n FROM id)) FROM p", false),
            ("SELECT TRIM(n) FROM id JOIN p", false),
            ("SELECT 1 FROM (s.id JOIN s.p)", false),
            ("INSERT INTO s.p VALUES (1)", true),
            ("INSERT INTO other SELECT * FROM p", true),
            ("INSERT INTO other SELECT count(*) * 2 FROM p", false),
            ("INSERT INTO log (n) SELECT 1 WHERE EXISTS (SELECT * FROM p)", false),
            ("INSERT INTO log SELECT * FROM other WHERE EXISTS (SELECT 1 FROM p)", false),
            ("INSERT INTO log (n) SELECT x.n FROM (SELECT * FROM p) x", false),
            ("INSERT INTO log (n) SELECT to_jsonb(p.*) FROM p", false),
            ("INSERT INTO other SELECT * FROM (SELECT * FROM p) x", true),
            ("INSERT INTO other SELECT EXISTS (SELECT (1)), p.* FROM p", true),
            ("INSERT INTO other (SELECT * FROM p)", true),
            ("SELECT id FROM other", false),
            ("SELECT id_new AS id FROM p -- was id", false),
            ("SELECT o.id FROM p JOIN s.other o ON o.n = p.n", false),
            ("INSERT INTO other (n, id) SELECT n, id_new FROM p", false),
            ("UPDATE p SET n = NEW.id", false),
        ] {
            let syntax = Syntax::POSTGRES;
            let program =
                Program { table: Some("other".into()), ..Program::parse(syntax, text, "") };
            assert_eq!(program.reads(&["p"], "id"), reads, "{text}");
        }
    }
}
