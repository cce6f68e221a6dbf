//! Implements the macro [`id!`](crate::id!). The items here are public only for that macro.
//!
//! A `const fn` cannot convert a `u128` to a scheme's integer type, because it cannot call a trait's
//! methods. It can read a trait's constants. So the text and its number travel as constants of
//! types.

use crate::text::Form;
use crate::typed::{Entity, Prefix, TypedId};
use crate::{Id, IdScheme, Scheme};

/// Creates an [`Id`] or a [`TypedId`] from a string literal, which is checked at compile time.
///
/// The macro infers the id's type from its context, and accepts the same strings as `parse`.
///
/// # Example
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::{id, typed::TypedId};
///
/// const FIRST: Id<Snowflake> = id!("1541815603606036480");
/// const ORDER: TypedId<Order, Snowflake> = id!("order_1asd13xh1f800");
/// assert_eq!(ORDER.id(), FIRST);
/// ```
///
/// An invalid id is a compile error. For example, this number has its sign bit set:
///
/// ```compile_fail,E0080
/// # use idgen_core::{Id, IdScheme, Timebase, id, layout::{Field, Kind, Layout}, text::Form};
/// # struct Snowflake;
/// # impl IdScheme for Snowflake {
/// #     type Word = u64;
/// #     const NAME: &'static str = "snowflake";
/// #     const LAYOUT: Layout =
/// #         Layout::new(64, &[Field::new(Kind::Unused, 1), Field::new(Kind::Data, 63)]);
/// #     const TIMEBASE: Option<Timebase> = None;
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// const FIRST: Id<Snowflake> = id!("9223372036854775808");
/// ```
#[macro_export]
macro_rules! id {
    ($text:expr $(,)?) => {{
        enum IdLiteral {}
        impl $crate::literal::Text for IdLiteral {
            const TEXT: &'static str = $text;
        }
        <_ as $crate::literal::Literal<IdLiteral>>::ID
    }};
}

/// A marker type that represents one string literal.
pub trait Text {
    /// The contents of the string literal.
    const TEXT: &'static str;
}

/// An id that can be written as the literal `T`.
pub trait Literal<T> {
    /// The id that the literal represents.
    const ID: Self;
}

/// The integer type of an id, for the literal `T` of the id type `I`.
pub trait WordOf<I, T> {
    /// The literal's integer value, which is a valid id of the scheme.
    const WORD: Self;
}

impl<S: IdScheme<Word: WordOf<Self, T>>, T> Literal<T> for Id<S> {
    const ID: Self = Self::from_word_unchecked(<S::Word as WordOf<Self, T>>::WORD);
}

impl<E: Entity, S: IdScheme<Word: WordOf<Self, T>>, T> Literal<T> for TypedId<E, S> {
    const ID: Self = Self::new(Id::from_word_unchecked(<S::Word as WordOf<Self, T>>::WORD));
}

macro_rules! words {
    ($($Word:ty),+) => {$(
        #[allow(clippy::cast_possible_truncation, reason = "the number fits the scheme")]
        impl<S: IdScheme<Word = Self>, T: Text> WordOf<Id<S>, T> for $Word {
            const WORD: Self = plain::<S>(T::TEXT) as Self;
        }

        #[allow(clippy::cast_possible_truncation, reason = "the number fits the scheme")]
        impl<E: Entity, S: IdScheme<Word = Self>, T: Text> WordOf<TypedId<E, S>, T> for $Word {
            const WORD: Self = typed::<S>(Prefix::new(E::PREFIX), T::TEXT) as Self;
        }
    )+};
}

words!(u64, u128);

/// Reads the text of an [`Id`], or panics.
const fn plain<S: IdScheme>(text: &str) -> u128 {
    match S::TEXT.other_spelling::<S::Word>(text) {
        Some((form, _, digits)) => checked::<S>(form, digits),
        None => checked::<S>(S::TEXT, text),
    }
}

/// Reads the text of a [`TypedId`], or panics.
const fn typed<S: IdScheme>(prefix: Prefix<'_>, text: &str) -> u128 {
    let prefix = prefix.as_str().as_bytes();
    let bytes = text.as_bytes();
    let digits_at = if prefix.is_empty() { 0 } else { prefix.len() + 1 };
    assert!(bytes.len() > digits_at, "the literal is too short for a typed id");

    let mut i = 0;
    while i < bytes.len() {
        if i < digits_at {
            let expected = if i < prefix.len() { prefix[i] } else { b'_' };
            assert!(bytes[i] == expected, "the literal does not begin with the entity's prefix");
        } else {
            assert!(
                !matches!(bytes[i], b'A'..=b'Z' | b'i' | b'l' | b'o' | b'u'),
                "after its prefix, a typed id may only contain 0-9 and a-z, except i, l, o and u"
            );
        }
        i += 1;
    }

    checked::<S>(Form::Base32, text.split_at(digits_at).1)
}

const fn checked<S: IdScheme>(form: Form, text: &str) -> u128 {
    assert!(
        !Id::<S>::IS_COMPUTED,
        "`id!` cannot verify a computed field at compile time; call `parse` on the string"
    );
    let Some(word) = form.decode_const::<S::Word>(text) else {
        panic!("the literal has a wrong character or length, or its number is too large")
    };
    assert!(
        Scheme::of::<S>().layout.check(word).is_ok(),
        "the literal is not an id of the scheme: it has the wrong version, or an unused bit is set"
    );
    word
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;
    use crate::Timebase;
    use crate::layout::{Field, Kind, Layout};

    enum Small {}

    impl IdScheme for Small {
        type Word = u64;
        const NAME: &'static str = "small";
        const LAYOUT: Layout =
            Layout::new(64, &[Field::new(Kind::Unused, 1), Field::new(Kind::Data, 63)]);
        const TIMEBASE: Option<Timebase> = None;
        const TEXT: Form = Form::Decimal;
    }

    enum Order {}

    impl Entity for Order {
        const PREFIX: &'static str = "order";
    }

    #[test]
    fn a_typed_literal_is_accepted_exactly_if_it_parses() {
        for text in [
            "order_1asd13xh1f800",
            "order_1ASD13XH1F800",
            "order_lasd13xh1f800",
            "order_8000000000000",
            "order_1asd13xh1f80",
            "order-1asd13xh1f800",
            "other_1asd13xh1f800",
            "orders_1asd13xh1f800",
            "1asd13xh1f800",
            "order_",
            "",
        ] {
            let parsed = text.parse::<TypedId<Order, Small>>().ok().map(u128::from);
            let literal = catch_unwind(|| typed::<Small>(Prefix::new("order"), text)).ok();
            assert_eq!(literal, parsed, "{text}");
        }
        assert_eq!(typed::<Small>(Prefix::new(""), "0000000000007"), 7);
    }
}
