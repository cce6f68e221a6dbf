//! Gives customers and orders in MongoDB UUIDv7s, while three instances write. A backfill is killed,
//! one instance is frozen through two phases, and the migration goes back once before it ends in
//! `swapped`. A ledger checks every read.
//!
//! `cargo run --example shop -- mongodb://127.0.0.1:27017`

mod instance;
mod job;
mod shop;

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use idgen::dual::{Backfill, BackfillError, Declaration, Operator, Phase};
use idgen::prelude::*;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::instance::{Instance, Ledger, ORDERS};
use crate::shop::{Error, Shop};

const INSTANCES: u64 = 3;

/// The phases at which the migration turns round, and its end.
const ROUTE: [Phase; 3] = [Phase::ReadingNew, Phase::Planned, Phase::Swapped];

/// The staleness limit. The default would make each step take 30 seconds.
const LIMIT: Duration = Duration::from_millis(300);

/// The first instance freezes when it sees the first of these phases, and wakes up in the second.
const FROZEN: [Phase; 2] = [Phase::Backfilled, Phase::ReadingNew];

/// An instance reads the phase again after this many requests.
const REQUESTS: usize = 5;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().ok_or("give the address of a MongoDB, as mongodb://HOST")?;
    // The program starts itself as the job, with the name of its database.
    if let Some(database) = arguments.next() {
        return job::run(Shop::connect(&address, &database).await?).await;
    }
    let database = format!("shop-{}", UuidV7::generate());
    let outcome = run(&address, &database).await;
    Shop::connect(&address, &database).await?.database.drop().await?;
    outcome
}

async fn run(address: &str, database: &str) -> Result<(), Error> {
    let mut store = Shop::connect(address, database).await?.store;
    Operator::new().limit(LIMIT).create_async(&mut store).await?;

    let ledger = Arc::new(Ledger::new());
    let start = async |seed| {
        Instance::start(Shop::connect(address, database).await?, Arc::clone(&ledger), seed).await
    };

    // This instance fills the shop, and later runs the backfill and checks everything.
    let mut main = start(0).await?;
    for _ in 0..2 * ORDERS {
        main.refresh().await?;
        main.serve().await?;
    }

    let (announce, announced) = watch::channel(Phase::Planned);
    let mut tasks = Vec::new();
    for seed in 1..=INSTANCES {
        tasks.push(tokio::spawn(keep_serving(start(seed).await?, announced.clone(), seed == 1)));
    }
    let migrated = migrate(&mut main, announce, address).await;
    let mut requests = 0;
    for task in tasks {
        requests += task.await??;
    }
    migrated?;

    let (customers, orders) = main.check_all().await?;
    let phase = main.ids.phase();
    println!(
        "{phase}: {requests} requests, {customers} customers, {orders} orders: none lost or wrong"
    );
    Ok(())
}

/// Moves the phase record along the route. It never asks the instances where they are: `announce`
/// only wakes the frozen one, and ends them all when it is dropped.
async fn migrate(
    main: &mut Instance,
    announce: watch::Sender<Phase>,
    address: &str,
) -> Result<(), Error> {
    let operator = Operator::new();
    let mut record = operator.settle_async(&mut main.shop.store, sleep).await?;
    for goal in ROUTE {
        while record.phase() != goal {
            let phase = record.phase();
            let to = if phase < goal { phase.next() } else { phase.previous() };
            let to = to.ok_or("there is no such step")?;

            let mut cursor = None;
            if phase == Phase::Expanded {
                main.shop.store.create_indexes().await?;
            } else if phase == Phase::Backfilling && goal == ROUTE[0] {
                cursor = Some(job::start_and_kill(address, main.shop.database.name()).await?);
            }
            if record.needs_clean_pass(to) {
                backfill(main, cursor).await?;
            }

            operator.set_phase_async(&mut main.shop.store, to).await?;
            announce.send_replace(to);
            record = operator.settle_async(&mut main.shop.store, sleep).await?;
        }
        main.check_all().await?;
        println!("reached {goal}");
    }

    operator.declare_async(&mut main.shop.store, Declaration::SwappedIsFinal).await?;
    Ok(())
}

/// Repeats the backfill until a pass is clean. The first pass continues at `cursor`.
async fn backfill(
    Instance { ids, shop, .. }: &mut Instance,
    cursor: Option<String>,
) -> Result<(), Error> {
    let mut pass =
        cursor.map_or_else(|| Backfill::new(ids), |cursor| Backfill::resume(ids, cursor));
    let go_on = |_, _| async { ControlFlow::Continue(()) };
    while let Err(error) = pass.run_async(&mut shop.store, go_on).await {
        let BackfillError::LoneNewId { .. } = error else { return Err(error.into()) };
        // This program has kept its phase record and skipped no pass. So such a reference was
        // cleared by an instance in `expanded`.
        Operator::new().declare_async(&mut shop.store, Declaration::LoneNewIdsWereCleared).await?;
    }
    println!("{:<12} {pass}", ids.phase());
    Ok(())
}

/// Serves requests until the operator is done, and returns their number.
async fn keep_serving(
    mut instance: Instance,
    mut announced: watch::Receiver<Phase>,
    mut will_freeze: bool,
) -> Result<usize, Error> {
    let mut requests = 0;
    while announced.has_changed().is_ok() {
        let phase = instance.refresh().await?;
        if will_freeze && phase == FROZEN[0] {
            will_freeze = false;
            announced.wait_for(|phase| *phase == FROZEN[1]).await?;
            if instance.serve().await? {
                return Err("the frozen instance has served a request with its old phase".into());
            }
            println!(
                "an instance slept from {phase} to {}, and was refused",
                instance.refresh().await?
            );
        }

        for _ in 0..REQUESTS {
            requests += usize::from(instance.serve().await?);
        }
    }
    Ok(requests)
}
