//! Tests that an app stays clear of the node ids of the backfill and the triggers.

use std::sync::Arc;

use idgen::prelude::{Ids, UuidV4, UuidV7};
use idgen_core::generator::Builder;
use idgen_migrate::app::{Counted, Live, MintError};
use idgen_migrate::session::Engine;
use idgen_migrate::target::{Maker, Target};
use idgen_migrate::{Migration, Phase};

use crate::course::advance_to;
use crate::every_engine;
use crate::references::quick_options;
use crate::shop::{Flake, flakes};
use crate::trial::{PAIR, Trial};

async fn every_maker_follows_the_node_ids_of_the_target(engine: Engine) {
    let target = flakes().outside(&(2..=1_023)).unwrap();
    assert_eq!((target.backfill_lane, target.trigger_lane), (1, 0));
    let layout = target.lanes().unwrap().scheme().layout;
    let mut trial = Trial::of(engine, PAIR, "p", target).await;
    let plan = trial.plan().await;
    let mut migration =
        Migration::begin(&trial.database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Verified).await;
    trial.run("INSERT INTO p (id, n) VALUES (3, 3)").await;

    let live = Arc::new(Live::join(&trial.database.address, "p", "web-1").await.unwrap());
    let mint = |node| {
        let generator = Builder::<Flake>::new().node(node).shared().unwrap();
        Counted::new(Arc::clone(&live), generator).mint().map(drop)
    };
    let reserved = |node| Err(MintError::Reserved { node });
    assert_eq!([0, 1, 1_022, 1_023].map(mint), [reserved(0), reserved(1), Ok(()), Ok(())]);

    let report = migration.verify().await.unwrap();
    assert!(report.faults().is_empty(), "{report:?}");
    let rows = trial.session.rows("SELECT id_new FROM p ORDER BY n", &[]).await.unwrap();
    let ids = rows.iter().map(|row| u128::try_from(row.integer(0).unwrap()).unwrap());
    assert_eq!(ids.map(|id| layout.unpack(id).node).collect::<Vec<_>>(), [1, 1, 0]);
}

async fn a_plain_uuid_v7_never_looks_like_the_databases_own(engine: Engine) {
    let lanes = Target::uuid().lanes().unwrap();
    let trial = Trial::of(engine, PAIR, "p", Target::uuid()).await;
    let plan = trial.plan().await;
    let mut migration =
        Migration::begin(&trial.database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::DualWrite).await;

    let live = Arc::new(Live::join(&trial.database.address, "p", "web-1").await.unwrap());
    let ids = Counted::new(Arc::clone(&live), Ids::<UuidV7>::from_env().unwrap());
    for _ in 0..20_000 {
        let id = ids.mint().unwrap().written().unwrap().0;
        assert_eq!(lanes.maker(id.word()), Maker::App, "{id}");
    }

    let random = Counted::new(live, Ids::<UuidV4>::from_env().unwrap());
    assert!(matches!(random.mint(), Err(MintError::Scheme { .. })));
}

every_engine!(
    every_maker_follows_the_node_ids_of_the_target,
    a_plain_uuid_v7_never_looks_like_the_databases_own
);
