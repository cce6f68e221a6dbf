//! Tests ids in serde's formats: strings in human-readable formats, numbers in binary formats.

use std::collections::BTreeMap;
use std::fmt::Display;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::typed::{Entity, TypedId};
use idgen_core::{Id, IdScheme, Timebase};
use proptest::prelude::*;
use serde::{Serialize, de::DeserializeOwned};

#[derive(Debug)]
enum Narrow {}

impl IdScheme for Narrow {
    type Word = u64;
    const NAME: &'static str = "narrow";
    const LAYOUT: Layout = Layout::new(
        64,
        &[Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 51), Field::new(Kind::Sequence, 12)],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Decimal;
}

#[derive(Debug)]
enum Broad {}

impl IdScheme for Broad {
    type Word = u128;
    const NAME: &'static str = "broad";
    const LAYOUT: Layout =
        Layout::new(128, &[Field::new(Kind::Tick, 64), Field::new(Kind::Node, 64)]);
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Base32;
}

#[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
struct Record {
    narrow: Id<Narrow>,
    broad: Option<Id<Broad>>,
}

#[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
struct Numbered {
    #[serde(with = "idgen_core::serde::number")]
    id: Id<Narrow>,
}

enum Order {}

impl Entity for Order {
    const PREFIX: &'static str = "order";
}

/// Whether an id works as a key of a map, in human-readable and in binary formats.
fn is_key<K: Copy + Display + Ord + Serialize + DeserializeOwned>(id: K) -> bool {
    let map = BTreeMap::from([(id, 7)]);
    let json = serde_json::to_string(&map).unwrap();
    assert_eq!(json, format!("{{\"{id}\":7}}"));
    let bytes = postcard::to_vec(&map).unwrap();
    let toml = toml::to_string(&map).unwrap();
    serde_json::from_str::<BTreeMap<K, i32>>(&json).unwrap() == map
        && postcard::from_bytes::<BTreeMap<K, i32>>(&bytes).unwrap() == map
        && toml::from_str::<BTreeMap<K, i32>>(&toml).unwrap() == map
}

proptest! {
    #[test]
    fn prop_json_keeps_every_digit(word in 0..=u64::MAX >> 1, wide in any::<u128>()) {
        let id = Id::<Narrow>::from_word(word).unwrap();
        let json = serde_json::to_string(&id).unwrap();
        prop_assert_eq!(&json, &format!("\"{word}\""));
        prop_assert_eq!(serde_json::from_str::<Id<Narrow>>(&json).unwrap(), id);
        let id = Id::<Broad>::from_word(wide).unwrap();
        let json = serde_json::to_string(&id).unwrap();
        prop_assert_eq!(serde_json::from_str::<Id<Broad>>(&json).unwrap(), id);
    }

    #[test]
    fn prop_ids_are_keys_of_maps(word in 0..=u64::MAX >> 1, wide in any::<u128>()) {
        prop_assert!(is_key(Id::<Narrow>::from_word(word).unwrap()));
        prop_assert!(is_key(Id::<Broad>::from_word(wide).unwrap()));
        prop_assert!(is_key(TypedId::<Order, _>::new(Id::<Narrow>::from_word(word).unwrap())));
        prop_assert!(is_key(TypedId::<Order, _>::new(Id::<Broad>::from_word(wide).unwrap())));
    }

    /// Ids are written to TOML as strings. TOML's integers could not hold an id of 2^63 or more.
    #[test]
    fn prop_toml_holds_a_string(word in 0..=u64::MAX >> 1, wide in any::<u128>()) {
        let record = Record {
            narrow: Id::from_word(word).unwrap(),
            broad: Some(Id::from_word(wide).unwrap()),
        };
        let text = toml::to_string(&record).unwrap();
        let narrow = format!("narrow = \"{word}\"");
        prop_assert!(text.contains(&narrow), "{}", text);
        prop_assert_eq!(&toml::from_str::<Record>(&text).unwrap(), &record);
        prop_assert_eq!(toml::from_str::<Record>(&narrow).unwrap().broad, None);
    }

    #[test]
    fn prop_binary_formats_hold_a_number(word in 0..=u64::MAX >> 1, wide in any::<u128>()) {
        let id = Id::<Narrow>::from_word(word).unwrap();
        let bytes = postcard::to_vec(&id).unwrap();
        prop_assert_eq!(&bytes, &postcard::to_vec(&word).unwrap());
        prop_assert_eq!(postcard::from_bytes::<Id<Narrow>>(&bytes).unwrap(), id);
        let id = Id::<Broad>::from_word(wide).unwrap();
        let bytes = postcard::to_vec(&id).unwrap();
        prop_assert_eq!(&bytes, &postcard::to_vec(&wide).unwrap());
        prop_assert_eq!(postcard::from_bytes::<Id<Broad>>(&bytes).unwrap(), id);
        let typed = TypedId::<Order, _>::new(id);
        prop_assert_eq!(&bytes, &postcard::to_vec(&typed).unwrap());
        let read = postcard::from_bytes::<TypedId<Order, Broad>>(&bytes).unwrap();
        prop_assert_eq!(read, typed);
    }

    /// TOML's integers are signed, so the test uses only ids below 2^63.
    #[test]
    fn prop_numbers_are_read_back_in_every_format(word in 0..=u64::MAX >> 1) {
        let record = Numbered { id: Id::from_word(word).unwrap() };
        let text = toml::to_string(&record).unwrap();
        prop_assert_eq!(&text, &format!("id = {word}\n"));
        prop_assert_eq!(&toml::from_str::<Numbered>(&text).unwrap(), &record);
        let json = serde_json::to_string(&record).unwrap();
        prop_assert_eq!(&json, &format!("{{\"id\":{word}}}"));
        prop_assert_eq!(&serde_json::from_str::<Numbered>(&json).unwrap(), &record);
    }
}

#[test]
fn values_that_are_not_ids_are_errors() {
    let refused = |json: &str| serde_json::from_str::<Id<Narrow>>(json).unwrap_err().to_string();
    assert!(refused("7").contains("a narrow id as a decimal string"), "{}", refused("7"));
    assert!(refused("\"x\"").contains("character 'x' at 0"), "{}", refused("\"x\""));
    let negative = format!("\"{}\"", u64::MAX);
    assert!(refused(&negative).contains("field 'unused' holds 1"), "{}", refused(&negative));
    let bytes = postcard::to_vec(&u64::MAX).unwrap();
    assert!(postcard::from_bytes::<Id<Narrow>>(&bytes).is_err());
    let error = toml::from_str::<Numbered>("id = -7").unwrap_err().to_string();
    assert!(error.contains("-7 is negative, but ids are never negative"), "{error}");
}

#[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
struct Request {
    #[serde(with = "idgen_core::serde::text_or_number")]
    id: Id<Narrow>,
    #[serde(with = "idgen_core::serde::text_or_number", default)]
    more: Option<Vec<Id<Narrow>>>,
}

#[test]
fn one_adapter_reads_strings_and_integers() {
    let read = |id: &str| serde_json::from_str::<Request>(&format!(r#"{{"id":{id}}}"#));
    let id = Id::from_word(1_541_815_603_606_036_481).unwrap();
    for text in ["1541815603606036481", r#""1541815603606036481""#] {
        assert_eq!(read(text).unwrap().id, id);
    }
    for wrong in ["1.0", "1e3", "1.5418156036060365e18", "-7", "18446744073709551615", "true"] {
        assert!(read(wrong).is_err(), "{wrong}");
    }
    assert!(read("1e3").unwrap_err().to_string().contains("without a fraction or an exponent"));

    let mixed: Request = serde_json::from_str(r#"{"id":7,"more":[8,"9"]}"#).unwrap();
    assert_eq!(serde_json::to_string(&mixed).unwrap(), r#"{"id":"7","more":["8","9"]}"#);
    let bytes = postcard::to_vec(&mixed).unwrap();
    assert_eq!(postcard::from_bytes::<Request>(&bytes).unwrap(), mixed);
}

#[test]
fn the_signed_adapter_has_the_data_of_an_i64() {
    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    struct Signed(
        #[serde(with = "idgen_core::serde::signed")] Id<Narrow>,
        #[serde(with = "idgen_core::serde::signed")] Option<TypedId<Order, Narrow>>,
    );

    let old = (1_541_815_603_606_036_480_i64, Some(7_i64));
    let stored = postcard::to_vec(&old).unwrap();
    let read: Signed = postcard::from_bytes(&stored).unwrap();
    assert_eq!(i64::try_from(read.0), Ok(old.0));
    assert_eq!(postcard::to_vec(&read).unwrap(), stored);
    assert_eq!(serde_json::to_string(&read).unwrap(), serde_json::to_string(&old).unwrap());
    assert!(serde_json::from_str::<Signed>("[-1,null]").is_err());
}
