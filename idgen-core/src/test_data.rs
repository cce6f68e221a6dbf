//! Makes valid ids from the input of a fuzzer or a property test.
//!
//! **Invariant:** every id of the scheme can result, and nothing else. The constant fields get their
//! required values, and all other bits come from the input.

use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, Word};

#[cfg(feature = "arbitrary")]
mod fuzzer {
    use arbitrary::{Arbitrary, Result, Unstructured};

    use super::{Entity, Id, IdScheme, TypedId, Word};

    /// Consumes 8 or 16 bytes of input, padded with zeros if there are too few.
    impl<S: IdScheme> Arbitrary<'_> for Id<S> {
        fn arbitrary(input: &mut Unstructured<'_>) -> Result<Self> {
            let mut bytes = <S::Word as Word>::Bytes::default();
            input.fill_buffer(bytes.as_mut())?;
            Ok(Self::stamped(S::Word::from_big_endian(bytes)))
        }

        fn size_hint(_: usize) -> (usize, Option<usize>) {
            (size_of::<S::Word>(), Some(size_of::<S::Word>()))
        }
    }

    impl<E: Entity, S: IdScheme> Arbitrary<'_> for TypedId<E, S> {
        fn arbitrary(input: &mut Unstructured<'_>) -> Result<Self> {
            input.arbitrary().map(Self::new)
        }

        fn size_hint(depth: usize) -> (usize, Option<usize>) {
            Id::<S>::size_hint(depth)
        }
    }
}

#[cfg(feature = "proptest")]
mod property {
    use core::ops::RangeInclusive;

    use proptest::arbitrary::Arbitrary;
    use proptest::strategy::{Map, Strategy};

    use super::{Entity, Id, IdScheme, TypedId, Word};

    type Ids<T> = Map<RangeInclusive<u128>, fn(u128) -> T>;

    fn ids<S: IdScheme, T: From<Id<S>> + core::fmt::Debug>() -> Ids<T> {
        let greatest = S::LAYOUT.stamp(u128::MAX >> (u128::BITS - S::Word::BITS));
        (0..=greatest).prop_map(|bits| Id::stamped(S::Word::of_halves(bits.halves())).into())
    }

    /// Generates any valid id of the scheme. A failing id shrinks towards the smallest id.
    impl<S: IdScheme> Arbitrary for Id<S> {
        type Parameters = ();
        type Strategy = Ids<Self>;

        fn arbitrary_with((): ()) -> Ids<Self> {
            ids::<S, Self>()
        }
    }

    impl<E: Entity, S: IdScheme> Arbitrary for TypedId<E, S> {
        type Parameters = ();
        type Strategy = Ids<Self>;

        fn arbitrary_with((): ()) -> Ids<Self> {
            ids::<S, Self>()
        }
    }
}
