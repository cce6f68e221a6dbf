//! The collections of one migration.

use std::fmt;
use std::num::NonZeroU32;

use mongodb::bson::Document;
use mongodb::options::{CollectionOptions, ReadConcern, ReadPreference};
use mongodb::{Collection, Database};

use crate::Fields;

const PAGE_SIZE: NonZeroU32 = NonZeroU32::new(500).unwrap();

/// The collections of one migration, and its phase. It is the store for
/// `Backfill::next_page_async`. `O` is the type of the old ids, and `N` of the new.
///
/// It reads from the primary, whatever the client's settings are. A clone shares the connections.
///
/// # Example
/// ```no_run
/// use idgen::dual::{Backfill, Dual};
/// use idgen::prelude::*;
/// use idgen_mongodb::{Fields, MongoStore};
/// use mongodb::bson::oid::ObjectId;
///
/// # async fn job(database: mongodb::Database) -> Result<(), Box<dyn std::error::Error>> {
/// let customers = Fields::new("customers", "_id", "uuid")?;
/// let buyer = Fields::new("orders", "buyer", "buyerUuid")?;
/// let mut store = MongoStore::new(&database, "uuids").records(&customers).references(&buyer, &customers);
///
/// let ids = Dual::new(ObjectId::new, UuidV7::generate, store.phase().await?);
/// let mut pass = Backfill::new(&ids);
/// while pass.next_page_async(&mut store).await? {}
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct MongoStore<O, N> {
    pub(crate) database: Database,
    pub(crate) name: String,
    pub(crate) records: Vec<Fields<O, N>>,
    pub(crate) references: Vec<Reference<O, N>>,
    pub(crate) page_size: NonZeroU32,
    /// Whether a page has checked the fields and the indexes.
    pub(crate) is_checked: bool,
}

#[derive(Clone)]
pub(crate) struct Reference<O, N> {
    pub(crate) fields: Fields<O, N>,
    pub(crate) target: Fields<O, N>,
}

impl<O, N> MongoStore<O, N> {
    /// Creates the store of the migration `name`, without any fields yet. The name is the key of its
    /// [phase](Self::phase), so all instances and jobs must use the same one.
    #[must_use]
    pub fn new(database: &Database, name: &str) -> Self {
        Self {
            database: database.clone(),
            name: name.into(),
            records: Vec::new(),
            references: Vec::new(),
            page_size: PAGE_SIZE,
            is_checked: false,
        }
    }

    /// Adds records that get new ids. `fields` hold their own ids.
    #[must_use]
    pub fn records(mut self, fields: &Fields<O, N>) -> Self {
        if self.records.iter().all(|known| known.paths != fields.paths) {
            self.records.push(fields.clone());
        }
        self.is_checked = false;
        self
    }

    /// Adds references. `fields` hold their ids, and `target` the ids of the records that they lead
    /// to. Those [records](Self::records) are added too.
    #[must_use]
    pub fn references(mut self, fields: &Fields<O, N>, target: &Fields<O, N>) -> Self {
        self.references.push(Reference { fields: fields.clone(), target: target.clone() });
        self.records(target)
    }

    /// Sets the number of documents on a page. The default is 500.
    #[must_use]
    pub fn page_size(self, documents: NonZeroU32) -> Self {
        Self { page_size: documents, ..self }
    }

    /// The fields of all records, and then those of all references.
    pub(crate) fn all_fields(&self) -> impl Iterator<Item = &Fields<O, N>> {
        self.records.iter().chain(self.references.iter().map(|reference| &reference.fields))
    }

    /// The names of the collections, in the order in which a pass reads them.
    pub(crate) fn collections(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for fields in self.all_fields() {
            if !names.contains(&fields.paths.collection.as_str()) {
                names.push(&fields.paths.collection);
            }
        }
        names
    }

    /// A collection whose reads see all earlier writes. With the read concern `majority`, they could
    /// miss a write that the app has made with `w=1`.
    pub(crate) fn on_primary(&self, name: &str) -> Collection<Document> {
        let options = CollectionOptions::builder()
            .selection_criteria(Some(ReadPreference::Primary.into()))
            .read_concern(ReadConcern::local());
        self.database.collection_with_options(name, options.build())
    }
}

impl<O, N> fmt::Debug for MongoStore<O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MongoStore")
            .field("name", &self.name)
            .field("collections", &self.collections())
            .finish_non_exhaustive()
    }
}
