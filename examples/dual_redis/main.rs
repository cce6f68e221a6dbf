//! Changes the ids of customers and orders in Redis from UUIDs to snowflakes, while three instances
//! write. The migration goes back twice before it ends. A ledger checks every read.
//!
//! `cargo run -p idgen-examples --example dual_redis --features redis -- redis://127.0.0.1:6379`

mod check;
mod instance;
mod store;

use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread;

use idgen::dual::{Backfill, BackfillError, Dual, Phase};
use idgen::prelude::*;

use crate::instance::{Instance, Ledger, ORDERS};
use crate::store::{Error, Shop};

const INSTANCES: u64 = 3;

/// The phases at which the migration turns round, and its end.
const ROUTE: [Phase; 5] = [
    Phase::Backfilled,
    Phase::Planned,
    Phase::OldWritesStopped,
    Phase::Expanded,
    Phase::Contracted,
];

/// An instance confirms a phase after this many requests in it.
const REQUESTS: usize = 30;

/// Tells an instance to read the phase from Redis again, and receives its report that it has switched.
struct Control {
    reload: Sender<()>,
    switched: Receiver<()>,
}

fn main() -> Result<(), Error> {
    let address = std::env::args().nth(1).ok_or("give the address of a Redis, as redis://HOST")?;
    let prefix = format!("dual-redis-{}", UuidV7::generate());
    check::check_store(&address, &prefix)?;
    println!("the store passes the check");

    let ledger = Ledger::new();
    let start = |seed| Instance::start(Shop::connect(&address, &prefix)?, &ledger, seed);

    // The operator's instance fills the shop, and later runs the backfill.
    let mut operator = start(0)?;
    let outcome = thread::scope(|scope| {
        (0..2 * ORDERS).try_for_each(|_| operator.serve())?;
        let mut controls = Vec::new();
        let mut threads = Vec::new();
        for seed in 1..=INSTANCES {
            let instance = start(seed)?;
            let (reload, reloads) = channel();
            let (confirm, switched) = channel();
            controls.push(Control { reload, switched });
            threads.push(scope.spawn(move || keep_serving(instance, &reloads, &confirm)));
        }
        let migrated = migrate(&mut operator, &controls);
        drop(controls); // ends the instances
        let mut requests = 0;
        for thread in threads {
            requests += thread.join().map_err(|_| "an instance panicked")??;
        }
        migrated?;
        let (customers, orders) = operator.check_all()?;
        println!("{requests} requests, {customers} customers, {orders} orders: none lost or wrong");
        Ok(())
    });
    outcome.and(operator.shop.remove_everything())
}

fn migrate(operator: &mut Instance<'_>, controls: &[Control]) -> Result<(), Error> {
    let mut phase = Phase::Planned;
    for goal in ROUTE {
        while phase != goal {
            let to = if phase < goal { phase.next() } else { phase.previous() };
            let to = to.ok_or("there is no such step")?;
            if phase.needs_clean_pass(to) {
                backfill(operator, to)?;
            }
            operator.shop.set_phase(to)?;
            // One instance switches after the other, so two phases run side by side.
            for control in controls {
                control.reload.send(())?;
                control.switched.recv()?;
            }
            operator.ids.try_set_phase(to)?;
            phase = to;
        }
        run_stale_job(&mut operator.shop)?;
        operator.check_all()?;
    }
    Ok(())
}

/// Runs a job that has stayed in `backfilling`. The phase in Redis must stop it.
fn run_stale_job(shop: &mut Shop) -> Result<(), Error> {
    let ids = Dual::new(UuidV4::generate, Ids::<Snowflake>::from_env()?, Phase::Backfilling);
    match Backfill::new(&ids).next_page(shop) {
        Err(BackfillError::OtherPhase { .. }) => Ok(()),
        outcome => Err(format!("a stale job was not stopped: {outcome:?}").into()),
    }
}

/// Repeats the backfill until a pass allows the phase `to`.
fn backfill(Instance { ids, shop, .. }: &mut Instance<'_>, to: Phase) -> Result<(), Error> {
    loop {
        let mut pass = Backfill::new(ids);
        while pass.next_page(shop)? {}
        println!("{:<12} {}", ids.moment().phase(), pass.progress());
        if pass.progress().found == 0 {
            return Ok(pass.check(to)?);
        }
    }
}

/// Serves requests until the operator is done, and returns their number.
fn keep_serving(
    mut instance: Instance<'_>,
    reloads: &Receiver<()>,
    confirm: &Sender<()>,
) -> Result<usize, Error> {
    let mut requests = 0;
    loop {
        match reloads.try_recv() {
            Ok(()) => {
                instance.ids.try_set_phase(instance.shop.phase()?)?;
                (0..REQUESTS).try_for_each(|_| instance.serve())?;
                requests += REQUESTS;
                confirm.send(())?;
            }
            Err(TryRecvError::Empty) => {
                instance.serve()?;
                requests += 1;
            }
            Err(TryRecvError::Disconnected) => return Ok(requests),
        }
    }
}
