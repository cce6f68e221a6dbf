//! Finds the targets of many references, with one query for each field of targets.
//!
//! **Invariant:** an answer is the only record with its id that the query saw.

use std::collections::BTreeMap;

use idgen_dual::{Either, New, Old};
use mongodb::bson::{Bson, Document, doc};

use crate::encoding::{key_of, requests};
use crate::entry::{Entry, Location, records};
use crate::{BsonId, Error, Fields, MongoStore};

/// The ids that one request looks for.
struct Query<'r, O, N> {
    target: Fields<O, N>,
    is_by_old: bool,
    /// In the order of their keys.
    wanted: Vec<Wanted<'r, O, N>>,
}

/// One id, with all lookups that ask for it among one kind of records.
struct Wanted<'r, O, N> {
    id: Either<O, N>,
    /// The `key_of` its value.
    key: Vec<u8>,
    /// The first reference that has the id.
    reference: &'r Location,
    /// The indices of the lookups in their batch.
    places: Vec<usize>,
    found: Option<Entry<O, N>>,
}

impl<O: BsonId, N: BsonId> MongoStore<O, N> {
    pub(crate) async fn find_targets(
        &self,
        lookups: Vec<(&Location, Either<O, N>)>,
    ) -> Result<Vec<Option<Entry<O, N>>>, Error> {
        let mut answers = vec![None; lookups.len()];
        let mut queries = self.queries(lookups)?;
        while let Some(mut query) = queries.pop() {
            if let Some(stray) = self.run_query(&mut query).await? {
                queries.extend(query.halves(&stray)?);
                continue;
            }
            for wanted in &query.wanted {
                for &place in &wanted.places {
                    answers[place].clone_from(&wanted.found);
                }
            }
            queries.extend(query.unsettled());
        }
        Ok(answers)
    }

    /// Merges the lookups that ask one field for one id.
    fn queries<'r>(
        &self,
        lookups: Vec<(&'r Location, Either<O, N>)>,
    ) -> Result<Vec<Query<'r, O, N>>, Error> {
        let mut by_field = BTreeMap::<_, BTreeMap<_, _>>::new();
        for (place, (reference, id)) in lookups.into_iter().enumerate() {
            let known = self.references.iter().find(|known| known.fields.paths == reference.paths);
            let target = known.ok_or_else(|| reference.foreign())?.target;
            let ids = by_field.entry((target, matches!(id, Either::Old(_)))).or_default();
            let wanted = ids.entry(key_of(&value_of(&id))?).or_insert_with_key(|key| Wanted {
                id,
                key: key.clone(),
                reference,
                places: Vec::new(),
                found: None,
            });
            wanted.places.push(place);
        }

        let mut queries = Vec::new();
        for ((target, is_by_old), ids) in by_field {
            let query = |wanted| Query { target: self.records[target].clone(), is_by_old, wanted };
            if self.scans_between_ids(&query(Vec::new())) {
                queries.extend(ids.into_values().map(|wanted| query(vec![wanted])));
                continue;
            }
            for wanted in requests(ids.into_values(), |wanted| wanted.key.len()) {
                queries.push(query(wanted));
            }
        }
        Ok(queries)
    }

    /// A clustered collection has no index on `_id`. To find several documents by `_id`, the server
    /// scans everything from the smallest to the largest, so a pass would take quadratic time.
    fn scans_between_ids(&self, query: &Query<'_, O, N>) -> bool {
        query.field() == "_id"
            && self.clustered.iter().any(|name| name == query.target.collection())
    }

    /// Gives each wanted id its record. Ends early at a *stray* document, and returns it: one that
    /// has none of the ids, but matches by the collection's collation.
    async fn run_query(&self, query: &mut Query<'_, O, N>) -> Result<Option<Document>, Error> {
        let values = Vec::from_iter(query.wanted.iter().map(|wanted| value_of(&wanted.id)));
        // Ask for one extra document, so that the server's first reply also closes the cursor.
        let batch_size = u32::try_from(values.len() + 1).unwrap_or(u32::MAX);
        let collection = self.on_primary(query.target.collection());
        let found = collection.find(doc! { query.field(): { "$in": values } });
        let mut documents =
            found.projection(self.projection(&query.target)).batch_size(batch_size).await?;

        while documents.advance().await? {
            let document = documents.deserialize_current()?;
            if !query.take(&records(&query.target, &document, self.inputs(&query.target))?)? {
                return Ok(Some(document));
            }
        }
        Ok(None)
    }
}

impl<O: BsonId, N: BsonId> Query<'_, O, N> {
    fn field(&self) -> String {
        let paths = &self.target.paths;
        paths.for_query(if self.is_by_old { &paths.old } else { &paths.new })
    }

    fn id_of(&self, record: &Entry<O, N>) -> Option<Either<O, N>> {
        let ids = record.ids.clone();
        if self.is_by_old { ids.old.map(Either::Old) } else { ids.new.map(Either::New) }
    }

    /// Matches the records of one document against the wanted ids. Returns whether any matched.
    fn take(&mut self, records: &[Entry<O, N>]) -> Result<bool, Error> {
        let records =
            Vec::from_iter(records.iter().filter_map(|record| Some((self.id_of(record)?, record))));
        let mut matches = Vec::new();
        for (id, record) in &records {
            let key = key_of(&value_of(id))?;
            let index = self.wanted.binary_search_by(|wanted| wanted.key.cmp(&key));
            matches.extend(index.map(|index| (index, *record)));
        }

        if matches.is_empty() {
            // Equal ids can have different values, if the app's type ignores case, for example.
            for (index, wanted) in self.wanted.iter().enumerate() {
                let equal = records.iter().filter(|(id, _)| *id == wanted.id);
                matches.extend(equal.map(|(_, record)| (index, *record)));
            }
        }

        for &(index, record) in &matches {
            self.wanted[index].take(record)?;
        }
        Ok(!matches.is_empty())
    }

    /// Splits the query in two, to find out which reference matches a stray document. Returns an
    /// error that names the reference once only one is left.
    fn halves(mut self, stray: &Document) -> Result<[Self; 2], Error> {
        if let [Wanted { reference, .. }] = self.wanted[..] {
            let problem = format!(
                "an id matches that of the reference {reference:?} only by the collation; write \
                 the reference with the exact id"
            );
            return Err(Error::in_document(self.target.collection(), stray, problem));
        }

        let wanted = self.wanted.split_off(self.wanted.len() / 2);
        Ok([Self { target: self.target.clone(), is_by_old: self.is_by_old, wanted }, self])
    }

    /// Returns a second query for the string ids that found no record, if other ids found one.
    ///
    /// Under a collation, such a string may match the record of another id in the same query. It
    /// must not be reported as dangling in that case.
    fn unsettled(mut self) -> Option<Self> {
        let has_found_any = self.wanted.iter().any(|wanted| wanted.found.is_some());
        self.wanted.retain(|wanted| {
            wanted.found.is_none()
                && matches!(value_of(&wanted.id), Bson::String(_) | Bson::Document(_))
        });
        (has_found_any && !self.wanted.is_empty()).then_some(self)
    }
}

impl<O: BsonId, N: BsonId> Wanted<'_, O, N> {
    fn take(&mut self, record: &Entry<O, N>) -> Result<(), Error> {
        // A query can return one document twice, if the app changes it meanwhile.
        if let Some(first) = self.found.replace(record.clone())
            && (first.location.key() != record.location.key() || first.ids.old != record.ids.old)
        {
            return Err(record.location.error(format!(
                "a record has the id {}, and so has one in the document {}; the reference {:?} \
                 matches both, so give each record an id of its own",
                value_of(&self.id),
                first.location.key(),
                self.reference
            )));
        }
        Ok(())
    }
}

fn value_of<O: BsonId, N: BsonId>(id: &Either<O, N>) -> Bson {
    match id {
        Either::Old(Old(id)) => id.to_bson(),
        Either::New(New(id)) => id.to_bson(),
    }
}
