//! One instance of the app. It creates customers and orders, changes and clears the customers of
//! orders, and deletes orders. It compares each read with a ledger.

use std::sync::{Mutex, MutexGuard, PoisonError};

use idgen::dual::{Dual, Either, MintError, Phase, Stale};
use idgen::prelude::*;
use idgen_testkit::SplitMix64;

use crate::store::{BUYER, CUSTOMER, Error, Flake, ORDER, OWN, Shop, Uuid};

const FIRST_CUSTOMERS: usize = 40;
pub(crate) const ORDERS: usize = 200;

/// What the shop must contain, by the keys of its records. A real app has no ledger.
pub(crate) struct Ledger {
    customers: Mutex<Vec<String>>,
    /// A request holds its order's lock, so that the ledger and Redis change in the same order. The
    /// backfill takes no lock.
    orders: Vec<Mutex<Option<Order>>>,
}

struct Order {
    key: String,
    buyer: Option<String>,
}

impl Ledger {
    pub(crate) fn new() -> Self {
        Self {
            customers: Mutex::default(),
            orders: (0..ORDERS).map(|_| Mutex::default()).collect(),
        }
    }
}

pub(crate) struct Instance<'a> {
    pub(crate) ids: Dual<Uuid, Flake>,
    pub(crate) shop: Shop,
    ledger: &'a Ledger,
    random: SplitMix64,
}

impl<'a> Instance<'a> {
    pub(crate) fn start(mut shop: Shop, ledger: &'a Ledger, seed: u64) -> Result<Self, Error> {
        // Each instance leases a node id of its own.
        let ids = Dual::open(UuidV4::generate, Ids::<Snowflake>::from_env()?, &mut shop)?;
        Ok(Self { ids, shop, ledger, random: SplitMix64::new(seed) })
    }

    pub(crate) fn refresh(&mut self) -> Result<Phase, Error> {
        Ok(self.ids.refresh(&mut self.shop)?.phase())
    }

    /// Serves one request. Returns `false` if it was refused, because the phase is stale.
    pub(crate) fn serve(&mut self) -> Result<bool, Error> {
        Ok(!is_stale(self.change_any_order())?)
    }

    fn change_any_order(&mut self) -> Result<(), Error> {
        let index = self.below(ORDERS);
        let mut slot = lock(&self.ledger.orders[index]);
        let Some(order) = &mut *slot else {
            let key = self.shop.insert(ORDER, self.ids.mint()?)?;
            return self.change_buyer(slot.insert(Order { key, buyer: None }));
        };
        self.check_order(order)?;
        // Some orders change only early or late in a migration. Otherwise the next write would hide
        // each stale id before a read could show it.
        let phase = self.ids.phase();
        let is_resting = match index % 3 {
            0 => phase > Phase::DualWrite,
            1 => phase < Phase::Swapped,
            _ => false,
        };
        if is_resting {
            return Ok(());
        }
        match self.below(8) {
            0 => {
                self.shop.delete(&order.key)?;
                *slot = None;
            }
            1 => {
                self.shop.set_buyer(&order.key, self.ids.moment()?.clear_reference())?;
                order.buyer = None;
            }
            _ => self.change_buyer(order)?,
        }
        Ok(())
    }

    /// Compares all records with the ledger. Returns the numbers of customers and of orders.
    pub(crate) fn check_all(&mut self) -> Result<(usize, usize), Error> {
        let customers = lock(&self.ledger.customers).clone();
        for key in &customers {
            while is_stale(self.check_record(CUSTOMER, key))? {
                self.refresh()?;
            }
        }
        let mut orders = 0;
        for slot in &self.ledger.orders {
            if let Some(order) = &*lock(slot) {
                while is_stale(self.check_order(order))? {
                    self.refresh()?;
                }
                orders += 1;
            }
        }
        Ok((customers.len(), orders))
    }

    fn change_buyer(&mut self, order: &mut Order) -> Result<(), Error> {
        let customer = self.any_customer()?;
        let target = self.shop.read(&customer, OWN)?;
        self.shop.set_buyer(&order.key, self.ids.moment()?.set_reference(target)?)?;
        order.buyer = Some(customer);
        Ok(())
    }

    /// Picks a customer. New customers arrive in every phase.
    fn any_customer(&mut self) -> Result<String, Error> {
        let mut customers = lock(&self.ledger.customers);
        if customers.len() < FIRST_CUSTOMERS || self.below(100) == 0 {
            customers.push(self.shop.insert(CUSTOMER, self.ids.mint()?)?);
        }
        Ok(customers[self.below(customers.len())].clone())
    }

    fn check_order(&mut self, order: &Order) -> Result<(), Error> {
        self.check_record(ORDER, &order.key)?;
        let reference = self.shop.read(&order.key, BUYER)?;
        let buyer = match self.ids.follow(reference)? {
            Some(lookup) => lookup.read(|id| self.shop.key_of(CUSTOMER, id))?,
            None => None,
        };
        if buyer != order.buyer {
            return Err(
                format!("{} has the buyer {buyer:?}, not {:?}", order.key, order.buyer).into()
            );
        }
        Ok(())
    }

    /// Finds the record by the id that a client gets now, and by the old id in an old link.
    fn check_record(&mut self, kind: &str, key: &str) -> Result<(), Error> {
        let lost = || format!("{key} is lost");
        let ids = self.shop.read(key, OWN)?;
        let current = self.ids.moment()?.choose(ids).ok_or_else(lost)?;
        for in_url in ids.old.map(Either::Old).into_iter().chain([current]) {
            let id: Either<Uuid, Flake> = in_url.to_string().parse()?;
            let found = self.ids.lookup(id)?.read(|id| self.shop.key_of(kind, id))?;
            if found.as_deref() != Some(key) {
                return Err(lost().into());
            }
        }
        Ok(())
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.below(bound as u64)).unwrap_or(0)
    }
}

/// Returns whether a request was refused because the phase is stale, and passes on any other error.
fn is_stale(outcome: Result<(), Error>) -> Result<bool, Error> {
    match outcome {
        Ok(()) => Ok(false),
        Err(error) if error.is::<Stale>() => Ok(true),
        Err(error) if matches!(error.downcast_ref(), Some(MintError::Stale(_))) => Ok(true),
        Err(error) => Err(error),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
