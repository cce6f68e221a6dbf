//! Checks that the collections and their indexes exist, and creates the indexes.

use mongodb::IndexModel;
use mongodb::bson::{Bson, Document, doc};
use mongodb::options::{IndexOptions, ReadPreference};

use crate::error::{code_of, warn};
use crate::{Error, MongoStore};

/// The code with which a sharded collection refuses a unique index without its shard key.
const CANNOT_CREATE_INDEX: i32 = 67;

/// An index for lookups of records by one id.
struct Needed<'a> {
    collection: &'a str,
    field: String,
    is_unique: bool,
}

/// What the server says about the collections of a store.
struct Layout<'a> {
    missing: Vec<Needed<'a>>,
    /// The collections that store their documents in the order of `_id`.
    clustered: Vec<String>,
}

impl<O, N> MongoStore<O, N> {
    /// Checks that each collection exists, and that the records' fields have indexes. The first page
    /// of each pass does this too.
    ///
    /// An index counts if it begins with the field, is not hidden, and has the collection's
    /// collation. If it is partial, its filter must be `{ FIELD: { $exists: true } }`.
    ///
    /// # Errors
    /// If the server fails, a collection or an index is missing, or two `Fields` use one field for
    /// their new ids. Before the first step, also if two paths are exchanged: a sample of 1,000
    /// documents has new ids in them, but no old id.
    pub async fn check(&self) -> Result<(), Error> {
        self.refuse_exchanged_paths().await?;
        self.check_indexes().await.map(drop)
    }

    /// Returns the names of the clustered collections.
    pub(crate) async fn check_indexes(&self) -> Result<Vec<String>, Error> {
        let Layout { missing, clustered } = self.read_layout().await?;
        match missing.into_iter().next() {
            Some(Needed { collection, field, .. }) => {
                Err(Error::MissingIndex { collection: collection.into(), field })
            }
            None => Ok(clustered),
        }
    }

    /// Creates the indexes that [`check`](Self::check) requires, and waits until they are built.
    /// `Operator::advance_async` calls this before `dual-write`.
    ///
    /// Each is partial, so that records may lack the id. The index of new ids is also unique, except
    /// in an array: there, all elements that lack the id would collide.
    ///
    /// A sharded collection allows no such unique index. It gets a plain one, with a warning on
    /// standard error.
    ///
    /// # Errors
    /// As `check`, except for a missing index.
    pub async fn create_indexes(&self) -> Result<(), Error> {
        self.refuse_exchanged_paths().await?;
        for Needed { collection, field, is_unique } in self.read_layout().await?.missing {
            // An unusable index, such as a hidden one, may already have the default name.
            let name = format!("idgen_{field}");
            let options = IndexOptions::builder()
                .name(name.clone())
                .unique(is_unique)
                .partial_filter_expression(doc! { &field: { "$exists": true } });
            let index =
                |options| IndexModel::builder().keys(doc! { &field: 1 }).options(options).build();

            let documents = self.on_primary(collection);
            let Err(error) = documents.create_index(index(options.build())).await else { continue };

            let is_refused = code_of(&error.kind) == Some(CANNOT_CREATE_INDEX);
            if !(is_unique && is_refused && self.is_on_shards().await?) {
                return Err(error.into());
            }
            documents.create_index(index(IndexOptions::builder().name(name).build())).await?;
            warn(&format!(
                "{collection} is sharded, so its index of {field} is not unique; the server will \
                 not refuse a repeated new id"
            ));
        }
        Ok(())
    }

    /// Whether the server is the router of a sharded cluster.
    async fn is_on_shards(&self) -> Result<bool, Error> {
        let hello = self.database.run_command(doc! { "hello": 1 }).await?;
        Ok(hello.get_str("msg").is_ok_and(|role| role == "isdbgrid"))
    }

    async fn read_layout(&self) -> Result<Layout<'_>, Error> {
        self.check_fields()?;

        let mut missing = Vec::new();
        let mut clustered = Vec::new();
        for collection in self.collections() {
            let options = self.options_of(collection).await?;
            clustered.extend(options.contains_key("clusteredIndex").then(|| collection.into()));
            let indexes = self.list(doc! { "listIndexes": collection }).await?;
            missing.extend(self.needed_indexes(collection).filter(|needed| {
                !indexes.iter().any(|index| serves(index, &needed.field, collation_of(&options)))
            }));
        }
        Ok(Layout { missing, clustered })
    }

    fn needed_indexes<'a>(&self, collection: &'a str) -> impl Iterator<Item = Needed<'a>> {
        let records = self.records.iter().map(|fields| &fields.paths);
        records.filter(move |paths| paths.collection == collection).flat_map(move |paths| {
            [(&paths.old, false), (&paths.new, paths.arrays.is_empty())].map(
                |(field, is_unique)| Needed {
                    collection,
                    field: paths.for_query(field),
                    is_unique,
                },
            )
        })
    }

    /// Rejects a store without fields, for which every pass would be clean. Also rejects a new-id
    /// field that two `Fields` share, with which no pass would ever be clean.
    fn check_fields(&self) -> Result<(), Error> {
        let all = Vec::from_iter(self.all_fields().map(|fields| &fields.paths));
        if all.is_empty() {
            return Err(Error::Invalid("the store has no fields; call `records`".into()));
        }

        for (index, one) in all.iter().enumerate() {
            let new = one.for_query(&one.new);
            let others = all.iter().enumerate().filter(|(other, _)| *other != index);
            for (_, other) in others.filter(|(_, other)| other.collection == one.collection) {
                if [&other.old, &other.new].iter().any(|field| other.for_query(field) == new) {
                    return Err(Error::Invalid(format!(
                        "the fields {one} and the fields {other} both use {new}; give each new id \
                         a field of its own"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Fails if the collection does not exist, because a pass over a misspelt name would be clean.
    pub(crate) async fn options_of(&self, collection: &str) -> Result<Document, Error> {
        let found = self.list(doc! { "listCollections": 1, "filter": { "name": collection } });
        let found = found.await?.pop().ok_or_else(|| {
            Error::Invalid(format!(
                "the database {} has no collection {collection}; correct the name, or create the \
                 collection",
                self.database.name()
            ))
        })?;
        Ok(found.get_document("options").cloned().unwrap_or_default())
    }

    /// Runs a command that lists documents. The driver's own types for them cannot be compared.
    pub(crate) async fn list(&self, command: Document) -> Result<Vec<Document>, Error> {
        let command = self.database.run_cursor_command(command);
        let mut found = command.selection_criteria(ReadPreference::Primary.into()).await?;
        let mut documents = Vec::new();
        while found.advance().await? {
            documents.push(found.deserialize_current()?);
        }
        Ok(documents)
    }
}

/// Whether the server can use this index to find any value of the field.
fn serves(index: &Document, field: &str, collation: Option<&Bson>) -> bool {
    let first_key = index.get_document("key").ok().and_then(|keys| keys.iter().next());
    // A string in place of the direction names a special kind of index.
    let leads = first_key
        .is_some_and(|(key, kind)| key == field && matches!(kind.as_str(), None | Some("hashed")));
    let filter = index.get_document("partialFilterExpression").ok();
    leads
        && filter.is_none_or(|filter| *filter == doc! { field: { "$exists": true } })
        && !index.get_bool("hidden").unwrap_or(false)
        && collation_of(index) == collation
}

/// The collation of an index, or in the options of a collection. Some servers list the simple one,
/// which is the same as none.
pub(crate) fn collation_of(definition: &Document) -> Option<&Bson> {
    let locale = definition.get_document("collation").ok()?.get_str("locale").ok();
    if locale == Some("simple") { None } else { definition.get("collation") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_simple_collation_equals_none() {
        let index = |locale| doc! { "key": { "uuid": 1 }, "collation": { "locale": locale } };
        let french = index("fr");
        assert!(serves(&index("simple"), "uuid", None));
        assert!(serves(&doc! { "key": { "uuid": 1 } }, "uuid", collation_of(&index("simple"))));
        assert!(serves(&french, "uuid", collation_of(&french)));
        assert!(!serves(&french, "uuid", None));
        assert!(!serves(&index("simple"), "uuid", collation_of(&french)));
    }
}
