//! Checks that the server behaves as `openapi.json` describes.

use idgen_testkit::eventually;
use serde_json::Value;

use super::running::{ALL_ARE_ADMINS, Server};

#[test]
fn every_described_operation_answers_as_described() {
    let server = Server::start(ALL_ARE_ADMINS);
    eventually(|| server.get("/health").status == 200);
    server.get("/v1/sequences/orders/numbers");
    let document = server.get("/openapi.json").json();
    let paths = document["paths"].as_object().unwrap();
    assert!(paths.len() >= 19);
    // These routes need a ticket, so the module `lending` checks them.
    for (path, methods) in paths.iter().filter(|(path, _)| !path.starts_with("/v1/leases/")) {
        for (method, operation) in methods.as_object().unwrap() {
            let line = format!("{} {}", method.to_uppercase(), example(path, operation, &document));
            let reply = server.request(&line, "", "");
            assert_eq!(reply.status, 200, "{line}: {}", reply.text());
            let kind = reply.header("content-type").unwrap().split(';').next().unwrap();
            let response = resolved(&operation["responses"]["200"], &document);
            let content = response["content"].get(kind).expect(&line);
            if kind == "application/json" {
                check_schema(&content["schema"], &document, &reply.json()).expect(&line);
            }
        }
    }
}

#[test]
fn the_defaults_of_generated_clients_are_accepted() {
    let server = Server::start(ALL_ARE_ADMINS);
    let defaults = "confirm_leap=false&change_stride=false&ordered=false";
    let create = format!("PUT /v1/sequences/orders?next=5&only_new=true&{defaults}");
    assert_eq!(server.request(&create, "", "").status, 200);

    for (accepted, expected) in [("application/json", "text/plain"), ("*/*", "openmetrics-text")] {
        let reply = server.request("GET /metrics", &format!("accept: {accepted}\r\n"), "");
        assert!(reply.header("content-type").unwrap().contains(expected), "{accepted}");
    }
}

#[test]
fn the_description_has_this_servers_limits() {
    let server = Server::start("max-batch = 77\nmax-range = 88");
    let document = server.get("/openapi.json").json();
    for (path, limit) in [("/v1/ids", 77), ("/v1/sequences/{name}/numbers", 88)] {
        let listed = document["paths"][path]["get"]["parameters"].as_array().unwrap().iter();
        let mut parameters = listed.map(|parameter| resolved(parameter, &document));
        let count = parameters.find(|parameter| parameter["name"] == "count").unwrap();
        assert_eq!(count["schema"]["maximum"], limit);
    }
    let schemas = &document["components"]["schemas"];
    assert_eq!(schemas["Name"]["maxLength"], idgen_range::MAX_NAME_BYTES);
}

#[test]
fn the_schemas_of_the_raw_formats_accept_a_text_and_repeat_the_fields_of_json() {
    let document = Server::start("").get("/openapi.json").json();
    for name in ["Ids", "Range", "Values"] {
        let schemas = &document["components"]["schemas"];
        let mut raw = schemas[format!("Raw{name}")].clone();
        assert_eq!(raw["allOf"][1]["properties"], schemas[name]["properties"]);
        raw["components"] = document["components"].clone();
        jsonschema::validate(&raw, &"1\n2\n".into()).unwrap();
    }
}

/// Checks a value against a schema that may refer to other parts of the document.
pub(super) fn check_schema(schema: &Value, document: &Value, value: &Value) -> Result<(), String> {
    let mut schema = schema.clone();
    schema["components"] = document["components"].clone();
    jsonschema::validate(&schema, value).map_err(|error| error.to_string())
}

fn resolved<'a>(value: &'a Value, document: &'a Value) -> &'a Value {
    value["$ref"].as_str().map_or(value, |link| document.pointer(&link[1..]).unwrap())
}

/// Builds the path and query of a request for this operation. Each required parameter gets its
/// example value from the document.
fn example(path: &str, operation: &Value, document: &Value) -> String {
    let mut target = format!("{path}?");
    for listed in operation["parameters"].as_array().into_iter().flatten() {
        let parameter = resolved(listed, document);
        let name = parameter["name"].as_str().unwrap();
        target = match parameter.get("example").map(|it| it.to_string().replace('"', "")) {
            Some(value) if parameter["in"] == "path" => {
                target.replace(&format!("{{{name}}}"), &value)
            }
            Some(value) => format!("{target}{name}={value}&"),
            None => target,
        };
    }
    target
}
