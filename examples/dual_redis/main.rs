//! Changes the ids of customers and orders in Redis from UUIDs to snowflakes, while three instances
//! write. One of them is frozen through two phases, and the migration goes back before it ends. A
//! ledger checks every read.
//!
//! `IDGEN_STORE=this-machine cargo run -p idgen-examples --example dual_redis --features redis -- redis://127.0.0.1:6379`

mod check;
mod instance;
mod store;

use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread;
use std::time::Duration;

use idgen::dual::{Backfill, BackfillError, Declaration, Operator, Phase, PhaseError};
use idgen::prelude::*;

use crate::instance::{Instance, Ledger, ORDERS};
use crate::store::{Error, Shop};

const INSTANCES: u64 = 3;

/// The staleness limit. The default would make each step take 30 seconds.
const LIMIT: Duration = Duration::from_millis(200);

/// The phases at which the migration turns round, and its end.
const ROUTE: [Phase; 3] = [Phase::OldWritesStopped, Phase::Expanded, Phase::Contracted];

/// The first instance freezes when it sees the first of these phases, and wakes up in the second.
const FROZEN: [Phase; 2] = [Phase::Backfilled, Phase::ReadingNew];

/// An instance reads the phase again after this many requests.
const REQUESTS: usize = 10;

fn main() -> Result<(), Error> {
    let address = std::env::args().nth(1).ok_or("give the address of a Redis, as redis://HOST")?;
    let prefix = format!("dual-redis-{}", UuidV7::generate());
    check::check_store(&address, &prefix)?;
    println!("the store passes the check");

    let mut shop = Shop::connect(&address, &prefix)?;
    Operator::new().limit(LIMIT).create(&mut shop)?;
    run(&address, &prefix).and(shop.remove_everything())
}

fn run(address: &str, prefix: &str) -> Result<(), Error> {
    let ledger = Ledger::new();
    let start = |seed| Instance::start(Shop::connect(address, prefix)?, &ledger, seed);

    // This instance fills the shop, and later runs the backfill and checks everything.
    let mut main = start(0)?;
    for _ in 0..2 * ORDERS {
        main.refresh()?;
        main.serve()?;
    }

    thread::scope(|scope| {
        let mut listeners = Vec::new();
        let mut threads = Vec::new();
        for seed in 1..=INSTANCES {
            let instance = start(seed)?;
            let (announce, announced) = channel();
            listeners.push(announce);
            threads.push(scope.spawn(move || keep_serving(instance, &announced, seed == 1)));
        }

        let migrated = migrate(&mut main, listeners);
        let mut requests = 0;
        for thread in threads {
            requests += thread.join().map_err(|_| "an instance panicked")??;
        }
        migrated?;

        let (customers, orders) = main.check_all()?;
        println!("{requests} requests, {customers} customers, {orders} orders: none lost or wrong");
        Ok(())
    })
}

/// Moves the phase record along the route. It never asks the instances where they are: `listeners`
/// only wake the frozen one, and end them all when they are dropped.
fn migrate(main: &mut Instance<'_>, listeners: Vec<Sender<Phase>>) -> Result<(), Error> {
    let operator = Operator::new();
    let mut phase = operator.settle(&mut main.shop)?.phase();
    for goal in ROUTE {
        while phase != goal {
            let to = if phase < goal { phase.next() } else { phase.previous() };
            let to = to.ok_or("there is no such step")?;
            match operator.set_phase(&mut main.shop, to) {
                // This operator runs the backfill only when the record insists.
                Err(PhaseError::NeedsCleanPass { .. }) => backfill(main)?,
                outcome => {
                    phase = outcome?.phase();
                    listeners.iter().try_for_each(|listener| listener.send(phase))?;
                    operator.settle(&mut main.shop)?;
                }
            }
        }
        main.check_all()?;
        println!("reached {phase}");
    }
    Ok(())
}

fn backfill(Instance { ids, shop, .. }: &mut Instance<'_>) -> Result<(), Error> {
    let mut pass = Backfill::new(ids);
    while let Err(error) = pass.run(shop, |_, _| ControlFlow::Continue(())) {
        let BackfillError::LoneNewId { .. } = error else { return Err(error.into()) };
        // This program has kept its phase record and skipped no pass. So such a reference was
        // cleared by an instance in `expanded`.
        Operator::new().declare(shop, Declaration::LoneNewIdsWereCleared)?;
    }
    println!("{:<12} {pass}", ids.phase());
    Ok(())
}

/// Serves requests until the operator is done, and returns their number.
fn keep_serving(
    mut instance: Instance<'_>,
    announced: &Receiver<Phase>,
    mut will_freeze: bool,
) -> Result<usize, Error> {
    let mut requests = 0;
    while announced.try_recv() != Err(TryRecvError::Disconnected) {
        let phase = instance.refresh()?;
        if will_freeze && phase == FROZEN[0] {
            will_freeze = false;
            while announced.recv()? != FROZEN[1] {}
            if instance.serve()? {
                return Err("the frozen instance has served a request with its old phase".into());
            }
            println!("an instance slept from {phase} to {}, and was refused", instance.refresh()?);
        }

        for _ in 0..REQUESTS {
            requests += usize::from(instance.serve()?);
        }
    }
    Ok(requests)
}
