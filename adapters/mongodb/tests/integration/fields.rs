//! Paths and ids, without a server.

use idgen::dual::{Either, Old};
use idgen::prelude::*;
use idgen_mongodb::{BsonId, Fields};
use mongodb::bson::spec::BinarySubtype;
use mongodb::bson::{Binary, Bson, doc};

#[test]
fn a_path_that_cannot_work_is_refused() {
    for (old, new, reason) in [
        ("", "new", "must not be empty"),
        ("a..b", "new", "must not be empty"),
        ("a.$.b", "new", "begin with $"),
        ("$[a].b", "new", "must follow an array's name"),
        ("a.$[].b", "a.$[].c", "a name of their own"),
        ("a.$[x].b.$[x].c", "a.$[x].b.$[x].d", "a name of their own"),
        ("a.$[x].b", "c.$[x].d", "the same element"),
        ("a", "a", "a field of its own"),
        ("a", "a.b", "a field of its own"),
        ("number", "_id", "_id cannot change"),
    ] {
        let error = Fields::<i32, i32>::new("orders", old, new).unwrap_err().to_string();
        assert!(error.contains(reason), "{old}, {new}: {error}");
    }
}

#[test]
fn an_id_in_a_filter_is_never_an_operator() {
    let fields = Fields::<Bson, i32>::new("orders", "a.$[x].id", "a.$[x].new").unwrap();
    let id = Either::Old(Old(doc! { "$ne": null }.into()));
    assert_eq!(fields.filter(id), doc! { "a.id": { "$eq": { "$ne": null } } });
}

#[test]
fn fields_in_an_array_are_read_from_an_element() {
    let fields = Fields::<i32, i32>::new("orders", "a.$[x].id", "a.$[x].new").unwrap();
    let error = fields.read(&doc! { "a": [{ "id": 1 }] }).unwrap_err();
    assert!(error.to_string().contains("call `element`"), "{error}");
    assert_eq!(fields.element().read(&doc! { "id": 1 }).unwrap(), Old(1).into());
}

#[test]
fn an_insert_overwrites_no_value_on_its_way() {
    let fields = Fields::<i32, i32>::new("orders", "buyer.id", "buyer.new").unwrap();
    let mut order = doc! { "buyer": "Ada" };
    fields.insert(&mut order, Old(1).into()).unwrap_err();
    assert_eq!(order, doc! { "buyer": "Ada" });
}

#[test]
fn ids_are_stored_as_other_drivers_expect() {
    let text = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";
    let bytes = hex::decode(text.replace('-', "")).unwrap();
    let binary = |subtype| Bson::from(Binary { subtype, bytes: bytes.clone() });
    let uuid: Id<UuidV7> = text.parse().unwrap();
    assert_eq!(uuid.to_bson(), binary(BinarySubtype::Uuid));
    assert_eq!(Id::from_bson(&binary(BinarySubtype::Uuid)), Some(uuid));
    assert_eq!(Id::<UuidV7>::from_bson(&binary(BinarySubtype::UuidOld)), None);

    let snowflake: Id<Snowflake> = "794354201395228672".parse().unwrap();
    assert_eq!(snowflake.to_bson(), Bson::Int64(794_354_201_395_228_672));
    assert_eq!(Id::from_bson(&snowflake.to_bson()), Some(snowflake));
    assert_eq!(Id::<Snowflake>::from_bson(&Bson::Int64(-1)), None);
    assert_eq!(i64::from_bson(&Bson::Double(794_354_201_395_228_672.0)), None);
    assert_eq!(i32::from_bson(&Bson::Int64(1 << 31)), None);
}
