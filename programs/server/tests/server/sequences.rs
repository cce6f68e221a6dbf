//! Sequences through restores and changes of the store.

use std::fs;
use std::sync::Arc;

use idgen_range::{FileSequences, Options, Sequences, Stride};
use rustix::process::Signal;
use tempfile::TempDir;

use crate::peer::Peer;
use crate::running::{Server, eventually};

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
    take("").assert_refused(409, "`idgen sequence set orders N --state DIR`");
    take(OPERATOR).assert_refused(409, "`idgen sequence set orders N --state /");
    let shown = server.get("/v1/sequences/orders").json();
    assert!(shown["next"] == "0" && shown["stale_next"].is_string(), "{shown}");
    assert!(Peer::connect(&server.redis).command("GET orders").contains("stopped"));
    let set = server.request("PUT /v1/sequences/orders?next=500", OPERATOR, "");
    set.assert_refused(409, "cannot tell which numbers are safe");
}

#[test]
#[cfg(feature = "stores")]
fn a_sequence_of_the_folder_does_not_begin_again_in_a_new_store() {
    let store = "sqlite:ids.db?mode=rwc&idgen=shop";
    let flags = ["--store", store, "--generator", "ulid"];
    let server = Server::start_in(machine(Options::new()), TOKENS, &flags);
    let advice = format!("/state '{store}'`");
    eventually(|| server.request("GET /health", OPERATOR, "").text().contains(&advice));
    assert_eq!(server.get("/health").json()["status"], "degraded");
    let refused = server.get("/v1/sequences/orders/numbers");
    refused.assert_refused(409, "`idgen store move DIR URL`");
    assert!(!refused.text().contains('/'), "{}", refused.text());
    assert_eq!(server.get("/api/segment/get/other").text(), "1");

    server.request("PUT /v1/sequences/orders?next=2000", OPERATOR, "");
    assert_eq!(server.get("/api/segment/get/orders").text(), "2000");
    eventually(|| server.get("/health").status == 200);
}

#[test]
fn a_configured_stride_does_not_take_the_numbers_of_another_site() {
    let odd = machine(Options::new().stride(Stride::ODD));
    let server = Server::start_in(odd, "[sequences]\nstep = 3\noffset = 1", &[]);
    let set = |query| server.request(&format!("PUT /v1/sequences/orders?{query}"), "", "");
    set("next=2001").assert_refused(409, "every site");
    assert_eq!(set("next=9000&change_stride=true").json()["next"], "9001");
}
