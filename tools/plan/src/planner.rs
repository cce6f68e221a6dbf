//! The crate's entry point: ranks the candidates for a load, and computes the best one's figures.

use std::time::Duration;

use idgen_core::catalog::{Entry, Settings};
use idgen_core::{Scheme, UnixTime};
use serde::Serialize;

use crate::answer::Answer;
use crate::architecture::{Deployment, Latency};
use crate::candidate::Candidate;
use crate::capacity::Capacity;
use crate::case_study::Claim;
use crate::choice::{Judged, integers_suffice, ranking, runner_up};
use crate::collisions::Collisions;
use crate::cost::Cost;
use crate::fleet::Fleet;
use crate::load::{Architecture, Load, LoadError};
use crate::setup::Setup;
use crate::spelling::day;
use crate::successor::Change;
use crate::successor_plan::SuccessorPlan;
use crate::wish::Wish;

/// Makes plans from the schemes of a catalog.
#[derive(Clone, Copy, Debug)]
pub struct Planner<'a> {
    catalog: &'a [Entry],
    today: UnixTime,
    file: &'a str,
}

/// The answer for a load, with all its figures.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Plan {
    /// The recommended scheme, or the scheme that was checked.
    pub answer: Answer,
    /// Whether the caller chose the scheme, by [`Planner::check`].
    pub checked: bool,
    /// The best alternative.
    pub runner_up: Option<Answer>,
    /// How to use the answer.
    pub setup: Setup,
    /// The first day of the plan.
    pub today: String,
    /// The load that the plan is for. Its wishes include those that follow from its other fields.
    /// For example, a number of shards implies the wish for sharded ids.
    pub load: Load,
    /// The answer's capacity, compared with what the load needs.
    pub capacity: Capacity,
    /// The answer's chance of collisions. `None` if its ids rely on neither random bits nor hashes.
    pub collisions: Option<Collisions>,
    /// For comparison, the chance of collisions with UUIDv4, UUIDv7, ULIDs and random integers.
    pub collisions_of_others: Vec<Collisions>,
    /// The generators and their node ids.
    pub fleet: Fleet,
    /// All architectures under this load.
    pub architectures: Vec<Deployment>,
    /// What the answer costs.
    pub cost: Cost,
    /// The measured rate of one generator in ids per second, if the caller has set it.
    pub measured_rate: Option<f64>,
    /// The worked example's estimates, to show beside the plan. Empty unless the caller fills it
    /// with [`claims`](crate::case_study::claims).
    pub case_study: Vec<Claim>,
}

impl<'a> Planner<'a> {
    /// A planner that chooses from `catalog`, for loads that begin `today`.
    #[must_use]
    pub fn new(catalog: &'a [Entry], today: UnixTime) -> Self {
        Self { catalog, today, file: "idgen.toml" }
    }

    /// Sets the path of the configuration file that the plan's commands and code refer to. The
    /// default is `idgen.toml`.
    #[must_use]
    pub fn file(self, file: &'a str) -> Self {
        Self { file, ..self }
    }

    /// Recommends a scheme. If no scheme meets all requirements, [`Answer::gives_way`] lists the
    /// unmet ones.
    ///
    /// # Errors
    /// Returns an error if a field of the load is outside its documented range.
    pub fn plan(&self, load: &Load) -> Result<Plan, LoadError> {
        let load = load.completed()?;
        let ranking = ranking(self.catalog, &load, self.today);
        Ok(self.assemble(&ranking[0], &ranking, load))
    }

    /// Computes the plan for a scheme of the caller's choice.
    ///
    /// # Errors
    /// The same errors as for [`plan`](Self::plan). Also returns an error if the scheme's epoch is
    /// later than the planner's `today`.
    pub fn check(
        &self,
        load: &Load,
        scheme: Scheme,
        settings: Settings,
    ) -> Result<Plan, LoadError> {
        let load = load.completed()?;
        if let Some(base) = scheme.timebase.filter(|base| base.epoch() > self.today) {
            let [epoch, today] = [base.epoch(), self.today].map(day);
            let message = format!("the epoch {epoch} is after {today}; choose an earlier epoch");
            return Err(LoadError(message));
        }

        let entry = self.catalog.iter().find(|entry| entry.scheme == scheme);
        let candidate = entry.map_or_else(|| Candidate::of_scheme(scheme), Candidate::of_entry);
        let judged = Judged::new(Candidate { settings, ..candidate }, &load, self.today);
        let ranking = ranking(self.catalog, &load, self.today);
        Ok(Plan { checked: true, ..self.assemble(&judged, &ranking, load) })
    }

    /// Computes the full plan for `best`. The runner-up is chosen from `ranking`.
    fn assemble(&self, best: &Judged, ranking: &[Judged], load: Load) -> Plan {
        let candidate = &best.candidate;
        let answer = Answer::new(best, &load);
        let fleet = Fleet::compute(candidate, &load);

        // A reserve sets half of the node ids aside for store outages. Do not recommend one if
        // shards have fixed node ids, which could lie in that half, or if that half is too
        // small.
        let has_reserve = candidate.shards(&load).is_none()
            && best.capacity.node.is_none_or(|room| fleet.has_room_for_reserve(room.in_reserve()));
        let deployment = |architecture| {
            let mut deployment = Deployment::new(architecture, candidate, &load);
            if architecture == answer.architecture {
                deployment.carries_peak &=
                    ![Wish::Peak, Wish::Machines].iter().any(|wish| best.unmet.contains(wish));
            }
            deployment
        };

        Plan {
            checked: false,
            runner_up: runner_up(best, ranking).map(|other| Answer::runner_up(best, other, &load)),
            setup: Setup::new(candidate, &answer, &load, self.file, has_reserve),
            today: day(self.today),
            capacity: best.capacity.clone(),
            collisions: best.collisions.clone(),
            collisions_of_others: self.collisions_of_others(&answer.name, &load),
            fleet,
            architectures: Architecture::ALL.map(deployment).into(),
            cost: Cost::compute(
                candidate,
                answer.architecture,
                integers_suffice(best, ranking),
                &load,
            ),
            measured_rate: None,
            case_study: Vec::new(),
            answer,
            load,
        }
    }

    fn collisions_of_others(&self, answer: &str, load: &Load) -> Vec<Collisions> {
        let all = self.catalog.iter().map(Candidate::of_entry);
        let usual = all.filter(|candidate| candidate.is_one_of(&["uuid-v4", "uuid-v7", "ulid"]));
        let integer =
            Collisions::among("random integer".into(), load.integer_bits(), load.total_ids());
        let chances =
            usual.filter_map(|candidate| Collisions::compute(&candidate, load)).chain([integer]);
        chances.filter(|chances| chances.scheme != answer).collect()
    }

    /// Plans the layout that follows an old one, with ids that the old one cannot have issued.
    ///
    /// The successor lies above the old ids if it lasts for the load's years there, and else below
    /// them. If neither lasts that long, the plan has the one that lasts longest. With
    /// [`Wish::Sorted`], it always lies above.
    ///
    /// # Errors
    /// If a figure is out of range, the ids do not fit the old scheme, or no room is left.
    ///
    /// # Example
    /// ```
    /// use idgen_core::{Scheme, UnixTime};
    /// use idgen_plan::{Change, Load, Planner};
    ///
    /// let mut load = Load::new(2e6);
    /// load.machines = 3_000;
    /// let change = Change::of(Scheme::of::<idgen_snowflake::Snowflake>());
    /// let planner = Planner::new(&[], UnixTime::from_seconds(1_767_225_600));
    /// let plan = planner.successor(&change, &load)?;
    /// assert!(plan.keeps_order && plan.succession.successor().capacity().nodes > 3_000);
    /// # Ok::<(), idgen_plan::LoadError>(())
    /// ```
    pub fn successor(&self, change: &Change, load: &Load) -> Result<SuccessorPlan, LoadError> {
        let load = load.completed()?;
        Ok(SuccessorPlan::new(change.choose(&load, self.today)?, change, &load, self.file))
    }
}

impl Plan {
    /// Whether the load is sharded, and the chosen scheme has the shard as its node id.
    pub(crate) fn has_generator_for_each_shard(&self) -> bool {
        self.answer
            .scheme
            .and_then(|scheme| Candidate::of_scheme(scheme).shards(&self.load))
            .is_some()
    }

    /// Records the median time to get one id in an architecture. `method` says what was measured.
    pub fn set_latency(&mut self, architecture: Architecture, median: Duration, method: &str) {
        if let Some(deployment) =
            self.architectures.iter_mut().find(|deployment| deployment.architecture == architecture)
        {
            deployment.latency =
                Some(Latency { seconds: median.as_secs_f64(), method: method.into() });
        }
    }

    /// The plan as a JSON object, whose keys are the names of the fields.
    #[must_use]
    pub fn to_json(&self) -> String {
        // Serializing fails only for a map whose keys are not strings, and a plan has no maps.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }
}
