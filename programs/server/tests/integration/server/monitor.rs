//! Tests the dashboard's files, the status endpoint, and access to the metrics.

use std::fs;

use idgen::generator::Builder;
use idgen::lease::{FileStore, Lease};
use idgen::sonyflake::Sonyflake;
use idgen_testkit::eventually;
use serde_json::{Value, json};

use super::running::Server;

fn status(server: &Server) -> Value {
    server.get("/v1/status").json()
}

/// Returns the first object in `list` whose field `key` equals `value`, or null if there is none.
fn find(list: &Value, key: &str, value: &str) -> Value {
    list.as_array().unwrap().iter().find(|entry| entry[key] == value).cloned().unwrap_or_default()
}

fn fleet(server: &Server, namespace: &str) -> Value {
    find(&status(server)["fleet"]["namespaces"], "namespace", namespace)["nodes"].take()
}

fn alert(server: &Server, name: &str) -> Value {
    find(&status(server)["alerts"], "name", name)
}

#[test]
fn the_page_is_open_and_its_data_needs_the_right_to_monitor() {
    let server = Server::start(
        "[tokens.app]\nsecret = 'for-the-app'\nnamespaces = ['*']\n\
         [tokens.operator]\nsecret = 'for-the-operator'\nmonitor = true",
    );
    let page = server.get("/");
    assert!(page.header("content-security-policy").unwrap().starts_with("default-src 'none'"));
    for line in ["GET /metrics", "GET /v1/status"] {
        let with = |token| server.request(line, &format!("authorization: Bearer {token}\r\n"), "");
        assert_eq!(server.request(line, "", "").status, 401);
        assert_eq!((with("for-the-app").status, with("for-the-operator").status), (403, 200));
    }
}

#[test]
fn the_metrics_count_by_token_name_also_after_a_reload() {
    let server = Server::start(
        "[tokens.'the \"shop\"']\nsecret = 'shop-secret'\nnamespaces = ['ulid', 'a']\n\
         [anonymous]\nadmin = true",
    );
    let ask = |line| server.request(line, "authorization: Bearer shop-secret\r\n", "").status;
    assert_eq!([ask("GET /v1/ids/ulid?count=30"), ask("GET /v1/ids")], [200, 403]);
    assert_eq!(server.request("POST /v1/reload", "", "").status, 200);
    assert_eq!(ask("GET /v1/sequences/a/numbers?count=12"), 200);
    let metrics = server.get("/metrics");
    for line in [
        r#"idgen_token_issued_total{token="the \"shop\""} 42"#,
        r#"idgen_token_requests_total{token="the \"shop\"",outcome="ok"} 2"#,
        r#"idgen_token_requests_total{token="the \"shop\"",outcome="denied"} 1"#,
        r#"idgen_token_issued_total{token="[anonymous]"} 0"#,
    ] {
        assert!(metrics.text().lines().any(|found| found == line), "{line}\n{}", metrics.text());
    }
}

#[test]
fn refused_requests_are_counted_and_raise_an_alert() {
    let server = Server::start(
        "[tokens.app]\nsecret = 'for-the-app'\nnamespaces = ['*']\n[anonymous]\nmonitor = true",
    );
    let ask = |line, token| {
        server.request(line, &format!("authorization: Bearer {token}\r\n"), "").status
    };
    let last_minute = || status(&server)["requests"]["last_minute"].take();

    assert_eq!(ask("GET /v1/ids/ulid", "for-the-app"), 200);
    eventually(|| last_minute()["count"] == 1);
    assert_eq!(alert(&server, "IdgenRequestsRefused"), Value::Null);

    assert_eq!(ask("GET /v1/ids/ulid", "an-old-token"), 401);
    assert_eq!(ask("GET /v1/ids/uuid-v9", "for-the-app"), 404);
    eventually(|| last_minute()["refused"] == 2);
    assert_eq!(alert(&server, "IdgenRequestsRefused")["subjects"], json!(["http"]));
}

#[test]
fn the_status_takes_the_issued_ids_apart() {
    let server = Server::start("");
    let ids = server.get("/v1/ids/uuid-v7?count=3").json();
    let generator = || find(&status(&server)["generators"], "namespace", "uuid-v7");
    let sample = &generator()["sample"];
    assert_eq!(sample["latest"][0]["id"], ids["ids"][2]);
    assert_eq!(find(&sample["fields"], "kind", "version")["ones"], json!([0, 3, 3, 3]));
    eventually(|| {
        let counts = generator()["activity"]["series"]["count"].take();
        counts.as_array().unwrap().iter().filter_map(Value::as_u64).sum::<u64>() == 3
    });
}

#[test]
fn the_fleet_includes_a_generator_of_another_program() {
    let server = Server::start("");
    let embedded =
        Lease::of::<Sonyflake>(FileStore::new(server.folder.path().join("state")).first_node(0))
            .node(300)
            .start(|settings| Builder::<Sonyflake>::new().settings(settings).shared())
            .unwrap();
    let node = || fleet(&server, "sonyflake")[0].clone();
    // Windows refuses to read the process id from a locked file.
    let is_named = || cfg!(windows) || node()["process"] == std::process::id();
    eventually(|| node()["first"] == "300" && is_named());
    assert_eq!(node()["is_here"], false);
    drop(embedded);
    eventually(|| node()["state"] == "free");
    eventually(|| fleet(&server, "snowflake")[0]["is_here"] == true);
}

#[test]
fn a_damaged_record_raises_an_alert() {
    let server = Server::start("");
    let folder = server.folder.path().join("state/sonyflake");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("node-9.json"), "not a record").unwrap();
    eventually(|| alert(&server, "IdgenRecordDamaged")["subjects"] == json!(["sonyflake 9"]));
}

#[cfg(feature = "stores")]
#[test]
fn the_status_answers_while_the_store_is_silent() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let store = format!("redis://app:hidden-password@{}", silent.local_addr().unwrap());
    let server = Server::start_in(tempfile::tempdir().unwrap(), "", &["--store", &store]);
    eventually(|| alert(&server, "IdgenStoreUnreadable")["detail"].is_string());
    assert!(!status(&server).to_string().contains("hidden-password"));
    assert_eq!(server.get("/metrics").status, 200);
}
