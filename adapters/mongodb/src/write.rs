//! One write of the backfill, with its condition: both fields are still as they were read.
//!
//! **Invariant:** the condition chooses the elements of an array by their ids, never by their
//! position. So the write reaches the right element after the app has added, removed or sorted some.

use idgen_dual::{Change, Known, New, Old, Update};
use mongodb::bson::{Bson, Document, doc};

use crate::entry::Entry;
use crate::{BsonId, Fields};

pub(crate) struct Write {
    pub(crate) filter: Document,
    /// Empty if no id changes.
    pub(crate) update: Document,
    /// One for each array on the way to the fields.
    pub(crate) array_filters: Vec<Document>,
}

impl Write {
    pub(crate) fn new<O: BsonId, N: BsonId>(
        fields: &Fields<O, N>,
        read: &Entry<O, N>,
        ids: &Known<O, N>,
    ) -> Self {
        let paths = &fields.paths;
        let location = &read.location;
        let mut inner = doc! {
            paths.old.as_str(): exactly(read.ids.old.as_ref().map(|Old(id)| id), location.old.as_ref()),
            paths.new.as_str(): exactly(read.ids.new.as_ref().map(|New(id)| id), location.new.as_ref()),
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
        let filter = doc! { "_id": { "$eq": location.key() }, "$and": [inner] };
        Self { filter, update: fields.update(changes(&read.ids, ids)), array_filters }
    }

    /// The write as an element of `updates` in the `update` command.
    pub(crate) fn statement(self) -> Document {
        // Without the hint, the server also considers the indexes of both ids for each write.
        let mut statement = doc! { "q": self.filter, "u": self.update, "hint": { "_id": 1 } };
        if !self.array_filters.is_empty() {
            statement.insert("arrayFilters", self.array_filters);
        }
        statement
    }
}

/// The test that a field still has this id, in the form in which it was `stored`.
///
/// Null also matches a missing field. `$eq` alone would match an array that contains the value.
fn exactly<T: BsonId>(id: Option<&T>, stored: Option<&Bson>) -> Document {
    let stored = stored.filter(|value| T::from_bson(value).as_ref() == id);
    let value = stored.cloned().or_else(|| id.map(T::to_bson));
    doc! { "$eq": value, "$not": { "$type": "array" } }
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
