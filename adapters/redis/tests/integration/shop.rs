//! Customers and orders, and an operator who does not wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use idgen::dual::{BackfillError, Dual, Operator, Phase, PhaseRecord};
use idgen::prelude::*;
use idgen_core::UnixTime;
use idgen_core::clock::ScriptedClock;
use idgen_redis::{Error, RedisStore};
use idgen_rig::Redis;

pub(crate) const CUSTOMER: &str = "customer:{id}";
pub(crate) const ORDER: &str = "order:{id}";

pub(crate) type Uuid = Id<UuidV4>;
pub(crate) type Store = RedisStore<Uuid, u64>;
pub(crate) type Record = idgen_redis::Record<Uuid, u64>;
pub(crate) type Generators = Dual<Uuid, u64>;

pub(crate) fn store(address: &str) -> Store {
    Store::new(address, "test").unwrap().references(ORDER, "customer", CUSTOMER).unwrap()
}

/// A connection of the app as it was before the migration.
pub(crate) fn plain(address: &str) -> redis::Connection {
    redis::Client::open(address).unwrap().get_connection().unwrap()
}

/// A Redis that keeps its acknowledged writes when its process is killed.
pub(crate) fn persistent() -> Redis {
    Redis::with(&["--appendonly", "yes", "--appendfsync", "no"])
}

/// Returns a number as long as a snowflake, which no other process returns.
pub(crate) fn new_id() -> u64 {
    // It guards no other data.
    static COUNT: AtomicU64 = AtomicU64::new(0);
    1 << 60 | u64::from(std::process::id()) << 32 | COUNT.fetch_add(1, Ordering::Relaxed)
}

/// Waits by a scripted clock, so only instances that it refreshes itself keep up with it.
pub(crate) fn operator() -> Operator {
    Operator::new().clock(Arc::new(ScriptedClock::at(UnixTime::EPOCH)))
}

/// One instance, in `planned`.
pub(crate) struct Shop {
    pub(crate) store: Store,
    pub(crate) ids: Generators,
}

impl Shop {
    pub(crate) fn create(mut store: Store) -> Self {
        operator().limit(idgen_rig::PATIENCE).create(&mut store).unwrap();
        Self::open(store)
    }

    pub(crate) fn open(mut store: Store) -> Self {
        Self { ids: Dual::open(UuidV4::generate, new_id, &mut store).unwrap(), store }
    }

    pub(crate) fn go(&mut self, to: Phase) -> Result<PhaseRecord, BackfillError<Error>> {
        if self.ids.phase() < to {
            operator().advance(&self.ids, &mut self.store, to, |_| {})
        } else {
            operator().rollback(&self.ids, &mut self.store, to, |_| {})
        }
    }

    pub(crate) fn customer(&mut self, name: &str) -> Record {
        self.store.insert(&self.ids, CUSTOMER, &[("name", name)], &[]).unwrap()
    }

    pub(crate) fn order(&mut self, customer: &Record) -> Record {
        self.store.insert(&self.ids, ORDER, &[("item", "tea")], &[("customer", customer)]).unwrap()
    }

    /// Reads an order by the id that its client got, and returns the name of its customer.
    pub(crate) fn customer_of(&mut self, order: &Record) -> Option<String> {
        let order = self.store.get(&self.ids, ORDER, order.id).unwrap().unwrap();
        let customer = self.store.follow(&self.ids, &order, "customer").unwrap()?;
        Some(customer.field("name").unwrap())
    }
}
