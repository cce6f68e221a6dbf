//! Sequences through restores and changes of the store.

use std::fs;
use std::sync::Arc;

use idgen_range::{FileSequences, Options, Sequences, Stride};
use idgen_testkit::eventually;
#[cfg(unix)]
use rustix::process::Signal;
use tempfile::TempDir;

use super::peer::Peer;
use super::running::{ALL_ARE_ADMINS, Server, command};

const TOKENS: &str = "[tokens.operator]\nsecret = 'operator'\nnamespaces = ['*']\nadmin = true\n\
                      [anonymous]\nnamespaces = ['*']";
const OPERATOR: &str = "authorization: Bearer operator\r\n";

/// A machine whose state folder has the sequence `orders`, with 1,001 as its next number.
fn machine(options: Options) -> TempDir {
    let folder = TempDir::new().unwrap();
    let store = Arc::new(FileSequences::new(folder.path().join("state")));
    Sequences::new(store, options).create("orders", 1_001).unwrap();
    folder
}

#[test]
fn a_new_container_does_not_begin_a_sequence_again() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("server.toml"), ALL_ARE_ADMINS).unwrap();
    let mut command = command(folder.path());
    command.args(["--listen", "0", "--redis", "0", "--config", "server.toml"]);
    let server = Server::run(folder, command);

    let advice = "POST /v1/confirm?none_missing=true";
    server.get("/v1/sequences/orders/next").assert_refused(409, advice);
    assert!(Peer::connect(&server.redis).command("INCR orders").contains("new or was emptied"));

    assert_eq!(server.request(advice, "", "").status, 200);
    assert_eq!(server.get("/api/segment/get/orders").text(), "1");
}

#[cfg(unix)] // sends SIGTERM
#[test]
fn a_server_that_ends_after_a_restore_records_the_loss() {
    let mut server = Server::start_in(machine(Options::new()), TOKENS, &[]);
    let state = server.folder.path().canonicalize().unwrap().join("state");
    let files = fs::read_dir(FileSequences::new(&state).folder()).unwrap();
    let paths = files.map(|file| file.unwrap().path());
    let backup: Vec<_> = paths.map(|path| (fs::read(&path).unwrap(), path)).collect();
    assert_eq!(server.get("/v1/sequences/orders/numbers?count=4002").json()["last"], "5002");
    // A refill in the background would notice the loss before the end.
    eventually(|| server.get("/v1/sequences/orders").json()["buffered"] != "0");
    for (bytes, path) in backup {
        fs::write(path, bytes).unwrap();
    }
    server.restart(Signal::TERM);

    let take = |headers| server.request("GET /v1/sequences/orders/numbers", headers, "");
    take("").assert_refused(409, "`idgen store recover --state DIR`");
    take(OPERATOR).assert_refused(409, "`idgen store recover --state /");
    let shown = server.get("/v1/sequences/orders").json();
    assert!(shown["next"] == "0" && shown["stale_next"].is_string(), "{shown}");
    assert!(Peer::connect(&server.redis).command("GET orders").contains("stopped"));
    let set = server.request("PUT /v1/sequences/orders?next=500", OPERATOR, "");
    set.assert_refused(409, "find the greatest issued number");
}

#[test]
#[cfg(feature = "stores")]
fn a_sequence_of_the_folder_does_not_begin_again_in_a_new_store() {
    let store = "sqlite:ids.db?mode=rwc&idgen=shop";
    let flags = ["--store", store, "--generator", "ulid"];
    let server = Server::start_in(machine(Options::new()), TOKENS, &flags);
    // The advice quotes a path with backslashes.
    let folder = if cfg!(windows) { r"\state'" } else { "/state" };
    let advice = format!("{folder} '{store}'`");
    eventually(|| server.request("GET /health", OPERATOR, "").text().contains(&advice));
    assert_eq!(server.get("/health").json()["status"], "degraded");
    let refused = server.get("/v1/sequences/orders/numbers");
    refused.assert_refused(409, "`idgen store move DIR URL`");
    assert!(!refused.text().replace("/v1/sequences/", "").contains('/'), "{}", refused.text());
    server.request("POST /v1/confirm?none_missing=true", OPERATOR, "");
    assert_eq!(server.get("/api/segment/get/other").text(), "1");

    server.request("PUT /v1/sequences/orders?next=2000", OPERATOR, "");
    assert_eq!(server.get("/api/segment/get/orders").text(), "2000");
    eventually(|| server.get("/health").status == 200);
}

#[test]
fn a_configured_stride_does_not_take_the_numbers_of_another_site() {
    let odd = machine(Options::new().stride(Stride::ODD));
    let server =
        Server::start_in(odd, &format!("[sequences]\nstep = 3\noffset = 1\n{ALL_ARE_ADMINS}"), &[]);
    let set = |query| server.request(&format!("PUT /v1/sequences/orders?{query}"), "", "");
    set("next=2001").assert_refused(409, "every site");
    assert_eq!(set("next=9000&change_stride=true").json()["next"], "9001");
}

#[test]
fn a_cycle_is_served_only_where_clients_use_numbers_at_once() {
    let server = Server::start(ALL_ARE_ADMINS);
    let put = |query| server.request(&format!("PUT /v1/sequences/codes?{query}"), "", "");
    for _ in 0..2 {
        assert_eq!(put("cycle=1..3&reuse_after=1h").json()["kind"], "cycle 1..3, reuse after 1h");
    }
    put("cycle=1..4&reuse_after=1h").assert_refused(409, "already exists");
    put("cycle=1..3&reuse_after=1h&ordered=true").assert_refused(400, "do not describe a kind");
    server.get("/v1/sequences/codes/numbers").assert_refused(400, "/v1/sequences/NAME/next");
    assert!(server.get("/tinyid/id/nextId?bizType=codes").text().contains("is a cycle"));

    let mut redis = Peer::connect(&server.redis);
    assert_eq!(server.get("/v1/sequences/codes/next").json()["values"][0], "1");
    assert_eq!(server.get("/api/segment/get/codes").text(), "2");
    assert!(redis.command("INCR codes").contains('3'));
    assert!(redis.command("INCR codes").contains("TRYAGAIN"));
    let refused = server.get("/v1/sequences/codes/next");
    refused.assert_refused(503, "too few free numbers");
    assert!(refused.header("retry-after").unwrap().parse::<u64>().unwrap() > 3_000);
    let shown = &server.get("/v1/status").json()["sequences"][0];
    assert!(shown["state"] == "exhausted" && shown["runway_seconds"].is_null(), "{shown}");
}

#[test]
fn a_dated_sequence_gives_texts_and_never_a_bare_count() {
    let server = Server::start(ALL_ARE_ADMINS);
    server.get("/v1/sequences/bills/next").assert_refused(404, "no sequence");
    let body = r#"{"format": "<b>\"\\{date}-{n:02}", "per": "year", "zone": "ZONE"}"#;
    let body = body.replace("ZONE", &idgen_rig::zone_at_noon());
    assert_eq!(server.request("PUT /v1/sequences/bills", "", &body).status, 200);
    let values = server.get("/v1/sequences/bills/next?count=2").json();
    let year = server.get("/v1/sequences/bills").json()["period"].as_str().unwrap().to_owned();
    assert_eq!(values["values"][1], format!("<b>\"\\{year}-02"));
    let text = server.get("/v1/sequences/bills/next?format=text");
    assert_eq!(text.text(), format!("<b>\"\\{year}-03\n"));
    assert!(!server.get("/metrics").text().contains("<b>"));

    server
        .get("/v1/sequences/bills/numbers")
        .assert_refused(400, "only its formatted strings are unique");
    let mut redis = Peer::connect(&server.redis);
    for command in ["INCR bills", "GET bills"] {
        assert!(redis.command(command).contains("/v1/sequences/NAME/next"));
    }
}

#[test]
fn an_ordered_sequence_increases_over_the_server_and_another_process() {
    let server = Server::start(ALL_ARE_ADMINS);
    server.request("PUT /v1/sequences/turns?ordered=true", "", "");
    let store = Arc::new(FileSequences::new(server.folder.path().join("state")));
    let (other, mut redis) = (Sequences::new(store, Options::new()), Peer::connect(&server.redis));
    assert_eq!(server.get("/v1/sequences/turns/numbers").json()["first"], "1");
    assert_eq!(other.open("turns").unwrap().take(1).unwrap().first, 2);
    assert!(redis.command("INCR turns").contains('3'));
}
