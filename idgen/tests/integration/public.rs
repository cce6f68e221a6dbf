//! Public ids. `bindings/vectors.json` has their reference strings.

use idgen::dual::{Either, New};
use idgen::prelude::*;
use idgen::public::{Error, Numbers};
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

enum Order {}

impl Entity for Order {
    const PREFIX: &'static str = "order";
}

/// An entity for which no test installs keys.
enum Keyless {}

impl Entity for Keyless {
    const PREFIX: &'static str = "keyless";
}

type PublicId<E> = Public<TypedId<E, Snowflake>>;

fn public_id<E: Entity>() -> PublicId<E> {
    orders(OLD).install();
    Ids::for_test(7).generate().unwrap().into()
}

#[test]
fn debug_output_hides_the_id() {
    assert_eq!(format!("{:?}", public_id::<Order>()), "Public(..)");
}

#[test]
fn a_public_id_is_encrypted_as_text() {
    let id = public_id::<Order>();
    let text = orders(OLD).encode(id.0.id().word());
    assert_eq!((id.to_string(), text.parse()), (text.clone(), Ok(id)));
    assert_eq!(id.0.to_string().parse::<PublicId<Order>>(), Err(Error::Text));
    assert_eq!(text.parse(), Ok(Either::<Id<UuidV4>, _>::New(New(id))));
}

#[test]
fn without_keys_the_text_is_fixed_and_never_parses() {
    let text = public_id::<Keyless>().to_string();
    assert_eq!(text, "<public id without keys; call PublicIds::install>");
    assert_eq!(text.parse::<PublicId<Keyless>>(), Err(Error::NotInstalled("keyless")));
    assert_eq!(text.parse::<PublicId<Order>>(), Err(Error::Text));
}

#[cfg(feature = "serde")]
#[test]
fn serde_uses_the_public_text_and_fails_without_keys() {
    use serde_json::{from_value, json, to_value};
    type Link<E> = Either<Id<UuidV4>, PublicId<E>>;

    let id = public_id::<Order>();
    let text = json!(id.to_string());
    assert_eq!(to_value(id).unwrap(), text);
    assert_eq!(to_value(Link::New(New(id))).unwrap(), text);
    assert_eq!(from_value::<PublicId<Order>>(text.clone()).unwrap(), id);
    assert_eq!(from_value::<Link<Order>>(text.clone()).unwrap(), Link::New(New(id)));

    let keyless = public_id::<Keyless>();
    for error in [
        to_value(keyless).unwrap_err(),
        to_value(Link::New(New(keyless))).unwrap_err(),
        from_value::<PublicId<Keyless>>(text.clone()).unwrap_err(),
        from_value::<Link<Keyless>>(text).unwrap_err(),
    ] {
        assert!(error.to_string().contains("call PublicIds::install"), "{error}");
    }
}

#[cfg(feature = "serde")]
#[test]
fn a_uuid_in_the_field_of_a_new_id_names_either() {
    use serde_json::{from_value, json};

    let uuid = json!(UuidV4::generate());
    for error in [
        from_value::<Id<Snowflake>>(uuid.clone()).unwrap_err(),
        from_value::<Id<UuidV7>>(uuid.clone()).unwrap_err(),
        from_value::<TypedId<Order, Snowflake>>(uuid.clone()).unwrap_err(),
        from_value::<PublicId<Order>>(uuid).unwrap_err(),
    ] {
        assert!(error.to_string().ends_with("use `Either`"), "{error}");
    }
    assert!(!from_value::<Id<Snowflake>>(json!("x")).unwrap_err().to_string().contains("Either"));
}
