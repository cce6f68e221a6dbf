//! Sends the same statements to a migrating database and to a control, in every phase before the last.
//!
//! Both must agree in success or failure, affected rows, returned keys and all data, unless the
//! manual lists the difference. A listed difference must occur, and the plan must name a silent one.
//! A seed chooses the order of the statements, their values, the kind of key, the new ids, and
//! whether the migration reads a creation time.

mod client;
mod forms;

use std::collections::BTreeSet;

use client::{AppClient, CHANGING, STAYING, Values, reserved_for};
use forms::{Accepted, Form};
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Migration, Phase};
use idgen_testkit::SplitMix64;

use super::app::options;
use super::{pick, seeds};
use crate::altered::difference;
use crate::course::advance_to;
use crate::shop::flakes;
use crate::triggers::methods;

/// How a form has behaved differently on the migrating database.
struct Deviation {
    what: String,
    /// Whether the app gets an error that it would not get without the migration.
    is_loud: bool,
}

struct Experiment {
    migrating: AppClient,
    control: AppClient,
    migration: Migration,
    random: SplitMix64,
    accepted: Vec<Accepted>,
    /// The names of the accepted differences that have occurred.
    seen: BTreeSet<&'static str>,
    faults: Vec<String>,
}

impl Experiment {
    async fn new(engine: Engine, target: &Target, seed: u64) -> Self {
        let migrating = AppClient::new(engine, target, seed).await;
        let plan = migrating.trial.plan().await;
        let address = &migrating.trial.database.address;
        let options = options(&["readers", "old-writers"]);
        Self {
            migration: Migration::begin(address, &plan, options).await.unwrap(),
            migrating,
            control: AppClient::new(engine, target, seed).await,
            random: SplitMix64::new(seed),
            accepted: Accepted::all(engine, plan.widens()),
            seen: BTreeSet::new(),
            faults: Vec::new(),
        }
    }

    /// Enters a phase, and sends each form once.
    async fn run(&mut self, phase: Phase, forms: &[Form]) {
        advance_to(&mut self.migration, phase).await;
        // The manual says to reconnect, because prepared statements may fail when columns are added.
        self.migrating.trial.session = self.migrating.trial.database.session().await;

        let mut forms = forms.to_vec();
        forms.sort_by_cached_key(|_| self.random.below(u64::MAX));

        for form in &forms {
            let values = Values {
                changing: pick(&mut self.random, &CHANGING),
                staying: pick(&mut self.random, &STAYING),
                reserved: reserved_for(phase),
                unused: 100 + self.random.below(1_000_000),
            };
            if let Some(deviation) = self.compare(form, values).await {
                self.judge(form, &deviation);
            }
            self.migrating.reset(values).await;
            self.control.reset(values).await;
        }
    }

    async fn compare(&mut self, form: &Form, values: Values) -> Option<Deviation> {
        let expected = self.control.send(form, values).await;
        let found = self.migrating.send(form, values).await;
        for ((line, expected), found) in form.lines.iter().zip(expected).zip(found) {
            assert_eq!(expected.is_err(), line.starts_with("fails: "), "{line}: {expected:?}");
            if found.as_ref().ok() != expected.as_ref().ok() {
                let what = format!("{line} gave {found:?} instead of {expected:?}");
                return Some(Deviation { what, is_loud: found.is_err() });
            }
        }

        let expected = self.control.data("").await;
        let mut found = self.migrating.data("").await;
        let is_filled = self.migration.phase() >= Phase::Constrained;
        let copies_tables =
            self.migration.plan().widens() && self.migration.plan().engine == Engine::MariaDb;
        if found == expected && is_filled && copies_tables {
            let closed =
                self.migration.check().await.unwrap().into_iter().filter(|check| !check.open);
            found.extend(closed.map(|check| check.found));
        } else if found == expected && is_filled {
            found = self.migrating.data("_new").await;
        }
        (found != expected).then(|| Deviation {
            what: format!("after {:?}, the database {}", form.lines, difference(&found, &expected)),
            is_loud: false,
        })
    }

    fn judge(&mut self, form: &Form, Deviation { what, is_loud }: &Deviation) {
        let phase = self.migration.phase();
        let name = form.difference.unwrap_or_default();
        let is_listed = self.accepted.iter().any(|row| row.name == name && row.from <= phase);
        let breakages = self.migration.plan().breakages();
        let is_planned = breakages.iter().any(|named| named.name == name && named.from <= phase);

        self.seen.insert(name);
        if !is_listed {
            self.faults.push(format!("{phase}: not in the manual: {what}"));
        } else if !is_loud && !is_planned {
            self.faults.push(format!("{phase}: silent, and not in the plan: {what}"));
        }
    }

    /// Ends the migration, and returns all faults.
    async fn finish(mut self) -> Vec<String> {
        for row in self.accepted.iter().filter(|row| !self.seen.contains(&*row.name)) {
            self.faults.push(format!("the manual lists {}, which has not occurred", row.name));
        }

        // The app's trigger reads the old ids.
        if self.migration.plan().engine == Engine::Sqlite {
            self.migrating.trial.run("DROP TRIGGER welcome").await;
        }
        advance_to(&mut self.migration, Phase::Contracted).await;
        let suffix = if self.migration.plan().widens() { "" } else { "_new" };
        let found = self.migrating.data(suffix).await;
        let expected = self.control.data("").await;
        if found != expected {
            self.faults.push(format!("in the end, the database {}", difference(&found, &expected)));
        }
        self.faults
    }
}

async fn assert_no_unlisted_difference(engine: Engine, method: Target) {
    let forms = Form::all(engine);
    let mut faults = Vec::new();
    for seed in seeds() {
        let takes_uuids = method != Target::bigint() && seed % 3 == 2;
        let target = if takes_uuids { Target::uuid() } else { method.clone() };
        let mut experiment = Experiment::new(engine, &target, seed).await;
        let phases = Vec::from_iter(experiment.migration.plan().phases());
        for phase in phases.into_iter().filter(|phase| !phase.is_destructive()) {
            experiment.run(phase, &forms).await;
        }

        let found = experiment.finish().await.into_iter();
        println!("{engine:?}, {}, seed {seed}: {} faults", target.scheme, found.len());
        faults.extend(found.map(|fault| format!("{}, seed {seed}, {fault}", target.scheme)));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

async fn the_app_cannot_tell(engine: Engine) {
    assert_no_unlisted_difference(engine, flakes()).await;
}

async fn the_app_cannot_tell_a_widening(engine: Engine) {
    match methods(engine).await.contains(&Target::bigint()) {
        true => assert_no_unlisted_difference(engine, Target::bigint()).await,
        false => assert_eq!(engine, Engine::Sqlite, "only its integers all have 64 bits"),
    }
}

/// Each of these phases has other triggers.
#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_app_cannot_tell_in_three_phases() {
    let mut forms = Form::all(Engine::Sqlite);
    forms.retain(|form| !form.needs_programs());

    let mut experiment = Experiment::new(Engine::Sqlite, &flakes(), 0).await;
    for phase in [Phase::Expanded, Phase::Constrained, Phase::Swapped] {
        experiment.run(phase, &forms).await;
    }
    let faults = experiment.finish().await;
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

crate::every_engine!(
    schemas: #[ignore = "needs sqlite3: scripts/test schemas"] the_app_cannot_tell,
    the_app_cannot_tell_a_widening
);
