//! Parameters of statements and fields of results: NULL, integers and strings.

use serde_json::Value as Json;

use crate::Error;

/// A parameter, or a field of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// NULL.
    Null,
    /// An integer or a boolean.
    Integer(i64),
    /// Anything else.
    Text(String),
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Integer(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.into())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// A row of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row(pub Vec<Value>);

impl Row {
    /// The integer in this column, counted from 0.
    ///
    /// # Errors
    /// If the column holds no integer.
    pub fn integer(&self, column: usize) -> Result<i64, Error> {
        match self.0.get(column) {
            Some(Value::Integer(number)) => Ok(*number),
            Some(Value::Text(text)) => text.parse().map_err(|_| self.unexpected(column)),
            _ => Err(self.unexpected(column)),
        }
    }

    /// The text in this column, counted from 0.
    ///
    /// # Errors
    /// If it is NULL.
    pub fn text(&self, column: usize) -> Result<String, Error> {
        match self.0.get(column) {
            Some(Value::Integer(number)) => Ok(number.to_string()),
            Some(Value::Text(text)) => Ok(text.clone()),
            _ => Err(self.unexpected(column)),
        }
    }

    /// The text in this column, or `None` if it is NULL. Columns count from 0.
    #[must_use]
    pub fn optional(&self, column: usize) -> Option<String> {
        match self.0.get(column)? {
            Value::Null => None,
            Value::Integer(number) => Some(number.to_string()),
            Value::Text(text) => Some(text.clone()),
        }
    }

    /// Calls `each` for the rows in the first column, which is a JSON list of lists of fields. NULL
    /// has no rows.
    pub(crate) fn each_gathered(
        &self,
        each: &mut dyn FnMut(Self) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let Some(json) = self.optional(0) else { return Ok(()) };
        let malformed = || Error::Kept("the database sent no JSON list of rows".into());
        let Ok(Json::Array(rows)) = json.parse() else { return Err(malformed()) };

        for row in rows {
            let Json::Array(mut fields) = row else { return Err(malformed()) };
            let mut values = Vec::with_capacity(fields.len());
            for field in &mut fields {
                values.push(match field {
                    Json::Null => Value::Null,
                    Json::String(text) => Value::Text(std::mem::take(text)),
                    number => Value::Integer(number.as_i64().ok_or_else(malformed)?),
                });
            }
            each(Self(values))?;
        }
        Ok(())
    }

    fn unexpected(&self, column: usize) -> Error {
        Error::Kept(format!(
            "column {column} of {:?} is missing or has an unexpected value",
            self.0
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gathered(json: Option<&str>) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        Row(vec![json.into()]).each_gathered(&mut |row| {
            rows.push(row);
            Ok(())
        })?;
        Ok(rows)
    }

    #[test]
    fn gathered_rows_keep_their_order_and_every_digit() {
        let json = r#"[[9223372036854775807, "a\"\u00e9"], [-9223372036854775808, null]]"#;
        let rows =
            [Row(vec![i64::MAX.into(), "a\"é".into()]), Row(vec![i64::MIN.into(), Value::Null])];
        assert_eq!(gathered(Some(json)).unwrap(), rows);
        assert_eq!(gathered(None).unwrap(), []);
    }

    #[test]
    fn a_list_that_is_cut_off_or_rounded_is_refused() {
        for json in ["[[1], [2", "[[1.5]]", "[1]"] {
            assert!(gathered(Some(json)).is_err(), "{json}");
        }
    }
}
