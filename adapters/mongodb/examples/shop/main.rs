//! Gives customers and orders in MongoDB UUIDv7s, while three instances write. `advance` is killed,
//! one instance is frozen through two phases, and the migration goes back from `old-writes-stopped`
//! before it ends in `swapped`. A ledger checks every read.
//!
//! `cargo run --example shop -- mongodb://127.0.0.1:27017`
//!
//! Given the path of `mongod` instead, it starts a server of its own, and also kills and restarts that.

mod instance;
mod job;
mod server;
mod shop;

use std::sync::Arc;
use std::time::Duration;

use idgen::dual::{Declaration, Event, Operator, Phase};
use idgen::prelude::*;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::instance::{Instance, Ledger, ORDERS};
use crate::server::Server;
use crate::shop::{Error, Shop};

const INSTANCES: u64 = 3;

/// The phases at which the migration turns round, and its end.
const ROUTE: [Phase; 3] = [Phase::OldWritesStopped, Phase::Planned, Phase::Swapped];

/// The staleness limit. The default would make each step take 30 seconds.
const LIMIT: Duration = Duration::from_millis(300);

/// The first instance freezes when it sees the first of these phases, and wakes up in the second.
const FROZEN: [Phase; 2] = [Phase::Backfilled, Phase::ReadingNew];

/// An instance waits this long between two requests.
const PAUSE: Duration = Duration::from_millis(10);

#[tokio::main]
async fn main() -> Result<(), Error> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().ok_or("give the address of a MongoDB, as mongodb://HOST")?;
    // The program starts itself as the job, with the name of its database.
    if let Some(database) = arguments.next() {
        return job::run(Shop::connect(&address, &database).await?).await;
    }

    let database = format!("shop-{}", UuidV7::generate());
    if !address.contains("://") {
        let mut server = Server::start(&address, &database).await?;
        let outcome = run(&server.address(), &database, Some(&mut server)).await;
        return outcome.and(server.remove().await);
    }

    let outcome = run(&address, &database, None).await;
    Shop::connect(&address, &database).await?.database.drop().await?;
    outcome
}

async fn run(address: &str, database: &str, server: Option<&mut Server>) -> Result<(), Error> {
    let mut store = Shop::connect(address, database).await?.store;
    Operator::new().limit(LIMIT).create_async(&mut store).await?;

    let ledger = Arc::new(Ledger::new());
    let start = async |seed| {
        Instance::start(Shop::connect(address, database).await?, Arc::clone(&ledger), seed).await
    };

    // This instance fills the shop, and later runs the backfill and checks everything.
    let mut main = start(0).await?;
    for _ in 0..2 * ORDERS {
        main.serve().await?;
    }

    let (announce, announced) = watch::channel(Phase::Planned);
    let mut tasks = Vec::new();
    for seed in 1..=INSTANCES {
        tasks.push(tokio::spawn(keep_serving(start(seed).await?, announced.clone(), seed == 1)));
    }
    let migrated = migrate(&mut main, announce, address, server).await;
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
    server: Option<&mut Server>,
) -> Result<(), Error> {
    job::start_and_kill(address, main.shop.database.name()).await?;
    if let Some(server) = server {
        server.restart().await?;
        println!("killed and restarted the server");
    }

    for goal in ROUTE {
        let report = |event| match event {
            Event::Settling { phase, .. } => _ = announce.send_replace(phase),
            Event::Clean { .. } => println!("{event}"),
            _ => {}
        };
        main.shop.go(goal, report).await?;
        main.check_all().await?;
        println!("reached {goal}");
    }

    Operator::new().declare_async(&mut main.shop.store, Declaration::SwappedIsFinal).await?;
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
        let phase = instance.ids.phase();
        if will_freeze && phase == FROZEN[0] {
            will_freeze = false;
            let frozen = Arc::clone(&instance.freezer).lock_owned().await;
            announced.wait_for(|phase| *phase >= FROZEN[1]).await?;
            if instance.serve().await? {
                return Err("the frozen instance has served a request with its old phase".into());
            }
            drop(frozen);
            println!("an instance slept from {phase} to {}, and was refused", FROZEN[1]);
        }

        requests += usize::from(instance.serve().await?);
        sleep(PAUSE).await;
    }
    Ok(requests)
}
