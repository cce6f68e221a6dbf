//! The log: its levels and formats, and that it has no secret.

use idgen_testkit::eventually;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::peer::Peer;
use super::running::{ALL_ARE_ADMINS, Server};

const SHOP: &str = "[tokens.shop]\nsecret = 'hunter2-shop'\nnamespaces = ['*']\nadmin = true";
const AS_SHOP: &str = "authorization: Bearer hunter2-shop\r\n";

fn start(config: &str, flags: &str) -> Server {
    Server::start_in(TempDir::new().unwrap(), config, &Vec::from_iter(flags.split(' ')))
}

#[test]
fn a_level_hides_the_less_important_lines() {
    let levels = |level: &str| {
        let server = start(ALL_ARE_ADMINS, &format!("--log-level {level}"));
        server.get("/v1/ids");
        Peer::connect(&server.redis).command("EXPIRE a 1");
        server.configure("wrong");
        server.request("POST /v1/reload", "", "");
        assert!(!server.log().contains("path="));
        ["ERROR", "WARN", "INFO", "DEBUG"].map(|name| server.log().contains(&format!("Z {name} ")))
    };
    assert_eq!(levels("error"), [true, false, false, false]);
    assert_eq!(levels("info"), [true, true, true, false]);
    assert_eq!(levels("debug"), [true; 4]);
}

#[test]
fn the_access_log_has_one_object_for_each_request() {
    let server = start(SHOP, "--log-format json --log-level error --access-log");
    let mut http = Peer::connect(&server.http);
    http.request("GET /v1/ids/ulid?count=2", AS_SHOP, "");
    http.request("POST /v1/ids/ulid", "", "");
    http.request("POST /tinyid/id/nextId", "", "bizType=a&token=hunter2-shop");
    let mut redis = Peer::connect(&server.redis);
    ["incr a", "AUTH hunter2-shop", "INCR a\"b"].iter().for_each(|it| drop(redis.command(it)));
    let lines: Vec<Value> = server.log().lines().map(|line| line.parse().unwrap()).collect();
    let expected = [
        json!({ "message": "http", "token": "shop", "path": "/v1/ids/ulid", "status": 200 }),
        json!({ "method": "POST", "token": null, "status": 401, "error": "unauthorized" }),
        json!({ "token": "shop", "path": "/tinyid/id/nextId", "level": "INFO" }),
        json!({ "message": "redis", "token": null, "command": "INCR", "error": "NOAUTH" }),
        json!({ "token": "shop", "command": "AUTH", "key": null }),
        json!({ "token": "shop", "key": "a\"b", "error": null }),
    ];
    assert_eq!(lines.len(), expected.len());
    for (line, expected) in lines.iter().zip(expected) {
        assert!(expected.as_object().unwrap().iter().all(|(key, it)| line[key] == *it), "{line}");
        assert!(line["peer"].as_str().unwrap().starts_with("127.0.0.1:"));
    }
}

#[test]
fn a_client_cannot_forge_a_line() {
    let server = start("", "--log-level error --access-log");
    Peer::connect(&server.redis).command("INCR a\n\u{1b}[2J\u{202e}b");
    let log = server.log();
    assert!(log.lines().count() == 1 && log.is_ascii() && !log.contains('\u{1b}'), "{log}");
}

#[cfg(feature = "stores")]
#[test]
fn the_fullest_log_has_no_secret() {
    let store = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("postgres://app:hunter2-store@{}/shop", store.local_addr().unwrap());
    std::thread::spawn(move || store.incoming().for_each(drop));
    let server = start(SHOP, &format!("--log-level debug --access-log --store {address}"));
    server.request("GET /v1/ids", AS_SHOP, "");
    server.request("GET /v1/ids", "authorization: Bearer hunter2-wrong\r\n", "");
    server.get("/tinyid/id/nextId?bizType=a&token=hunter2-shop");
    server.get("/tinyid/id/nextId&token=hunter2-shop");
    let mut redis = Peer::connect(&server.redis);
    for command in
        ["hunter2-shop", "AUTH a b hunter2", "HELLO 3 AUTH a hunter2", "AUTH hunter2-shop"]
    {
        redis.command(command);
    }
    server.configure("[tokens.a]\nsecret = hunter2-unquoted");
    server.request("POST /v1/reload", AS_SHOP, "").assert_refused(409, "line 4");
    eventually(|| server.log().contains("cannot start"));
    assert!(!server.log().contains("hunter2"));
}
