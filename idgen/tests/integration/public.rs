//! Public ids. `bindings/vectors.json` has their reference strings.

use idgen::public::{Error, Numbers, PublicIds};
use proptest::prelude::*;

const OLD: &str = "000102030405060708090a0b0c0d0e0f";
const NEW: &str = "f0e0d0c0b0a090807060504030201000";

fn orders(keys: &str) -> PublicIds<Numbers> {
    PublicIds::new("order", keys).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn prop_an_id_returns_and_every_change_of_a_character_is_refused(narrow: u64, wide: u128) {
        let ids = orders(OLD);
        let read = |text: &str| ids.decode::<u64>(text).map(u128::from).or(ids.decode(text));
        for (id, text, length) in [(narrow.into(), ids.encode(narrow), 28), (wide, ids.encode(wide), 39)] {
            prop_assert_eq!((read(&text), text.len()), (Ok(id), length));
            for at in 0..text.len() {
                let before = &text[..at];
                let own = &text[at..=at];
                let after = &text[at + 1..];
                let others = (' '..='~').map(String::from).chain(["".into(), "é".into(), format!("0{own}")]);
                for other in others.filter(|other| other != own) {
                    prop_assert_eq!(read(&format!("{before}{other}{after}")), Err(Error::Text));
                }
            }
        }
    }

    /// Unrelated strings agree in about 0.5 of their 22 digits, and half of the pairs ascend.
    #[test]
    fn prop_neighbours_have_unrelated_texts(first in 0..u64::MAX - 1_000) {
        let ids = orders(OLD);
        let texts: Vec<_> = (first..=first + 1_000).map(|id| ids.encode(id).split_off(6)).collect();
        let digits = texts.windows(2).flat_map(|pair| pair[0].bytes().zip(pair[1].bytes()));
        prop_assert!(digits.filter(|(one, other)| one == other).count() < 700);
        prop_assert!((400..600).contains(&texts.windows(2).filter(|it| it[0] < it[1]).count()));
    }
}

#[test]
fn the_first_key_encodes_and_all_decode() {
    let both = orders(&format!("{NEW}, {OLD}\n"));
    let old = orders(OLD).encode(42_u64);
    assert_eq!((both.decode(&old), both.encode(42_u64)), (Ok(42_u64), orders(NEW).encode(42_u64)));
    assert_eq!(orders(NEW).decode::<u64>(&old), Err(Error::Text));
    assert_eq!(format!("{both:?}"), r#"PublicIds { prefix: "order", .. }"#);
}

#[test]
fn another_entity_has_another_key() {
    let user = PublicIds::<Numbers>::new("user", OLD).unwrap().encode(42_u64);
    assert_eq!(orders(OLD).decode::<u64>(&user.replace("user", "order")), Err(Error::Text));
}

#[test]
fn wrong_settings_are_refused_at_the_start() {
    let error = |prefix, keys: &str| PublicIds::<Numbers>::new(prefix, keys).unwrap_err();
    for key in ["", &OLD[2..], &format!("{OLD}0"), &OLD.replace('f', "g")] {
        assert_eq!(error("order", &format!("{NEW},{key}")), Error::Key(2));
    }
    assert_eq!([error("", OLD), error(OLD, "order")], [Error::Prefix; 2]);
}

#[test]
#[cfg(feature = "serde")]
fn debug_output_hides_the_id() {
    let id = idgen::Ids::<idgen::snowflake::Snowflake>::for_test(7).generate().unwrap();
    assert_eq!(format!("{:?}", idgen::public::Public(id)), "Public(..)");
}
