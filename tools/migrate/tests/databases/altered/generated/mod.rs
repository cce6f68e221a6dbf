//! Makes random changes of the schema during a migration, and follows the advice literally.
//!
//! A seed chooses the tables, the phase, one to three changes, and how far to roll back before the
//! migration goes on. It may add odd tables, a second migration, and a writer that comes after the last
//! gate. `IDGEN_TEST_MIGRATE_SEEDS=17..18` repeats one run of each method.

mod app;
mod changes;
mod known;
mod late;
mod model;
mod neighbour;
mod operator;
mod special_tables;
mod statements;
mod unwatched;

use std::ops::Range;

use app::App;
use changes::Change;
use futures_util::{StreamExt, stream};
use idgen_migrate::Phase;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_testkit::SplitMix64;
use late::LateWriter;
use model::Table;
use neighbour::Neighbour;
use operator::Operator;

use super::difference;
use crate::course::advance_to;
use crate::server::is_mysql;
use crate::shop::flakes;
use crate::triggers::methods;

/// The phases in which the app makes its changes. Those after the swap have the most to go wrong.
const PHASES: [Phase; 9] = [
    Phase::Expanded,
    Phase::Backfilling,
    Phase::Backfilled,
    Phase::Constrained,
    Phase::Verified,
    Phase::ReadingNew,
    Phase::Swapped,
    Phase::Swapped,
    Phase::OldWritesStopped,
];

/// The same for a widening, whose copies have their keys only in the last of these.
const PHASES_OF_A_WIDENING: [Phase; 6] = [
    Phase::Expanded,
    Phase::Backfilling,
    Phase::Backfilled,
    Phase::Constrained,
    Phase::Constrained,
    Phase::Constrained,
];

struct Scenario {
    engine: Engine,
    target: Target,
    tables: Vec<Table>,
    /// The statements that create further tables, which no change touches.
    oddities: Vec<&'static str>,
    neighbour: Option<Neighbour>,
    late_writer: Option<LateWriter>,
    phase: Phase,
    /// The phase to which the operator rolls back first. At `planned`, the run ends there.
    back_to: Phase,
}

impl Scenario {
    /// Gives `users` new ids, with nothing else going on.
    fn plain(engine: Engine, tables: Vec<Table>, phase: Phase, back_to: Phase) -> Self {
        let target = flakes();
        Self {
            engine,
            target,
            tables,
            oddities: Vec::new(),
            neighbour: None,
            late_writer: None,
            phase,
            back_to,
        }
    }

    fn random(engine: Engine, target: &Target, random: &mut SplitMix64) -> Self {
        let mut tables = model::tables();
        while tables.len() > 3 {
            tables.remove(pick(random, &Vec::from_iter(1..tables.len())));
        }
        let widens = *target == Target::bigint();
        let phases: &[_] = if widens { &PHASES_OF_A_WIDENING } else { &PHASES };
        let phase = pick(random, phases);
        let middle = if widens { Phase::Backfilled } else { Phase::Verified };
        let earlier = pick(random, &[Phase::Planned, Phase::Backfilling, middle]).min(phase);
        let back_to = pick(random, &[phase, earlier]);
        let mut oddities = special_tables::of(engine).to_vec();
        oddities.retain(|_| random.below(4) == 0);
        let plain = Self::plain(engine, tables, phase, back_to);
        let neighbour = Neighbour::random(&plain.tables, random);
        let scenario = Self { target: target.clone(), oddities, neighbour, ..plain };
        let late_writer = Some(LateWriter::random(&scenario.own_tables(), random));
        Self { late_writer, ..scenario }
    }

    fn widens(&self) -> bool {
        self.target == Target::bigint()
    }

    /// The tables that no second migration changes.
    fn own_tables(&self) -> Vec<&Table> {
        let is_own =
            |it: &&Table| self.neighbour.as_ref().is_none_or(|other| other.table != it.name);
        self.tables.iter().filter(is_own).collect()
    }

    fn changes(&self) -> Vec<Change> {
        self.own_tables().into_iter().flat_map(|it| changes::of_table(self, it)).collect()
    }

    /// Returns a database that has got these changes during its migration.
    async fn migrating(&self, changes: &[Change]) -> App {
        let mut app = App::new(self).await;
        advance_to(&mut app.begin(&["lost", "locked"]).await.unwrap(), self.phase).await;
        if let Some(neighbour) = &self.neighbour {
            neighbour.begin(&mut app).await;
        }
        for change in changes {
            app.run(&change.sql).await.unwrap();
        }
        app
    }

    /// Makes up to three changes. Skips those that either database refuses.
    async fn with_random_changes(&self, random: &mut SplitMix64) -> Operator {
        let mut app = self.migrating(&[]).await;
        let mut candidates = self.changes();
        let mut made = Vec::new();
        let mut original = App::new(self).await;
        let count = pick(random, &[1, 2, 3]);
        while made.len() < count && !candidates.is_empty() {
            let mut kinds = Vec::from_iter(candidates.iter().map(|it| it.kind));
            kinds.sort_unstable();
            kinds.dedup();
            let kind = pick(random, &kinds);
            let of_kind =
                Vec::from_iter((0..candidates.len()).filter(|i| candidates[*i].kind == kind));
            let change = candidates.remove(pick(random, &of_kind));
            match original.run(&change.original).await {
                Err((0, _)) => continue,
                Err(_) => {}
                Ok(()) => match app.run(&change.sql).await {
                    Ok(()) => {
                        candidates.retain(|it| it.can_follow(&change));
                        made.push(change);
                        continue;
                    }
                    Err((0, _)) => {}
                    Err(_) => app = self.migrating(&made).await,
                },
            }
            original = App::original(self, &made).await.unwrap();
        }
        Operator::new(app, self.phase, made)
    }

    /// Brings the migration to its end, and compares the database with the original.
    async fn finish(&self, operator: &mut Operator) -> Result<(), String> {
        operator.go_to(self.back_to).await?;
        let ends = self.back_to > Phase::Planned;
        let mut writes = Vec::new();
        if ends {
            operator.go_to(operator.app.last_but_one()).await?;
            writes = operator.app.working_writes().await;
        }
        let advised = operator.messages.len();
        let mut late_writes = Vec::new();
        if ends {
            operator.late_writer = self.late_writer.as_ref().map(|it| it.at_work(&operator.app));
            operator.go_to(Phase::Contracted).await?;
            late_writes.extend(operator.late_writer.iter().flat_map(late::AtWork::committed));
        }
        operator.app.end().await?;
        let mut original = App::original(self, &operator.changes).await?;
        let expected = original.working_writes().await;
        if let Some(write) = operator.broken_writes.iter().find(|it| expected.contains(it)) {
            return Err(format!("a command broke {write}"));
        }
        if ends && advised == operator.messages.len() && writes != expected {
            return Err(format!(
                "before the last phase, the app {}",
                difference(&writes, &expected)
            ));
        }
        if ends {
            original.run(&late_writes.join("; ")).await.map_err(|(_, error)| error)?;
            original.migrate().await.map_err(|error| format!("the original failed: {error}"))?;
        }
        if let Some(neighbour) = &self.neighbour {
            neighbour.finish(&mut operator.app).await?;
            neighbour.finish(&mut original).await?;
        }
        let found = operator.app.describe().await;
        let expected = original.describe().await;
        if found == expected { Ok(()) } else { Err(difference(&found, &expected)) }
    }

    /// Like `finish`. Returns all messages, or an error that tells the whole story.
    async fn check(&self, mut operator: Operator) -> Result<String, String> {
        let changes = Vec::from_iter(operator.changes.iter().map(|it| &*it.sql)).join("\n  ");
        let result = self.finish(&mut operator).await;
        let messages = operator.messages.join("\n  ");
        match result {
            Ok(()) => Ok(messages),
            Err(fault) => Err(format!(
                "at {}, back to {}: {fault}\n  {changes}\n  {messages}\n  {:?}, {:?}, {:?}",
                self.phase, self.back_to, self.neighbour, self.late_writer, self.oddities
            )),
        }
    }
}

fn pick<T: Copy>(random: &mut SplitMix64, all: &[T]) -> T {
    all[usize::try_from(random.below(all.len() as u64)).unwrap()]
}

async fn run(engine: Engine, target: &Target, seed: u64) -> Result<String, String> {
    let random = &mut SplitMix64::new(seed);
    let mut scenario = Scenario::random(engine, target, random);
    // MySQL has no unique index on long strings.
    if engine == Engine::MariaDb && is_mysql().await {
        scenario.oddities.retain(|it| *it == special_tables::PREFIX_INDEX);
    }
    scenario.check(scenario.with_random_changes(random).await).await
}

fn seeds() -> Range<u64> {
    let asked = std::env::var("IDGEN_TEST_MIGRATE_SEEDS").unwrap_or("0..4".into());
    let (first, end) =
        asked.split_once("..").expect("IDGEN_TEST_MIGRATE_SEEDS is a range, such as 0..100");
    first.parse().unwrap()..end.parse().unwrap()
}

async fn assert_each_run_ends_like_the_original(engine: Engine, target: &Target) {
    let runs = stream::iter(seeds()).map(async |seed| {
        let fault = run(engine, target, seed).await.err();
        Vec::from_iter(
            fault.inspect(|fault| println!("{engine:?}, seed {seed}, {fault}")).map(|_| seed),
        )
    });
    let failed = runs.buffer_unordered(3).concat().await;
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}

async fn each_run_ends_like_the_original(engine: Engine) {
    assert_each_run_ends_like_the_original(engine, &flakes()).await;
}

async fn each_widening_ends_like_the_original(engine: Engine) {
    match methods(engine).await.contains(&Target::bigint()) {
        true => assert_each_run_ends_like_the_original(engine, &Target::bigint()).await,
        false => assert_eq!(engine, Engine::Sqlite, "only its integers all have 64 bits"),
    }
}

crate::every_engine!(
    schemas: #[ignore = "slow: scripts/test schemas"] each_run_ends_like_the_original,
    each_widening_ends_like_the_original
);
