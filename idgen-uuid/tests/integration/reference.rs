//! Tests UUIDs against the test vectors of RFC 9562 and against the `uuid` crate.

use idgen_core::layout::Parts;
use idgen_core::{Id, IdScheme, ParseIdError, Scheme};
use idgen_snowflake::Snowflake;
use idgen_testkit::VECTORS;
use idgen_uuid::{
    AnyUuid, CATALOG, Namespace, UuidV1, UuidV3, UuidV4, UuidV5, UuidV6, UuidV7, UuidV8,
};
use serde_json::Value;
use uuid::Uuid;

fn vectors() -> Vec<Value> {
    let all: Value = serde_json::from_str(VECTORS).unwrap();
    all["uuid"].as_array().unwrap().clone()
}

fn vector(version: u64) -> Value {
    vectors().into_iter().find(|vector| vector["version"] == version).unwrap()
}

fn hex(value: &Value) -> u64 {
    u64::from_str_radix(value.as_str().unwrap().trim_start_matches("0x"), 16).unwrap()
}

/// Each vector is accepted only by the scheme of its own version. That scheme writes the same text
/// back.
#[test]
fn reference_each_version_reads_only_its_own_ids() {
    let vectors = vectors();
    assert_eq!(vectors.len(), 7);
    for vector in vectors {
        let text = vector["id"].as_str().unwrap();
        let name = format!("uuid-v{}", vector["version"]);
        let mut readers = 0;
        for Scheme { name: found, layout, .. } in CATALOG.iter().map(|entry| entry.scheme) {
            let scheme = CATALOG.iter().find(|entry| entry.scheme.name == found).unwrap().scheme;
            match scheme.parse(text) {
                Ok(word) => {
                    assert_eq!(found.as_str(), name);
                    assert_eq!(&*scheme.format(word), text);
                    assert_eq!(layout.pack(layout.unpack(word)), Ok(word));
                    readers += 1;
                }
                Err(error) => assert!(matches!(error, ParseIdError::Word(_)), "{found}: {error}"),
            }
        }
        assert_eq!(readers, 1, "{text}");
        assert_eq!(text.parse::<Id<AnyUuid>>().unwrap().to_string(), text);
    }
}

fn gregorian<S: IdScheme<Word = u128>>(vector: &Value) {
    let id: Id<S> = vector["id"].as_str().unwrap().parse().unwrap();
    assert_eq!(id.tick(), vector["ticks_100ns"].as_u64().unwrap());
    assert_eq!(id.sequence(), hex(&vector["clock_seq"]));
    assert_eq!(id.node(), hex(&vector["node"]));
    assert_eq!(id.time().unwrap().to_string(), vector["time"]);
    let parts = Parts {
        tick: vector["ticks_100ns"].as_u64().unwrap(),
        node: hex(&vector["node"]),
        sequence: hex(&vector["clock_seq"]),
        payload: 0,
    };
    assert_eq!(Id::<S>::from_parts(parts).unwrap(), id);
}

#[test]
fn reference_versions_1_and_6_have_the_same_time_and_convert() {
    gregorian::<UuidV1>(&vector(1));
    gregorian::<UuidV6>(&vector(6));
    let v1: Id<UuidV1> = vector(1)["id"].as_str().unwrap().parse().unwrap();
    let v6: Id<UuidV6> = vector(6)["id"].as_str().unwrap().parse().unwrap();
    assert_eq!((UuidV6::from_v1(v1), UuidV1::from_v6(v6)), (v6, v1));
}

#[test]
fn reference_version_7_has_its_fields() {
    let vector = vector(7);
    let id: Id<UuidV7> = vector["id"].as_str().unwrap().parse().unwrap();
    assert_eq!(id.tick(), vector["unix_ms"].as_u64().unwrap());
    assert_eq!(id.field("rand_a"), Some(hex(&vector["rand_a"])));
    assert_eq!(id.field("rand_b"), Some(hex(&vector["rand_b"])));
}

#[test]
fn reference_names_have_their_uuids() {
    for version in [3, 5, 8] {
        let vector = vector(version);
        let namespace: Namespace = vector["namespace"].as_str().unwrap().parse().unwrap();
        let name = vector["name"].as_str().unwrap().as_bytes();
        let made = match version {
            3 => UuidV3::of_name(namespace, name).to_string(),
            5 => UuidV5::of_name(namespace, name).to_string(),
            _ => UuidV8::of_name(namespace, name).to_string(),
        };
        assert_eq!(made, vector["id"]);
    }
}

/// UUIDs made by the `uuid` crate must decode to the same fields here, and ours to the same fields
/// there.
#[test]
fn the_uuid_crate_agrees() {
    let v7 = Uuid::now_v7();
    let ours = Id::<UuidV7>::try_from(v7).unwrap();
    let (seconds, nanos) = v7.get_timestamp().unwrap().to_unix();
    assert_eq!(ours.tick(), seconds * 1_000 + u64::from(nanos / 1_000_000));
    assert_eq!((Uuid::from(ours), ours.to_string()), (v7, v7.to_string()));

    let node = [0x9f, 0x6b, 0xde, 0xce, 0xd8, 0x46];
    let v1 = Uuid::now_v1(&node);
    let ours = Id::<UuidV1>::try_from(v1).unwrap();
    let (ticks, clock_seq) = v1.get_timestamp().unwrap().to_gregorian();
    assert_eq!((ours.tick(), ours.sequence()), (ticks, clock_seq.into()));
    assert_eq!(v1.get_node_id(), Some(node));
    assert_eq!(ours.node(), 0x9f6b_dece_d846);
    let v6 = Uuid::from(UuidV6::from_v1(ours));
    assert_eq!((v6.get_version_num(), v6.get_timestamp()), (6, v1.get_timestamp()));
    assert!(Id::<UuidV7>::try_from(v6).is_err());

    for (name, text) in [("", "empty"), ("www.example.com", "a name"), ("ü€𝄞", "not ASCII")] {
        let bytes = name.as_bytes();
        let dns = Namespace::DNS;
        let v3 = Uuid::new_v3(&Uuid::NAMESPACE_DNS, bytes);
        let v5 = Uuid::new_v5(&Uuid::NAMESPACE_DNS, bytes);
        assert_eq!(Uuid::from(UuidV3::of_name(dns, bytes)), v3, "{text}");
        assert_eq!(Uuid::from(UuidV5::of_name(dns, bytes)), v5, "{text}");
    }
    assert!(Id::<UuidV4>::try_from(Uuid::nil()).is_err());
}

/// A number converts to an id only if its version matches the scheme. The error names both
/// versions.
#[test]
fn numbers_are_checked_like_texts() {
    let number = 0x919108f7_52d1_4320_9bac_f847db4148a8_u128;
    let id = Id::<UuidV4>::try_from(number).unwrap();
    assert_eq!(
        (id.to_string().as_str(), id.into()),
        ("919108f7-52d1-4320-9bac-f847db4148a8", number)
    );
    assert_eq!(
        Id::<UuidV7>::try_from(number).unwrap_err().to_string(),
        "0x919108f752d143209bacf847db4148a8 is not a uuid-v7 id: field 'ver' holds 4, but must \
         hold 7; the id is damaged or belongs to another scheme"
    );
    assert_eq!(
        Id::<Snowflake>::try_from(1_u128 << 63).unwrap_err().to_string(),
        "9223372036854775808 is not a snowflake id: field 'unused' holds 1, but must hold 0; the \
         id is damaged or belongs to another scheme"
    );
}
