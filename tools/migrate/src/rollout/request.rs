//! What the operator asks of a rollout, and what the operator has answered.

use idgen_core::shell::quoted;

use crate::schema::{Order, Plan};
use crate::session::Session;
use crate::survey::{self, Links, Wish};
use crate::{Acceptance, Error, Options, store};

/// A table to migrate.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Request {
    /// The table and its new ids.
    pub wish: Wish,
    /// The operator's answers about it.
    pub answers: Answers,
    /// Whether to call [`Plan::move_primary_key_early`].
    pub early_primary_key: bool,
}

/// The facts about one migration that only the operator knows.
#[derive(Clone, Debug, Default)]
pub struct Answers {
    /// What the columns without a foreign key hold.
    pub links: Links,
    /// The time zone of the creation times: see [`Wish::zone`].
    pub zone: Option<String>,
    /// The findings and failed checks that are harmless.
    pub accepted: Vec<Acceptance>,
}

/// The operator's answers about the [views](crate::Views), which only PostgreSQL has.
#[derive(Clone, Debug)]
pub struct ViewAnswers {
    /// Whether the next version of the app uses the views. `None` if the operator has not said.
    pub are_used: Option<bool>,
    /// The schema that holds the views. The default is `next`.
    pub schema: String,
    /// The app's role: see [`Views::role_statements`](crate::Views::role_statements).
    pub role: Option<String>,
    /// Whether all tables get a view: see [`Views::add_all_tables`](crate::Views::add_all_tables).
    pub all_tables: bool,
    /// The hazards that are harmless.
    pub accepted: Vec<Acceptance>,
}

impl Default for ViewAnswers {
    fn default() -> Self {
        Self {
            are_used: None,
            schema: "next".into(),
            role: None,
            all_tables: false,
            accepted: Vec::new(),
        }
    }
}

impl Answers {
    pub(crate) fn added_to(&self, options: &Options) -> Options {
        with_answers(options, &self.accepted)
    }
}

impl ViewAnswers {
    pub(crate) fn added_to(&self, options: &Options) -> Options {
        with_answers(options, &self.accepted)
    }
}

fn with_answers(options: &Options, accepted: &[Acceptance]) -> Options {
    Options { answered: [&options.answered, accepted].concat(), ..options.clone() }
}

impl Request {
    /// Creates the request for a table.
    #[must_use]
    pub fn new(wish: Wish, answers: Answers) -> Self {
        Self { wish, answers, early_primary_key: false }
    }

    /// Makes the plan. The plans `beside` it belong to the same rollout, and have not begun yet.
    pub(super) async fn survey(
        &self,
        session: &mut Session,
        beside: &[&Plan],
        options: &Options,
    ) -> Result<Plan, Error> {
        let zone = self.answers.zone.clone().or(self.wish.zone.clone());
        let wish = Wish { zone, ..self.wish.clone() };

        let links = &self.answers.links;
        let mut plan =
            survey::survey_beside(session, &wish, links, beside, &*options.clock).await?;
        if self.early_primary_key {
            plan.move_primary_key_early();
        }
        Ok(plan)
    }

    /// Fails if the running migration with this plan does something else than the request asks for.
    pub(super) fn check_continues(&self, plan: &Plan) -> Result<(), Error> {
        let Some(started) = self.difference(plan) else { return Ok(()) };
        Err(Error::Schema(format!(
            "the migration {name} was started {started}; ask for the same to continue it, or else \
             finish it first, or run `idgen migrate rollback {word} --to planned` and `idgen \
             migrate forget {word}`",
            name = plan.name,
            word = quoted(&plan.name)
        )))
    }

    /// Says how the plan differs from the request. What the request leaves open is no difference.
    fn difference(&self, plan: &Plan) -> Option<String> {
        let Wish { table, key, created, source, target, suffix, keep_key, .. } = &self.wish;
        let planned = &plan.target;
        let key_name = &plan.key().column.name;

        if !survey::is_name_of(table, plan.root()) {
            return Some(format!("for the table {}", crate::schema::full_name(plan.root())));
        }
        if target.scheme != planned.scheme {
            return Some(format!("with --to {}", planned.scheme));
        }
        let [backfill, triggers] = [planned.backfill_lane, planned.trigger_lane];
        if [target.backfill_lane, target.trigger_lane] != [backfill, triggers] {
            return Some(format!("with --node-ids {backfill},{triggers}"));
        }
        if key.as_ref().is_some_and(|key| key != key_name) {
            return Some(format!("with --key {key_name}"));
        }
        if *suffix != plan.suffix {
            return Some(format!("with --suffix {}", plan.suffix));
        }
        if *keep_key != plan.keep_key {
            return Some(format!("{} --keep-key", if plan.keep_key { "with" } else { "without" }));
        }

        let asks_for_order = created.is_some() || source.is_some();
        let (is_same, flag) = match &plan.order {
            Order::Key { .. } => (created.as_deref() == Some(""), "--key-order".into()),
            Order::Time { column, .. } => {
                (created.as_ref() == Some(&column.name), format!("--created {}", column.name))
            }
            Order::Id { source: planned, .. } => {
                let is_same = source.as_ref().is_some_and(|source| source.scheme == planned.scheme);
                (is_same, format!("--from {}", planned.scheme))
            }
        };
        (asks_for_order && !is_same).then(|| format!("with {flag}"))
    }
}

/// Returns the name of a migration, given that name or the name of its table. The migration need not
/// have begun.
///
/// # Errors
/// If the database has never had a migration of this name, and has no such table.
pub async fn migration_name(session: &mut Session, name: &str) -> Result<String, Error> {
    if store::migration_names(session).await?.iter().any(|known| known == name) {
        return Ok(name.into());
    }
    survey::table_name(session, name).await
}
