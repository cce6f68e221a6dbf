//! A whole migration while three processes write, and compare each read with their own ledger.
//!
//! The first `advance` is killed in the middle of a pass. During the second, Redis is killed and
//! restarted, and one instance is frozen for several phases. The migration then rolls back from
//! `old-writes-stopped` to `planned`, and ends in `contracted`.

use std::io::{BufRead, BufReader};
use std::num::NonZeroU32;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, thread};

use idgen::ErrorKind;
use idgen::dual::{BackfillError, Dual, Event, Operator, Phase};
use idgen::prelude::*;
use idgen_core::clock::{Clock, SystemClock};
use idgen_redis::Error;
use idgen_rig::{Redis, rerun, wait_until};
use idgen_testkit::SplitMix64;
use redis::Commands;

use crate::shop::{CUSTOMER, Generators, ORDER, Record, Shop, Store, new_id, persistent, plain};

/// In a child process, its role and the server's address.
const ROLE: &str = "IDGEN_TEST_DUAL_ROLE";

const LIMIT: Duration = Duration::from_millis(300);
const INSTANCES: usize = 3;
const ORDERS: usize = 90;

#[test]
#[ignore = "needs Redis: scripts/test dual"]
fn a_migration_survives_a_restart_a_killed_advance_and_a_frozen_instance() {
    if let Ok(role) = env::var(ROLE) {
        return match role.split_once(' ').unwrap() {
            ("instance", address) => Instance::start(address).serve(address),
            (_, address) => advance_until_killed(address),
        };
    }

    let mut redis = persistent();
    let address = redis.address();
    Operator::new().limit(LIMIT).create(&mut store(&address)).unwrap();
    let mut instances = [(); INSTANCES].map(|()| Process::start("instance", &address));
    audit(&redis, &mut instances);

    let mut job = Process::start("advance", &address);
    let mut lines = BufReader::new(job.0.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("backfilling:")));
    drop(job);

    let Shop { ids, mut store } = Shop::open(store(&address));
    let mut faults = 0;
    let mut inject = |event| {
        match (faults, event) {
            (0, Event::Page { .. }) => redis.restart(),
            (1, Event::Settling { phase: Phase::Backfilled, .. }) => instances[0].signal("-STOP"),
            (2, Event::Settling { phase: Phase::OldWritesStopped, .. }) => {
                instances[0].signal("-CONT")
            }
            _ => return,
        }
        faults += 1;
    };
    let operator = Operator::new();
    wait_until("advance succeeds", || {
        match operator.advance(&ids, &mut store, Phase::OldWritesStopped, &mut inject) {
            Err(BackfillError::Phase(error)) if error.kind() == ErrorKind::Unavailable => false,
            Err(BackfillError::Store(Error::Driver(_))) => false,
            outcome => outcome.unwrap().is_settled(),
        }
    });
    assert_eq!(faults, 3);
    audit(&redis, &mut instances);

    operator.rollback(&ids, &mut store, Phase::Planned, |_| {}).unwrap();
    audit(&redis, &mut instances);
    operator.advance(&ids, &mut store, Phase::Contracted, |_| {}).unwrap();
    audit(&redis, &mut instances);
}

fn store(address: &str) -> Store {
    crate::shop::store(address).page_size(NonZeroU32::new(40).unwrap())
}

/// Has each instance compare all of its records with its ledger.
fn audit(redis: &Redis, instances: &mut [Process]) {
    redis.send("DEL audited");
    redis.send("INCR audit");
    wait_until("each instance has checked its records", || {
        assert!(instances.iter_mut().all(|instance| instance.0.try_wait().unwrap().is_none()));
        redis.send("SCARD audited") == INSTANCES.to_string()
    });
}

fn advance_until_killed(address: &str) {
    let Shop { ids, mut store } = Shop::open(store(address));
    let report = |event| {
        if let Event::Page { .. } = event {
            println!("{event}");
            thread::park();
        }
    };
    Operator::new().advance(&ids, &mut store, Phase::Verified, report).unwrap();
}

/// A child that is killed when it is dropped.
struct Process(Child);

impl Process {
    fn start(role: &str, address: &str) -> Self {
        Self(rerun().env(ROLE, format!("{role} {address}")).stdout(Stdio::piped()).spawn().unwrap())
    }

    fn signal(&self, signal: &str) {
        let command = format!("kill {signal} {}", self.0.id());
        assert!(Command::new("sh").args(["-c", &command]).status().unwrap().success());
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

struct Instance {
    ids: Generators,
    store: Store,
    customers: Vec<Record>,
    /// Each order, and the key of its customer.
    orders: Vec<(Record, Option<String>)>,
    random: SplitMix64,
}

impl Instance {
    fn start(address: &str) -> Self {
        Self {
            ids: Dual::connect(UuidV4::generate, new_id, store(address)).unwrap(),
            store: store(address),
            customers: Vec::new(),
            orders: Vec::new(),
            random: SplitMix64::new(std::process::id().into()),
        }
    }

    fn serve(mut self, address: &str) {
        while self.orders.len() < ORDERS {
            let order = self.new_order();
            self.orders.push(order);
        }

        let mut last_audit = None;
        loop {
            for _ in 0..10 {
                self.change_any_order();
                SystemClock.wait(Duration::from_millis(10));
            }

            // This fails while Redis restarts.
            let Ok(mut redis) = redis::Client::open(address).unwrap().get_connection() else {
                continue;
            };
            let audit: Option<u32> = redis.get("audit").unwrap_or(last_audit);
            if std::mem::replace(&mut last_audit, audit) != audit {
                self.check_all(address);
                let _: () = redis.sadd("audited", std::process::id()).unwrap();
            }
        }
    }

    fn change_any_order(&mut self) {
        let index = self.below(ORDERS);
        self.check(index);

        // Some orders change only early or late. Otherwise the next write would hide each fault.
        let phase = self.ids.phase();
        let is_resting = [phase > Phase::DualWrite, phase < Phase::Swapped, false][index % 3];
        if is_resting {
            return;
        }

        let order = self.orders[index].0.clone();
        let choice = self.below(6);
        if choice == 0 {
            self.retry(|store, _| store.delete(&order));
            self.orders[index] = self.new_order();
            return;
        }

        let customer = (choice > 1).then(|| self.any_customer());
        assert!(self.retry(|store, ids| {
            let target = customer.as_ref().map(|known| reread(store, ids, CUSTOMER, known));
            store.set_reference(ids, &order, "customer", target.transpose()?.as_ref())
        }));
        self.orders[index].1 = customer.map(|customer| customer.key);
    }

    fn new_order(&mut self) -> (Record, Option<String>) {
        let customer = self.any_customer();
        let order = self.retry(|store, ids| {
            let target = reread(store, ids, CUSTOMER, &customer)?;
            store.insert(ids, ORDER, &[("item", "tea")], &[("customer", &target)])
        });
        (order, Some(customer.key))
    }

    /// Picks a customer. New ones arrive in every phase.
    fn any_customer(&mut self) -> Record {
        if self.customers.is_empty() || self.below(10) == 0 {
            let customer =
                self.retry(|store, ids| store.insert(ids, CUSTOMER, &[("name", "Ada")], &[]));
            self.customers.push(customer);
        }
        let index = self.below(self.customers.len());
        self.customers[index].clone()
    }

    fn check(&mut self, index: usize) {
        let (order, expected) = self.orders[index].clone();
        let customer = self.retry(|store, ids| {
            let order = reread(store, ids, ORDER, &order)?;
            let by_link = store.get(ids, ORDER, order.id)?.map(|found| found.key);
            assert_eq!(by_link.as_ref(), Some(&order.key));
            store.follow(ids, &order, "customer")
        });
        assert_eq!(customer.map(|customer| customer.key), expected, "{order:?}");
    }

    /// In `planned`, also reads each order as the original app does.
    fn check_all(&mut self, address: &str) {
        (0..ORDERS).for_each(|index| self.check(index));
        if self.ids.phase() != Phase::Planned {
            return;
        }

        let mut redis = plain(address);
        for (order, expected) in &self.orders {
            let key = format!("order:{}", order.ids.old.unwrap());
            let (item, customer): (String, Option<String>) =
                redis.hmget(key, &["item", "customer"]).unwrap();
            assert_eq!((&*item, &customer.map(|id| format!("customer:{id}"))), ("tea", expected));
        }
    }

    /// Repeats a request while the server is down, or the phase is stale or has moved on since the
    /// request read its target.
    fn retry<T>(
        &mut self,
        mut request: impl FnMut(&mut Store, &Generators) -> Result<T, Error>,
    ) -> T {
        let mut answer = None;
        wait_until("the request succeeds", || {
            answer = match request(&mut self.store, &self.ids) {
                Err(error) if error.kind() == ErrorKind::Unavailable => None,
                Err(Error::Untimely(_)) => None,
                outcome => Some(outcome.unwrap()),
            };
            answer.is_some()
        });
        answer.unwrap()
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.below(bound as u64)).unwrap()
    }
}

/// Reads a record that must exist.
fn reread(
    store: &mut Store,
    ids: &Generators,
    pattern: &str,
    record: &Record,
) -> Result<Record, Error> {
    let id = record.ids.old.map_or(record.ids, Into::into);
    Ok(store.get(ids, pattern, id)?.unwrap())
}
