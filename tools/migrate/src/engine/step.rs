//! Steps: what each one does, what it locks, and what must be true before and after it.

use serde::Serialize;

/// Ends a query whose rows are statements to run, as it does in psql.
const GENERATES: &str = " \\gexec";

/// One change of the schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Step {
    /// What the step does, in words. Control characters in names are escaped, so the title is safe
    /// inside an SQL comment.
    pub title: String,
    /// The tables that the step locks, reads or writes, as indexes into the plan's list of tables.
    #[serde(skip)]
    pub tables: Vec<usize>,
    /// What the step does with the rows of its tables.
    pub work: Work,
    /// What the step locks.
    pub lock: Lock,
    /// The statements, in order. If a query ends in psql's `\gexec`, its rows are the statements.
    pub sql: Vec<String>,
    /// Whether the statements run in one transaction.
    pub transaction: bool,
    /// SQL that sets up and restores the session, for example to turn foreign key checks off and
    /// on. The first part runs before the transaction. The second part runs afterwards, even if the
    /// transaction fails.
    pub frame: Option<(String, String)>,
    /// A safety check: a query that lists anything that the step would destroy by accident, such as
    /// an index that was added after the plan was made. The query runs before the statements of
    /// each attempt, in the step's transaction or frame. The step fails if it returns any row. If a
    /// row has a second field, that is the advice.
    #[serde(skip)]
    pub guard: Option<String>,
    /// A query that yields 1 if the step is done already.
    #[serde(skip)]
    pub done: Option<String>,
    /// A query and a statement that clean up after a failed attempt, before the next one. The query
    /// returns 1 if something was left behind, such as the invalid index of an interrupted CREATE
    /// INDEX CONCURRENTLY. The statement then removes it.
    #[serde(skip)]
    pub ruin: Option<(String, String)>,
    /// A query that counts invalid rows, such as dangling references. The step fails unless the
    /// count is 0. The query runs in the step's transaction, if there is one.
    #[serde(skip)]
    pub none: Option<String>,
}

/// What a step blocks for other clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Lock {
    /// Blocks nothing.
    None,
    /// Blocks nothing, although the step reads or writes whole tables, as online DDL does.
    Beside,
    /// Blocks all access to the step's tables for a moment, with an exclusive lock.
    Moment,
    /// Blocks writes to the step's tables, while the step reads or writes all rows.
    Writers,
    /// Blocks writes to a chunk's rows until the chunk is done. On single-writer engines, blocks
    /// all writes.
    Chunk,
}

/// What a step does with the rows of its tables. The estimates of time and space depend on this.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Work {
    /// The step changes only the schema.
    Schema,
    /// The step reads the rows.
    Read,
    /// The step builds an index on the rows.
    Index,
    /// The step copies the rows and their indexes.
    Rewrite,
    /// The step fills a column in every row.
    Fill,
}

impl Step {
    /// Creates a step that runs in one transaction, and briefly holds an exclusive lock on its
    /// tables.
    pub(crate) fn exclusive(title: impl Into<String>, sql: Vec<String>) -> Self {
        Self {
            title: one_line(&title.into()),
            tables: Vec::new(),
            work: Work::Schema,
            lock: Lock::Moment,
            sql,
            transaction: true,
            frame: None,
            guard: None,
            done: None,
            ruin: None,
            none: None,
        }
    }

    /// Creates a step that runs in one transaction and touches no table of the app.
    pub(crate) fn unlocked(title: impl Into<String>, sql: Vec<String>) -> Self {
        Self { lock: Lock::None, ..Self::exclusive(title, sql) }
    }

    /// Creates a step that does not block other clients. Each statement runs in its own
    /// transaction.
    pub(crate) fn online(title: impl Into<String>, sql: Vec<String>) -> Self {
        Self { lock: Lock::Beside, transaction: false, ..Self::exclusive(title, sql) }
    }

    /// Creates a step that does not block other clients, and destroys nothing. It runs the
    /// statement in the first row of `query`, again and again, until the query returns no row.
    pub(crate) fn generated(title: impl Into<String>, query: &str) -> Self {
        Self::online(title, vec![format!("{query}{GENERATES}")])
    }

    /// The query of a step that generates its statements.
    pub(crate) fn generator(&self) -> Option<&str> {
        self.sql.first()?.strip_suffix(GENERATES)
    }

    /// Sets the tables that the step works on.
    pub(crate) fn on(self, tables: impl IntoIterator<Item = usize>) -> Self {
        Self { tables: tables.into_iter().collect(), ..self }
    }

    /// Sets what the step does with the rows.
    pub(crate) fn doing(self, work: Work) -> Self {
        Self { work, ..self }
    }

    /// Creates a step that is shown to the operator but never run. It describes work that is done
    /// elsewhere, by the backfill or the verification.
    pub(crate) fn shown(title: impl Into<String>, lock: Lock, sql: Vec<String>) -> Self {
        let transaction = lock == Lock::Chunk;
        Self { lock, transaction, ..Self::exclusive(title, sql) }
    }

    /// Returns the statements of these steps in one line, for the operator to run.
    pub(crate) fn script(steps: &[Self]) -> String {
        let mut statements: Vec<&str> = Vec::new();
        for step in steps {
            if let Some((setup, _)) = &step.frame {
                statements.push(setup);
            }
            statements.extend(step.sql.iter().map(String::as_str));
            if let Some((_, restore)) = &step.frame {
                statements.push(restore);
            }
        }
        statements.join("; ")
    }

    /// Whether the step is atomic, so that a failure changes nothing.
    pub(crate) fn is_atomic(&self) -> bool {
        // The query `none` checks the rows after the statements. Without a transaction, it can fail
        // the step when even a single statement has already been committed.
        let is_lone_statement = self.sql.len() <= 1 && self.none.is_none();
        self.transaction || is_lone_statement
    }

    /// Skips the step if the query `done` yields 1.
    pub(crate) fn unless(self, done: impl Into<String>) -> Self {
        Self { done: Some(done.into()), ..self }
    }

    /// Skips the step if `query` yields no row.
    pub(crate) fn only_if(self, query: &str) -> Self {
        self.unless(yields_no_row(query))
    }

    /// Sets the SQL that prepares the session before the step, and the SQL that restores it
    /// afterwards.
    pub(crate) fn with_session_setup(
        self,
        before: impl Into<String>,
        after: impl Into<String>,
    ) -> Self {
        Self { frame: Some((before.into(), after.into())), ..self }
    }
}

/// A query that yields 1 if `query` yields no row.
pub(super) fn yields_no_row(query: &str) -> String {
    format!("SELECT 1 WHERE NOT EXISTS ({query})")
}

/// Escapes line breaks and other control characters.
fn one_line(text: &str) -> String {
    let shown = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.into() };
    text.chars().map(shown).collect()
}
