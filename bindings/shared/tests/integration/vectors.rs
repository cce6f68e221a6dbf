//! Checks `vectors.json` against Rust. Each package checks the same file.

use idgen_binding::{
    Form, Ids, Kind, PublicIds, Scheme, form, parse_typeid, time_of_text, typeid, uuid_of_name,
};
use serde_json::Value;

fn cases(section: &str) -> Vec<Value> {
    let all: Value = serde_json::from_str(include_str!("../../../vectors.json")).unwrap();
    let cases = all[section].as_array().unwrap().clone();
    assert!(!cases.is_empty());
    cases
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn number<T: std::str::FromStr>(value: &Value) -> Option<T> {
    value.as_str().map(|text| text.parse().ok().unwrap())
}

fn nanos(millis: &Value) -> Option<i128> {
    millis.as_i64().map(|millis| i128::from(millis) * 1_000_000)
}

fn scheme(case: &Value) -> Scheme {
    Scheme::find(text(&case["scheme"])).unwrap()
}

#[test]
fn reference_repeatable_ids_of_every_scheme() {
    let cases = cases("repeatable");
    assert_eq!(cases.len(), idgen::Recipe::built_in().count());
    for case in cases {
        let (name, seed) = (text(&case["scheme"]), case["seed"].as_u64().unwrap());
        let (ids, rust) = (Ids::for_test(name, seed).unwrap(), idgen::AnyIds::for_test(name, seed));
        let rust = rust.unwrap();
        assert_eq!(case["bits"], ids.bits());
        for expected in case["ids"].as_array().unwrap() {
            let id = ids.try_generate().unwrap();
            assert_eq!(Some(id), number(&expected["number"]));
            assert_eq!(ids.text(id), text(&expected["text"]));
            assert_eq!(rust.generate().unwrap().to_string(), text(&expected["text"]));
        }
    }
}

#[test]
fn reference_inspections() {
    for case in cases("inspect") {
        let id = scheme(&case).parse(text(&case["text"]), None).unwrap();
        assert_eq!(Some(id), number(&case["number"]));
        let found = scheme(&case).inspect(id).unwrap();
        assert_eq!(found.time(), nanos(&case["unix_ms"]));
        assert_eq!(found.node(), number(&case["node"]));
        assert_eq!(found.sequence(), number(&case["sequence"]));
        let fields = case["fields"].as_array().unwrap().iter();
        let fields = fields.map(|field| (text(&field[0]).to_owned(), number(&field[1]).unwrap()));
        assert!(found.names().map(|name| name.to_string()).zip(found.values()).eq(fields));
    }
}

#[test]
fn reference_text_forms() {
    for case in cases("forms") {
        let (id, form) = (number(&case["number"]).unwrap(), form(text(&case["form"])).ok());
        assert_eq!(scheme(&case).format(id, form).unwrap(), text(&case["text"]));
        assert_eq!(scheme(&case).parse(text(&case["text"]), form), Ok(id));
    }
}

#[test]
fn reference_ranges_of_time() {
    for case in cases("between") {
        let (from, to) = (nanos(&case["from_ms"]).unwrap(), nanos(&case["to_ms"]).unwrap());
        let expected = number(&case["first"]).zip(number(&case["last"]));
        assert_eq!(scheme(&case).between(from, to), Ok(expected.map(|(first, last)| first..=last)));
    }
}

#[test]
fn reference_uuids_of_names() {
    for case in cases("names") {
        let version = case["version"].as_u64().unwrap().try_into().unwrap();
        let id = uuid_of_name(version, text(&case["namespace"]), text(&case["name"]).as_bytes());
        assert_eq!(form("uuid").unwrap().encode(id.unwrap()), text(&case["text"]));
    }
}

#[test]
fn reference_invalid_texts() {
    for case in cases("invalid") {
        let error = scheme(&case).parse(text(&case["text"]), None).unwrap_err();
        assert_eq!(error.kind, Kind::Invalid);
        assert!(scheme(&case).try_parse(text(&case["text"]).as_bytes(), None).is_none());
    }
}

#[test]
fn reference_times_and_validity() {
    for case in cases("inspect") {
        let id = number(&case["number"]).unwrap();
        let scheme = scheme(&case);
        assert!(
            scheme.is_valid(id) && scheme.try_parse(text(&case["text"]).as_bytes(), None).is_some()
        );
        assert_eq!(scheme.time(id).ok(), nanos(&case["unix_ms"]));

        let shown_time = if scheme.bits() == 128 { nanos(&case["unix_ms"]) } else { None };
        assert_eq!(time_of_text(text(&case["text"])).ok(), shown_time);
    }
}

#[test]
fn reference_bytes() {
    for case in cases("bytes") {
        let id = number(&case["number"]).unwrap();
        let bytes = scheme(&case).to_bytes(id).unwrap();

        let hex: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex.concat(), text(&case["hex"]));
        assert_eq!(scheme(&case).read_bytes(&bytes), Ok(id));
        assert!(scheme(&case).read_bytes(&bytes[1..]).is_err());
    }
}

#[test]
fn reference_prefixed_ids() {
    for case in cases("prefixed") {
        let id = number(&case["number"]).unwrap();
        let prefix = text(&case["prefix"]);
        assert_eq!(&*scheme(&case).format_prefixed(prefix, id).unwrap(), text(&case["text"]));
        assert_eq!(scheme(&case).parse_prefixed(text(&case["text"]), Some(prefix)), Ok(id));
    }
    for case in cases("invalid_prefixed") {
        let parsed = scheme(&case).parse_prefixed(text(&case["text"]), case["prefix"].as_str());
        assert_eq!(parsed.unwrap_err().kind, Kind::Invalid);
    }
}

#[test]
fn reference_typeids() {
    for case in cases("typeids") {
        let uuid = Form::Uuid.decode(text(&case["uuid"])).unwrap();
        let prefix = text(&case["prefix"]);
        assert_eq!(&*typeid(prefix, uuid).unwrap(), text(&case["text"]));
        assert_eq!(parse_typeid(text(&case["text"]), None), Ok((prefix, uuid)));
    }
}

#[test]
fn reference_invalid_public_ids() {
    for case in cases("invalid_public") {
        let keys = case["keys"].as_str();
        let ids = PublicIds::open(text(&case["prefix"]), text(&case["scheme"]), keys).unwrap();
        assert_eq!(ids.decode(text(&case["text"])).unwrap_err().kind, Kind::Invalid);
    }
}
