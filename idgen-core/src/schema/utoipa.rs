//! OpenAPI schemas of ids, for utoipa.

use std::borrow::Cow;

use utoipa::openapi::{ObjectBuilder, RefOr, Schema, SchemaFormat, Type};
use utoipa::{PartialSchema, ToSchema};

use super::Description;
use crate::text::Form;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// Describes the id as a string in the scheme's default text form, with its length and pattern.
impl<S: IdScheme> PartialSchema for Id<S> {
    fn schema() -> RefOr<Schema> {
        let format = (S::TEXT == Form::Uuid).then(|| SchemaFormat::Custom("uuid".into()));
        schema(Description::of_id::<S>()).format(format).into()
    }
}

/// In a struct that derives `ToSchema`, refer to the id through a type alias. Otherwise the derive
/// macro treats the scheme in `Id<UuidV7>` as a type that needs its own schema.
impl<S: IdScheme> ToSchema for Id<S> {
    fn name() -> Cow<'static, str> {
        Description::of_id::<S>().name.into()
    }
}

/// Describes the id as a string with the entity's prefix, exactly as [`TypedId`] formats it.
impl<E: Entity, S: IdScheme> PartialSchema for TypedId<E, S> {
    fn schema() -> RefOr<Schema> {
        schema(Description::of_typed_id::<E, S>()).into()
    }
}

/// In a struct that derives `ToSchema`, refer to the id through a type alias.
impl<E: Entity, S: IdScheme> ToSchema for TypedId<E, S> {
    fn name() -> Cow<'static, str> {
        Description::of_typed_id::<E, S>().name.into()
    }
}

fn schema(text: Description) -> ObjectBuilder {
    ObjectBuilder::new()
        .schema_type(Type::String)
        .title(Some(text.title))
        .description(Some(text.summary))
        .pattern(Some(text.pattern))
        .min_length(Some(*text.length.start()))
        .max_length(Some(*text.length.end()))
        .examples(text.example)
}
