//! Changes the ids of customers from UUIDs to snowflakes, while the app runs. A vector stands for
//! the store, which could be MongoDB, DynamoDB or any other. `dual_redis` has references, and uses
//! the Redis adapter.
//!
//! `IDGEN_STORE=this-machine cargo run -p idgen-examples --example dual_write`

use idgen::dual::{
    BackfillStore, Dual, Either, Known, MemoryPhase, Operator, Page, Phase, PhaseStore, Stored,
};
use idgen::prelude::*;

type Error = Box<dyn std::error::Error + Send + Sync>;
type Uuid = Id<UuidV4>;
type Flake = Id<Snowflake>;

/// A customer's name, and her ids.
type Customer = Stored<&'static str, Uuid, Flake>;

#[derive(Default)]
struct Shop {
    customers: Vec<Customer>,
    /// A real app keeps the phase record in its database, and calls `Dual::connect`.
    phase: MemoryPhase,
}

fn main() -> Result<(), Error> {
    let mut shop = Shop::default();
    let snowflakes = Ids::<Snowflake>::from_env()?; // each instance leases a node id of its own
    let ids = Dual::in_memory(UuidV4::generate, snowflakes, &shop.phase);
    shop.customers.push(Customer { location: "Ada", ids: ids.mint()? }); // a UUID only

    // On the way, the backfill gives Ada a snowflake.
    Operator::new().advance(&ids, &mut shop, Phase::Swapped, |_progress| {})?;
    shop.customers.push(Customer { location: "Grace", ids: ids.mint()? }); // both ids

    for customer in &shop.customers {
        let found = ids.lookup(customer.ids)?.shadow_read(|id| shop.get(id))?;
        let found = found.ok_or("a customer is lost")?;
        let (old, new) = found.ids.old.zip(found.ids.new).ok_or("an id is missing")?;
        println!("{:<5} {} -> {}", found.location, old.0, new.0);
    }
    let reads = ids.shadow_reads();
    println!("reads by both ids: {} agreed, {} disagreed", reads.agreed, reads.disagreed);
    Ok(())
}

impl Shop {
    fn get(&self, id: Either<Uuid, Flake>) -> Result<Option<Customer>, Error> {
        let found = self.customers.iter().find(|customer| match id {
            Either::Old(old) => customer.ids.old == Some(old),
            Either::New(new) => customer.ids.new == Some(new),
        });
        Ok(found.cloned())
    }
}

impl PhaseStore for Shop {
    fn read_phase(&mut self) -> Result<Option<String>, Error> {
        self.phase.read_phase()
    }

    fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Error> {
        self.phase.replace_phase(read, record)
    }
}

impl BackfillStore<Uuid, Flake> for Shop {
    type Location = &'static str;
    type Error = Error;

    fn page(&mut self, _cursor: Option<&str>) -> Result<Page<&'static str, Uuid, Flake>, Error> {
        Ok(Page { records: self.customers.clone(), references: Vec::new(), next: None })
    }

    fn find(&mut self, _: &&str, id: Either<Uuid, Flake>) -> Result<Option<Customer>, Error> {
        self.get(id)
    }

    fn replace(&mut self, read: &Customer, ids: &Known<Uuid, Flake>) -> Result<bool, Error> {
        let unchanged = self.customers.iter_mut().find(|customer| *customer == read);
        Ok(unchanged.map(|customer| customer.ids = *ids).is_some())
    }
}
