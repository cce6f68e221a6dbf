//! Where a pass continues, as a string that a job can save.

use mongodb::bson::{Bson, Document, doc};

use crate::Error;
use crate::encoding::bytes_of;

/// Its text is a BSON document in hexadecimal digits, which keeps the exact type of any `_id`.
pub(crate) struct Cursor {
    pub(crate) collection: String,
    /// The last `_id` that was read. `None` at the beginning of the collection.
    pub(crate) after: Option<Bson>,
}

impl Cursor {
    pub(crate) fn start_of(collection: &str) -> Self {
        Self { collection: collection.into(), after: None }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut fields = Document::from_reader(hex::decode(text.trim()).ok()?.as_slice()).ok()?;
        let collection = fields.get_str("collection").ok()?.into();
        Some(Self { collection, after: fields.remove("after") })
    }

    pub(crate) fn text(self) -> Result<String, Error> {
        let mut fields = doc! { "collection": self.collection };
        fields.extend(self.after.map(|key| ("after".to_owned(), key)));
        bytes_of(&fields).map(hex::encode)
    }

    /// The filter for the rest of the collection.
    ///
    /// A plain `$gt` matches only values of one type. Within `$expr`, it compares all types in the
    /// order of the index, and uses that index from MongoDB 5.0 on.
    pub(crate) fn filter(&self) -> Document {
        match &self.after {
            Some(key) => doc! { "$expr": { "$gt": ["$_id", { "$literal": key }] } },
            None => Document::new(),
        }
    }
}
