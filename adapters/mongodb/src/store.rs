//! The collections of one migration.

use std::fmt;
use std::num::NonZeroU32;
use std::sync::Arc;

use mongodb::bson::Document;
use mongodb::options::{CollectionOptions, ReadConcern, ReadPreference};
use mongodb::{Collection, Database};

use crate::Fields;
use crate::fields::Paths;

const PAGE_SIZE: NonZeroU32 = NonZeroU32::new(500).unwrap();

/// The collections of one migration, and its phase record. It is the store for `Dual::connect_async`,
/// the `Operator` and its `Commands`. `O` is the type of the old ids, and `N` of the new.
///
/// It reads from the primary, whatever the client's settings are. A clone shares the connections.
///
/// # Example
/// ```no_run
/// use idgen::dual::{Dual, Operator, Phase};
/// use idgen::prelude::*;
/// use idgen_mongodb::{Fields, MongoStore};
/// use mongodb::bson::oid::ObjectId;
/// use tokio::time::sleep;
///
/// # async fn job(database: mongodb::Database) -> Result<(), Box<dyn std::error::Error>> {
/// let customers = Fields::new("customers", "_id", "uuid")?;
/// let buyer = Fields::new("orders", "buyer", "buyerUuid")?;
/// let mut store = MongoStore::new(&database, "uuids").records(&customers).references(&buyer, &customers);
///
/// let (ids, refresh) = Dual::connect_async(ObjectId::new, UuidV7::generate, store.clone(), sleep).await?;
/// tokio::spawn(refresh);
/// Operator::new().advance_async(&ids, &mut store, Phase::Verified, sleep, |event| println!("{event}")).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct MongoStore<O, N> {
    pub(crate) database: Database,
    pub(crate) name: String,
    pub(crate) records: Vec<Fields<O, N>>,
    pub(crate) references: Vec<Reference<O, N>>,
    makers: Vec<IdMaker<O, N>>,
    pub(crate) page_size: NonZeroU32,
    /// Whether a page has checked the fields and the indexes.
    pub(crate) is_checked: bool,
    /// The names of the clustered collections, as that page has found them.
    pub(crate) clustered: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Reference<O, N> {
    pub(crate) fields: Fields<O, N>,
    /// An index into the store's `records`.
    pub(crate) target: usize,
}

/// The app's function for the new ids of one kind of records.
#[derive(Clone)]
pub(crate) struct IdMaker<O, N> {
    paths: Arc<Paths>,
    /// The top-level fields that it reads.
    inputs: Vec<String>,
    pub(crate) make: Arc<Make<O, N>>,
}

type Make<O, N> = dyn Fn(&O, &Document) -> Result<N, Cause> + Send + Sync;
type Cause = Box<dyn std::error::Error + Send + Sync>;

impl<O, N> MongoStore<O, N> {
    /// Creates the store of the migration `name`, without any fields yet. The name is the key of its
    /// phase record, so all instances and jobs must use the same one.
    #[must_use]
    pub fn new(database: &Database, name: &str) -> Self {
        Self {
            database: database.clone(),
            name: name.into(),
            records: Vec::new(),
            references: Vec::new(),
            makers: Vec::new(),
            page_size: PAGE_SIZE,
            is_checked: false,
            clustered: Vec::new(),
        }
    }

    /// Adds records that get new ids. `fields` hold their own ids.
    #[must_use]
    pub fn records(mut self, fields: &Fields<O, N>) -> Self {
        self.add_records(fields);
        self
    }

    /// Like [`records`](Self::records), but the backfill takes their new ids from `make`, and not
    /// from the generator of the `Dual`.
    ///
    /// `make` gets a record's old id, and its document with `_id` and the fields in `inputs`. For a
    /// path with dots, the document has the whole top-level field. `make` must never return one id
    /// for two records. If it fails, the page fails and names the document.
    ///
    /// # Example
    /// ```no_run
    /// use idgen::prelude::*;
    /// use idgen_mongodb::{Fields, MongoStore};
    ///
    /// # fn job(database: mongodb::Database) -> Result<(), Box<dyn std::error::Error>> {
    /// let sharded = Ids::<Sharded>::from_env()?;
    /// let photos = Fields::<i64, Id<Sharded>>::new("photos", "_id", "key")?;
    /// let store = MongoStore::new(&database, "keys").records_with(&photos, &["owner"], move |_, photo| {
    ///     Ok(sharded.generate_for(Sharded::shard_of_key(photo.get_str("owner")?))?)
    /// });
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn records_with(
        mut self,
        fields: &Fields<O, N>,
        inputs: &[&str],
        make: impl Fn(&O, &Document) -> Result<N, Cause> + Send + Sync + 'static,
    ) -> Self {
        let inputs = inputs.iter().map(|path| path.split('.').take(1).collect()).collect();
        self.makers.retain(|maker| maker.paths != fields.paths);
        self.makers.push(IdMaker {
            paths: Arc::clone(&fields.paths),
            inputs,
            make: Arc::new(make),
        });
        self.records(fields)
    }

    /// Adds references. `fields` hold their ids, and `target` the ids of the records that they lead
    /// to. Those [records](Self::records) are added too.
    #[must_use]
    pub fn references(mut self, fields: &Fields<O, N>, target: &Fields<O, N>) -> Self {
        let target = self.add_records(target);
        self.references.push(Reference { fields: fields.clone(), target });
        self
    }

    /// Sets the number of documents on a page. The default is 500.
    #[must_use]
    pub fn page_size(self, documents: NonZeroU32) -> Self {
        Self { page_size: documents, ..self }
    }

    /// Returns the index of these fields in `records`.
    fn add_records(&mut self, fields: &Fields<O, N>) -> usize {
        self.is_checked = false;
        self.records.iter().position(|known| known.paths == fields.paths).unwrap_or_else(|| {
            self.records.push(fields.clone());
            self.records.len() - 1
        })
    }

    pub(crate) fn maker_for(&self, paths: &Arc<Paths>) -> Option<&IdMaker<O, N>> {
        self.makers.iter().find(|maker| maker.paths == *paths)
    }

    /// The top-level fields from which the app derives the new ids for `fields`.
    pub(crate) fn inputs(&self, fields: &Fields<O, N>) -> &[String] {
        self.maker_for(&fields.paths).map_or(&[], |maker| &maker.inputs)
    }

    /// The top-level fields that the backfill reads for `fields`.
    pub(crate) fn projection(&self, fields: &Fields<O, N>) -> Document {
        let mut projection = fields.paths.projection();
        projection.extend(self.inputs(fields).iter().map(|name| (name.clone(), 1.into())));
        projection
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
