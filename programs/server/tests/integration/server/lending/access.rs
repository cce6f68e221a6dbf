//! Which tokens may borrow, how many node ids they get, and what an operator sees of that.

use std::fs;

use idgen_testkit::eventually;
use serde_json::json;
use tempfile::TempDir;

use super::super::running::{Server, command};
use super::{Fleet, KEY, ROUTE, TOKENS, after, first};

#[test]
fn only_a_token_with_the_right_may_borrow() {
    let fleet = Fleet::start("window=60s");
    let anonymous = fleet.replicas[0].request(&format!("POST {ROUTE}"), "", &first().to_string());
    anonymous.assert_refused(403, "lease = N");
    fleet.post(0, "operator", ROUTE, &first()).assert_refused(403, "lease = N");
    fleet.post(0, "stranger", ROUTE, &first()).assert_refused(401, "token");
    fleet.post(0, "mail", "/v1/leases/twitter", &first()).assert_refused(403, "namespace");
    assert_eq!(fleet.records(), []);

    let header = "authorization: Bearer shop-secret\r\n";
    let without_key = Server::start(TOKENS).request(&format!("POST {ROUTE}"), header, "");
    without_key.assert_refused(404, "--lend-key-file");
}

#[test]
fn a_wrong_request_is_refused_with_its_cause() {
    let fleet = Fleet::start("window=60s");
    for (namespace, status, words) in [
        ("uuid-v7", 400, "cannot be lent"),
        ("mastodon", 400, "cannot be lent"),
        ("lamport", 400, "a time"),
        ("orders", 404, "generator"),
    ] {
        let route = format!("/v1/leases/{namespace}");
        fleet.post(0, "shop", &route, &first()).assert_refused(status, words);
    }
    // A holder with a space could pose as the borrower of another token.
    for (field, value) in [("holder", "a (lent to mail)"), ("holder", ""), ("nonce", "short")] {
        let mut request = first();
        request[field] = json!(value);
        fleet.post(0, "shop", ROUTE, &request).assert_refused(400, field);
    }
    assert_eq!(fleet.records(), []);
}

#[test]
fn a_released_node_id_counts_against_the_cap_while_its_window_lasts() {
    let fleet = Fleet::start("window=1h");
    let answers = [0, 1, 0].map(|replica| fleet.lend(replica, &first()));
    assert_eq!(fleet.release(&answers[0]).status, 200);
    fleet.post(1, "shop", ROUTE, &first()).assert_refused(429, "too_many_nodes");
    fleet.lend(0, &after(&answers[1]));
    assert_eq!(fleet.post(1, "mail", ROUTE, &first()).status, 200);
}

#[test]
fn a_silent_borrower_stops_counting_and_cannot_exceed_the_cap() {
    let fleet = Fleet::start("window=1s");
    let silent = [0, 1, 0].map(|replica| fleet.lend(replica, &first()));
    for _ in &silent {
        eventually(|| fleet.post(0, "shop", ROUTE, &first()).status == 200);
    }
    fleet.post(1, "shop", ROUTE, &after(&silent[0])).assert_refused(429, "too_many_nodes");
}

#[test]
fn the_dashboard_and_the_metrics_show_borrowers() {
    let fleet = Fleet::start("window=60s");
    fleet.lend(0, &first());
    let get = |path| fleet.get(0, path);
    eventually(|| get("/v1/status").text().contains("web-1 (lent to shop)"));
    let metrics = get("/metrics");
    for line in [
        r#"idgen_requests_total{protocol="leases",outcome="ok"} 1"#,
        r#"idgen_token_requests_total{token="shop",outcome="ok"} 1"#,
        r#"idgen_token_issued_total{token="shop"} 0"#,
    ] {
        assert!(metrics.text().lines().any(|it| it == line), "{line}: {}", metrics.text());
    }
}

#[test]
fn a_lender_with_unsafe_settings_does_not_start() {
    let token_as_key = format!("[tokens.a]\nsecret = '{KEY}'\nnamespaces = ['*']");
    for (key, config, store, words) in [
        ("short", TOKENS, "--store", "32 or more"),
        (KEY, "", "--store", "needs a token"),
        (KEY, &token_as_key, "--store", "is also a token"),
        (KEY, "[anonymous]\nnamespaces = ['*']\nlease = 1", "--store", "only a token"),
        (KEY, TOKENS, "--state", "needs --store"),
    ] {
        let folder = TempDir::new().unwrap();
        fs::write(folder.path().join("key"), key).unwrap();
        fs::write(folder.path().join("server.toml"), config).unwrap();
        let place = if store == "--state" { "state" } else { "sqlite:ids.db" };
        let flags = ["--config", "server.toml", "--lend-key-file", "key", store, place];
        let output = command(folder.path()).args(["--listen", "0"]).args(flags).output().unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && error.contains(words), "{words}: {error}");
    }
}

#[test]
fn only_the_replicas_of_one_fleet_have_the_same_identity() {
    let (fleet, other) = (Fleet::start("window=60s"), Fleet::start("window=60s"));
    let identity = |server: &Server| server.get("/v1/fleet").json()["identity"].to_string();
    assert_eq!(identity(&fleet.replicas[0]), identity(&fleet.replicas[1]));
    assert_ne!(identity(&fleet.replicas[0]), identity(&other.replicas[0]));
    assert_ne!(identity(&Server::start("")), identity(&Server::start("")));
}

#[test]
fn random_bits_and_data_are_served_but_not_lent() {
    let folder = TempDir::new().unwrap();
    for kind in ["random", "data"] {
        let layout = format!("tick=41:node=6:sequence=8:tail({kind})=8");
        let file = format!("[scheme]\nname = '{kind}'\nlike = 'snowflake'\nlayout = '{layout}'");
        fs::write(folder.path().join(kind), file).unwrap();
    }
    fs::write(folder.path().join("key"), KEY).unwrap();
    let store = "sqlite:ids.db?mode=rwc&window=1s";
    let flags = ["--generator", "random,data", "--lend-key-file", "key", "--store", store];
    let server = Server::start_in(folder, TOKENS, &flags);
    let header = "authorization: Bearer shop-secret\r\n";
    for (name, query) in [("random", ""), ("data", "?tail=7")] {
        eventually(|| server.get(&format!("/v1/ids/{name}{query}")).status == 200);
        let reply =
            server.request(&format!("POST /v1/leases/{name}"), header, &first().to_string());
        reply.assert_refused(400, "random bits or data");
    }
}
