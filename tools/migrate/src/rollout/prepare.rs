//! The first part of a rollout: everything that the app's next version needs before it is deployed.

use idgen_core::shell::quoted;

use super::{
    Answers, Milestone, Operator, Request, ViewAnswers, can_have_views, check_distinct,
    migration_name, of_migration, refuse_if_any, view_schemas,
};
use crate::check::{COLUMN_ORDER, DEPENDENTS, KEY_DEFAULT, SHARED_IDS, VIEWS};
use crate::engine::dialect;
use crate::engine::viewing::{Contents, Running, Scope};
use crate::object::Subject;
use crate::schema::{Finding, Plan};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::survey::{conflict, shared_ids};
use crate::{AnswerKind, Error, Migration, Obstacle, Options, Phase, Views, gate};

/// Starts the migrations of a rollout, and advances them until the next version can be deployed.
///
/// | migration | stops at |
/// |---|---|
/// | a widening | `constrained` |
/// | the next version uses the views, and the database generates the old ids | `verified` |
/// | the old key stays | `verified` |
/// | any other | `swapped` |
///
/// [The module](super) has an example.
#[derive(Debug)]
pub struct Prepare {
    operator: Operator,
    members: Vec<Member>,
    views: ViewAnswers,
    obstacles: Vec<Obstacle>,
    /// Whether a step has changed the database, which outdates the plans of the survey.
    has_begun: bool,
    has_applied_views: bool,
}

#[derive(Debug)]
struct Member {
    name: String,
    request: Request,
    standing: Standing,
    /// Whether the stored plan has all of the request's answers.
    is_declared: bool,
}

/// How far a migration has come.
#[derive(Debug)]
pub enum Standing {
    /// It has not begun, and would follow this plan.
    New(Box<Plan>),
    /// It has begun, and still has its old ids.
    Running(Box<MigrationState>),
    /// It has dropped the old ids, but is not forgotten yet.
    Contracted,
    /// It has finished, and was forgotten.
    Finished,
}

impl Standing {
    fn plan(&self) -> Option<&Plan> {
        match self {
            Self::New(plan) => Some(plan),
            Self::Running(state) => Some(&state.plan),
            Self::Contracted | Self::Finished => None,
        }
    }
}

impl Prepare {
    /// Plans the migrations that have not begun, and collects their [obstacles](Self::obstacles).
    /// Changes nothing.
    ///
    /// # Errors
    /// - A plan cannot be made: see [`survey_with`](crate::plan::survey_with).
    /// - A migration of the same name is running, and differs from its request.
    /// - The next version is to use the views, and the database has none.
    pub async fn survey(
        address: &str,
        requests: &[Request],
        views: &ViewAnswers,
        options: Options,
    ) -> Result<Self, Error> {
        gate::check_accepted_names(&options)?;
        let mut session = Session::connect_for_long(address).await?;
        if views.are_used == Some(true) {
            crate::views::viewing(&session, &views.schema)?;
        }

        let mut members: Vec<Member> = Vec::new();
        for request in &with_references_of_others_dismissed(requests) {
            let name = match &request.wish.name {
                Some(name) => name.clone(),
                None => migration_name(&mut session, &request.wish.table).await?,
            };
            check_distinct(members.iter().map(|member| &member.name).chain([&name]))?;

            let beside = new_plans(&members);
            let standing = standing(&mut session, &name, request, &beside, &options).await?;
            members.push(Member { name, request: request.clone(), standing, is_declared: false });
        }
        share_answers_about_app(&mut members);

        let mut prepare = Self {
            operator: Operator::new(address, options),
            members,
            views: views.clone(),
            obstacles: Vec::new(),
            has_begun: false,
            has_applied_views: false,
        };
        prepare.obstacles = prepare.obstacles_of_views(&mut session).await?;
        prepare.obstacles.extend(prepare.obstacles_of_plans());
        prepare.obstacles.extend(prepare.conflicts(&mut session).await?);
        Ok(prepare)
    }

    /// Returns the name of each migration, and how far it has come.
    pub fn migrations(&self) -> impl Iterator<Item = (&str, &Standing)> {
        self.members.iter().map(|member| (member.name.as_str(), &member.standing))
    }

    /// Returns the open questions and other problems that keep the rollout from starting. The gates
    /// can find more.
    #[must_use]
    pub fn obstacles(&self) -> &[Obstacle] {
        &self.obstacles
    }

    /// Takes the next step. Returns `None` once the next version can be deployed.
    ///
    /// # Errors
    /// [`Error::Gate`] if there are obstacles, and then no migration has begun. Otherwise as for
    /// [`Migration::advance`] and [`Views::apply`].
    pub async fn step(&mut self) -> Result<Option<Milestone>, Error> {
        refuse_if_any(Phase::Planned.name(), self.obstacles.clone())?;
        self.declare().await?;

        // Up to `verified`, the old version notices little. So all tables get that far before any
        // primary key moves.
        for limit in [Phase::Verified, Phase::Swapped] {
            for number in 0..self.members.len() {
                let Member { request, standing, .. } = &mut self.members[number];
                match standing {
                    Standing::New(_) => return self.start(number).await.map(Some),
                    Standing::Running(state)
                        if state.phase < limit.min(last_phase(&state.plan, &self.views)) =>
                    {
                        self.has_begun = true;
                        return self.operator.advance(state, &request.answers).await.map(Some);
                    }
                    _ => {}
                }
            }
        }

        // The views take the locks of all their migrations.
        self.operator.current = None;
        if self.has_applied_views || !self.needs_views() {
            return Ok(None);
        }
        let milestone = self.apply_views().await?;
        self.has_applied_views = true;
        Ok(Some(milestone))
    }

    /// Lets a rehearsal go past all obstacles that `options` accept.
    pub(crate) fn rehearse(&mut self, options: Options) {
        self.obstacles.retain(|obstacle| !gate::is_overcome(obstacle, &options));
        self.operator.options = options;
    }

    /// Returns the answers about a migration, including those that another one shares with it.
    pub(crate) fn answers(&self) -> Vec<(String, Answers)> {
        let answers = |member: &Member| (member.name.clone(), member.request.answers.clone());
        self.members.iter().map(answers).collect()
    }

    async fn declare(&mut self) -> Result<(), Error> {
        for member in &mut self.members {
            if matches!(member.standing, Standing::Running(_)) && !member.is_declared {
                self.operator.declare(&member.name, &member.request.answers).await?;
                member.is_declared = true;
            }
        }
        Ok(())
    }

    async fn start(&mut self, number: usize) -> Result<Milestone, Error> {
        self.operator.current = None;
        let Operator { address, options, .. } = &self.operator;
        let member = &mut self.members[number];

        let plan = match member.standing.plan() {
            Some(plan) if !self.has_begun => plan.clone(),
            _ => {
                let mut session = Session::connect_for_long(address).await?;
                member.request.survey(&mut session, &[], options).await?
            }
        };

        let options = member.request.answers.added_to(options);
        let begun = Migration::begin(address, &plan, options).await;
        let migration = begun.map_err(of_migration(&member.name))?;

        member.standing = Standing::Running(Box::new(migration.state().clone()));
        member.is_declared = true;
        self.has_begun = true;
        self.operator.current = Some(migration);
        Ok(Milestone::Started(Box::new(plan)))
    }

    /// Returns the plans whose new ids the views are to show.
    fn plans_with_views(&self) -> impl Iterator<Item = &Plan> {
        let plans = self.members.iter().filter_map(|member| member.standing.plan());
        plans.filter(|plan| can_have_views(plan) && self.views.are_used != Some(false))
    }

    /// Whether the views have to be created or refreshed. In the middle of a phase of `finish`, they
    /// exist, and cannot be refreshed.
    fn needs_views(&self) -> bool {
        let is_between_phases = |member: &Member| match &member.standing {
            Standing::Running(state) => !state.is_idle(),
            _ => false,
        };
        self.views.are_used == Some(true)
            && self.plans_with_views().next().is_some()
            && !self.members.iter().any(is_between_phases)
    }

    async fn apply_views(&self) -> Result<Milestone, Error> {
        let Operator { address, options, .. } = &self.operator;
        let ViewAnswers { schema, role, all_tables, .. } = &self.views;

        // An existing schema may also show migrations that have finished, so a refresh names none.
        let mut session = Session::connect(address).await?;
        let names = self.migrations_without_views(&mut session).await?;
        let mut views =
            Views::create(address, schema, &names, self.views.added_to(options)).await?;
        if *all_tables {
            views.add_all_tables().await?;
        }

        let role = views.role_statements(role.as_deref()).await?;
        let warnings = views.warnings_without_hazards();
        let hazards = views.new_hazards().to_vec();
        views.apply().await?;
        Ok(Milestone::Views { role, warnings, hazards })
    }

    /// Lists the migrations that the schema of views is to show, but does not show yet.
    async fn migrations_without_views(&self, session: &mut Session) -> Result<Vec<String>, Error> {
        let mut names = Vec::new();
        for plan in self.plans_with_views() {
            if !view_schemas(session, plan).await?.contains(&self.views.schema) {
                names.push(plan.name.clone());
            }
        }
        Ok(names)
    }

    /// Returns the questions about the views that can be asked before the rows have new ids.
    async fn obstacles_of_views(&self, session: &mut Session) -> Result<Vec<Obstacle>, Error> {
        let names = self.migrations_without_views(session).await?;
        let mut obstacles = Vec::new();
        if self.views.are_used.is_none() && self.plans_with_views().next().is_some() {
            obstacles.push(question_about_views());
        }
        if names.is_empty() {
            return Ok(obstacles);
        }

        let schema = &self.views.schema;
        let viewing = crate::views::viewing(session, schema)?;
        if self.views.are_used == Some(true)
            && let Some(present) = viewing.contents(session, schema).await?
        {
            obstacles.push(schema_in_use(schema, &present));
            return Ok(obstacles);
        }

        let plans = new_plans(&self.members).into_iter().filter(|plan| can_have_views(plan));
        let running =
            |plan: &Plan| Running { plan: plan.clone(), phase: Phase::Planned, is_shown: true };
        let scope = Scope {
            schema: schema.clone(),
            contents: Contents { migrations: names, ..Contents::default() },
            migrations: plans.map(running).collect(),
            further: Vec::new(),
        };

        let options = self.views.added_to(&self.operator.options);
        for hazard in viewing.mixing_objects(session, &scope).await? {
            for obstacle in gate::obstacles_of_check(&hazard.to_check(), &options) {
                // A view or a trigger can use the ids of several migrations.
                if !obstacles.contains(&obstacle) {
                    obstacles.push(obstacle);
                }
            }
        }
        Ok(obstacles)
    }

    fn obstacles_of_plans(&self) -> Vec<Obstacle> {
        let mut all = Vec::new();
        for Member { name, request, standing, .. } in &self.members {
            let Standing::New(plan) = standing else { continue };
            let options = request.answers.added_to(&self.operator.options);

            let mut obstacles = gate::obstacles_of_findings(&plan.findings, &options);
            obstacles.extend(question_about_key_default(plan));
            obstacles.retain(|obstacle| !gate::is_overcome(obstacle, &options));

            let named = |obstacle| Obstacle { migration: Some(name.clone()), ..obstacle };
            all.extend(obstacles.into_iter().map(named));
        }
        all
    }

    /// Finds the tables that cannot migrate beside a running migration, or beside each other.
    async fn conflicts(&self, session: &mut Session) -> Result<Vec<Obstacle>, Error> {
        let firm = |message: &str| Obstacle::new(DEPENDENTS, Subject::of_message(None, message));
        let running = store::states(session).await?;

        let mut obstacles = Vec::new();
        for plan in new_plans(&self.members) {
            // The plan already has a finding about a migration that copies its tables.
            if conflict::over_copies(plan, &running).is_none()
                && let Err(error) = conflict::check(plan, &running)
            {
                let migration = Some(plan.name.clone());
                obstacles.push(Obstacle { migration, ..firm(&error.to_string()) });
            }
        }

        if let Some(mut order) = order_of_conflicting(&new_plans(&self.members)) {
            if self.obstacles.iter().any(|obstacle| obstacle.answer == Some(AnswerKind::Column)) {
                order += "; a declared reference can change this order, so answer the questions \
                    about columns and plan again before you start";
            }
            obstacles.push(firm(&order));
        }
        Ok(obstacles)
    }
}

/// Returns the phase in which a migration waits for the deployment.
pub(super) fn last_phase(plan: &Plan, views: &ViewAnswers) -> Phase {
    // Until `swapped`, a row needs an old id, and the next version has none to write.
    let works_on_views =
        can_have_views(plan) && views.are_used == Some(true) && plan.key().column.default.is_some();

    if plan.widens() {
        Phase::Constrained
    } else if works_on_views || plan.keep_key {
        Phase::Verified
    } else {
        Phase::Swapped
    }
}

/// A column that refers to one table in all its rows holds no ids of the others.
fn with_references_of_others_dismissed(requests: &[Request]) -> Vec<Request> {
    let mut completed = requests.to_vec();
    for request in &mut completed {
        for other in requests {
            request.answers.links.dismiss_references_of(&other.answers.links);
        }
    }
    completed
}

fn new_plans(members: &[Member]) -> Vec<&Plan> {
    let plans = members.iter().filter_map(|member| match &member.standing {
        Standing::New(plan) => Some(&**plan),
        _ => None,
    });
    plans.collect()
}

async fn standing(
    session: &mut Session,
    name: &str,
    request: &Request,
    beside: &[&Plan],
    options: &Options,
) -> Result<Standing, Error> {
    if store::all(session).await?.iter().any(|(known, _)| known == name) {
        let state = store::load(session, name).await?;
        state.plan.check_intact()?;
        request.check_continues(&state.plan)?;
        if let Some(to) = state.unfinished_rollback() {
            return Err(Error::UnderWay { name: name.into(), to, way: "roll back" });
        }

        return Ok(match state.phase {
            Phase::Contracted => Standing::Contracted,
            _ => Standing::Running(Box::new(state)),
        });
    }

    // A table can be migrated again, for example to UUIDs after a widening.
    let ended_with = shared_ids::target_of_finished(session, name).await?;
    if ended_with.is_some_and(|target| target.scheme == request.wish.target.scheme) {
        return Ok(Standing::Finished);
    }

    // An earlier table already asks about the order of columns. This plan is made again before it begins.
    let mut plan = request.survey(session, beside, options).await?;
    let is_column_order = |finding: &Finding| finding.name == COLUMN_ORDER;
    if beside.iter().any(|earlier| earlier.findings.iter().any(is_column_order)) {
        plan.findings.retain(|finding| !is_column_order(finding));
    }
    Ok(Standing::New(Box::new(plan)))
}

/// Two questions are about the whole app, so only one migration asks them. Which one depends on the order
/// of the tables, so all of them get the answers.
fn share_answers_about_app(members: &mut [Member]) {
    let answers = members.iter().flat_map(|member| &member.request.answers.accepted);
    let answers = answers.filter(|answer| [COLUMN_ORDER, SHARED_IDS].contains(&&*answer.check));
    let answers = Vec::from_iter(answers.cloned());
    for member in members {
        member.request.answers.accepted.extend_from_slice(&answers);
    }
}

fn question_about_views() -> Obstacle {
    let subject = Subject {
        object: None,
        fact: "the next version of the app can find the new ids in two ways".into(),
        advice: "through views, in which they have the old column names, as an app with an ORM \
                 usually does; or in the tables, under new names such as id_new, which then stay"
            .into(),
    };
    Obstacle { answer: Some(AnswerKind::Views), ..Obstacle::new(VIEWS, subject) }
}

fn schema_in_use(schema: &str, present: &Contents) -> Obstacle {
    let subject = Subject {
        object: None,
        fact: format!(
            "the schema {schema} already shows the new ids of {}",
            present.migrations.join(", ")
        ),
        advice: format!(
            "if those migrations have finished and no app names that schema, or if no app uses it \
             yet, run `idgen migrate views --drop --schema {}`, and prepare all unfinished tables \
             in one command; otherwise choose another schema for these views",
            quoted(schema)
        ),
    };
    Obstacle::new(DEPENDENTS, subject)
}

/// Asks whether the next version will generate the ids, if the database cannot. The last gate would ask
/// that too, but only after the deployment.
fn question_about_key_default(plan: &Plan) -> Option<Obstacle> {
    let key = plan.key();
    let replaces_key = !plan.widens() && !plan.keep_key;
    let loses_default = key.column.default.is_some() && !dialect(plan.engine).generates_keys(plan);
    if !(replaces_key && loses_default) {
        return None;
    }

    let subject = Subject {
        object: None,
        fact: format!(
            "the database generates {old} of {table}, but cannot generate {new}, so an INSERT \
             without a key will fail after the last phase",
            old = key.column.name,
            table = plan.root().name,
            new = key.new
        ),
        advice: "accept this if the next version and all other clients will generate the new ids"
            .into(),
    };
    Some(Obstacle::new(KEY_DEFAULT, subject))
}

/// If the plans cannot all run side by side, says why, and in which rounds they can.
fn order_of_conflicting(plans: &[&Plan]) -> Option<String> {
    let mut cause = None;
    let mut rounds: Vec<Vec<MigrationState>> = Vec::new();
    for plan in plans {
        let mut free_round = None;
        for (number, round) in rounds.iter().enumerate() {
            let Err(Error::Shared { what, name, .. }) = conflict::check(plan, round) else {
                free_round = Some(number);
                break;
            };
            cause.get_or_insert(format!(
                "{name} and {} cannot migrate side by side, because {what} changed by both",
                plan.name
            ));
        }

        let state = MigrationState::planned((*plan).clone());
        match free_round {
            Some(number) => rounds[number].push(state),
            None => rounds.push(vec![state]),
        }
    }

    let names = |round: &Vec<MigrationState>| {
        Vec::from_iter(round.iter().map(|state| state.plan.name.as_str())).join(" and ")
    };
    let order = Vec::from_iter(rounds.iter().map(names)).join(", then ");
    Some(format!("{}: prepare, deploy and finish first {order}", cause?))
}
