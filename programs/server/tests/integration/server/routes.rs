//! What the HTTP routes answer.

use std::collections::HashSet;
use std::{fs, thread};

use idgen::clock::{Clock, SystemClock};
use serde_json::json;
use tempfile::TempDir;

use super::peer::Peer;
use super::running::{ALL_ARE_ADMINS, Server};

#[test]
fn the_three_formats_continue_one_increasing_series() {
    let server = Server::start("");
    let reply = server.get("/v1/ids?count=3");
    assert_eq!(reply.header("cache-control"), Some("no-store"));
    let texts: Vec<String> = serde_json::from_value(reply.json()["ids"].take()).unwrap();
    let mut ids: Vec<u64> = texts.iter().map(|id| id.parse().unwrap()).collect();
    // The generator can run only a little ahead of its clock. This batch needs more ticks than that
    // allows, so the request has to wait for the clock.
    let binary = server.get("/v1/ids/snowflake?count=100000&format=binary").body;
    ids.extend(binary.as_chunks().0.iter().copied().map(u64::from_be_bytes));
    let text = server.request("POST /v1/ids", "accept: text/plain\r\n", "count=2&form=hex");
    ids.extend(text.text().lines().map(|id| u64::from_str_radix(id, 16).unwrap()));
    assert_eq!(ids.len(), 100_005);
    assert!(ids.is_sorted_by(|earlier, later| earlier < later));
}

#[test]
fn schemes_have_the_names_that_the_command_knows() {
    let server = Server::start("");
    for (name, own) in [("uuid", "uuid-v4"), ("v7", "uuid-v7"), ("ULID", "ulid")] {
        for route in ["ids", "generators"] {
            assert_eq!(server.get(&format!("/v1/{route}/{name}")).json()["scheme"], own);
        }
    }
    server.get("/v1/ids/v9").assert_refused(404, "no generator 'v9'");
}

#[test]
fn every_scheme_of_the_catalog_is_served() {
    let server = Server::start("");
    let check = |entry: &idgen::catalog::Entry| {
        let scheme = entry.scheme;
        let data: String =
            scheme.layout.data_fields().map(|it| format!("&{}=1", it.name())).collect();
        let reply = server.get(&format!("/v1/ids/{}?count=300&format=text{data}", scheme.name));
        if !entry.makes_ids() {
            return reply.assert_refused(404, "no generator");
        }
        if scheme.has_ended(SystemClock.wall()) {
            return reply.assert_refused(410, "has ended");
        }
        let ids: HashSet<_> = reply.text().lines().map(|id| scheme.parse(id).expect(id)).collect();
        assert_eq!(ids.len(), 300);
        let binary = server.get(&format!("/v1/ids/{}?format=binary{data}", scheme.name)).body;
        let word = binary.iter().fold(0, |word, byte| word << 8 | u128::from(*byte));
        assert_eq!(binary.len() as u64 * 8, u64::from(scheme.layout.width()));
        assert_eq!(scheme.parse(&scheme.format(word)), Ok(word));
    };
    thread::scope(|scope| {
        for entry in idgen::catalog() {
            scope.spawn(|| check(entry));
        }
    });
}

#[test]
fn a_request_must_give_each_data_field_once() {
    let folder = TempDir::new().unwrap();
    let scheme = "[scheme]\nname = 'pins'\nepoch = 2024-01-01\ntick = '1ms'\n\
                  layout = 'tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8'";
    fs::write(folder.path().join("pins.toml"), scheme).unwrap();
    let server = Server::start_in(folder, "", &["--generator", "pins.toml,sharded", "--node", "3"]);
    assert_eq!(server.get("/v1/generators/pins").json()["data"], json!(["kind", "shard"]));
    // So many ids have to wait for the clock.
    let many = server.get("/v1/ids?shard=42&kind=2&count=5000&format=text");
    let one = server.request("POST /v1/ids/pins", "", r#"{"shard":42,"kind":2,"format":"text"}"#);
    let texts = many.text().lines().chain(one.text().lines());
    let ids: HashSet<u64> = texts.map(|id| id.parse().unwrap()).collect();
    assert!(ids.len() == 5_001 && ids.iter().all(|id| id % 1_024 == 2 << 8 | 42));
    for (rest, message) in [
        ("sharded", "add the parameter shard=N, with N from 0 to 1023"),
        ("pins?shard=1", "add the parameter kind=N"),
        ("sharded?shard=1024", "'1024' is not a whole number from 0 to 1023"),
        ("sharded?shard=-1", "'-1' is not"),
        ("sharded?shard=1&shard=2", "given twice"),
        ("sharded?shard=1&kind=2", "no parameter 'kind'"),
        ("instagram?shard=1", "no parameter 'shard'"),
    ] {
        server.get(&format!("/v1/ids/{rest}")).assert_refused(400, message);
    }
}

#[test]
fn a_generator_that_needs_data_is_listed_only_if_the_operator_names_it() {
    let lists_sharded = |server: Server| server.get("/v1/generators").text().contains("sharded");
    assert!(!lists_sharded(Server::start("")));
    let flags = ["--generator", "snowflake,sharded"];
    assert!(lists_sharded(Server::start_in(TempDir::new().unwrap(), "", &flags)));
}

#[test]
fn a_layout_that_has_ended_is_not_listed_and_raises_no_alert() {
    let server = Server::start("");
    server.get("/v1/ids/baidu").assert_refused(410, "exhausted");
    assert!(server.get("/metrics").text().contains(r#"protocol="http",outcome="failed"} 0"#));
    let listed = server.get("/v1/generators");
    assert!(listed.text().contains("twitter") && !listed.text().contains("baidu"));
}

#[test]
fn a_successor_inspects_each_id_by_its_own_layout() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("next.toml"), include_str!("successor.toml")).unwrap();
    let server = Server::start_in(folder, "", &["--generator", "next.toml"]);
    let inspect = |id: &str| {
        server.get(&format!("/v1/inspect?namespace=snowflake-next&id={id}")).json()["readings"][0]
            .take()
    };
    assert_eq!(inspect("924618943298441216")["time"].as_str().unwrap()[..10], *"2026-12-26");
    let new = server.get("/v1/ids?format=text");
    let unnamed = server.get(&format!("/v1/inspect?id={}", new.text().trim())).json();
    assert_eq!(inspect(new.text().trim()), unnamed["readings"][0]);
}

#[test]
fn a_successor_answers_under_the_old_name_unless_the_old_layout_is_named_too() {
    let is_new_under_each_name = |flags: &[&str]| {
        let folder = TempDir::new().unwrap();
        fs::write(folder.path().join("next.toml"), include_str!("successor.toml")).unwrap();
        let server = Server::start_in(folder, "", flags);
        ["snowflake", "snowflake-next"].map(|name| {
            let id = server.get(&format!("/v1/ids/{name}?format=text"));
            id.text().trim().parse::<u64>().unwrap() > 1_156_742_066_995_199_999
        })
    };
    assert_eq!(is_new_under_each_name(&["--generator", "next.toml"]), [true, true]);
    let both = ["--generator", "next.toml", "--generator", "snowflake"];
    assert_eq!(is_new_under_each_name(&both), [false, true]);
}

#[test]
fn a_configured_generator_is_the_default_and_its_ids_are_inspected() {
    let folder = TempDir::new().unwrap();
    let scheme = "[scheme]\nname = 'orders'\nlayout = 'tick=41:till(node)=10:sequence=12'\n\
                  epoch = 2024-01-01\ntick = '1ms'\n[generator]\nnode = 77";
    fs::write(folder.path().join("orders.toml"), scheme).unwrap();
    let server = Server::start_in(folder, "", &["--generator", "orders.toml"]);
    let id = server.get("/v1/ids?format=text");
    let found = server.get(&format!("/v1/inspect?namespace=orders&id=%22{}%22", id.text().trim()));
    let till = json!({ "name": "till", "bits": 10, "value": "77" });
    assert!(found.json()["readings"][0]["fields"].as_array().unwrap().contains(&till));
    let guessed = server.get("/v1/inspect?id=017F22E2-79B0-7CC3-98C4-DC0C0C07398F").json();
    assert_eq!(guessed["readings"][0]["scheme"], "uuid-v7");
}

#[test]
fn each_id_of_a_pasted_list_is_inspected_with_its_node_id() {
    let server = Server::start("");
    let [first, second] = [277_u64, 3].map(|node| 1 << 60 | node << 12);
    let inspect = |ids: &str| server.get(&format!("/v1/inspect?namespace=snowflake&id={ids}"));

    for list in [format!("{first}+{second}"), format!("%5B{first},{second}%5D")] {
        let found = inspect(&list).json();
        assert_eq!(found["readings"][0]["node"], "277");
        assert_eq!(found["others"][0]["id"], second.to_string());
        assert_eq!(found["others"][0]["readings"][0]["node"], "3");
    }

    assert_eq!(inspect(&["1"; 16].join("%0A")).status, 200);
    inspect(&["1"; 17].join("%0A")).assert_refused(400, "at most 16");
}

#[test]
fn a_served_layout_is_the_first_guess_for_an_id_that_it_can_have_made() {
    let folder = TempDir::new().unwrap();
    let scheme = "[scheme]\nname = 'event'\nlayout = 'tick=44:sequence=20:random=64'\n\
                  epoch = 2024-01-01\ntick = '1ms'\ntext = 'base32'";
    fs::write(folder.path().join("event.toml"), scheme).unwrap();
    let server =
        Server::start_in(folder, "", &["--generator", "event.toml", "--generator", "snowflake"]);
    let guesses = |id: &str| {
        let readings = server.get(&format!("/v1/inspect?id={id}")).json()["readings"].take();
        [0, 1].map(|rank| readings[rank]["scheme"].as_str().unwrap_or_default().to_owned())
    };
    assert_eq!(guesses("01ARZ3NDEKTSV4RRFFQ69G5FAV"), ["event", "ulid"]);
    // As an event, this id would lie centuries ahead.
    assert_eq!(guesses("71ARZ3NDEKTSV4RRFFQ69G5FAV")[0], "ulid");
    // As a snowflake, this id of Discord would be from 2021.
    assert_eq!(guesses("175928847299117063")[0], "discord");
}

#[test]
fn all_protocols_count_in_one_sequence() {
    let server = Server::start("");
    let range = server.request("POST /v1/sequences/a:b/numbers", "", "\u{feff}{\"count\": 3}");
    let expected = json!({ "sequence": "a:b", "first": "1", "last": "3", "count": 3, "step": 1 });
    assert_eq!(range.json(), expected);
    assert_eq!(server.get("/v1/sequences/a%3Ab/numbers?count=2&format=text").text(), "4\n5\n");
    assert_eq!(server.get("/v1/sequences/a:b/numbers?format=binary").body, 6_u64.to_be_bytes());
    assert_eq!(server.get("/api/segment/get/a:b").text(), "7");
    assert_eq!(server.get("/tinyid/id/nextIdSimple?bizType=a:b&batchSize=2").text(), "8,9");
    let posted = server.request("POST /tinyid/id/nextId", "", "bizType=a:b&token=old");
    assert_eq!(posted.json(), json!({ "data": [10], "code": 200, "message": "" }));
    let segment = server.get("/tinyid/id/nextSegmentIdSimple?bizType=a:b");
    assert_eq!(segment.text(), "10,20010,100010,1,0");
}

#[test]
fn an_operator_creates_a_sequence_and_moves_it_only_forward() {
    let server = Server::start(&format!("[sequences]\ncreate = false\n{ALL_ARE_ADMINS}"));
    server.get("/v1/sequences/a/numbers").assert_refused(404, "no sequence 'a'");
    server.request("PUT /v1/sequences/a", "", r#"{"next":"9007199254740993"}"#);
    assert_eq!(server.get("/v1/sequences/a/numbers").json()["first"], "9007199254740993");
    server.request("PUT /v1/sequences/a?next=5", "", "").assert_refused(409, "would repeat");
}

#[test]
fn an_invalid_request_gets_an_error_that_names_the_cause() {
    let server = Server::start("");
    for (line, status, words) in [
        ("GET /v1/ids?count=0", 400, "1 or more"),
        ("GET /v1/ids?count=-1", 400, "1 or more"),
        ("GET /v1/ids?count=%ff%00", 400, "1 or more"),
        ("GET /v1/ids?count=100001", 400, "at most 100000 ids"),
        ("GET /v1/ids?count=99999999999999999999999", 400, "at most 100000 ids"),
        ("GET /v1/ids?count=1&count=2", 400, "twice"),
        ("GET /v1/ids?n=5", 400, "takes: count"),
        ("GET /v1/ids?format=xml", 400, "json, text or binary"),
        ("GET /v1/ids?form=roman", 400, "decimal"),
        ("GET /v1/ids/%ff", 400, "UTF-8"),
        ("GET /v1/ids/uuid-v9", 404, "/v1/generators"),
        ("GET /v1/sequences/a/numbers?count=10000001", 400, "at most 10000000 numbers"),
        ("GET /v1/sequences/a/numbers?count=100001&format=text", 400, "too_many_ids"),
        ("GET /v1/sequences/a%0Ab/numbers", 400, "name of a sequence"),
        ("GET /v1/inspect", 400, "parameter id"),
        ("GET /v1/inspect?id=9.29781393118024E%2B17", 400, "has rounded this number"),
        ("GET /v1/inspect?id=+++", 400, "the value is empty"),
        ("GET /v1/inspect?id=x&namespace=ulid", 400, "not an id of ulid"),
        ("DELETE /v1/ids", 405, "Allow"),
        ("GET /v1/idsx", 404, "/openapi.json"),
    ] {
        server.request(line, "", "").assert_refused(status, words);
    }
    server.request("POST /v1/ids", "", "{count").assert_refused(400, "JSON");
}

#[test]
fn a_list_continues_after_a_name() {
    let server = Server::start("");
    for name in ["c", "a", "b"] {
        server.get(&format!("/api/segment/get/{name}"));
    }
    let page = server.get("/v1/sequences?after=a").json();
    let names: Vec<_> =
        page["sequences"].as_array().unwrap().iter().map(|row| &row["name"]).collect();
    assert_eq!(names, ["b", "c"]);
}

#[test]
fn requests_in_one_packet_get_their_own_answers() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.http);
    client.send("GET /v1/ids/ulid HTTP/1.1\r\n\r\n".repeat(2));
    assert_ne!(client.reply().json()["ids"], client.reply().json()["ids"]);
}

#[test]
fn a_body_that_arrives_late_belongs_to_its_request() {
    let server = Server::start("");
    for (header, body) in [
        ("Content-Length: 7", "count=3"),
        ("Transfer-Encoding: chunked", "7\r\ncount=3\r\n0\r\n\r\n"),
    ] {
        let mut client = Peer::connect(&server.http);
        client.send(format!("POST /v1/ids/ulid?format=text HTTP/1.1\r\n{header}\r\n\r\n"));
        server.get("/v1/ids/ulid"); // gives the server time to read the head alone
        assert_eq!(client.send(body).reply().text().lines().count(), 3);
    }
}

#[test]
fn a_connection_closes_if_the_client_asks_for_that() {
    let server = Server::start("");
    for ending in ["HTTP/1.0", "HTTP/1.1\r\nConnection: close"] {
        let mut client = Peer::connect(&server.http);
        assert_eq!(client.send(format!("GET /v1/ids/ulid {ending}\r\n\r\n")).reply().status, 200);
        assert_eq!(client.line(), "");
    }
}
