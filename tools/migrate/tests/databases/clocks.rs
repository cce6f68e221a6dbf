//! Tests apps whose clock is behind or ahead of the database's clock.

use std::sync::Arc;

use idgen_core::clock::{Clock, ScriptedClock, SystemClock};
use idgen_core::generator::Builder;
use idgen_core::{Id, IdScheme, UnixTime};
use idgen_migrate::app::{Counted, Dual, Live, MintError, New};
use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Phase};

use crate::course::advance_to;
use crate::every_engine;
use crate::references::{begun, shop};
use crate::server::Database;
use crate::shop::Flake;

/// An hour in milliseconds.
pub(crate) const HOUR: i64 = 3_600_000;

pub(crate) fn moved(time: UnixTime, millis: i64) -> UnixTime {
    UnixTime::from_nanos(time.as_nanos() + i128::from(millis) * 1_000_000)
}

/// An instance of the app that reads all times from one clock.
struct App {
    clock: Arc<ScriptedClock>,
    live: Arc<Live>,
    node: u64,
}

impl App {
    async fn join(database: &Database, name: &str, node: u64, now: UnixTime) -> Self {
        let clock = Arc::new(ScriptedClock::at(now));
        let of_app = Arc::clone(&clock) as Arc<dyn Clock>;
        let live = Live::join_on(&database.address, "c", name, of_app).await.unwrap();
        Self { clock, live: Arc::new(live), node }
    }

    /// Makes a new id with a fresh generator, as a newly started process would.
    fn mint(&self) -> Result<Id<Flake>, MintError> {
        let new = Builder::<Flake>::on(Arc::clone(&self.clock)).node(self.node).shared().unwrap();
        let ids = Dual::new(Arc::clone(&self.live), || 7_i64, new);
        ids.mint().map(|minted| minted.ids.new.map(|New(id)| id).unwrap())
    }

    /// The same in a task, with a `Dual` or a `Counted`.
    async fn mint_async(&self, is_counted: bool) -> Result<Id<Flake>, MintError> {
        let new = Builder::<Flake>::on(Arc::clone(&self.clock)).node(self.node).shared().unwrap();
        let live = Arc::clone(&self.live);
        let task = tokio::spawn(async move {
            let id = match is_counted {
                true => Counted::new(live, new).mint_async().await?.written(),
                false => Dual::new(live, || 7_i64, new).mint_async().await?.ids.new,
            };
            Ok(id.unwrap().0)
        });
        task.await.unwrap()
    }
}

async fn the_migration_waits_for_an_app_with_a_slow_clock(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::Expanded).await;
    let now = SystemClock.wall();
    let behind = App::join(&database, "slow", 1, moved(now, -HOUR)).await;
    let ahead = App::join(&database, "fast", 2, moved(now, HOUR)).await;
    let error = migration.advance().await.unwrap_err();
    let closed = error.to_string();
    assert!(matches!(error, Error::Gate { into: "dual-write", .. }), "{closed}");
    assert!(closed.contains("by the clock of slow;") && closed.contains("(fence)"), "{closed}");
    assert!(!closed.contains("clock of fast"), "{closed}");

    let fence = migration.plan().fence.unwrap();
    let at_fence = Flake::TIMEBASE.unwrap().time_of(fence);
    behind.clock.set(moved(at_fence, 20));
    behind.live.refresh().await.unwrap();
    advance_to(&mut migration, Phase::DualWrite).await;
    for app in [&behind, &ahead] {
        assert_eq!(app.live.refresh().await.unwrap(), Phase::DualWrite);
        assert!(app.mint().unwrap().tick() >= fence);
    }
    // Simulate an instance that joins later. If its clock is slightly behind the first tick that
    // apps may use, the instance waits. If the clock is far behind, the instance returns an error.
    behind.clock.set(moved(at_fence, -700));
    assert!(behind.mint().unwrap().tick() >= fence);
    behind.clock.set(moved(at_fence, -HOUR));
    let error = behind.mint().unwrap_err();
    assert!(matches!(error, MintError::BeforeFence { fence: at, .. } if at == fence), "{error}");
    for is_counted in [false, true] {
        behind.clock.set(moved(at_fence, -700));
        assert!(behind.mint_async(is_counted).await.unwrap().tick() >= fence);
        behind.clock.set(moved(at_fence, -HOUR));
        assert_eq!(behind.mint_async(is_counted).await, Err(error.clone()));
    }
}

every_engine!(the_migration_waits_for_an_app_with_a_slow_clock);
