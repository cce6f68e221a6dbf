//! Tests ids in an OpenAPI document that utoipa's macros derive.

#![allow(missing_docs, dead_code, clippy::unwrap_used, reason = "a test")]

use idgen::snowflake::Snowflake;
use idgen::typed::TypedId;
use idgen::uuid::UuidV7;
use idgen::{Id, id};
use idgen_databases::Order;
use serde_json::{Value, json};
use utoipa::{OpenApi, ToSchema};

type OrderId = TypedId<Order, UuidV7>;
type Key = Id<UuidV7>;
type Number = Id<Snowflake>;

#[derive(ToSchema)]
struct Invoice {
    order: OrderId,
    key: Option<Key>,
    lines: Vec<Number>,
}

#[utoipa::path(
    get,
    path = "/orders/{id}/invoice",
    params(("id" = OrderId, Path)),
    responses((status = 200, body = Invoice))
)]
fn invoice() {}

#[derive(OpenApi)]
#[openapi(paths(invoice))]
struct Api;

/// Follows a reference within the document.
fn follow<'a>(document: &'a Value, reference: &Value) -> &'a Value {
    document.pointer(&reference["$ref"].as_str().unwrap()[1..]).unwrap()
}

#[test]
fn a_document_describes_each_id_as_serde_writes_it() {
    let document = serde_json::to_value(Api::openapi()).unwrap();
    let fields = &document["components"]["schemas"]["Invoice"]["properties"];

    let order = follow(&document, &fields["order"]);
    assert_eq!(order["pattern"], "^order_[0-7][0-9a-hjkmnp-tv-z]{25}$");
    assert_eq!((&order["minLength"], &order["maxLength"]), (&json!(32), &json!(32)));
    serde_json::from_value::<OrderId>(order["examples"][0].clone()).unwrap();
    let parameter = &document["paths"]["/orders/{id}/invoice"]["get"]["parameters"][0];
    assert_eq!(follow(&document, &parameter["schema"]), order);

    let line = follow(&document, &fields["lines"]["items"]);
    let number: Number = id!("7");
    assert_eq!((&line["type"], json!(number)), (&json!("string"), json!("7")));
    assert_eq!(line.get("format"), None);
    assert_eq!(document["components"]["schemas"]["Id_for_uuid-v7"]["format"], "uuid");
}
