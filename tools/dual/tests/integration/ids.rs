//! Ids as strings, and in stored records.

use idgen_core::Id;
use idgen_dual::{Either, New, Old, ParseEitherError};
use idgen_snowflake::Snowflake;

#[test]
fn a_text_parses_as_the_only_type_that_accepts_it() {
    let parse = str::parse::<Either<char, Id<Snowflake>>>;
    let snowflake = "794354201395228672";
    assert_eq!(parse("x"), Ok(Either::Old(Old('x'))));
    assert_eq!(parse(snowflake), Ok(Either::New(New(snowflake.parse().unwrap()))));
    assert_eq!(parse("7"), Err(ParseEitherError::Ambiguous));
    assert_eq!(parse("xy"), Err(ParseEitherError::Invalid));
    assert_eq!(parse(""), Err(ParseEitherError::Invalid));
}

#[test]
fn a_rule_decides_only_if_both_types_accept_the_text() {
    let parse = |text| Either::<i32, u64>::parse_with(text, |serial| (0..100).contains(serial));
    assert_eq!(parse("7"), Ok(Either::Old(Old(7))));
    assert_eq!(parse("700"), Ok(Either::New(New(700))));
    assert_eq!(parse("-7"), Ok(Either::Old(Old(-7))));
    assert_eq!(parse("x"), Err(ParseEitherError::Invalid));
}

#[cfg(feature = "serde")]
#[test]
fn known_ids_are_stored_as_two_plain_fields() {
    use crate::memory::{Ids, both};

    let read = |text| serde_json::from_str::<Ids>(text).unwrap();
    assert_eq!(serde_json::to_string(&both(1, 2)).unwrap(), r#"{"old":1,"new":2}"#);
    assert_eq!(read(r#"{"old":1,"new":2}"#), both(1, 2));
    assert_eq!(read(r#"{"old":1}"#), Old(1).into());
    assert_eq!(read(r#"{"old":null,"new":2}"#), New(2).into());
}

#[test]
fn a_text_that_does_not_parse_is_invalid() {
    for text in ["4", "neither"] {
        let error = text.parse::<Either<char, u64>>().unwrap_err();
        assert_eq!(error.kind(), idgen_core::ErrorKind::Invalid);
    }
}

#[test]
fn old_and_new_have_the_text_of_the_id_inside() {
    assert_eq!(format!("{:>3} {}", Old(7), New('x')), "  7 x");
    assert_eq!(("7".parse(), "x".parse()), (Ok(Old(7)), Ok(New('x'))));
}

#[cfg(feature = "serde")]
#[test]
fn an_either_is_serialised_as_its_text_and_refuses_an_ambiguous_one() {
    type Link = Either<char, u64>;

    for (link, json) in [(Link::Old(Old('x')), r#""x""#), (Link::New(New(42)), r#""42""#)] {
        assert_eq!(serde_json::to_string(&link).unwrap(), json);
        assert_eq!(serde_json::from_str::<Link>(json).unwrap(), link);
    }

    let error = |json| serde_json::from_str::<Link>(json).unwrap_err().to_string();
    assert!(error(r#""4""#).contains("Either::parse_with"));
    assert!(error(r#""xy""#).contains("as a new id: invalid digit"));
}
