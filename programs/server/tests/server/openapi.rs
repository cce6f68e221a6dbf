//! Checks that the server behaves as `openapi.json` describes.

use serde_json::Value;

use crate::running::{Server, eventually};

#[test]
fn every_described_operation_answers_as_described() {
    let server = Server::start("");
    eventually(|| server.get("/health").status == 200);
    server.get("/v1/sequences/orders/numbers");
    let document = server.get("/openapi.json").json();
    let paths = document["paths"].as_object().unwrap();
    assert!(paths.len() >= 19);
    for (path, methods) in paths {
        for (method, operation) in methods.as_object().unwrap() {
            let line = format!("{} {}", method.to_uppercase(), example(path, operation, &document));
            let reply = server.request(&line, "", "");
            assert_eq!(reply.status, 200, "{line}: {}", reply.text());
            let kind = reply.header("content-type").unwrap().split(';').next().unwrap();
            let content = operation["responses"]["200"]["content"].get(kind).expect(&line);
            if kind == "application/json" {
                let mut schema = content["schema"].clone();
                schema["components"] = document["components"].clone();
                jsonschema::validate(&schema, &reply.json()).expect(&line);
            }
        }
    }
}

/// Builds the path and query of a request for this operation. Each required parameter gets its
/// example value from the document.
fn example(path: &str, operation: &Value, document: &Value) -> String {
    let mut target = format!("{path}?");
    for listed in operation["parameters"].as_array().into_iter().flatten() {
        let referred = listed["$ref"].as_str().map(|link| document.pointer(&link[1..]).unwrap());
        let parameter = referred.unwrap_or(listed);
        let name = parameter["name"].as_str().unwrap();
        target = match parameter["example"].as_str() {
            Some(value) if parameter["in"] == "path" => {
                target.replace(&format!("{{{name}}}"), value)
            }
            Some(value) => format!("{target}{name}={value}&"),
            None => target,
        };
    }
    target
}
