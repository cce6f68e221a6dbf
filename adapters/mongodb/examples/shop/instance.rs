//! One instance of the app. It creates customers and orders, changes the buyers and gifts of orders,
//! and deletes orders. It compares each read with a ledger.

use std::sync::Arc;

use idgen::dual::{Dual, Either, Lookup, MintError, Phase, Stale, Update};
use idgen::prelude::*;
use idgen_testkit::SplitMix64;
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Bson, Document, doc};
use mongodb::error::ErrorKind;
use tokio::sync::Mutex;
use tokio::time::sleep;

use crate::shop::{Error, Generators, IdFields, Shop};

const FIRST_CUSTOMERS: usize = 60;
pub(crate) const ORDERS: usize = 120;
const MOST_GIFTS: usize = 3;

/// What the shop must contain, by `_id`. A real app has no ledger.
pub(crate) struct Ledger {
    customers: Mutex<Vec<ObjectId>>,
    /// A request holds its order's lock, so that the ledger and MongoDB change in the same order. The
    /// backfill takes no lock.
    orders: Vec<Mutex<Option<Order>>>,
}

#[derive(Debug, PartialEq)]
struct Order {
    key: ObjectId,
    buyer: Option<ObjectId>,
    recipients: Vec<Option<ObjectId>>,
}

impl Ledger {
    pub(crate) fn new() -> Self {
        Self {
            customers: Mutex::default(),
            orders: (0..ORDERS).map(|_| Mutex::default()).collect(),
        }
    }
}

pub(crate) struct Instance {
    pub(crate) ids: Generators,
    pub(crate) shop: Shop,
    /// While this is locked, the background refresh stands still, as in a frozen process.
    pub(crate) freezer: Arc<Mutex<()>>,
    ledger: Arc<Ledger>,
    random: SplitMix64,
}

impl Instance {
    pub(crate) async fn start(shop: Shop, ledger: Arc<Ledger>, seed: u64) -> Result<Self, Error> {
        let freezer = Arc::new(Mutex::new(()));
        let shared = Arc::clone(&freezer);
        let timer = move |interval| {
            let freezer = Arc::clone(&shared);
            async move {
                sleep(interval).await;
                drop(freezer.lock().await);
            }
        };

        let store = shop.store.clone();
        let (ids, refresh) =
            Dual::connect_async(ObjectId::new, UuidV7::generate, store, timer).await?;
        tokio::spawn(refresh);
        Ok(Self { ids, shop, freezer, ledger, random: SplitMix64::new(seed) })
    }

    pub(crate) async fn refresh(&mut self) -> Result<Phase, Error> {
        Ok(self.ids.refresh_async(&mut self.shop.store).await?.phase())
    }

    /// Serves one request. Returns `false` if it failed, because the phase is stale or the server
    /// is down.
    pub(crate) async fn serve(&mut self) -> Result<bool, Error> {
        let ledger = Arc::clone(&self.ledger);
        let index = self.below(ORDERS);
        let mut slot = ledger.orders[index].lock().await;
        match self.change_order(index, &mut slot).await {
            // A write may or may not have happened, so the ledger gives up this order.
            Err(error) if is_outage(&error) => {
                *slot = None;
                Ok(false)
            }
            outcome => Ok(!is_stale(outcome)?),
        }
    }

    async fn change_order(&mut self, index: usize, slot: &mut Option<Order>) -> Result<(), Error> {
        let Some(order) = &mut *slot else {
            let key = self.insert(&self.shop.orders).await?;
            let order = slot.insert(Order { key, buyer: None, recipients: Vec::new() });
            self.change_buyer(order).await?;
            return self.add_gift(order).await;
        };
        self.check_order(order).await?;
        // Half of the orders change only early. Otherwise the next write would hide each stale id
        // before a read could show it.
        if index.is_multiple_of(2) && self.ids.phase() > Phase::DualWrite {
            return Ok(());
        }
        match self.below(8) {
            0 => {
                self.shop
                    .collection(&self.shop.orders)
                    .delete_one(doc! { "_id": order.key })
                    .await?;
                *slot = None;
            }
            1 => {
                let cleared = self.ids.moment()?.clear_reference();
                self.update(order, self.shop.buyer.update(cleared)).await?;
                order.buyer = None;
            }
            2..5 => self.add_gift(order).await?,
            _ => self.change_buyer(order).await?,
        }
        Ok(())
    }

    /// Compares all records with the ledger. Returns the numbers of customers and of orders.
    pub(crate) async fn check_all(&mut self) -> Result<(usize, usize), Error> {
        let ledger = Arc::clone(&self.ledger);
        let customers = ledger.customers.lock().await.clone();
        for &key in &customers {
            while is_stale(self.check_record(&self.shop.customers, key).await)? {
                self.refresh().await?;
            }
        }

        let mut orders = 0;
        for slot in &ledger.orders {
            if let Some(order) = &*slot.lock().await {
                while is_stale(self.check_order(order).await)? {
                    self.refresh().await?;
                }
                orders += 1;
            }
        }
        Ok((customers.len(), orders))
    }

    async fn insert(&self, records: &IdFields) -> Result<ObjectId, Error> {
        let mut document = Document::new();
        records.insert(&mut document, self.ids.mint_keyed_async().await?)?;
        self.shop.collection(records).insert_one(&document).await?;
        Ok(document.get_object_id("_id")?)
    }

    async fn update(&self, order: &Order, update: Document) -> Result<(), Error> {
        self.shop
            .collection(&self.shop.orders)
            .update_one(doc! { "_id": order.key }, update)
            .await?;
        Ok(())
    }

    async fn change_buyer(&mut self, order: &mut Order) -> Result<(), Error> {
        let (customer, reference) = self.any_customer().await?;
        self.update(order, self.shop.buyer.update(reference)).await?;
        order.buyer = Some(customer);
        Ok(())
    }

    /// Adds a gift at the front, so that all others shift.
    async fn add_gift(&mut self, order: &mut Order) -> Result<(), Error> {
        let (customer, reference) = self.any_customer().await?;
        let mut gift = Document::new();
        self.shop.recipients.element().apply(&mut gift, reference)?;
        let gifts = doc! { "$each": [gift], "$position": 0, "$slice": i32::try_from(MOST_GIFTS)? };
        self.update(order, doc! { "$push": { "gifts": gifts } }).await?;
        order.recipients.insert(0, Some(customer));
        order.recipients.truncate(MOST_GIFTS);
        Ok(())
    }

    /// Picks a customer, and returns its key and a reference to it. New ones arrive in every phase.
    async fn any_customer(&mut self) -> Result<(ObjectId, Update<ObjectId, Id<UuidV7>>), Error> {
        let ledger = Arc::clone(&self.ledger);
        let mut customers = ledger.customers.lock().await;
        if customers.len() < FIRST_CUSTOMERS || self.below(50) == 0 {
            customers.push(self.insert(&self.shop.customers).await?);
        }
        let key = customers[self.below(customers.len())];
        drop(customers);
        let customer = self.load(&self.shop.customers, key).await?;
        Ok((key, self.ids.moment()?.set_reference(self.shop.customers.read(&customer)?)?))
    }

    async fn check_order(&self, order: &Order) -> Result<(), Error> {
        let stored = self.check_record(&self.shop.orders, order.key).await?;
        let buyer = self.follow(&self.shop.buyer, &stored).await?;
        let gifts = stored.get_array("gifts").map_or(&[][..], Vec::as_slice);
        let mut recipients = Vec::new();
        for gift in gifts.iter().filter_map(Bson::as_document) {
            recipients.push(self.follow(&self.shop.recipients.element(), gift).await?);
        }
        let found = Order { key: order.key, buyer, recipients };
        if found == *order { Ok(()) } else { Err(format!("read {found:?}, not {order:?}").into()) }
    }

    /// Gives a client the record's id, and finds the record by the text that the client sends.
    async fn check_record(&self, records: &IdFields, key: ObjectId) -> Result<Document, Error> {
        let lost = || format!("{key} is lost");
        let stored = self.load(records, key).await?;
        let in_url =
            self.ids.moment()?.choose(records.read(&stored)?).ok_or_else(lost)?.to_string();
        let id: Either<ObjectId, Id<UuidV7>> = in_url.parse()?;
        let found = self.key_of(records, self.ids.lookup(id)?).await?;
        if found == Some(key) { Ok(stored) } else { Err(lost().into()) }
    }

    /// The key of the customer that a reference leads to.
    async fn follow(&self, fields: &IdFields, from: &Document) -> Result<Option<ObjectId>, Error> {
        match self.ids.follow(fields.read(from)?)? {
            Some(lookup) => self.key_of(&self.shop.customers, lookup).await,
            None => Ok(None),
        }
    }

    async fn key_of(
        &self,
        records: &IdFields,
        lookup: Lookup<'_, ObjectId, Id<UuidV7>>,
    ) -> Result<Option<ObjectId>, Error> {
        let collection = self.shop.collection(records);
        let found = lookup.read_async(|id| collection.find_one(records.filter(id)).into_future());
        Ok(found.await?.map(|record| record.get_object_id("_id")).transpose()?)
    }

    async fn load(&self, records: &IdFields, key: ObjectId) -> Result<Document, Error> {
        let found = self.shop.collection(records).find_one(doc! { "_id": key }).await?;
        Ok(found.ok_or_else(|| format!("{key} is lost"))?)
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.below(bound as u64)).unwrap_or(0)
    }
}

/// Returns whether a request was refused because the phase is stale, and passes on any other error.
fn is_stale<T>(outcome: Result<T, Error>) -> Result<bool, Error> {
    match outcome {
        Ok(_) => Ok(false),
        Err(error) if error.is::<Stale>() => Ok(true),
        Err(error) if matches!(error.downcast_ref(), Some(MintError::Stale(_))) => Ok(true),
        Err(error) => Err(error),
    }
}

fn is_outage(error: &Error) -> bool {
    matches!(
        error.downcast_ref::<mongodb::error::Error>().map(|error| &*error.kind),
        Some(
            ErrorKind::Io(_)
                | ErrorKind::ServerSelection { .. }
                | ErrorKind::ConnectionPoolCleared { .. }
        )
    )
}
