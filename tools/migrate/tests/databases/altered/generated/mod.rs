//! Makes random changes of the schema during a migration, and follows the advice literally.
//!
//! A seed chooses the tables, the phase, one to three changes, and how far to roll back before the
//! migration goes on. `IDGEN_TEST_MIGRATE_SEEDS=17..18` repeats one run.

mod app;
mod changes;
mod known;
mod model;
mod operator;

use std::ops::Range;

use app::App;
use changes::Change;
use futures_util::{StreamExt, stream};
use idgen_migrate::Phase;
use idgen_migrate::session::Engine;
use idgen_testkit::SplitMix64;
use model::Table;
use operator::Operator;

use super::difference;
use crate::course::advance_to;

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

struct Scenario {
    engine: Engine,
    tables: Vec<Table>,
    phase: Phase,
    /// The phase to which the operator rolls back first. At `planned`, the run ends there.
    back_to: Phase,
}

impl Scenario {
    fn changes(&self) -> Vec<Change> {
        self.tables.iter().flat_map(|it| changes::of_table(self.engine, self.phase, it)).collect()
    }

    /// Returns a database that has got these changes during its migration.
    async fn migrating(&self, changes: &[Change]) -> App {
        let mut app = App::new(self.engine, &self.tables).await;
        advance_to(&mut app.begin(&[]).await.unwrap(), self.phase).await;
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
        let mut original = App::new(self.engine, &self.tables).await;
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
            original = App::original(self.engine, &self.tables, &made).await.unwrap();
        }
        Operator::new(app, self.phase, made)
    }

    /// Brings the migration to its end, and compares the database with the original.
    async fn finish(&self, operator: &mut Operator) -> Result<(), String> {
        operator.go_to(self.back_to).await?;
        let ends = self.back_to > Phase::Planned;
        let mut writes = Vec::new();
        if ends {
            operator.go_to(Phase::OldWritesStopped).await?;
            writes = operator.app.working_writes().await;
        }
        let advised = operator.messages.len();
        if ends {
            operator.go_to(Phase::Contracted).await?;
        }
        let mut original = App::original(self.engine, &self.tables, &operator.changes).await?;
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
            let migrate = async {
                let mut migration = original.begin(&["lost", "locked"]).await?;
                while migration.advance().await?.to < Phase::Contracted {}
                migration.rename().await
            };
            migrate.await.map_err(|error| format!("the original failed: {error}"))?;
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
                "at {}, back to {}: {fault}\n  {changes}\n  {messages}",
                self.phase, self.back_to
            )),
        }
    }
}

fn pick<T: Copy>(random: &mut SplitMix64, all: &[T]) -> T {
    all[usize::try_from(random.below(all.len() as u64)).unwrap()]
}

async fn run(engine: Engine, seed: u64) -> Result<String, String> {
    let random = &mut SplitMix64::new(seed);
    let mut tables = model::tables();
    while tables.len() > 3 {
        tables.remove(pick(random, &Vec::from_iter(1..tables.len())));
    }
    let phase = pick(random, &PHASES);
    let earlier = pick(random, &[Phase::Planned, Phase::Backfilling, Phase::Verified]).min(phase);
    let scenario = Scenario { engine, tables, phase, back_to: pick(random, &[phase, earlier]) };
    scenario.check(scenario.with_random_changes(random).await).await
}

fn seeds() -> Range<u64> {
    let asked = std::env::var("IDGEN_TEST_MIGRATE_SEEDS").unwrap_or("0..12".into());
    let (first, end) =
        asked.split_once("..").expect("IDGEN_TEST_MIGRATE_SEEDS is a range, such as 0..100");
    first.parse().unwrap()..end.parse().unwrap()
}

async fn each_run_ends_like_the_original(engine: Engine) {
    let runs = stream::iter(seeds()).map(async |seed| {
        let fault = run(engine, seed).await.err();
        Vec::from_iter(
            fault.inspect(|fault| println!("{engine:?}, seed {seed}, {fault}")).map(|_| seed),
        )
    });
    let failed = runs.buffer_unordered(3).concat().await;
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}

crate::every_engine!(schemas: #[ignore = "slow: scripts/test schemas"] each_run_ends_like_the_original);
