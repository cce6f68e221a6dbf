//! The condition of the backfill's write: both fields are still as they were read.
//!
//! **Invariant:** the condition chooses the elements of an array by their ids, never by their
//! position. So the write reaches the right element after the app has added, removed or sorted some.

use idgen_dual::{Known, New, Old};
use mongodb::bson::{Bson, Document, doc};

use crate::BsonId;
use crate::fields::Paths;

pub(crate) struct Condition {
    pub(crate) filter: Document,
    /// One for each array on the way to the fields.
    pub(crate) array_filters: Vec<Document>,
}

impl Condition {
    pub(crate) fn new<O: BsonId, N: BsonId>(paths: &Paths, key: &Bson, read: &Known<O, N>) -> Self {
        let mut inner = doc! {
            paths.old.as_str(): exactly(read.old.as_ref().map(|Old(id)| id)),
            paths.new.as_str(): exactly(read.new.as_ref().map(|New(id)| id)),
        };
        let mut array_filters = Vec::new();
        for array in paths.arrays.iter().rev() {
            let of_element = |(field, test): (&String, &Bson)| {
                (format!("{}.{field}", array.element), test.clone())
            };
            array_filters.push(inner.iter().map(of_element).collect());
            inner = doc! { array.path.as_str(): { "$elemMatch": inner } };
        }
        // `_id` can be one of the two fields too.
        Self { filter: doc! { "_id": { "$eq": key }, "$and": [inner] }, array_filters }
    }
}

/// Null also matches a missing field. `$eq` alone would match an array that contains the value.
fn exactly(id: Option<&impl BsonId>) -> Document {
    doc! { "$eq": id.map_or(Bson::Null, BsonId::to_bson), "$not": { "$type": "array" } }
}
