//! Reads a row into a struct that derives `Deserialize`. Each field takes the column of its name.
//!
//! | field | column |
//! |---|---|
//! | an integer | an integer, or its digits |
//! | `bool` | an integer, where 0 is false |
//! | `String` | a string or an integer |
//! | an enum | the name of a variant |
//! | `Vec<_>` | a JSON list, or NULL for an empty one |
//! | `Option<_>` | the same, or NULL |
//!
//! **Invariant:** every field needs exactly one column, even an `Option`. So a misspelt name is an
//! error, and never looks like NULL.

use serde::de::value::Error as Mismatch;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, Error as _, IntoDeserializer as _, SeqAccess,
    Visitor,
};
use serde::forward_to_deserialize_any;

use super::row::{Row, Value};

/// Reads `row`, whose columns have these `names`. Columns without a field are ignored.
pub(super) fn read<T: DeserializeOwned>(names: &[String], row: Row) -> Result<T, Mismatch> {
    T::deserialize(NamedRow { names, values: row.0, unread_fields: &[] })
}

/// A row that hands out its values in the order of a struct's fields.
struct NamedRow<'a> {
    names: &'a [String],
    values: Vec<Value>,
    unread_fields: &'static [&'static str],
}

impl NamedRow<'_> {
    /// Takes the value of a column. Case is ignored, because MySQL returns the names of
    /// `information_schema` in upper case.
    fn take(&mut self, field: &str) -> Result<Value, Mismatch> {
        let columns = self.names.iter().zip(&mut self.values);
        let mut matching = columns.filter(|(name, _)| name.eq_ignore_ascii_case(field));

        let Some((_, value)) = matching.next() else {
            return Err(Mismatch::custom("the result has no such column"));
        };
        if matching.next().is_some() {
            return Err(Mismatch::custom("the result has several such columns"));
        }
        Ok(std::mem::replace(value, Value::Null))
    }
}

impl<'de> Deserializer<'de> for NamedRow<'_> {
    type Error = Mismatch;

    /// Presents the row as a sequence. Given a map, serde would fill in a missing `Option`.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        visitor.visit_seq(Self { unread_fields: fields, ..self })
    }

    fn deserialize_any<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, Mismatch> {
        Err(Mismatch::custom("a row can only be read into a struct with named fields"))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

impl<'de> SeqAccess<'de> for NamedRow<'_> {
    type Error = Mismatch;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Mismatch> {
        let Some(field) = self.unread_fields.split_off_first() else { return Ok(None) };

        let read = self.take(field).and_then(|value| seed.deserialize(Cell(value)));
        read.map(Some).map_err(|error| Mismatch::custom(format!("column {field}: {error}")))
    }
}

/// One value of a row, which converts itself to the type of its field.
struct Cell(Value);

impl Cell {
    fn integer(self) -> Result<i64, Mismatch> {
        match self.0 {
            Value::Integer(number) => Ok(number),
            Value::Text(digits) => digits.parse().map_err(Mismatch::custom),
            Value::Null => Err(Mismatch::custom("expected an integer, found NULL")),
        }
    }

    fn text(self) -> Result<String, Mismatch> {
        match self.0 {
            Value::Integer(number) => Ok(number.to_string()),
            Value::Text(text) => Ok(text),
            Value::Null => Err(Mismatch::custom("expected a string, found NULL")),
        }
    }
}

impl<'de> Deserializer<'de> for Cell {
    type Error = Mismatch;

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_bool(self.integer()? != 0)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_string(self.text()?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        if self.0 == Value::Null { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        // An aggregate of no rows is NULL.
        let json = if self.0 == Value::Null { "[]".into() } else { self.text()? };
        let list: serde_json::Value = json.parse().map_err(Mismatch::custom)?;
        list.deserialize_seq(visitor).map_err(Mismatch::custom)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Mismatch> {
        visitor.visit_enum(self.text()?.into_deserializer())
    }

    /// Serves the integer types, which check their own range.
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_i64(self.integer()?)
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str bytes byte_buf unit unit_struct
        newtype_struct tuple tuple_struct map struct identifier ignored_any
    }
}

#[cfg(test)]
#[cfg(feature = "sqlite")]
mod tests {
    use serde::Deserialize;

    use crate::Error;
    use crate::session::Session;

    #[derive(Debug, PartialEq, Deserialize)]
    struct Sample {
        size: usize,
        note: Option<String>,
        tags: Vec<String>,
    }

    async fn samples(sql: &str) -> Result<Vec<Sample>, Error> {
        let file = tempfile::NamedTempFile::new().unwrap();
        let address = format!("sqlite:{}", file.path().display());
        Session::connect(&address).await?.batch_as(sql, "").await
    }

    #[tokio::test]
    async fn each_statement_is_read_by_its_own_names() {
        let sql = r#"SELECT '["a"]' AS tags, 'x' AS NOTE, '7' AS size;
            SELECT 8 AS size, NULL AS tags, NULL AS note"#;
        let first = Sample { size: 7, note: Some("x".into()), tags: vec!["a".into()] };
        let second = Sample { size: 8, note: None, tags: Vec::new() };
        assert_eq!(samples(sql).await.unwrap(), [first, second]);
    }

    #[tokio::test]
    async fn a_column_that_does_not_fit_is_an_error_that_names_it() {
        for (columns, culprit) in [
            ("1 AS size, NULL AS tags", "column note"),
            ("1 AS size, NULL AS note", "column tags"),
            ("1 AS size, 2 AS size, NULL AS note, NULL AS tags", "column size"),
            ("NULL AS size, NULL AS note, NULL AS tags", "column size"),
            ("-1 AS size, NULL AS note, NULL AS tags", "column size"),
        ] {
            let error = samples(&format!("SELECT {columns}")).await.unwrap_err().to_string();
            assert!(error.contains(culprit), "{error}");
        }
    }
}
