//! A second migration, of the own key of a table that refers to `users`.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Wish;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Migration, Phase};
use idgen_testkit::SplitMix64;

use super::app::{App, options};
use super::model::Table;
use super::pick;
use crate::answered::survey;
use crate::shop::flakes;
use crate::triggers::methods;

/// Small numbers in other tables look like ids of this one.
const ACCEPTED: [&str; 2] = ["unlinked", "shadow"];

#[derive(Debug)]
pub(super) struct Neighbour {
    pub(super) table: &'static str,
    prefers_widening: bool,
    /// How far it advances before the first migration goes on.
    phase: Phase,
}

impl Neighbour {
    pub(super) fn random(tables: &[Table], random: &mut SplitMix64) -> Option<Self> {
        let table = tables[1..].iter().find(|it| it.columns[0].name == "id")?.name;
        let phase = pick(random, &[Phase::Planned, Phase::Expanded, Phase::Constrained]);
        let prefers_widening = random.below(2) == 0;
        (random.below(4) == 0).then_some(Self { table, prefers_widening, phase })
    }

    /// Begins the migration, unless it is told to wait for the first one.
    pub(super) async fn begin(&self, app: &mut App) {
        match self.start(app).await {
            Ok(mut migration) => _ = migration.advance_to(self.phase).await.unwrap(),
            Err(error) => {
                let error = error.to_string();
                let names_first =
                    error.contains("migration users") && error.contains("finish that");
                assert!(names_first && !error.contains("drop"), "{error}");
            }
        }
    }

    /// Brings the migration to its end, once the first one is forgotten.
    pub(super) async fn finish(&self, app: &mut App) -> Result<(), String> {
        let finish = async {
            let address = app.trial.database.address.clone();
            let mut migration = match Migration::all(&address).await?.is_empty() {
                true => self.start(app).await?,
                false => Migration::open(&address, self.table, options(&ACCEPTED)).await?,
            };
            // The first migration has changed the table since this plan was made.
            if let Err(Error::Gate { reasons, .. }) = migration.advance_to(Phase::Expanded).await
                && reasons.contains("plan again")
            {
                migration.forget().await?;
                migration = self.start(app).await?;
            }
            migration.advance_to(Phase::Contracted).await?;
            if !migration.plan().widens() {
                migration.rename().await?;
            }
            migration.forget().await
        };
        finish.await.map_err(|error| format!("the second migration failed: {error}"))
    }

    async fn start(&self, app: &mut App) -> Result<Migration, Error> {
        let can_widen = methods(app.trial.database.engine).await.contains(&Target::bigint());
        let target = if self.prefers_widening && can_widen { Target::bigint() } else { flakes() };
        let wish = Wish::new(self.table, target);
        let plan = survey(&mut app.trial.session, &wish, &SystemClock).await?;
        Migration::begin(&app.trial.database.address, &plan, options(&ACCEPTED)).await
    }
}
