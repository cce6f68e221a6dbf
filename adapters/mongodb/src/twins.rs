//! The indexes with which the app's queries are as fast by new ids as by old ones.
//!
//! The *twin* of an index has the new id wherever that index has the old id.
//!
//! **Invariant:** none of these indexes is unique or expires documents. Until the backfill ends, many
//! documents lack the new id, and would collide.

use std::collections::BTreeMap;
use std::fmt;

use mongodb::bson::{Bson, Document, doc};
use mongodb::error::ErrorKind;

use crate::indexes::collation_of;
use crate::{BsonId, Error, MongoStore};

const FILTER: &str = "partialFilterExpression";

/// The options that a twin takes from its index, besides the filter.
const COPIED_OPTIONS: [&str; 6] =
    ["sparse", "collation", "2dsphereIndexVersion", "bits", "min", "max"];

/// `CannotCreateIndex`, `IndexOptionsConflict` and `IndexKeySpecsConflict`: the collection has too
/// many indexes, or a similar one, or one with this name.
const REFUSALS: [i32; 3] = [67, 85, 86];

/// What [`MongoStore::create_query_indexes`] did. It prints as one line for each index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
#[must_use = "the app's queries may need an index that was skipped"]
pub struct IndexReport {
    /// The collection and the key of each index that was created.
    pub created: Vec<String>,
    /// Each index that was not created, with the reason. Indexes that exist are in neither list.
    pub skipped: Vec<String>,
}

impl fmt::Display for IndexReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.created.iter().try_for_each(|index| writeln!(f, "created {index}"))?;
        self.skipped.iter().try_for_each(|index| writeln!(f, "skipped {index}"))
    }
}

/// The field of each old id in an index, with that of its new id.
struct Renames(BTreeMap<String, String>);

impl<O, N> MongoStore<O, N> {
    /// Creates the indexes that the app's queries need for new ids, and waits until they are built.
    /// It calls [`create_indexes`](Self::create_indexes) first. `Operator::advance_async` calls it
    /// before `reading-new`.
    ///
    /// - The new id of each kind of records gets a plain index, for `$lookup` and for sorting.
    /// - Each index on an old id gets a *twin*, which has the new id in its place.
    ///
    /// None of them is unique or expires documents. Another call adds only what is missing.
    ///
    /// # Errors
    /// As `create_indexes`. An index that cannot have a twin is not an error: the report lists it.
    pub async fn create_query_indexes(&self) -> Result<IndexReport, Error> {
        // Create the unique index first. Once the plain index exists, the unique one would no
        // longer be reported as missing.
        self.create_indexes().await?;

        let mut report = IndexReport::default();
        for collection in self.collections() {
            let collation = self.options_of(collection).await?.remove("collation");
            let mut existing = self.list(doc! { "listIndexes": collection }).await?;
            let mut wanted = self.plain_indexes(collection, collation);
            wanted.extend(self.twins(collection, &existing, &mut report));

            for index in wanted {
                if !existing.iter().any(|other| replaces(other, &index)) {
                    self.create(collection, index.clone(), &mut report).await?;
                    existing.push(index);
                }
            }
        }
        Ok(report)
    }

    fn plain_indexes(&self, collection: &str, collation: Option<Bson>) -> Vec<Document> {
        let records = self.records.iter().map(|fields| &fields.paths);
        let indexes = records.filter(|paths| paths.collection == collection).map(|paths| {
            let new = paths.for_query(&paths.new);
            let mut index = doc! { "name": format!("idgen_{new}_plain"), "key": { new: 1 } };
            index.extend(collation.clone().map(|collation| ("collation".into(), collation)));
            index
        });
        indexes.collect()
    }

    fn twins(
        &self,
        collection: &str,
        indexes: &[Document],
        report: &mut IndexReport,
    ) -> Vec<Document> {
        let mut twins = Vec::new();
        for index in indexes {
            for renames in self.renames(collection, index) {
                match renames.twin(index) {
                    Ok(twin) => twins.push(twin),
                    Err(reason) => report
                        .skipped
                        .push(format!("the twin of {} in {collection}: {reason}", name_of(index))),
                }
            }
        }
        twins
    }

    /// Each way to replace the old ids in an index. There are several if one field is the old id of
    /// a record and of a reference.
    fn renames(&self, collection: &str, index: &Document) -> Vec<Renames> {
        let mut new_fields = BTreeMap::<_, Vec<_>>::new();
        for paths in self.all_fields().map(|fields| &fields.paths) {
            let old = paths.for_query(&paths.old);
            let parts =
                ["key", FILTER, "weights", "wildcardProjection"].map(|part| index.get(part));
            if paths.collection == collection
                && parts.into_iter().flatten().any(|part| names(part, &old))
            {
                new_fields.entry(old).or_default().push(paths.for_query(&paths.new));
            }
        }

        let mut ways = vec![BTreeMap::new()];
        for (old, candidates) in new_fields {
            for way in std::mem::take(&mut ways) {
                for new in &candidates {
                    let mut way = way.clone();
                    way.insert(old.clone(), new.clone());
                    ways.push(way);
                }
            }
        }
        ways.into_iter().filter(|way| !way.is_empty()).map(Renames).collect()
    }

    async fn create(
        &self,
        collection: &str,
        mut index: Document,
        report: &mut IndexReport,
    ) -> Result<(), Error> {
        let shown = format!("{} in {collection}", index.get("key").unwrap_or(&Bson::Null));
        // The server may omit the simple collation when it lists an index. Set it explicitly, or
        // the new index would inherit the collection's collation.
        if !index.contains_key("collation") {
            index.insert("collation", doc! { "locale": "simple" });
        }
        match self
            .database
            .run_command(doc! { "createIndexes": collection, "indexes": [index] })
            .await
        {
            Ok(_) => report.created.push(shown),
            Err(error) => match &*error.kind {
                ErrorKind::Command(refusal) if REFUSALS.contains(&refusal.code) => {
                    report.skipped.push(format!("{shown}: {}", refusal.message));
                }
                _ => return Err(error.into()),
            },
        }
        Ok(())
    }
}

impl Renames {
    /// The twin of an index, or why it can have none.
    fn twin(&self, index: &Document) -> Result<Document, &'static str> {
        if is_set(index, "hidden") {
            return Err("the index is hidden");
        }
        if index.contains_key("weights") {
            return Err("a collection can have only one text index");
        }
        if index.contains_key("wildcardProjection") {
            return Err("the index is a wildcard index with a list of fields");
        }
        let parts = ["key", FILTER].map(|part| index.get(part));
        if parts.into_iter().flatten().any(|part| self.0.values().any(|new| names(part, new))) {
            return Err("the index has the new id already");
        }

        let key = index.get_document("key").into_iter().flatten();
        let key = Document::from_iter(
            key.map(|(field, kind)| (self.0.get(field).unwrap_or(field).clone(), kind.clone())),
        );
        let new_fields = Vec::from_iter(self.0.values().cloned()).join("_");
        let name = format!("idgen_{new_fields}_like_{}", name_of(index));
        let mut twin = doc! { "name": name, "key": key };

        for option in COPIED_OPTIONS {
            twin.extend(index.get(option).map(|value| (option.into(), value.clone())));
        }
        if let Ok(filter) = index.get_document(FILTER) {
            twin.insert(
                FILTER,
                self.filter(filter).ok_or("its filter tests the value or the type of an old id")?,
            );
        }
        Ok(twin)
    }

    /// The same filter for new ids. Only a test for existence means the same for both ids.
    fn filter(&self, filter: &Document) -> Option<Document> {
        let tests = filter.iter().map(|(field, test)| match (self.0.get(field), test) {
            (Some(new), _) => {
                let is_existence = test.as_document()?.keys().eq(["$exists"]);
                is_existence.then(|| (new.clone(), test.clone()))
            }
            (None, Bson::Array(parts)) if field.starts_with('$') => {
                let parts = parts.iter().map(|part| self.filter(part.as_document()?));
                Some((field.clone(), parts.collect::<Option<Vec<_>>>()?.into()))
            }
            (None, _) => Some((field.clone(), test.clone())),
        });
        tests.collect()
    }
}

/// Whether a key or a filter names this field, also within `$and` or `$or`.
fn names(part: &Bson, field: &str) -> bool {
    match part {
        Bson::Document(tests) => tests
            .iter()
            .any(|(name, test)| name == field || (name.starts_with('$') && names(test, field))),
        Bson::Array(parts) => parts.iter().any(|part| names(part, field)),
        _ => false,
    }
}

/// Whether the index `existing` serves every query that `wanted` would.
fn replaces(existing: &Document, wanted: &Document) -> bool {
    // Equal documents can differ in their order, and equal directions in their type of number.
    let key = |index: &Document| {
        let fields = index.get_document("key").into_iter().flatten();
        Vec::from_iter(fields.map(|(field, kind)| (field.clone(), Bson::from_bson(kind))))
    };
    key(existing) == key(wanted)
        && collation_of(existing) == collation_of(wanted)
        && existing.get(FILTER).is_none_or(|filter| Some(filter) == wanted.get(FILTER))
        && (!is_set(existing, "sparse") || is_set(wanted, "sparse"))
        && !is_set(existing, "hidden")
}

/// Returns whether a boolean option is set. Older servers keep a number if a client passed one
/// instead of `true`.
fn is_set(index: &Document, option: &str) -> bool {
    index
        .get(option)
        .is_some_and(|value| *value != Bson::Boolean(false) && i64::from_bson(value) != Some(0))
}

fn name_of(index: &Document) -> &str {
    index.get_str("name").unwrap_or_default()
}
