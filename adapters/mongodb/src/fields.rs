//! The two fields of a record's ids or of a reference, and the app's reads and writes of them.

use std::any::type_name;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use idgen_dual::{Change, Either, Known, New, Old, Update};
use mongodb::bson::{Bson, Document, doc};

use crate::path::{self, Array, Path, unexpected};
use crate::{BsonId, Error};

/// Names the two fields that hold the ids of a record, or of a reference. `O` is the type of the
/// old ids, and `N` of the new. A field that is null counts as missing.
///
/// # Example
/// ```
/// use idgen::dual::{Either, Old};
/// use idgen_mongodb::Fields;
/// use mongodb::bson::doc;
///
/// let customers = Fields::<i32, String>::new("customers", "_id", "key")?;
/// assert_eq!(customers.filter(Either::Old(Old(7))), doc! { "_id": { "$eq": 7 } });
/// assert_eq!(customers.read(&doc! { "_id": 7, "name": "Ada" })?, Old(7).into());
/// # Ok::<(), idgen_mongodb::Error>(())
/// ```
pub struct Fields<O, N> {
    pub(crate) paths: Arc<Paths>,
    ids: PhantomData<fn() -> (O, N)>,
}

/// Where two fields are, whatever the types of their ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Paths {
    pub(crate) collection: String,
    /// The arrays that lead to both fields, the outermost first.
    pub(crate) arrays: Vec<Array>,
    /// Both begin at an element of the last array, or else at the document.
    pub(crate) old: Path,
    pub(crate) new: Path,
}

impl<O: BsonId, N: BsonId> Fields<O, N> {
    /// Names a collection, and the paths of its fields for the old and the new id.
    ///
    /// A path has MongoDB's form for updates: `buyer.id` is in a subdocument, and
    /// `items.$[item].id` is in each element of an array. You choose the name `item`.
    ///
    /// # Errors
    /// If a path is malformed, or ends at an array of plain ids. Also if the two fields overlap, are
    /// not in the same element, or if the new id would be in `_id`.
    pub fn new(collection: &str, old: &str, new: &str) -> Result<Self, Error> {
        let invalid = |reason| {
            Error::Invalid(format!(
                "cannot use the fields {old} and {new} of {collection}: {reason}"
            ))
        };

        let (arrays, old_path) = path::parse(old).map_err(invalid)?;
        let (arrays_of_new, new_path) = path::parse(new).map_err(invalid)?;
        if arrays != arrays_of_new {
            return Err(invalid("both must be in the same element of an array"));
        }
        if old_path.overlaps(&new_path) {
            return Err(invalid("each id needs a field of its own"));
        }
        if new.split('.').next() == Some("_id") {
            return Err(invalid("_id cannot change, so give the new id another field"));
        }
        Ok(Self::at(Paths { collection: collection.into(), arrays, old: old_path, new: new_path }))
    }

    /// The collection's name.
    #[must_use]
    pub fn collection(&self) -> &str {
        &self.paths.collection
    }

    /// The same fields within one element of their array. Use them to [`read`](Self::read) an
    /// element, or to fill one for `$push`.
    #[must_use]
    pub fn element(&self) -> Self {
        Self::at(Paths { arrays: Vec::new(), ..Paths::clone(&self.paths) })
    }

    /// The filter for the documents that have this id. Use it in `Lookup::read_async`.
    #[must_use]
    pub fn filter(&self, id: Either<O, N>) -> Document {
        let (field, value) = match id {
            Either::Old(Old(id)) => (&self.paths.old, id.to_bson()),
            Either::New(New(id)) => (&self.paths.new, id.to_bson()),
        };
        doc! { self.paths.for_query(field): { "$eq": value } }
    }

    /// The `$set` and `$unset` for a result of `set_reference` or `clear_reference`.
    ///
    /// If the fields are in an array, choose the elements with the driver's `array_filters`.
    ///
    /// The server refuses to set a field in a subdocument that is null, so `$unset` that null first.
    /// It also refuses an update of an array that is null or missing, so require the element in the
    /// filter too.
    #[must_use]
    pub fn update(&self, update: Update<O, N>) -> Document {
        let mut set = Document::new();
        let mut unset = Document::new();
        for (field, value) in self.changes(update) {
            match value {
                Some(value) => set.insert(self.paths.for_update(field), value),
                None => unset.insert(self.paths.for_update(field), ""),
            };
        }

        let operators = [("$set", set), ("$unset", unset)].into_iter();
        let needed = operators.filter(|(_, fields)| !fields.is_empty());
        needed.map(|(operator, fields)| (operator.to_owned(), fields.into())).collect()
    }

    /// Reads the two ids from a document.
    ///
    /// # Errors
    /// If a value has an unexpected type. For fields in an array, call [`element`](Self::element)
    /// first.
    pub fn read(&self, document: &Document) -> Result<Known<O, N>, Error> {
        self.refuse_arrays()?;
        self.ids_in(document).map_err(|problem| self.error(document, problem))
    }

    /// Puts the ids from `Dual::mint` into a new document.
    ///
    /// # Errors
    /// As [`apply`](Self::apply).
    pub fn insert(&self, document: &mut Document, ids: Known<O, N>) -> Result<(), Error> {
        let old = ids.old.map_or(Change::Keep, |Old(id)| Change::Set(id));
        let new = ids.new.map_or(Change::Keep, |New(id)| Change::Set(id));
        self.apply(document, Update { old, new })
    }

    /// Puts a result of `set_reference` into a new document. To change a stored document, use
    /// [`update`](Self::update).
    ///
    /// # Errors
    /// If a path leads through a value that is not a document. For fields in an array, call
    /// [`element`](Self::element) first.
    pub fn apply(&self, document: &mut Document, update: Update<O, N>) -> Result<(), Error> {
        self.refuse_arrays()?;
        for (field, value) in self.changes(update) {
            field.set(document, value).map_err(|problem| self.error(document, problem))?;
        }
        Ok(())
    }

    fn at(paths: Paths) -> Self {
        Self { paths: Arc::new(paths), ids: PhantomData }
    }

    pub(crate) fn ids_in(&self, holder: &Document) -> Result<Known<O, N>, String> {
        let old = self.id_at(&self.paths.old, holder)?;
        let new = self.id_at(&self.paths.new, holder)?;
        Ok(Known { old: old.map(Old), new: new.map(New) })
    }

    fn id_at<T: BsonId>(&self, field: &Path, holder: &Document) -> Result<Option<T>, String> {
        let Some(value) = field.get(holder)? else { return Ok(None) };
        T::from_bson(value).map(Some).ok_or_else(|| {
            let expected = format!("an id of the type {}", type_name::<T>());
            unexpected(&self.paths.for_query(field), value, &expected)
        })
    }

    /// Each field that the update names, with its value or `None` to erase it.
    fn changes(&self, update: Update<O, N>) -> impl Iterator<Item = (&Path, Option<Bson>)> {
        fn change<T: BsonId>(field: &Path, change: Change<T>) -> Option<(&Path, Option<Bson>)> {
            match change {
                Change::Set(id) => Some((field, Some(id.to_bson()))),
                Change::Erase => Some((field, None)),
                Change::Keep => None,
            }
        }
        change(&self.paths.old, update.old).into_iter().chain(change(&self.paths.new, update.new))
    }

    fn refuse_arrays(&self) -> Result<(), Error> {
        if self.paths.arrays.is_empty() {
            return Ok(());
        }
        let advice = "call `element`, and pass one element of the array";
        Err(Error::Invalid(format!("{} are in an array; {advice}", self.paths)))
    }

    fn error(&self, document: &Document, problem: String) -> Error {
        Error::in_document(self.collection(), document, problem)
    }
}

impl<O, N> Clone for Fields<O, N> {
    fn clone(&self) -> Self {
        Self { paths: Arc::clone(&self.paths), ids: PhantomData }
    }
}

impl<O, N> fmt::Debug for Fields<O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fields({})", self.paths)
    }
}

impl Paths {
    /// The whole path of `old` or `new` in a filter or an index: `items.id`.
    pub(crate) fn for_query(&self, field: &Path) -> String {
        let arrays = self.arrays.iter().map(|array| format!("{}.", array.path));
        arrays.chain([field.to_string()]).collect()
    }

    /// The whole path of `old` or `new` in an update: `items.$[item].id`.
    pub(crate) fn for_update(&self, field: &Path) -> String {
        let arrays =
            self.arrays.iter().map(|array| format!("{}.$[{}].", array.path, array.element));
        arrays.chain([field.to_string()]).collect()
    }

    /// The documents at which `old` and `new` begin.
    pub(crate) fn holders<'d>(&self, document: &'d Document) -> Result<Vec<&'d Document>, String> {
        let mut holders = vec![document];
        for array in &self.arrays {
            let elements = holders.into_iter().map(|holder| array.elements(holder));
            holders = elements.collect::<Result<Vec<_>, _>>()?.concat();
        }
        Ok(holders)
    }

    /// The top-level fields that a read needs. A projection of the whole paths would hide values of
    /// an unexpected type on the way.
    pub(crate) fn projection(&self) -> Document {
        let top = |field| self.for_query(field).split('.').take(1).collect::<String>();
        doc! { top(&self.old): 1, top(&self.new): 1 }
    }
}

impl fmt::Display for Paths {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [old, new] = [&self.old, &self.new].map(|field| self.for_update(field));
        write!(f, "{old} and {new} of {}", self.collection)
    }
}
