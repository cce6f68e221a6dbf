//! JSON schemas of ids, for schemars.

use std::any::type_name;
use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use super::Description;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// Describes the id as a string in the scheme's default text form, with its length and pattern.
///
/// For a field that uses [`serde::number`](crate::serde::number), add `#[schemars(with = "u64")]`.
///
/// # Example
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// let schema = schemars::SchemaGenerator::default().into_root_schema_for::<Id<Snowflake>>();
/// assert_eq!(schema.get("title").unwrap(), "snowflake id");
/// assert_eq!(schema.get("pattern").unwrap(), "^(0|[1-9][0-9]{0,19})$");
/// ```
impl<S: IdScheme> JsonSchema for Id<S> {
    fn schema_name() -> Cow<'static, str> {
        Description::of_id::<S>().name.into()
    }

    fn schema_id() -> Cow<'static, str> {
        // Use the Rust type name, because it is unique. Two schemes can have the same `NAME`.
        type_name::<Self>().into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        schema(Description::of_id::<S>())
    }
}

/// Describes the id as a string with the entity's prefix, exactly as [`TypedId`] formats it.
impl<E: Entity, S: IdScheme> JsonSchema for TypedId<E, S> {
    fn schema_name() -> Cow<'static, str> {
        Description::of_typed_id::<E, S>().name.into()
    }

    fn schema_id() -> Cow<'static, str> {
        type_name::<Self>().into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        schema(Description::of_typed_id::<E, S>())
    }
}

fn schema(text: Description) -> Schema {
    let mut schema = json_schema!({
        "type": "string",
        "title": text.title,
        "description": text.summary,
        "pattern": text.pattern,
        "minLength": text.length.start(),
        "maxLength": text.length.end(),
    });
    if let Some(example) = text.example {
        schema.insert("examples".into(), vec![example].into());
    }
    schema
}
