//! Gives customers and orders in MongoDB UUIDv7s, while three instances write. A backfill is killed,
//! and the migration goes back once before it ends in `swapped`. A ledger checks every read.
//!
//! `cargo run --example shop -- mongodb://127.0.0.1:27017`

mod instance;
mod job;
mod shop;

use std::ops::ControlFlow;
use std::sync::Arc;

use idgen::dual::{Backfill, Phase};
use idgen::prelude::*;
use tokio::sync::watch;

use crate::instance::{Instance, Ledger, ORDERS};
use crate::shop::{Error, Shop};

const INSTANCES: u64 = 3;

/// The phases at which the migration turns round, and its end.
const ROUTE: [Phase; 3] = [Phase::ReadingNew, Phase::Planned, Phase::Swapped];

/// An instance reads the phase again after this many requests.
const REQUESTS: usize = 15;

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
    let ledger = Arc::new(Ledger::new());
    let start = async |seed| {
        Instance::start(Shop::connect(address, database).await?, Arc::clone(&ledger), seed).await
    };
    // The operator's instance fills the shop, and later runs the backfill.
    let mut operator = start(0).await?;
    for _ in 0..2 * ORDERS {
        operator.serve().await?;
    }
    let mut reports = Vec::new();
    let mut tasks = Vec::new();
    for seed in 1..=INSTANCES {
        let (report, reported) = watch::channel(Phase::Planned);
        reports.push(reported);
        tasks.push(tokio::spawn(keep_serving(start(seed).await?, report)));
    }
    let migrated = migrate(&mut operator, reports, address).await;
    let mut requests = 0;
    for task in tasks {
        requests += task.await??;
    }
    migrated?;
    let (customers, orders) = operator.check_all().await?;
    let phase = operator.shop.store.phase().await?;
    println!(
        "{phase}: {requests} requests, {customers} customers, {orders} orders: none lost or wrong"
    );
    Ok(())
}

/// Each of `reports` has the phase of an instance. The instances end when these are dropped.
async fn migrate(
    operator: &mut Instance,
    mut reports: Vec<watch::Receiver<Phase>>,
    address: &str,
) -> Result<(), Error> {
    let mut phase = Phase::Planned;
    for goal in ROUTE {
        while phase != goal {
            let to = if phase < goal { phase.next() } else { phase.previous() };
            let to = to.ok_or("there is no such step")?;
            let mut cursor = None;
            if phase == Phase::Expanded {
                operator.shop.store.create_indexes().await?;
            } else if phase == Phase::Backfilling && goal == ROUTE[0] {
                cursor = Some(job::start_and_kill(address, operator.shop.database.name()).await?);
            }
            if phase.needs_clean_pass(to) {
                backfill(operator, cursor, to).await?;
            }
            operator.shop.store.set_phase(to).await?;
            for report in &mut reports {
                report.wait_for(|reported| *reported == to).await?;
            }
            operator.ids.try_set_phase(to)?;
            phase = to;
        }
        operator.check_all().await?;
        println!("reached {phase}");
    }
    Ok(())
}

/// Repeats the backfill until a pass allows the phase `to`. The first pass continues at `cursor`.
async fn backfill(
    Instance { ids, shop, .. }: &mut Instance,
    cursor: Option<String>,
    to: Phase,
) -> Result<(), Error> {
    let mut pass =
        cursor.map_or_else(|| Backfill::new(ids), |cursor| Backfill::resume(ids, cursor));
    let report = |progress, cursor: Option<String>| {
        if cursor.is_none() {
            println!("{:<12} {progress}", ids.moment().phase());
        }
        async { ControlFlow::Continue(()) }
    };
    pass.run_async(&mut shop.store, report).await?;
    Ok(pass.check(to)?)
}

/// Serves requests until the operator is done, and returns their number.
async fn keep_serving(
    mut instance: Instance,
    report: watch::Sender<Phase>,
) -> Result<usize, Error> {
    let mut requests = 0;
    loop {
        let phase = instance.shop.store.phase().await?;
        instance.ids.try_set_phase(phase)?;
        for _ in 0..REQUESTS {
            instance.serve().await?;
        }
        requests += REQUESTS;
        if report.send(phase).is_err() {
            return Ok(requests);
        }
    }
}
