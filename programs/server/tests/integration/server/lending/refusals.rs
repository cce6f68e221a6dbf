//! What keeps borrowers from their windows, and what an operator sees of that.

use idgen_testkit::eventually;
use serde_json::json;

use super::super::peer::Peer;
use super::super::running::Server;
use super::{Fleet, KEY, ROUTE, TOKENS, after, first};

#[test]
fn a_debt_for_numbers_stops_no_borrower() {
    let fleet = Fleet::start("window=60s");
    let ask = |path, body| fleet.post(0, "slow", path, &body);
    let running = ask(ROUTE, first()).json();
    let numbers = "/v1/sequences/bulk/numbers";
    assert_eq!(ask(numbers, json!({ "count": 10_000_000 })).status, 200);
    ask(numbers, json!({ "count": 1 })).assert_refused(429, "rate");
    assert_eq!([ask(ROUTE, after(&running)).status, ask(ROUTE, first()).status], [200; 2]);
}

#[test]
fn a_token_at_its_cap_is_reported_and_the_replica_stays_ready() {
    let fleet = Fleet::start("window=1h");
    eventually(|| fleet.get(0, "/health").status == 200);
    for replica in [0, 1, 1] {
        fleet.lend(replica, &first());
    }
    let refuse = || fleet.post(0, "shop", ROUTE, &first()).assert_refused(429, "too_many_nodes");
    let lines = [
        r#"idgen_lent_node_ids{token="shop",generator="snowflake"} 3.0"#,
        r#"idgen_lent_node_ids_limit{token="shop",generator="snowflake"} 3.0"#,
        r#"idgen_lent_node_ids{token="mail",generator="snowflake"} 0.0"#,
    ];
    let has_line = |line| fleet.get(0, "/metrics").text().lines().any(|it| it == line);
    eventually(|| lines.into_iter().all(has_line));
    refuse();
    assert!(has_line(r#"idgen_lending_refusals_total{token="shop",code="too_many_nodes"} 1"#));

    refuse();
    let (health, status) = (fleet.get(0, "/health"), fleet.get(0, "/v1/status").json());
    assert_eq!((health.status, fleet.get(0, "/health/ready").status), (503, 200));
    assert!(health.text().contains("shop are refused: the token has 3"), "{}", health.text());
    let alerts = status["alerts"].as_array().unwrap();
    let subjects = |name| &alerts.iter().find(|it| it["name"] == name).unwrap()["subjects"];
    assert_eq!(subjects("IdgenBorrowersRefused"), &json!(["shop"]));
    assert_eq!(subjects("IdgenTokenNearCap"), &json!(["shop in snowflake"]));
    let shop = status["borrowers"].as_array().unwrap().iter().find(|it| it["token"] == "shop");
    let share = json!([{ "namespace": "snowflake", "lent": 3, "cap": 3 }]);
    assert_eq!(shop.unwrap()["namespaces"], share);
}

/// A replica with a window of 60 s, whose store hangs up on every connection.
fn without_store(limits: &str) -> Server {
    let store = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("redis://{}?window=60s", store.local_addr().unwrap());
    std::thread::spawn(move || store.incoming().for_each(drop));
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("key"), KEY).unwrap();
    let flags = ["--store", &address, "--lend-key-file", "key"];
    Server::start_in(folder, &format!("{limits}\n{TOKENS}"), &flags)
}

const SHOP: &str = "authorization: Bearer shop-secret\r\n";

#[test]
fn a_replica_without_its_store_closes_the_connection_and_names_the_window() {
    let server = without_store("");
    let mut borrower = Peer::connect(&server.http);
    let reply = borrower.request(&format!("POST {ROUTE}"), SHOP, &first().to_string());
    reply.assert_refused(503, "unavailable");
    assert_eq!(reply.header("connection"), Some("close"));
    assert_eq!(reply.json()["error"]["window_ms"], 60_000);
    assert_eq!(borrower.line(), "");
}

#[test]
fn a_borrower_is_served_over_the_connection_limit() {
    let server = without_store("max-connections = 1");
    let mut other = Peer::connect(&server.redis);
    assert_eq!(other.command("PING"), "+PONG");
    let ask = || server.request(&format!("POST {ROUTE}"), SHOP, &first().to_string());
    eventually(|| ask().json()["error"]["code"] == "unavailable");
}
