//! The collections and fields of the shop.
//!
//! A customer and an order keep their ObjectId in `_id`, and get a UUID in `uuid`. An order refers to
//! its buyer in a subdocument, and to the recipients of its gifts in an array.

use std::num::NonZeroU32;

use idgen::dual::Dual;
use idgen::prelude::*;
use idgen_mongodb::{Fields, MongoStore};
use mongodb::bson::Document;
use mongodb::bson::oid::ObjectId;
use mongodb::{Collection, Database};

pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;
pub(crate) type IdFields = Fields<ObjectId, Id<UuidV7>>;
pub(crate) type Generators = Dual<ObjectId, Id<UuidV7>>;

/// Small, so that a pass over this small shop has many pages.
const PAGE_SIZE: NonZeroU32 = NonZeroU32::new(20).unwrap();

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

    pub(crate) async fn generators(&mut self) -> Result<Generators, Error> {
        Ok(Dual::open_async(ObjectId::new, UuidV7::generate, &mut self.store).await?)
    }
}
