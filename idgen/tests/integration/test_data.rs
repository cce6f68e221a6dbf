//! Ids as input for fuzzers and property tests.

use arbitrary::Unstructured;
use idgen::Id;
use idgen::snowflake::Snowflake;
use idgen::typed::{Entity, TypedId};
use idgen::uuid::UuidV7;
use proptest::prelude::*;
use proptest::test_runner::{TestError, TestRunner};

enum User {}

impl Entity for User {
    const PREFIX: &'static str = "user";
}

proptest! {
    #[test]
    fn prop_proptest_makes_valid_ids(plain: Id<Snowflake>, typed: TypedId<User, UuidV7>) {
        prop_assert_eq!(plain.to_string().parse(), Ok(plain));
        prop_assert_eq!(typed.to_string().parse(), Ok(typed));
    }

    #[test]
    fn prop_a_fuzzer_can_reach_every_id(plain: Id<Snowflake>, typed: TypedId<User, UuidV7>) {
        let bytes = [&plain.to_bytes()[..], &typed.to_bytes()].concat();
        prop_assert_eq!(Unstructured::new(&bytes).arbitrary(), Ok((plain, typed)));
    }
}

#[test]
fn any_input_of_a_fuzzer_gives_valid_ids() {
    for bytes in [&[][..], &[0xff; 3], &[0xff; 24], &[0; 24]] {
        let (plain, typed): (Id<Snowflake>, TypedId<User, UuidV7>) =
            Unstructured::new(bytes).arbitrary().unwrap();
        assert_eq!(Id::from_bytes(plain.to_bytes()), Ok(plain));
        assert_eq!(TypedId::from_bytes(typed.to_bytes()), Ok(typed));
    }
}

#[test]
fn a_failing_id_shrinks_to_the_least_one() {
    let failure = TestRunner::deterministic().run(&any::<Id<Snowflake>>(), |id| {
        prop_assert!(id.tick() < 1_000);
        Ok(())
    });
    let Err(TestError::Fail(_, least)) = failure else { panic!("{failure:?}") };
    assert_eq!((least.tick(), least.node(), least.sequence()), (1_000, 0, 0));
}
