//! Runs a whole migration on a copy of the database, and reports what differs afterwards.
//!
//! A *question* is a statement that runs before and after the migration: a query of a view, a call
//! of a routine, or a *probe*, which is a statement of the app that the operator supplies.
//!
//! **Invariant:** only `proof` gets a session with the real database.

mod answers;
mod contents;
mod objects;
mod proof;
mod run;

use std::time::Duration;

use serde::Serialize;

use crate::check::INSTANCES;
use crate::engine::{dialect, statements};
use crate::rollout::{Request, ViewAnswers};
use crate::schema::{Plan, full_name};
use crate::session::{Session, file_of, shortened};
use crate::{Error, Options, Phase};
use answers::{Answer, MOST_ROWS, Question, ask};
use run::Run;

/// The pause between the two runs before the migration. It is long enough for a timestamp in whole
/// seconds to change, so that such a column is recognized as varying.
const PAUSE: Duration = Duration::from_secs(1);

/// What a migration did to a copy of the database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Rehearsal {
    /// The answers, the contents of tables and the objects of the catalog that differ.
    pub differences: Vec<Difference>,
    /// What would have stopped the real migration. The rehearsal continued regardless.
    pub obstacles: Vec<String>,
    /// What was not compared, or only in part, with the reason.
    pub unchecked: Vec<String>,
    /// How many views, routines and probes gave the same answer.
    pub same: usize,
}

/// An answer or an object that a migration has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Difference {
    /// The view, the routine, the probe, the contents or the object of the catalog.
    pub object: String,
    /// Its answer or definition before the migration.
    pub before: String,
    /// Its answer or definition afterwards.
    pub after: String,
    /// Whether the migration means to make this change, as it does for the key's type.
    pub planned: bool,
}

impl Rehearsal {
    /// Runs a [rollout](crate::rollout) on the database `copy`, gives the new columns the old names, and
    /// drops the views. That cannot be undone. `real` serves only to prove that the copy is another database.
    ///
    /// `probes` holds statements of the app, separated by semicolons. One session runs them before
    /// the migration and after each phase, and rolls them back.
    ///
    /// # Errors
    /// - The copy may be the real database.
    /// - The copy has other clients, and `options` does not accept `instances`.
    /// - The migration stops at something that cannot be accepted.
    pub async fn run(
        real: &str,
        copy: &str,
        requests: &[Request],
        views: &ViewAnswers,
        probes: &str,
        options: Options,
    ) -> Result<Self, Error> {
        proof::check_apart(real, copy).await?;
        if !options.accepted.iter().any(|name| name == INSTANCES) {
            proof::check_unused(copy).await?;
        }
        let mut app = Session::connect(copy).await?;
        let probes = statements(dialect(app.engine()).facts().syntax, probes)?;
        let mut session = Session::connect(copy).await?;
        let mut run = Run::plan(copy, requests, views, options).await?;
        let plans = run.plans.clone();
        let mut report = Self::default();

        // Record the state before. Asking twice shows which answers vary by themselves.
        let mut questions = report.questions(&mut session, &plans).await?;
        let first_probe = questions.len();
        questions.extend(probes.iter().map(|sql| Question {
            object: format!("probe `{}`", shortened(sql)),
            sql: (*sql).into(),
        }));
        let objects = objects::read(&mut session, &plans).await?;
        let first = ask(&mut app, &questions).await?;
        tokio::time::sleep(PAUSE).await;
        let before = ask(&mut app, &questions).await?;
        let contents = contents::read(&mut session, &plans).await?;

        let mut failures = vec![None; questions.len()];
        while let Some(phase) = run.enter_next_phase(&mut session).await? {
            // Skip the probes while they would fail through our own doing: when views or triggers
            // are dropped, and between the last phase and the rename.
            if run.set_aside.is_empty() && !phase.is_destructive() {
                let answers = ask(&mut app, &questions[first_probe..]).await?;
                keep_first_failures(&mut failures[first_probe..], answers, phase);
            }
        }

        report.obstacles = run.obstacles;
        for object in run.set_aside {
            if let Err(error) = session.run(&object.create).await {
                let after = format!("cannot be created again: {error}");
                report.add_difference(&object.what, "exists".into(), after);
            }
        }

        // Compare the state afterwards.
        contents::compare(&mut report, &contents, &contents::read(&mut session, &plans).await?);
        let mut after = ask(&mut app, &questions).await?;
        // Translate the new ids in the answers back to old ids, so that equal rows compare as equal.
        for plan in &run.replacing {
            answers::restore_ids(&mut session, plan, &mut after).await?;
        }
        for (at, failure) in failures.into_iter().enumerate() {
            report.compare_answers(
                &questions[at].object,
                [&first[at], &before[at], &after[at]],
                failure,
            );
        }
        let later_objects = objects::read(&mut session, &plans).await?;
        report.differences.extend(objects::differences(objects, &later_objects));
        Ok(report)
    }

    /// Returns the name of the database that a rehearsal on `copy` would change, for the operator to
    /// confirm. On SQLite, that is the name of the file.
    ///
    /// # Errors
    /// If the database cannot be reached.
    pub async fn database_name(copy: &str) -> Result<String, Error> {
        // Merely opening a file under a second name can damage its write-ahead log.
        if let Some(path) = file_of(copy) {
            return Ok(path.file_name().unwrap_or_default().to_string_lossy().into_owned());
        }

        let mut session = Session::connect(copy).await?;
        let query = session.sql().facts().rehearsing.database_name;
        Ok(session.text(query, &[]).await?.unwrap_or_default())
    }

    /// Whether nothing was in the way, and every difference is planned.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.obstacles.is_empty() && self.differences.iter().all(|difference| difference.planned)
    }

    /// Returns a question for each view and routine that can be called safely. Lists the others as
    /// unchecked.
    async fn questions(
        &mut self,
        session: &mut Session,
        plans: &[Plan],
    ) -> Result<Vec<Question>, Error> {
        let mut questions = Vec::new();
        for callable in session.sql().facts().rehearsing.read_callables(session).await? {
            // An argument may be an id, so it means the same afterwards only if the ids stay.
            let is_comparable = callable.argument_count == 0 || plans.iter().all(Plan::widens);
            let object = callable.what;
            match callable.call_sql {
                Some(sql) if is_comparable => questions.push(Question { object, sql }),
                _ => self.unchecked.push(format!(
                    "{object} may have side effects, or needs arguments: call it in a probe"
                )),
            }
        }
        Ok(questions)
    }

    /// Compares the answer `after` the migration with the one `before` it. Columns that already
    /// differ between `first` and `before` vary by themselves, and are ignored. `failure` describes
    /// the first error in an intermediate phase.
    fn compare_answers(
        &mut self,
        object: &str,
        [first, before, after]: [&Answer; 3],
        failure: Option<String>,
    ) {
        if let Some(error) = &before.error {
            let now = if after.error.is_some() { "and after" } else { "but not after" };
            self.unchecked.push(format!("{object} fails before {now} the migration: {error}"));
            return;
        }

        let varying = before.varying(first);
        if before.count > MOST_ROWS {
            self.unchecked.push(format!(
                "{object} has more than {MOST_ROWS} rows: only their number was compared"
            ));
        } else if !varying.is_empty() {
            self.unchecked.push(format!(
                "{object} changes between runs: only its stable columns were compared"
            ));
        }

        match before.compare(after, &varying) {
            Some([before, after]) => self.add_difference(object, before, after),
            None => self.same += usize::from(failure.is_none()),
        }
        if let Some(failure) = failure {
            self.add_difference(object, "works".into(), failure);
        }
    }

    fn add_difference(&mut self, object: &str, before: String, after: String) {
        self.differences.push(Difference { object: object.into(), before, after, planned: false });
    }
}

/// Records the error of each probe that has failed in `phase`, unless it has failed earlier.
fn keep_first_failures(failures: &mut [Option<String>], answers: Vec<Answer>, phase: Phase) {
    for (failure, answer) in failures.iter_mut().zip(answers) {
        if failure.is_none()
            && let Some(error) = answer.error
        {
            *failure = Some(format!("fails in the phase {phase}: {error}"));
        }
    }
}

/// Whether the plan replaces the values of a column, which is given with its table's full name.
fn gets_new_ids(plan: &Plan, column: &str) -> bool {
    let mut names = plan.carriers.iter().map(|carrier| {
        format!("{}.{}", full_name(&plan.tables[carrier.table]), carrier.column.name)
    });
    plan.has_phase(Phase::Swapped) && names.any(|name| name == column)
}
