//! The collections and fields of the shop.
//!
//! A customer and an order keep their ObjectId in `_id`, and get a UUID in `uuid`. An order refers to
//! its buyer in a subdocument, and to the recipients of its gifts in an array.

use std::num::NonZeroU32;
use std::time::Duration;

use idgen::dual::{BackfillError, Declaration, Dual, Event, Operator, Phase};
use idgen::prelude::*;
use idgen_mongodb::{Fields, MongoStore};
use mongodb::bson::Document;
use mongodb::bson::oid::ObjectId;
use mongodb::{Collection, Database};
use tokio::time::sleep;

pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;
pub(crate) type IdFields = Fields<ObjectId, Id<UuidV7>>;
pub(crate) type Generators = Dual<ObjectId, Id<UuidV7>>;

/// Small, so that a pass over this small shop has many pages.
const PAGE_SIZE: NonZeroU32 = NonZeroU32::new(20).unwrap();

/// How often the operator repeats a call that has failed.
const ATTEMPTS: usize = 20;

#[derive(Clone)]
pub(crate) struct Shop {
    pub(crate) database: Database,
    pub(crate) customers: IdFields,
    pub(crate) orders: IdFields,
    pub(crate) buyer: IdFields,
    pub(crate) recipients: IdFields,
    pub(crate) store: MongoStore<ObjectId, Id<UuidV7>>,
}

impl Shop {
    pub(crate) async fn connect(address: &str, database: &str) -> Result<Self, Error> {
        let database = mongodb::Client::with_uri_str(address).await?.database(database);
        let customers = Fields::new("customers", "_id", "uuid")?;
        let orders = Fields::new("orders", "_id", "uuid")?;
        let buyer = Fields::new("orders", "buyer.id", "buyer.uuid")?;
        let recipients = Fields::new("orders", "gifts.$[gift].to", "gifts.$[gift].toUuid")?;
        let store = MongoStore::new(&database, "uuids")
            .records(&customers)
            .records(&orders)
            .references(&buyer, &customers)
            .references(&recipients, &customers)
            .page_size(PAGE_SIZE);
        Ok(Self { database, customers, orders, buyer, recipients, store })
    }

    pub(crate) fn collection(&self, fields: &IdFields) -> Collection<Document> {
        self.database.collection(fields.collection())
    }

    /// Advances or rolls back, and repeats the call after an error, as an operator would.
    pub(crate) async fn go(
        &mut self,
        to: Phase,
        mut progress: impl FnMut(Event),
    ) -> Result<(), Error> {
        let mut outcome = self.try_to_go(to, &mut progress).await;
        for _ in 0..ATTEMPTS {
            match &outcome {
                Ok(()) => break,
                // This program has kept its phase record and skipped no pass. So such a reference
                // was cleared by an instance in `expanded`.
                Err(BackfillError::LoneNewId { .. }) => {
                    let fact = Declaration::LoneNewIdsWereCleared;
                    Operator::new().declare_async(&mut self.store, fact).await?;
                }
                Err(error) => {
                    println!("trying again: {error}");
                    sleep(Duration::from_millis(500)).await;
                }
            }
            outcome = self.try_to_go(to, &mut progress).await;
        }
        Ok(outcome?)
    }

    async fn try_to_go(
        &mut self,
        to: Phase,
        progress: impl FnMut(Event),
    ) -> Result<(), BackfillError<idgen_mongodb::Error>> {
        let store = &mut self.store;
        let ids = Dual::open_async(ObjectId::new, UuidV7::generate, store).await?;
        if ids.phase() <= to {
            Operator::new().advance_async(&ids, store, to, sleep, progress).await?;
        } else {
            Operator::new().rollback_async(&ids, store, to, sleep, progress).await?;
        }
        Ok(())
    }
}
