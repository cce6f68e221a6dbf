//! Searches the SQL text of the app's triggers, routines and views for uses of old ids.
//!
//! Databases do not record which columns such a program uses, so we have to guess from its text. A
//! program is reported if it mentions both a table and an old column of that table, unless the
//! column clearly belongs to another table. Doubtful cases are reported too, because the operator
//! can accept a false alarm.

mod groups;
mod positions;

use super::reader::Dependents;
use super::tokens::{Syntax, Token, tokens_of};
use crate::Error;
use crate::check::READERS;
use crate::schema::{Carrier, Plan};
use crate::session::Session;

/// The keywords that come before a table's name.
const BEFORE_TABLE: [&str; 3] = ["FROM", "JOIN", "UPDATE"];

/// The integer types that have fewer than 64 bits.
const NARROW: [&str; 7] = ["int", "integer", "int4", "int2", "smallint", "mediumint", "serial"];

/// The functions that reach a counter without its name.
const COUNTING: [&str; 2] = ["lastval", "pg_get_serial_sequence"];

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
    /// The place of each `(`, with the words within it. Of inner parentheses, only the `)` is
    /// there.
    groups: Vec<(usize, Vec<Word>)>,
    /// The type that a routine returns, or the types of its OUT parameters.
    result: Vec<Word>,
    /// The name of a routine or a type that takes an integer of fewer than 64 bits.
    narrow_name: Option<String>,
}

/// A token of SQL in lower case: a name without its quotes, a keyword, a literal or punctuation.
#[derive(Clone)]
struct Word(String);

impl Word {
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
    let (programs, mut found) = read(session, plan).await?;
    for carrier in &plan.carriers {
        let tables = sources(plan, carrier, &programs);
        let reads = |program: &&Program| {
            program.reads(&tables, &carrier.column.name) || program.counts(plan, counters)
        };
        found.extend(programs.iter().filter(reads).map(|program| program.what.clone()));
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
    let (programs, mut found) = (read(session, plan).await?.0, Vec::new());
    let (sql, moves_columns) = (super::dialect(plan.engine), plan.table_copies().is_none());
    for carrier in &plan.carriers {
        let tables = sources(plan, carrier, &programs);
        for program in &programs {
            if !program.reads(&tables, &carrier.column.name) && !program.counts(plan, counters) {
                continue;
            }
            let what = &program.what;
            if moves_columns && program.relies_on_order(&tables) {
                found.push(format!("{what} (relies on the order of columns)"));
            }
            let calls = program.narrow_calls(sql, &carrier.column.name);
            found.extend(calls.map(|name| format!("{what} (may pass an id to {name})")));
            if program.names(&NARROW) || program.result.iter().any(|word| word.is_any(&NARROW)) {
                found.push(format!("{what} (has ids and narrow integers)"));
            }
            let is_used = |name: &str| {
                program.names(&[name]) || program.result.iter().any(|word| word.spells(name))
            };
            let used = programs.iter().filter(|it| it.narrow_name.as_deref().is_some_and(is_used));
            found.extend(used.map(|it| format!("{what} (may pass an id to {})", it.what)));
        }
    }
    Ok(as_readers(found))
}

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
    for program in read(session, plan).await?.0 {
        for table in plan.tables.iter().map(|table| table.name.as_str()) {
            let names = program.with_aliases(&[table]);
            let does = match () {
                () if program.copies_rows(&names) => "may insert the result of `SELECT *` from",
                () if facts.inserts_need_names && program.inserts_unnamed(&[table]) => {
                    "inserts without column names into"
                }
                () if program.fixes_width(&names) => "relies on the number of columns of",
                () => continue,
            };
            found.push(format!(
                "{} {does} {table}, which fails from the phase expanded on: name the columns first",
                program.what
            ));
        }
    }
    Ok(found)
}

/// Returns two lists: the programs that we can read, and descriptions of the
/// programs whose text is hidden from this user.
async fn read(session: &mut Session, plan: &Plan) -> Result<(Vec<Program>, Vec<String>), Error> {
    let (sql, mut programs, mut hidden) = (super::dialect(plan.engine), Vec::new(), Vec::new());
    for row in session.rows(&sql.programs(), &[]).await? {
        let what = row.text(0)?;
        let Some(text) = row.optional(1) else {
            hidden.push(format!("{what} (possibly; this user may not read its definition)"));
            continue;
        };
        let program =
            Program::parse(sql.facts().syntax, &text, &row.optional(4).unwrap_or_default());
        let is_star = |pair: &[Word]| pair[1].spells("*") && !pair[0].spells("(");
        let exposed_as = row.optional(3).filter(|_| program.words.windows(2).any(is_star));
        let (table, narrow_name) = (row.optional(2), row.optional(5));
        programs.push(Program { what, table, exposed_as, narrow_name, ..program });
    }
    Ok((programs, hidden))
}

/// Returns the tables and views through which a program can read the migrated column `carrier`: the
/// column's own table, and every view that selects `*` from that table.
fn sources<'a>(plan: &'a Plan, carrier: &Carrier, programs: &'a [Program]) -> Vec<&'a str> {
    let mut tables = vec![plan.tables[carrier.table].name.as_str()];
    while let Some(view) = programs.iter().find_map(|program| {
        program
            .exposed_as
            .as_deref()
            .filter(|view| !tables.contains(view) && program.names(&tables))
    }) {
        tables.push(view);
    }
    tables
}

/// Splits SQL into lower-case tokens. String literals are split into tokens too, because a program
/// may run a string as SQL, for example with EXECUTE.
fn words(syntax: Syntax, text: &str) -> Vec<Word> {
    let word =
        |token: &Token<'_>| Word(lower(token.name().as_deref().unwrap_or(token.text)).collect());
    let mut words = Vec::new();
    for token in tokens_of(syntax, text) {
        words.push(word(&token));
        let may_be_sql = token.text.starts_with(syntax.quotes_of_code);
        if let Some(inner) = token.label().filter(|_| may_be_sql) {
            words.extend(tokens_of(syntax, &inner).iter().map(word));
        }
    }
    words
}

fn lower(text: &str) -> impl Iterator<Item = char> {
    text.chars().flat_map(char::to_lowercase)
}

impl Program {
    fn parse(syntax: Syntax, text: &str, result: &str) -> Self {
        let [words, result] = [text, result].map(|it| words(syntax, it));
        Self { groups: groups::of(&words), words, result, ..Self::default() }
    }

    fn is_at(&self, place: usize, names: &[&str]) -> bool {
        self.words.get(place).is_some_and(|word| word.is_any(names))
    }

    fn follows(&self, place: usize, names: &[&str]) -> bool {
        place > 0 && self.is_at(place - 1, names)
    }

    fn names(&self, tables: &[&str]) -> bool {
        (0..self.words.len()).any(|place| self.is_at(place, tables))
    }

    fn is_trigger_of(&self, tables: &[&str]) -> bool {
        self.table.iter().any(|own| tables.iter().any(|table| table.eq_ignore_ascii_case(own)))
    }

    /// Whether the program uses one of the key's sequences.
    fn counts(&self, plan: &Plan, counters: &[String]) -> bool {
        counters.iter().any(|name| {
            self.names(&[name]) || self.names(&COUNTING) && self.names(&[&plan.root().name])
        })
    }

    /// Whether the program might read `column` from one of `tables`.
    fn reads(&self, tables: &[&str], column: &str) -> bool {
        let is_own = self.is_trigger_of(tables);
        if !is_own && !self.names(tables) && !self.returns_row(tables) {
            return false;
        }
        // The order of the columns changes when the old ones are dropped.
        if self.relies_on_order(tables) {
            return true;
        }
        let tables = &self.with_aliases(tables);
        let mut places = (0..self.words.len()).filter(|place| self.is_at(*place, &[column]));
        places.any(|place| {
            if self.is_at(place + 1, &["."])
                || self.follows(place, &["AS", "INTO"])
                || self.is_table(place)
            {
                false
            } else if place < 2 || !self.follows(place, &["."]) {
                !self.is_inserted_elsewhere(place, tables)
            } else if self.table.is_some() && self.is_at(place - 2, &["NEW", "OLD"]) {
                is_own
            } else {
                self.may_stand_for(&self.words[place - 2].0, tables)
            }
        })
    }

    /// Whether the token at `place` is used as a table name, as `orders` is in `FROM orders`.
    fn is_table(&self, place: usize) -> bool {
        let mut start = if self.follows(place, &["."]) { place.saturating_sub(2) } else { place };
        while self.follows(start, &["("]) {
            start -= 1;
        }
        // FROM and UPDATE are not followed by a table name in `IS DISTINCT FROM` and
        // `ON DUPLICATE KEY UPDATE`.
        self.follows(start, &BEFORE_TABLE)
            && !self.follows(start - 1, &["DISTINCT", "KEY"])
            && !self.is_at(place + 1, &["."])
    }

    /// Whether the token at `place` is in the column list of an INSERT into another table.
    fn is_inserted_elsewhere(&self, mut place: usize, tables: &[&str]) -> bool {
        while place >= 2 && self.follows(place, &[","]) {
            place -= 2;
        }
        place >= 3
            && self.follows(place, &["("])
            && self.is_at(place - 3, &["INTO"])
            && !self.is_at(place - 2, tables)
    }

    /// Whether a qualifier, such as the `x` in `x.id`, may mean one of these tables.
    ///
    /// If in doubt, this returns true. It returns false only if the qualifier is clearly the name
    /// or alias of another table.
    fn may_stand_for(&self, qualifier: &str, tables: &[&str]) -> bool {
        let is_called = |table: usize| {
            let alias = table + 1 + usize::from(self.is_at(table + 1, &["AS"]));
            self.is_at(table, &[qualifier]) || self.is_at(alias, &[qualifier])
        };
        let called = || (0..self.words.len()).filter(|place| is_called(*place));
        // If the program uses WITH, we cannot rule the qualifier out. For example, after
        // `WITH w AS (SELECT * FROM orders)`, `w.id` reads `orders.id`.
        called().any(|place| self.is_at(place, tables))
            || !called().any(|place| self.is_table(place))
            || self.names(&["WITH"])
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
            let syntax = Syntax { brackets_quote: false, quotes_of_code: &['\''] };
            let program =
                Program { table: Some("other".into()), ..Program::parse(syntax, text, "") };
            assert_eq!(program.reads(&["p"], "id"), reads, "{text}");
        }
    }
}
