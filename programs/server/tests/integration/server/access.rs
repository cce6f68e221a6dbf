//! Tokens and TLS.

use std::fs;
use std::path::Path;
use std::process::Command;

use idgen_testkit::eventually;
#[cfg(unix)]
use rustix::process::Signal;
use tempfile::TempDir;

use super::peer::Peer;
use super::running::Server;

const ADMIN: &str = "[tokens.admin]\nsecret = 'admin-secret'\nadmin = true\n";
const SHOP: &str = "[tokens.shop]\nsecret = 'shop-secret'\nnamespaces = ['ulid', 'shop:*']\n";
const AS_ADMIN: &str = "authorization: Bearer admin-secret\r\n";
const AS_SHOP: &str = "Authorization: bearer shop-secret\r\n";

#[test]
fn a_token_opens_only_its_namespaces() {
    let server = Server::start(SHOP);
    for (line, status) in [
        ("GET /v1/ids/ulid", 200),
        ("GET /v1/sequences/shop:a/numbers", 200),
        ("GET /v1/sequences", 200),
        ("GET /v1/ids/ULID", 200),
        ("GET /v1/ids/uuid", 403),
        ("GET /v1/ids", 403),
        ("GET /v1/ids/uuid%2Dv4", 403),
        ("GET /v1/generators/snowflake", 403),
        ("GET /v1/inspect?id=1&namespace=snowflake", 403),
        ("GET /v1/sequences/shop/numbers", 403),
        ("GET /v1/sequences/bank", 403),
        ("GET /api/segment/get/bank", 403),
        ("GET /api/snowflake/get/shop:a", 403),
        ("PUT /v1/sequences/shop:a?next=99999", 403),
        ("POST /v1/reload", 403),
        ("GET /metrics", 403),
        ("GET /v1/status", 403),
    ] {
        assert_eq!(server.request(line, AS_SHOP, "").status, status, "{line}");
        server.request(line, "", "").assert_refused(401, "needs a token");
        server.request(line, AS_ADMIN, "").assert_refused(401, "does not know the token");
    }
    let tinyid = |query| server.get(&format!("/tinyid/id/nextId?{query}")).json()["code"].take();
    assert_eq!(tinyid("bizType=shop:a&token=shop-secret"), 200);
    assert_eq!(tinyid("bizType=bank&token=shop-secret"), 5);
    assert_eq!(tinyid("bizType=shop:a"), 5);
    assert_eq!(server.get("/health").json().get("problems"), None);
}

#[test]
fn lists_hide_the_names_of_other_callers() {
    let server = Server::start(&format!("{SHOP}[anonymous]\nnamespaces = ['public']"));
    server.request("GET /api/segment/get/shop:a", AS_SHOP, "");
    server.get("/api/segment/get/public");
    let listed = server.get("/v1/sequences");
    assert!(listed.text().contains("public") && !listed.text().contains("shop"));
    assert_eq!(server.get("/v1/generators").text(), "{\"generators\":[]}\n");
}

#[test]
fn a_removed_token_stops_working_on_open_connections_too() {
    let server = Server::start(&format!("{ADMIN}{SHOP}"));
    let mut client = Peer::connect(&server.redis);
    assert!(client.command("INCR shop:a").starts_with("-NOAUTH"));
    assert!(client.command("HELLO 3 AUTH default wrong").starts_with("-WRONGPASS"));
    assert_eq!(client.command("AUTH shop-secret"), "+OK");
    assert_eq!(client.command("INCR shop:a"), ":1");
    for command in ["INCR bank", "GET bank", "SETNX bank 1"] {
        assert!(client.command(command).starts_with("-NOPERM"));
    }
    let mut http = Peer::connect(&server.http);
    assert_eq!(http.request("GET /v1/ids/ulid", AS_SHOP, "").status, 200);
    server.configure(ADMIN);
    assert_eq!(server.request("POST /v1/reload", AS_ADMIN, "").status, 200);
    assert_eq!(http.request("GET /v1/ids/ulid", AS_SHOP, "").status, 401);
    assert!(client.command("INCR shop:a").starts_with("-NOAUTH"));
}

#[test]
fn an_emptied_file_does_not_open_the_server() {
    let server = Server::start(ADMIN);
    server.configure("");
    server.request("POST /v1/reload", AS_ADMIN, "").assert_refused(409, "last token");
    assert_eq!(server.get("/v1/ids/ulid").status, 401);
}

#[test]
fn a_web_page_cannot_use_an_open_server() {
    let server = Server::start("");
    let take = server.request("GET /api/segment/get/a", "sec-fetch-site: cross-site\r\n", "");
    take.assert_refused(403, "other sites");
    let set = server.request("PUT /v1/sequences/a?next=9", "origin: http://example.org\r\n", "");
    set.assert_refused(403, "web page");
}

#[cfg(unix)] // sends SIGHUP
#[test]
#[ignore = "needs curl and openssl: scripts/test serve"]
fn curl_gets_ids_over_tls_and_a_reload_renews_the_certificate() {
    let folder = TempDir::new().unwrap();
    make_certificate(folder.path());
    let server = Server::start_in(folder, "[tls]\ncertificate = 'cert.pem'\nkey = 'key.pem'", &[]);
    let count_ids = |trusted: &str| {
        let mut curl = Command::new("curl");
        curl.current_dir(&server.folder).args(["--noproxy", "*", "--cacert", trusted]);
        curl.arg(format!("https://{}/v1/ids/ulid?count=20000&format=text", server.http));
        String::from_utf8(curl.output().expect("curl").stdout).unwrap().lines().count()
    };
    assert_eq!(count_ids("cert.pem"), 20_000);

    let path = server.folder.path();
    fs::rename(path.join("cert.pem"), path.join("old.pem")).unwrap();
    make_certificate(path);
    server.signal(Signal::HUP);
    eventually(|| count_ids("cert.pem") == 20_000);
    assert_eq!(count_ids("old.pem"), 0);
}

fn make_certificate(folder: &Path) {
    let flags = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test \
                 -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem";
    let made = Command::new("openssl").args(flags.split(' ')).current_dir(folder).output();
    assert!(made.expect("openssl").status.success());
}

#[test]
fn a_leap_a_cached_script_and_a_long_header_are_refused() {
    let server = Server::start("");
    let mut client = Peer::connect(&server.redis);
    for leap in ["SETNX fresh 9223372036854775800", "SET fresh 9223372036854775800 NX"] {
        assert!(client.command(leap).contains("confirm_leap"));
    }
    assert_eq!(client.command("EXISTS fresh"), ":0");
    assert!(client.command("EVALSHA 0123 1 fresh").starts_with("-NOSCRIPT"));
    for (bytes, status) in [(32_000, 200), (33_000, 431), (40_000, 431)] {
        let header = format!("Cookie: {}\r\n", "x".repeat(bytes));
        assert_eq!(server.request("GET /v1/ids/ulid", &header, "").status, status);
    }
}
