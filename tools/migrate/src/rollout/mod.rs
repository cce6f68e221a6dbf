//! Runs migrations in two parts, around the deployment of the app's next version.
//!
//! A *rollout* is one migration, or several that share a deployment. [`Prepare`] gives all rows their
//! new ids while the old version runs. [`Finish`] drops the old ids once that version has stopped.
//! They are `idgen migrate prepare` and `finish`, and consist of the steps of [`Migration`] and
//! [`Views`](crate::Views).
//!
//! **Invariant:** a rollout stores nothing of its own. It derives its next step from the states of its
//! migrations, so it can be run again after an interruption, and can continue any migration.
//!
//! # Example
//! ```no_run
//! use idgen_migrate::Options;
//! use idgen_migrate::plan::Wish;
//! use idgen_migrate::rollout::{Answers, Finish, Prepare, Request, ViewAnswers};
//! use idgen_migrate::target::Target;
//!
//! # async fn run() -> Result<(), idgen_migrate::Error> {
//! let address = "sqlite:shop.db";
//! let users = Request::new(Wish::new("users", Target::uuid()), Answers::default());
//! let views = ViewAnswers::default();
//!
//! let mut prepare = Prepare::survey(address, &[users], &views, Options::default()).await?;
//! while prepare.step().await?.is_some() {}
//!
//! // Deploy the next version, and stop the old one.
//!
//! let users = ("users".into(), Answers::default());
//! let mut finish = Finish::open(address, &[users], &views, Options::default()).await?;
//! while finish.step().await?.is_some() {}
//! # Ok(())
//! # }
//! ```

mod finish;
mod prepare;
mod request;

pub use finish::Finish;
pub use prepare::{Prepare, Standing};
pub use request::{Answers, Request, ViewAnswers, migration_name};

use std::collections::BTreeSet;

use crate::engine::dialect;
use crate::schema::Plan;
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Check, Error, Evidence, Migration, Obstacle, Options};

/// What one step of a rollout has done.
#[derive(Debug)]
pub enum Milestone {
    /// A migration has begun with this plan.
    Started(Box<Plan>),
    /// A migration has entered its next phase.
    Entered {
        /// The migration's name.
        migration: String,
        /// The phases, and what was checked and done.
        evidence: Box<Evidence>,
    },
    /// The views were created or refreshed.
    Views {
        /// The statements that create the role of the app's next version.
        role: Vec<String>,
        /// What would not work for an app on the views.
        warnings: Vec<String>,
        /// The hazards that this step has recorded as accepted.
        hazards: Vec<Check>,
    },
    /// A migration's new columns have got the old names.
    Renamed(String),
    /// A migration has finished, and was forgotten.
    Forgotten {
        /// The migration's name.
        migration: String,
        /// The columns that still hold old ids, each with what to do about it.
        warnings: Vec<String>,
    },
    /// A migration stays in its last phase, because instances of the library still follow it.
    StillUsed {
        /// The migration's name.
        migration: String,
        /// The instances, and what to deploy.
        reason: String,
    },
}

/// Opens the migrations of a rollout, one at a time. An open migration holds a connection and a lock,
/// and another may take hours.
#[derive(Debug)]
struct Operator {
    address: String,
    options: Options,
    current: Option<Migration>,
}

impl Operator {
    fn new(address: &str, options: Options) -> Self {
        Self { address: address.into(), options, current: None }
    }

    async fn open(&mut self, name: &str, answers: &Answers) -> Result<&mut Migration, Error> {
        let migration = match self.current.take().filter(|open| open.plan().name == name) {
            Some(migration) => migration,
            None => Migration::open(&self.address, name, answers.added_to(&self.options)).await?,
        };
        Ok(self.current.insert(migration))
    }

    /// Records the answers that the operator has given since the migration started.
    async fn declare(&mut self, name: &str, answers: &Answers) -> Result<(), Error> {
        let migration = self.open(name, answers).await?;
        // The old columns are gone, or their fate is decided.
        if migration.phase().is_destructive() || migration.state().is_contracting() {
            return Ok(());
        }

        migration.declare_links(&answers.links).await.map_err(of_migration(name))?;
        if let Some(zone) = &answers.zone {
            migration.declare_zone(zone).await?;
        }
        Ok(())
    }

    /// Enters the next phase, and updates `state`.
    async fn advance(
        &mut self,
        state: &mut MigrationState,
        answers: &Answers,
    ) -> Result<Milestone, Error> {
        let name = state.plan.name.clone();
        let migration = self.open(&name, answers).await?;

        // Another operator may have advanced it, and one more phase could then be one too many.
        if migration.phase() != state.phase {
            return Err(Error::Moved { name, version: state.version });
        }

        let evidence = migration.advance().await.map_err(of_migration(&name))?;
        *state = migration.state().clone();
        Ok(Milestone::Entered { migration: name, evidence: Box::new(evidence) })
    }
}

/// Returns a function that tells each obstacle of a closed gate which migration it stops.
fn of_migration(name: &str) -> impl FnOnce(Error) -> Error {
    move |mut error| {
        if let Error::Gate { obstacles, .. } = &mut error {
            obstacles.iter_mut().for_each(|obstacle| obstacle.migration = Some(name.into()));
        }
        error
    }
}

/// Returns one error for the obstacles of several migrations, if there are any.
fn refuse_if_any(into: &'static str, obstacles: Vec<Obstacle>) -> Result<(), Error> {
    if obstacles.is_empty() {
        return Ok(());
    }

    let reasons = obstacles.iter().map(|obstacle| format!("{obstacle} ({})", obstacle.check));
    Err(Error::Gate { into, reasons: Vec::from_iter(reasons).join("; "), obstacles })
}

/// Lists the schemas whose views show the new ids of a migration.
async fn view_schemas(session: &mut Session, plan: &Plan) -> Result<Vec<String>, Error> {
    let Some(viewing) = session.sql().viewing() else { return Ok(Vec::new()) };
    let schemas = viewing.schemas(session, plan).await?;
    Ok(schemas.into_iter().map(|(schema, _)| schema).collect())
}

/// Whether views can show the new ids of a migration.
fn can_have_views(plan: &Plan) -> bool {
    let has_new_key = !plan.widens() && !plan.keep_key;
    has_new_key && dialect(plan.engine).viewing().is_some()
}

/// Fails if the rollout names a migration twice.
fn check_distinct<'a>(names: impl IntoIterator<Item = &'a String>) -> Result<(), Error> {
    let mut seen = BTreeSet::new();
    match names.into_iter().find(|name| !seen.insert(*name)) {
        Some(name) => Err(Error::Schema(format!(
            "two migrations would have the name {name}; name each table once, and migrate tables \
             of the same name one after the other, with --name"
        ))),
        None => Ok(()),
    }
}
