//! The calls that users of the crates `uuid` and `ulid` try first.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use idgen::generator::Generator;
use idgen::snowflake::{Discord, Snowflake};
use idgen::typed::{Entity, TypedId};
use idgen::uuid::{UuidV1, UuidV4, UuidV6, UuidV7};
use idgen::wide::Ulid;
use idgen::{Id, IntegerError, ParseIdError, ReadyScheme, TimeRangeError, UnixTime, id};
use idgen_testkit::create_test_generator;
use uuid::Uuid;

enum User {}

impl Entity for User {
    const PREFIX: &'static str = "user";
}

type UserId = TypedId<User, UuidV7>;
type UserNumber = TypedId<User, Snowflake>;

/// RFC 9562, appendix A.6.
const RFC: Id<UuidV7> = id!("017f22e2-79b0-7cc3-98c4-dc0c0c07398f");

#[test]
fn a_typed_uuid_or_ulid_generates_itself() {
    fn differ<S: ReadyScheme>() {
        assert_ne!(TypedId::<User, S>::generate(), TypedId::<User, S>::generate());
    }
    differ::<UuidV1>();
    differ::<UuidV4>();
    differ::<UuidV6>();
    differ::<Ulid>();
    // All three calls use one generator, so their ids increase.
    let ids = (0..100).flat_map(|_| [UserId::generate().id(), UuidV7::generate(), Id::generate()]);
    assert!(ids.is_sorted_by(|a, b| a < b));
}

#[test]
fn a_programs_own_generate_still_serves_other_schemes() {
    trait Own {
        fn generate() -> u8 {
            7
        }
    }
    impl Own for UserNumber {}
    impl Own for Id<Snowflake> {}
    assert_eq!(UserNumber::generate(), 7);
    assert_eq!(Id::<Snowflake>::generate(), 7);
}

#[test]
fn a_typed_id_converts_to_and_from_integers() {
    let user = UserNumber::try_from(42_i64).unwrap();
    assert_eq!((i64::try_from(user), u64::from(user), u128::from(user)), (Ok(42), 42, 42));
    assert_eq!(UserNumber::try_from(42_u64), Ok(user));
    assert_eq!(UserNumber::try_from(42_u128), Ok(user));
    assert_eq!(UserNumber::from(Id::from(user)), user);
    assert_eq!(UserNumber::try_from(-1_i64), Err(IntegerError::Negative { number: -1 }));
    let late = TypedId::<User, Discord>::try_from(u64::MAX).unwrap();
    assert_eq!(i64::try_from(late), Err(IntegerError::TooLarge { word: u64::MAX }));
}

#[test]
fn a_typed_id_converts_to_and_from_a_uuid() {
    let user = UserId::from(RFC);
    assert_eq!(Uuid::from(user).to_string(), RFC.to_string());
    assert_eq!(UserId::try_from(Uuid::from(user)), Ok(user));
    assert!(UserId::try_from(Uuid::nil()).is_err());
    assert_eq!(format!("{user:x} {user:X}"), format!("{0:x} {0:X}", Uuid::from(user)));
}

#[test]
fn bytes_are_big_endian_and_checked() {
    assert_eq!(RFC.to_bytes(), *Uuid::from(RFC).as_bytes());
    assert_eq!(UserId::from_bytes(RFC.to_bytes()), Ok(RFC.into()));
    assert!(UserId::from_bytes([0; 16]).is_err());
    let user = UserNumber::from_bytes([0, 0, 0, 0, 0, 0, 1, 2]).unwrap();
    assert_eq!((u64::from(user), user.to_bytes()), (258, 258_u64.to_be_bytes()));
    assert!(Id::<Snowflake>::from_bytes([0xff; 8]).is_err());
}

#[test]
fn a_literal_is_the_id_that_its_text_parses_to() {
    const ROOT: UserId = id!("user_01h455vb4pex5vsknk084sn02q");
    const NUMBER: Id<Snowflake> = id!("1541815603606036480");
    static ULID: Id<Ulid> = id!("01ARZ3NDEKTSV4RRFFQ69G5FAV");
    assert_eq!("user_01h455vb4pex5vsknk084sn02q".parse(), Ok(ROOT));
    assert_eq!(NUMBER.word(), 1_541_815_603_606_036_480);
    assert_eq!(ULID.to_string(), "01ARZ3NDEKTSV4RRFFQ69G5FAV");
    assert_eq!(RFC.word(), 0x017f_22e2_79b0_7cc3_98c4_dc0c_0c07_398f);
    assert_eq!(RFC, id!("017F22E279B07CC398C4DC0C0C07398F"));
}

#[test]
fn the_time_of_an_id_becomes_a_system_time() {
    let made = UserId::from(RFC).time().unwrap().to_system_time();
    assert_eq!(made, Ok(UNIX_EPOCH + Duration::from_secs(1_645_557_742)));
}

#[test]
fn a_uuid_is_written_and_read_without_hyphens() {
    assert_eq!(RFC.simple(), "017f22e279b07cc398c4dc0c0c07398f");
    assert_eq!(RFC.simple().parse(), Ok(RFC));
    assert!(RFC.simple().parse::<Id<UuidV4>>().is_err());
    assert!(RFC.simple().parse::<Id<Ulid>>().is_err());
    assert!(RFC.to_string()[..32].parse::<Id<UuidV7>>().is_err());
}

#[test]
fn a_uuid_is_read_in_the_spellings_of_the_crate_uuid() {
    let simple = RFC.simple();
    let simple = simple.as_str();
    for (text, is_uuid) in [
        (format!("{{{RFC}}}"), true),
        (format!("urn:uuid:{RFC}"), true),
        (format!("URN:UUID:{RFC}"), true),
        (format!("{{{RFC}"), false),
        (format!("{RFC}}}"), false),
        (format!("{{{RFC})"), false),
        (format!("{{{{{RFC}}}}}"), false),
        (format!("{{{simple}}}"), false),
        (format!("urn:uuid:{simple}"), false),
        (format!("urn:uuid:{{{RFC}}}"), false),
        (format!("urn:ulid:{RFC}"), false),
        (format!("urn:uuidé{}", &RFC.to_string()[1..]), false),
        (format!("{{{}}}", "é".repeat(18)), false),
    ] {
        assert_eq!(text.parse().ok(), is_uuid.then_some(RFC), "{text}");
        assert_eq!(Uuid::try_parse(&text).is_ok(), is_uuid, "{text}");
    }
    assert_eq!(RFC, id!("{017f22e2-79b0-7cc3-98c4-dc0c0c07398f}"));
    assert_eq!(RFC, id!("urn:uuid:017f22e2-79b0-7cc3-98c4-dc0c0c07398f"));
    assert!(format!("{{{RFC}}}").parse::<Id<UuidV4>>().is_err());
    assert!(format!("{{{RFC}}}").parse::<Id<Ulid>>().is_err());
}

#[test]
fn an_error_in_a_urn_counts_from_the_start_of_the_text() {
    let parsed = "urn:uuid:x17f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse::<Id<UuidV7>>();
    assert!(matches!(parsed, Err(ParseIdError::Text(error)) if error.at() == 9), "{parsed:?}");
}

#[test]
fn a_wrapped_uuid_that_is_cut_off_is_blamed_on_its_length() {
    let message = |text: &str| text.parse::<Id<UuidV7>>().unwrap_err().to_string();
    for (opening, closing) in [("urn:uuid:", ""), ("{", "}"), ("{", "")] {
        for len in 0..36 {
            let text = format!("{opening}{}{closing}", &RFC.to_string()[..len]);
            assert!(message(&text).ends_with(&format!("in uuid, found {len}")), "{text}");
        }
    }
    assert_eq!(message(&format!("{{{RFC}")), "the UUID begins with '{', but does not end with '}'");
    assert!(message("{017é").starts_with("character 'é' at 4"));
}

#[test]
fn a_plain_id_parsed_as_a_typed_id_lacks_its_prefix() {
    let expected = "the id has no prefix; a typed id starts with its prefix and '_'";
    assert_eq!("12345".parse::<UserNumber>().unwrap_err().to_string(), expected);
    assert_eq!(RFC.to_string().parse::<UserId>().unwrap_err().to_string(), expected);

    // Programs match this variant to fall back to plain ids.
    assert!(matches!("12345".parse::<UserNumber>(), Err(idgen::typed::TypedIdError::Suffix(_))));
}

#[test]
fn ids_convert_to_and_from_strings() {
    assert_eq!(String::from(RFC), "017f22e2-79b0-7cc3-98c4-dc0c0c07398f");
    assert_eq!(Id::try_from("017f22e2-79b0-7cc3-98c4-dc0c0c07398f"), Ok(RFC));
    assert!(Id::<UuidV7>::try_from("017f22e2").is_err());
    let user = UserNumber::try_from("user_1asd13xh1f800").unwrap();
    assert_eq!(String::from(user), "user_1asd13xh1f800");
    assert!(UserNumber::try_from("order_1asd13xh1f800").is_err());
}

#[test]
fn ids_for_a_given_time_have_it_and_differ() {
    fn check<S: idgen::IdScheme>() {
        let time = UnixTime::from_millis(1_645_557_742_123);
        let ids: HashSet<_> = (0..1_000).map(|_| Id::<S>::at(time).unwrap()).collect();
        assert_eq!(ids.len(), 1_000);
        assert!(ids.iter().all(|id| id.time() == Some(time) && id.to_string().parse() == Ok(*id)));
        for outside in [-1, 1 << 48] {
            let id = Id::<S>::at(UnixTime::from_millis(outside));
            assert!(matches!(id, Err(TimeRangeError::Outside { .. })), "{id:?}");
        }
    }
    check::<UuidV7>();
    check::<Ulid>();
}

#[test]
fn no_other_scheme_makes_an_id_for_a_given_time() {
    let time = UnixTime::from_seconds(1_767_225_600);
    for scheme in idgen::catalog().iter().map(|entry| entry.scheme) {
        let is_random = ["uuid-v7", "ulid"].contains(&scheme.name.as_str());
        let refusal = TimeRangeError::NotRandom { scheme: scheme.name };
        assert_eq!(scheme.at(time).err(), (!is_random).then_some(refusal));
    }
}

#[test]
fn the_prelude_has_a_scheme_of_each_family() {
    use idgen::prelude::{IdScheme, Instagram, Lamport, Nano128, Sonyflake, UuidV1};

    let names = [Sonyflake::NAME, Instagram::NAME, UuidV1::NAME, Lamport::NAME, Nano128::NAME];
    assert_eq!(names, ["sonyflake", "instagram", "uuid-v1", "lamport", "nano128"]);
}

#[test]
fn pointers_to_a_generator_are_generators() {
    fn take(ids: impl Generator<Scheme = Snowflake>) -> Vec<Id<Snowflake>> {
        let mut taken = vec![ids.generate().unwrap(), ids.try_generate().unwrap()];
        let mut more = [taken[0]; 2];
        ids.fill(&mut more[..1]).unwrap();
        assert_eq!(ids.try_fill(&mut more[1..]), Ok(1));
        taken.extend(more);
        taken.extend(ids.generate_batch(3).unwrap());
        taken
    }
    let repeatable = || create_test_generator::<Snowflake>(7, RFC.time().unwrap());
    let ids = Arc::new(repeatable());
    let erased: Arc<dyn Generator<Scheme = Snowflake>> = ids.clone();
    let taken = [take(&*ids), take(ids), take(&*erased), take(erased)].concat();
    assert_eq!(taken, repeatable().generate_batch(28).unwrap());
}
