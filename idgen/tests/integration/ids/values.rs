//! Ids and schemes behave as Rust's own values do.

use std::collections::{BTreeSet, HashSet};

use idgen::prelude::*;
use idgen::{AnyId, ParseIdError};

use super::program::in_own_process;

#[test]
fn the_flag_zero_pads_a_decimal_id_as_it_pads_an_integer() {
    let typed = Ids::<Snowflake>::for_test(7).generate().unwrap();
    let any = AnyIds::for_test("snowflake", 7).unwrap().generate().unwrap();
    let word = typed.word();
    assert_eq!(
        format!("{typed:020} {any:020} {typed:04}"),
        format!("{word:020} {word:020} {word:04}")
    );
    // Every other format treats the id as text.
    let text = word.to_string();
    assert_eq!(
        format!("{typed:20}|{any:<20}|{typed:*>21}"),
        format!("{text:20}|{text:<20}|{text:*>21}")
    );
    let uuid = Ids::<UuidV7>::for_test(7).generate().unwrap();
    assert_eq!(format!("{uuid:038}"), format!("{uuid}  "));
}

#[test]
fn hexadecimal_is_that_of_an_integer_or_of_the_crate_uuid() {
    macro_rules! hex {
        ($id:expr) => {
            format!("{0:x} {0:X} {0:#x} {0:#040X} {0:>40x}", $id)
        };
    }
    for seed in 0..20 {
        let typed = Ids::<Snowflake>::for_test(seed).generate().unwrap();
        let any = AnyIds::for_test("snowflake", seed).unwrap().generate().unwrap();
        assert_eq!([hex!(typed), hex!(any)], [hex!(typed.word()), hex!(typed.word())]);
        let ulid = Ids::<Ulid>::for_test(seed).generate().unwrap();
        assert_eq!(hex!(ulid), hex!(ulid.word()));

        let ours = Ids::<UuidV7>::for_test(seed).generate().unwrap();
        let theirs = uuid::Uuid::from(ours);
        assert_eq!(format!("{ours:x} {ours:X}"), format!("{theirs:x} {theirs:X}"));
        assert_eq!(format!("{ours:032x}"), theirs.simple().to_string());
        assert_eq!(format!("{ours:#X}"), format!("{:#X}", theirs.as_u128()));
    }
}

#[test]
fn a_type_that_is_generic_over_the_scheme_has_the_standard_derives() {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize), serde(bound = ""))]
    struct Row<S: IdScheme> {
        id: Id<S>,
    }

    // Only a concrete scheme has the traits that the derives ask for.
    macro_rules! check {
        ($Scheme:ty) => {{
            let row = Row::<$Scheme> { id: Id::stamped(7) };
            assert_eq!((HashSet::from([row, row]).len(), BTreeSet::from([row, row]).len()), (1, 1));
            #[cfg(feature = "serde")]
            assert_eq!(serde_json::from_value(serde_json::json!(row)).ok(), Some(row));
        }};
    }
    idgen::each_scheme!(S => check!(S));
    check!(idgen::snowflake::others::Yitter);
}

#[test]
fn an_id_of_a_scheme_from_run_time_is_read_back() {
    in_own_process(|| {
        let ids = AnyIds::for_test("sonyflake", 7).unwrap();
        let id = ids.generate().unwrap();
        assert_eq!(ids.id_of(u64::try_from(id.word()).unwrap()), Ok(id));
        assert!(ids.id_of(u64::MAX).is_err());

        assert_eq!(id.to_string().parse::<AnyId>(), Err(ParseIdError::NoScheme));
        ids.install();
        assert_eq!(id.to_string().parse(), Ok(id));
        #[cfg(feature = "serde")]
        assert_eq!(serde_json::from_value(serde_json::json!([id])).ok(), Some([id]));
    });
}

#[test]
fn ids_of_two_schemes_sort_by_their_numbers() {
    let first = |scheme| AnyIds::for_test(scheme, 7).unwrap().generate().unwrap();
    let mut ids = [first("uuid-v7"), first("snowflake")];
    assert_eq!(ids[0].partial_cmp(&ids[1]), None);
    ids.sort_by_key(|id| id.word());
    assert_eq!(ids, [first("snowflake"), first("uuid-v7")]);
}

#[test]
fn ulids_increase_across_threads_and_hide_their_neighbours() {
    fn check(generate: impl Fn() -> u128 + Sync) {
        // The lock records the order of the calls.
        let words = std::sync::Mutex::new(Vec::new());
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..2_000).for_each(|_| words.lock().unwrap().push(generate())));
            }
        });

        let words = words.into_inner().unwrap();
        assert!(words.is_sorted_by(|earlier, later| earlier < later));
        assert!(words.windows(2).all(|pair| pair[1] - pair[0] > 1 << 16));
    }

    let typed = Ids::<Ulid>::from_env().unwrap();
    check(|| typed.generate().unwrap().into());
    let any = AnyIds::from_env("ulid").unwrap();
    check(|| any.generate().unwrap().word());
}
