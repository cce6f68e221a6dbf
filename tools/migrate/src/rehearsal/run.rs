//! Runs `prepare` and `finish` on the copy. It goes on where the real commands would stop, so that one
//! rehearsal reports all obstacles.

use crate::check::{CONVERSION, KEY_DEFAULT, Rule};
use crate::engine::Blocking;
use crate::rollout::{Answers, Finish, Milestone, Prepare, Request, Standing, ViewAnswers};
use crate::schema::Plan;
use crate::session::Session;
use crate::{Check, Error, Migration, Obstacle, Options, Phase, Views, gate};

pub(super) struct Run {
    pub(super) plans: Vec<Plan>,
    /// The plans that have replaced ids, as they were stored. Only these name their mapping.
    pub(super) replacing: Vec<Plan>,
    /// What would have stopped the real commands.
    pub(super) obstacles: Vec<String>,
    /// The views and triggers that were dropped to open a gate, in the order of their creation.
    pub(super) set_aside: Vec<Blocking>,
    copy: String,
    answers: Vec<(String, Answers)>,
    views: ViewAnswers,
    /// The operator's options, and those that also accept all that a rehearsal can.
    strict: Options,
    lenient: Options,
    prepare: Prepare,
    finish: Option<Finish>,
    /// Whether a migration has come so far that the app's objects can close its next gate.
    may_be_blocked: bool,
}

impl Run {
    pub(super) async fn plan(
        copy: &str,
        requests: &[Request],
        views: &ViewAnswers,
        strict: Options,
    ) -> Result<Self, Error> {
        let views = ViewAnswers { are_used: views.are_used.or(Some(false)), ..views.clone() };
        let mut prepare = Prepare::survey(copy, requests, &views, strict.clone()).await?;

        let mut plans = Vec::new();
        for (name, standing) in prepare.migrations() {
            let Standing::New(plan) = standing else {
                return Err(Error::Schema(format!(
                    "the migration {name} has already begun on the copy; make a fresh copy"
                )));
            };
            plans.push(Plan::clone(plan));
        }

        // The step that creates the views reports their hazards, and the last gate `key-default`.
        let is_about_plan =
            |obstacle: &&Obstacle| obstacle.migration.is_some() && obstacle.check != KEY_DEFAULT;
        let obstacles = prepare.obstacles().iter().filter(is_about_plan).map(describe).collect();

        let mut lenient = strict.clone();
        for rule in [Rule::Finding, Rule::Views, Rule::NeedsApp, Rule::RehearsalAccepts] {
            lenient.accepted.extend(rule.names().map(String::from));
        }
        lenient.gate_patience = lenient.gate_patience.max(lenient.patience);
        prepare.rehearse(lenient.clone());

        Ok(Self {
            plans,
            replacing: Vec::new(),
            obstacles,
            set_aside: Vec::new(),
            copy: copy.into(),
            answers: prepare.answers(),
            views,
            strict,
            lenient,
            prepare,
            finish: None,
            may_be_blocked: false,
        })
    }

    /// Takes steps until a migration enters a phase, and returns that. Returns `None` at the end.
    pub(super) async fn enter_next_phase(
        &mut self,
        session: &mut Session,
    ) -> Result<Option<Phase>, Error> {
        loop {
            let milestone = match self.step().await {
                Err(error) if self.may_be_blocked && self.set_aside.is_empty() => {
                    self.set_blocking_aside(session, error).await?;
                    continue;
                }
                taken => taken?,
            };

            match milestone {
                Some(Milestone::Entered { migration, evidence }) => {
                    let answers = self.answers.iter().find(|(name, _)| *name == migration);
                    let answers = answers.map(|(_, answers)| answers.clone()).unwrap_or_default();
                    self.record(&evidence.checks, &answers.added_to(&self.strict));

                    self.may_be_blocked |= evidence.to >= Phase::ReadingNew;
                    return Ok(Some(evidence.to));
                }
                Some(Milestone::Views { hazards, .. }) => {
                    self.record(&hazards, &self.views.added_to(&self.strict));
                }
                Some(_) => {}
                None => return self.drop_views().await.map(|()| None),
            }
        }
    }

    async fn step(&mut self) -> Result<Option<Milestone>, Error> {
        if let Some(finish) = &mut self.finish {
            return finish.step().await;
        }
        if let Some(milestone) = self.prepare.step().await? {
            return Ok(Some(milestone));
        }

        let finish = Finish::open(&self.copy, &self.answers, &self.views, self.lenient.clone());
        let finish = self.finish.insert(finish.await?);
        finish.rehearse();
        self.replacing = finish.destructive().filter(|plan| !plan.widens()).cloned().collect();
        self.may_be_blocked = true;
        finish.step().await
    }

    /// Drops the views and triggers that can close a gate, as the operator would. Returns `error` if
    /// there are none.
    async fn set_blocking_aside(
        &mut self,
        session: &mut Session,
        error: Error,
    ) -> Result<(), Error> {
        for (name, phase) in Migration::all(&self.copy).await? {
            if phase.is_destructive() || self.plans.iter().all(|plan| plan.name != name) {
                continue;
            }
            let migration = Migration::open(&self.copy, &name, self.lenient.clone()).await?;
            let blocking = session.sql().facts().rehearsing.blocking;
            let found = blocking(session, migration.plan()).await?;

            // The list is in the order of creation. A view may depend on an earlier one, so drop the
            // last first. For the same reason, these are created again before those that went earlier.
            for object in found.iter().rev() {
                session.run(&object.drop).await?;
            }
            self.set_aside.splice(..0, found);
        }
        if self.set_aside.is_empty() {
            return Err(error);
        }

        let names = Vec::from_iter(self.set_aside.iter().map(|object| object.what.as_str()));
        self.obstacles.push(format!("{error}; the rehearsal set aside {}", names.join(", ")));
        Ok(())
    }

    /// Records the failed checks that `options` do not accept.
    fn record(&mut self, checks: &[Check], options: &Options) {
        // Every gate repeats the plan's `conversion` finding, which is an obstacle already.
        let counts =
            |check: &&Check| check.name != CONVERSION && !Rule::NeedsApp.applies_to(check.name);
        for check in checks.iter().filter(counts) {
            self.obstacles.extend(gate::obstacles_of_check(check, options).iter().map(describe));
        }
    }

    async fn drop_views(&self) -> Result<(), Error> {
        for schema in self.finish.iter().flat_map(Finish::view_schemas) {
            Views::remove(&self.copy, schema, self.strict.clone()).await?.apply().await?;
        }
        Ok(())
    }
}

fn describe(obstacle: &Obstacle) -> String {
    format!("{obstacle} ({})", obstacle.check)
}
