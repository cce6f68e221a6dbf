//! The pages, the lookups and the conditional writes that the backfill needs.

use std::collections::BTreeMap;

use idgen_dual::{AsyncBackfillStore, Either, Known, Old, Page, Phase};
use mongodb::bson::{Bson, Document, doc};
use mongodb::error::{ErrorKind, WriteFailure};

use crate::cursor::Cursor;
use crate::entry::{Entry, Location, entries, records, refuse_record_without_ids};
use crate::error::warn;
use crate::write::Write;
use crate::{BsonId, Error, Fields, MongoStore, bulk};

impl<O: BsonId, N: BsonId> AsyncBackfillStore<O, N> for MongoStore<O, N> {
    type Location = Location;
    type Error = Error;

    async fn page(&mut self, cursor: Option<&str>) -> Result<Page<Location, O, N>, Error> {
        if cursor.is_none() || !self.is_checked {
            self.clustered = self.check_indexes().await?;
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
    ) -> Result<Option<Entry<O, N>>, Error> {
        Ok(self.find_targets(vec![(reference, id)]).await?.pop().flatten())
    }

    async fn find_many(
        &mut self,
        lookups: Vec<(&Location, Either<O, N>)>,
    ) -> Result<Vec<Option<Entry<O, N>>>, Error> {
        self.find_targets(lookups).await
    }

    async fn replace(&mut self, read: &Entry<O, N>, ids: &Known<O, N>) -> Result<bool, Error> {
        let Write { filter, update, array_filters } = self.write(read, ids)?;
        let collection = self.on_primary(&read.location.paths.collection);
        if update.is_empty() {
            return Ok(collection.count_documents(filter).await? == 1);
        }

        match collection.update_one(filter, update).array_filters(array_filters).await {
            Ok(result) => Ok(result.matched_count == 1),
            Err(error) => Err(match &*error.kind {
                ErrorKind::Write(WriteFailure::WriteError(error)) => {
                    bulk::refusal(&read.location, error)
                }
                _ => error.into(),
            }),
        }
    }

    async fn replace_many(&mut self, writes: &[(&Entry<O, N>, Known<O, N>)]) -> Result<u64, Error> {
        let mut count = 0;
        let mut by_collection = BTreeMap::<_, Vec<_>>::new();
        for (read, ids) in writes {
            let write = self.write(read, ids)?;
            if write.update.is_empty() {
                // The server would treat an empty update as a replacement of the whole document.
                count += u64::from(self.replace(read, ids).await?);
            } else {
                let location = &read.location;
                by_collection
                    .entry(&location.paths.collection)
                    .or_default()
                    .push((location, write));
            }
        }

        for (collection, writes) in by_collection {
            count += bulk::update(&self.database, collection, writes).await?;
        }
        Ok(count)
    }

    async fn new_id_for(&mut self, record: &Entry<O, N>) -> Result<Option<N>, Error> {
        let location = &record.location;
        let Some(maker) = self.maker_for(&location.paths) else { return Ok(None) };
        let Some(Old(old)) = &record.ids.old else { return Err(location.foreign()) };
        let made = (maker.make)(old, &location.document);
        made.map(Some).map_err(|cause| location.error(format!("cannot make the new id: {cause}")))
    }

    async fn prepare_for(&mut self, phase: Phase) -> Result<(), Error> {
        match phase {
            // From here on, the app queries by new ids.
            Phase::ReadingNew => {
                for index in self.create_query_indexes().await?.skipped {
                    warn(&format!("skipped {index}"));
                }
                Ok(())
            }
            // Instances look up new ids from `dual-write` on. An imported record may begin later.
            _ if phase >= Phase::DualWrite => self.create_indexes().await,
            _ => Ok(()),
        }
    }
}

impl<O: BsonId, N: BsonId> MongoStore<O, N> {
    fn write(&self, read: &Entry<O, N>, ids: &Known<O, N>) -> Result<Write, Error> {
        let fields = self.all_fields().find(|fields| fields.paths == read.location.paths);
        Ok(Write::new(fields.ok_or_else(|| read.location.foreign())?, read, ids))
    }

    /// Reads a page without its cursor. If the collection may have more, also returns the last `_id`.
    async fn read_page(
        &self,
        cursor: &Cursor,
    ) -> Result<(Page<Location, O, N>, Option<Bson>), Error> {
        let is_here = |fields: &&Fields<O, N>| fields.collection() == cursor.collection;
        let projection =
            self.all_fields().filter(is_here).flat_map(|fields| self.projection(fields));
        let projection: Document = projection.collect();
        let collection = self.on_primary(&cursor.collection);
        let query = collection.find(cursor.filter()).projection(projection).sort(doc! { "_id": 1 });

        let size = self.page_size.get();
        // Ask for one extra document, so that the server's first reply also closes the cursor.
        let batch_size = size.saturating_add(1).min(i32::MAX.cast_unsigned());
        let mut documents = query.limit(size.into()).batch_size(batch_size).await?;

        let mut page = Page { records: Vec::new(), references: Vec::new(), next: None };
        let mut count = 0;
        let mut last_key = None;
        while documents.advance().await? {
            let document = documents.deserialize_current()?;
            for fields in self.records.iter().filter(is_here) {
                refuse_record_without_ids(&fields.paths, &document)?;
                page.records.extend(records(fields, &document, self.inputs(fields))?);
            }
            for fields in self.references.iter().map(|reference| &reference.fields).filter(is_here)
            {
                page.references.extend(entries(fields, &document, &[])?);
            }
            count += 1;
            last_key = document.get("_id").cloned();
        }
        Ok((page, last_key.filter(|_| count == size)))
    }
}
