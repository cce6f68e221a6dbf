//! Tests ids in serde's binary formats, beside the types of the crates `uuid` and `ulid`.

use std::fmt::Debug;

use bincode::config::legacy;
use idgen::id;
use idgen::prelude::*;
use idgen::serde::Adaptable;
use idgen::uuid::AnyUuid;
use idgen_databases::{Order, edges};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use Format::{Bincode, Cbor, Json, MessagePack, Postcard};

const UUID: Id<UuidV7> = id!("017f22e2-79b0-7cc3-98c4-dc0c0c07398f");
const ULID: Id<Ulid> = id!("01ARZ3NDEKTSV4RRFFQ69G5FAV");
const SNOWFLAKE: Id<Snowflake> = id!("1541815603606036480");

#[derive(Clone, Copy, Debug)]
enum Format {
    Bincode,
    Postcard,
    MessagePack,
    Cbor,
    Json,
}

const FORMATS: [Format; 5] = [Bincode, Postcard, MessagePack, Cbor, Json];

impl Format {
    fn write(self, value: &impl Serialize) -> Vec<u8> {
        match self {
            Bincode => bincode::serde::encode_to_vec(value, legacy()).unwrap(),
            Postcard => postcard::to_vec(value).unwrap(),
            MessagePack => rmp_serde::to_vec_named(value).unwrap(),
            Cbor => {
                let mut bytes = Vec::new();
                ciborium::into_writer(value, &mut bytes).unwrap();
                bytes
            }
            Json => serde_json::to_vec(value).unwrap(),
        }
    }

    fn read<T: DeserializeOwned>(self, bytes: &[u8]) -> Result<T, String> {
        match self {
            Bincode => bincode::serde::decode_from_slice(bytes, legacy())
                .map(|(value, _)| value)
                .map_err(|error| error.to_string()),
            Postcard => postcard::from_bytes(bytes).map_err(|error| error.to_string()),
            MessagePack => rmp_serde::from_slice(bytes).map_err(|error| error.to_string()),
            Cbor => ciborium::from_reader(bytes).map_err(|error| error.to_string()),
            Json => serde_json::from_slice(bytes).map_err(|error| error.to_string()),
        }
    }

    /// Checks that the value is written as these bytes, and is read from them.
    fn check<T: Value>(self, value: &T, bytes: &[u8]) {
        assert_eq!(self.write(value), bytes, "{self:?}: {value:?}");
        assert_eq!(self.read::<T>(bytes).as_ref(), Ok(value), "{self:?}");
    }

    fn comes_back(self, value: &impl Value) {
        self.check(value, &self.write(value));
    }
}

trait Value: Serialize + DeserializeOwned + PartialEq + Debug {}

impl<T: Serialize + DeserializeOwned + PartialEq + Debug> Value for T {}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
struct Text<T: Adaptable>(#[serde(with = "idgen::serde::text")] T);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
struct Bytes<T: Adaptable>(#[serde(with = "idgen::serde::bytes")] T);

/// Stored data has these bytes, so they must never change.
#[test]
fn reference_the_bytes_that_the_releases_wrote() {
    fn pin<S: IdScheme>(id: Id<S>, formats: [&str; 4]) {
        for (format, hex) in FORMATS.into_iter().zip(formats) {
            let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
            let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
            format.check(&id, &bytes);
            format.check(&TypedId::<Order, S>::new(id), &bytes);
        }
    }
    pin(
        UUID,
        [
            "8f39070c0cdcc498c37cb079e2227f01",
            "8ff39ce0c081b7e29887f3839bcfb891ff02",
            "c410017f22e279b07cc398c4dc0c0c07398f",
            "c250017f22e279b07cc398c4dc0c0c07398f",
        ],
    );
    pin(
        ULID,
        [
            "5bbd0293b9ef614c76d6d3b53a3e5601",
            "dbfa8a9899f7fbb0ccecd99eddd68e9fd602",
            "c41001563e3ab5d3d6764c61efb99302bd5b",
            "c25001563e3ab5d3d6764c61efb99302bd5b",
        ],
    );
    pin(
        SNOWFLAKE,
        ["00a017621fa16515", "80c0de90f6a3e8b215", "cf1565a11f6217a000", "1b1565a11f6217a000"],
    );
    Json.check(&UUID, br#""017f22e2-79b0-7cc3-98c4-dc0c0c07398f""#);
    Json.check(&ULID, br#""01ARZ3NDEKTSV4RRFFQ69G5FAV""#);
    Json.check(&SNOWFLAKE, br#""1541815603606036480""#);
    Json.check(&TypedId::<Order, _>::new(SNOWFLAKE), br#""order_1asd13xh1f800""#);
}

#[test]
fn the_bytes_adapter_has_the_data_of_the_crate_uuid() {
    fn same<S: IdScheme<Word = u128>>(format: Format) {
        for id in edges::<S>() {
            format.check(&Bytes(id), &format.write(&uuid::Uuid::from(id)));
        }
    }
    for format in FORMATS {
        same::<AnyUuid>(format);
        same::<UuidV4>(format);
        same::<UuidV7>(format);
    }
}

#[test]
fn the_text_adapter_has_the_data_of_the_crate_ulid() {
    for format in FORMATS {
        for id in edges::<Ulid>() {
            format.check(&Text(id), &format.write(&ulid::Ulid::from(id)));
        }
    }
}

#[test]
fn options_and_vectors_have_the_data_of_those_crates() {
    for format in FORMATS {
        let theirs = format.write(&vec![Some(uuid::Uuid::from(UUID)), None]);
        format.check(&Bytes(vec![Some(UUID), None]), &theirs);
        let theirs = format.write(&vec![None, Some(ulid::Ulid::from(ULID))]);
        format.check(&Text(vec![None, Some(ULID)]), &theirs);
    }
}

#[test]
fn a_typed_id_keeps_its_prefix_in_texts_only() {
    let order = TypedId::<Order, _>::new(UUID);
    Json.check(&Bytes(order), &Json.write(&order));
    Bincode.check(&Text(order), &Bincode.write(&order.to_string()));
    Bincode.check(&Bytes(order), &Bincode.write(&uuid::Uuid::from(UUID)));
}

#[test]
fn the_adapters_refuse_what_is_no_id() {
    let nil = Bincode.write(&uuid::Uuid::nil());
    let error = Bincode.read::<Bytes<Id<UuidV7>>>(&nil).unwrap_err();
    assert!(error.contains("must hold 7"), "{error}");
    let error = Bincode.read::<Bytes<Id<UuidV7>>>(&Bincode.write(&Bytes(SNOWFLAKE))).unwrap_err();
    assert!(error.contains("invalid length 8") && error.contains("16 bytes"), "{error}");
    assert!(Bincode.read::<Text<Id<Ulid>>>(&nil[..20]).is_err());
    assert!(Json.read::<Text<Id<Snowflake>>>(b"1541815603606036500").is_err());
    assert!(Json.read::<Bytes<Id<Snowflake>>>(b"1541815603606036500").is_err());
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type")]
enum Tagged<T> {
    Made { id: T },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged<T> {
    Made { id: T },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Flattened<T> {
    #[serde(flatten)]
    inner: Inner<T>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Inner<T> {
    id: T,
}

/// Checks the three kinds of types that serde reads through its buffer.
fn comes_back_buffered(format: Format, id: impl Value + Copy) {
    format.comes_back(&Tagged::Made { id });
    format.comes_back(&Untagged::Made { id });
    format.comes_back(&Flattened { inner: Inner { id } });
}

#[test]
fn buffered_ids_of_128_bits_need_no_adapter_in_message_pack() {
    comes_back_buffered(MessagePack, UUID);
    comes_back_buffered(MessagePack, ULID);
    comes_back_buffered(MessagePack, TypedId::<Order, _>::new(UUID));
}

#[test]
fn buffered_ids_come_back_with_either_adapter() {
    for format in [MessagePack, Cbor, Json] {
        comes_back_buffered(format, Text(UUID));
        comes_back_buffered(format, Text(SNOWFLAKE));
        comes_back_buffered(format, Bytes(UUID));
        comes_back_buffered(format, Bytes(SNOWFLAKE));
    }
    Json.check(&Text(SNOWFLAKE), &Json.write(&SNOWFLAKE));
    Json.check(&Bytes(SNOWFLAKE), &Json.write(&SNOWFLAKE));
}

#[test]
fn a_buffered_number_or_decimal_text_is_not_read_as_another_id() {
    let rounded = br#"{"type":"Made","id":1541815603606036500}"#;
    assert!(Json.read::<Tagged<Id<Snowflake>>>(rounded).is_err());
    let digits = Id::<Snowflake>::from_word(u64::from_be_bytes(*b"12345678")).unwrap();
    let written = MessagePack.write(&Tagged::Made { id: Bytes(digits) });
    assert!(MessagePack.read::<Tagged<Id<Snowflake>>>(&written).is_err());
}
