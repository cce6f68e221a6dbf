//! Parses the path from a document to a field, and reads and writes that field.
//!
//! Each error is a string that names the field. The caller adds the document.

use std::fmt;

use mongodb::bson::{Bson, Document};

/// An error shows at most this many characters of a value.
const SHOWN_CHARACTERS: usize = 80;

/// Names of fields, joined by dots. The path does not pass through an array.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Path(String);

/// An array on the way to a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Array {
    /// Begins at the document, or at an element of the array before it.
    pub(crate) path: Path,
    /// The identifier in `$[…]`.
    pub(crate) element: String,
}

/// Splits a path such as `items.$[item].product.id` into its arrays and the path after the last.
pub(crate) fn parse(text: &str) -> Result<(Vec<Array>, Path), &'static str> {
    let mut arrays: Vec<Array> = Vec::new();
    let mut names = Vec::new();
    if text.contains(".$[") && text.ends_with(']') {
        return Err("an array of plain ids has no place for the second id; make each element a \
                    document, and name its fields as in items.$[item].id");
    }

    for part in text.split('.') {
        let marker = part.strip_prefix("$[").and_then(|rest| rest.strip_suffix(']'));
        match marker {
            Some(_) if names.is_empty() => return Err("each `$[…]` must follow an array's name"),
            Some(element) => {
                if !is_identifier(element) || arrays.iter().any(|array| array.element == element) {
                    return Err("give the elements of each array a name of their own, as in \
                                items.$[item].id; it has letters and digits, and begins in lower case");
                }
                arrays.push(Array { path: Path(names.join(".")), element: element.into() });
                names.clear();
            }
            None if part.is_empty() || part.starts_with('$') || part.contains('\0') => {
                return Err("a field's name must not be empty, begin with $ or contain a NUL");
            }
            None => names.push(part),
        }
    }
    Ok((arrays, Path(names.join("."))))
}

impl Path {
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether both paths lead to the same field, or one leads through the other's.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.0.split('.').zip(other.0.split('.')).all(|(one, other)| one == other)
    }

    /// The subdocument that has the field, unless that subdocument is missing or null.
    pub(crate) fn parent<'d>(
        &self,
        document: &'d Document,
    ) -> Result<Option<&'d Document>, String> {
        let mut parent = document;
        for name in self.split().0 {
            match parent.get(name) {
                None | Some(Bson::Null) => return Ok(None),
                Some(Bson::Document(inner)) => parent = inner,
                Some(value) => return Err(unexpected(name, value, "a document")),
            }
        }
        Ok(Some(parent))
    }

    /// The field's value, unless it is missing or null.
    pub(crate) fn get<'d>(&self, document: &'d Document) -> Result<Option<&'d Bson>, String> {
        let value = self.parent(document)?.and_then(|parent| parent.get(self.split().1));
        Ok(value.filter(|value| **value != Bson::Null))
    }

    /// Sets or removes the field. Creates the subdocuments that a value needs.
    pub(crate) fn set(&self, document: &mut Document, value: Option<Bson>) -> Result<(), String> {
        if self.parent(document)?.is_none() && value.is_none() {
            return Ok(());
        }

        let (parents, last) = self.split();
        let mut parent = document;
        for name in parents {
            if parent.get_document(name).is_err() {
                parent.insert(name, Document::new());
            }
            parent = parent.get_document_mut(name).map_err(|error| error.to_string())?;
        }
        match value {
            Some(value) => parent.insert(last, value),
            None => parent.remove(last),
        };
        Ok(())
    }

    /// The names of the subdocuments, and that of the field.
    fn split(&self) -> (impl Iterator<Item = &str>, &str) {
        let (parents, last) = self.0.rsplit_once('.').unwrap_or(("", &self.0));
        (parents.split_terminator('.'), last)
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Array {
    /// The array's elements, without those that are null.
    pub(crate) fn elements<'d>(&self, document: &'d Document) -> Result<Vec<&'d Document>, String> {
        let name = self.path.as_str();
        let Some(value) = self.path.get(document)? else { return Ok(Vec::new()) };
        let elements = value.as_array().ok_or_else(|| unexpected(name, value, "an array"))?;
        let elements = elements.iter().filter(|element| **element != Bson::Null);
        let documents = elements.map(|element| {
            let place = || format!("an element of {name}");
            element.as_document().ok_or_else(|| unexpected(&place(), element, "a document"))
        });
        documents.collect()
    }
}

/// Says that a place holds `value` instead of what is `expected`.
pub(crate) fn unexpected(place: &str, value: &Bson, expected: &str) -> String {
    let mut shown = value.to_string();
    if let Some((end, _)) = shown.char_indices().nth(SHOWN_CHARACTERS) {
        shown.replace_range(end.., "…");
    }
    let advice = match value {
        Bson::Array(_) => "an array must hold documents, and its path is like items.$[item].id",
        _ => "correct the document, or the paths and types of the `Fields`",
    };
    format!("{place} is the {:?} {shown}, not {expected}; {advice}", value.element_type())
}

/// The server's rule for the identifiers of `arrayFilters`.
fn is_identifier(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.chars().all(|character| character.is_ascii_alphanumeric())
}
