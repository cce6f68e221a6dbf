//! The pages, the lookups and the conditional write that the backfill needs.

use std::fmt;
use std::sync::Arc;

use idgen_dual::{
    AsyncBackfillStore, Change, Either, Known, New, Old, Page, Phase, Stored, Update,
};
use mongodb::bson::{Bson, Document, doc};
use mongodb::error::{ErrorKind, WriteFailure};

use crate::condition::Condition;
use crate::cursor::Cursor;
use crate::fields::Paths;
use crate::{BsonId, Error, Fields, MongoStore};

/// Two id fields in one document. In an array, it stands for all elements that have the same ids.
#[derive(Clone)]
pub struct Location {
    paths: Arc<Paths>,
    /// The document's `_id`.
    key: Bson,
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in the document {}", self.paths, self.key)
    }
}

impl<O: BsonId, N: BsonId> AsyncBackfillStore<O, N> for MongoStore<O, N> {
    type Location = Location;
    type Error = Error;

    async fn page(&mut self, cursor: Option<&str>) -> Result<Page<Location, O, N>, Error> {
        if cursor.is_none() || !self.is_checked {
            self.check().await?;
            self.is_checked = true;
        }
        let collections = self.collections();
        let cursor = cursor.map_or(Some(Cursor::start_of(collections[0])), Cursor::parse);
        let cursor = cursor.filter(|cursor| collections.contains(&cursor.collection.as_str()));
        let cursor = cursor.ok_or_else(|| {
            Error::Invalid("the cursor is not from this store; begin another pass".into())
        })?;

        let (mut page, last_key) = self.read_page(&cursor).await?;
        let next = if last_key.is_some() {
            Some(Cursor { after: last_key, ..cursor })
        } else {
            let mut rest = collections.into_iter().skip_while(|name| *name != cursor.collection);
            rest.nth(1).map(Cursor::start_of)
        };
        page.next = next.map(Cursor::text).transpose()?;
        Ok(page)
    }

    async fn find(
        &mut self,
        reference: &Location,
        id: Either<O, N>,
    ) -> Result<Option<Stored<Location, O, N>>, Error> {
        let known = self.references.iter().find(|known| known.fields.paths == reference.paths);
        let target = &known.ok_or_else(|| foreign(reference))?.target;
        let collection = self.on_primary(target.collection());
        let found = collection.find_one(target.filter(id.clone()));
        let Some(document) = found.projection(target.paths.projection()).await? else {
            return Ok(None);
        };
        let mut records = entries(target, &document)?.into_iter();
        let record = records.find(|record| match &id {
            Either::Old(old) => record.ids.old.as_ref() == Some(old),
            Either::New(new) => record.ids.new.as_ref() == Some(new),
        });
        record.map(Some).ok_or_else(|| {
            let problem = format!(
                "an id matches that of the reference {reference:?} only by the collation; write \
                 the reference with the exact id"
            );
            Error::in_document(target.collection(), &document, problem)
        })
    }

    async fn replace(
        &mut self,
        read: &Stored<Location, O, N>,
        ids: &Known<O, N>,
    ) -> Result<bool, Error> {
        let Location { paths, key } = &read.location;
        let fields = self.all_fields().find(|fields| fields.paths == *paths);
        let update = fields.ok_or_else(|| foreign(&read.location))?.update(changes(&read.ids, ids));
        let Condition { filter, array_filters } = Condition::new(paths, key, &read.ids);
        let collection = self.on_primary(&paths.collection);
        if update.is_empty() {
            return Ok(collection.count_documents(filter).await? == 1);
        }
        match collection.update_one(filter, update).array_filters(array_filters).await {
            Ok(result) => Ok(result.matched_count == 1),
            Err(error) => Err(match &*error.kind {
                ErrorKind::Write(WriteFailure::WriteError(refusal)) => Error::Document {
                    collection: paths.collection.clone(),
                    id: Some(Box::new(key.clone())),
                    problem: format!("the server refuses the ids: {}", refusal.message),
                },
                _ => error.into(),
            }),
        }
    }

    async fn recorded_phase(&mut self) -> Result<Option<Phase>, Error> {
        self.phase().await.map(Some)
    }
}

impl<O: BsonId, N: BsonId> MongoStore<O, N> {
    /// Reads a page without its cursor. If the collection may have more, also returns the last `_id`.
    async fn read_page(
        &self,
        cursor: &Cursor,
    ) -> Result<(Page<Location, O, N>, Option<Bson>), Error> {
        let is_here = |fields: &&Fields<O, N>| fields.collection() == cursor.collection;
        let projection = self.all_fields().filter(is_here).flat_map(|it| it.paths.projection());
        let projection: Document = projection.collect();
        let collection = self.on_primary(&cursor.collection);
        let query = collection.find(cursor.filter()).projection(projection).sort(doc! { "_id": 1 });
        let size = self.page_size.get();
        let mut documents = query.limit(size.into()).await?;

        let mut page = Page { records: Vec::new(), references: Vec::new(), next: None };
        let mut count = 0;
        let mut last_key = None;
        while documents.advance().await? {
            let mut document = documents.deserialize_current()?;
            for fields in self.records.iter().filter(is_here) {
                refuse_record_without_ids(&fields.paths, &document)?;
                page.records.extend(entries(fields, &document)?);
            }
            for fields in self.references.iter().map(|it| &it.fields).filter(is_here) {
                page.references.extend(entries(fields, &document)?);
            }
            count += 1;
            last_key = document.remove("_id");
        }
        Ok((page, last_key.filter(|_| count == size)))
    }
}

fn entries<O: BsonId, N: BsonId>(
    fields: &Fields<O, N>,
    document: &Document,
) -> Result<Vec<Stored<Location, O, N>>, Error> {
    let key = document.get("_id").cloned().unwrap_or(Bson::Null);
    let location = Location { paths: Arc::clone(&fields.paths), key };
    let ids = fields.read_all(document)?.into_iter();
    Ok(ids.map(|ids| Stored { location: location.clone(), ids }).collect())
}

/// A record without any id points to a misspelt path. If pages left it out, a pass would be clean.
fn refuse_record_without_ids(paths: &Paths, document: &Document) -> Result<(), Error> {
    let check = || {
        for holder in paths.holders(document)? {
            let exists = paths.old.parent(holder)?.is_some();
            if exists && paths.old.get(holder)?.is_none() && paths.new.get(holder)?.is_none() {
                let [old, new] = [&paths.old, &paths.new].map(|field| paths.for_query(field));
                return Err(format!(
                    "a record has neither {old} nor {new}; give it an id, or correct the paths"
                ));
            }
        }
        Ok(())
    };
    check().map_err(|problem| Error::in_document(&paths.collection, document, problem))
}

/// Names only the fields that change. So `_id` stays untouched, and an integer keeps its width.
fn changes<O: BsonId, N: BsonId>(read: &Known<O, N>, ids: &Known<O, N>) -> Update<O, N> {
    let old = ids.old.clone().map_or(Change::Erase, |Old(id)| Change::Set(id));
    let new = ids.new.clone().map_or(Change::Erase, |New(id)| Change::Set(id));
    Update {
        old: if ids.old == read.old { Change::Keep } else { old },
        new: if ids.new == read.new { Change::Keep } else { new },
    }
}

fn foreign(location: &Location) -> Error {
    Error::Invalid(format!("{location:?} is not from this store's pages"))
}
