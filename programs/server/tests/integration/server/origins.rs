//! What web pages and the clients of a proxy may do on a server without tokens. The step `monitor`
//! of `scripts/test --thorough` sends the same requests from Chromium.

use tempfile::TempDir;

use super::running::{ALL_ARE_ADMINS, Server, command};

const BROWSER: &str = "user-agent: Mozilla/5.0";

/// The statuses of a request for numbers, of one for the status, and of a reload.
fn rights(server: &Server, headers: &str) -> [u16; 3] {
    let headers: String = headers.split(", ").map(|header| format!("{header}\r\n")).collect();
    ["GET /v1/sequences/a/numbers", "GET /v1/status", "POST /v1/reload"]
        .map(|line| server.request(line, &headers, "").status)
}

#[test]
fn a_page_of_another_origin_gets_nothing() {
    let server = Server::start("");
    for headers in [
        "host: ids:7474, origin: http://other.example",
        "host: ids:7474, origin: http://ids:8000",
        "host: ids:7474, origin: null",
        "host: ids:7474, referer: http://other.example/ids:7474",
        "host: localhost:7474, sec-fetch-site: same-site",
    ] {
        assert_eq!(rights(&server, headers), [403; 3], "{headers}");
    }
    server.request("GET /v1/ids/ulid", "origin: null\r\n", "").assert_refused(403, "a token");
    assert_eq!(server.get("/v1/sequences/a").status, 404);
}

#[test]
fn a_page_of_the_servers_own_origin_gets_numbers() {
    let server = Server::start("");
    for headers in [
        "host: localhost:7474, origin: http://localhost:7474",
        "host: 127.0.0.1:7474, origin: https://shop.example, sec-fetch-site: same-origin",
        "host: 127.0.0.1:7474, origin: http://shop.example, x-forwarded-host: shop.example",
    ] {
        assert_eq!(rights(&server, headers), [200, 200, 403], "{headers}");
    }
}

#[test]
fn a_page_with_a_token_may_have_another_origin() {
    let server = Server::start(
        "[tokens.a]\nsecret = 'for-the-page'\nnamespaces = ['*']\n[anonymous]\nnamespaces = ['*']",
    );
    let page = "host: ids.example, origin: http://www.ids.example";
    assert_eq!(rights(&server, page)[0], 403);
    assert_eq!(rights(&server, &format!("{page}, authorization: Bearer for-the-page"))[0], 200);
}

#[test]
fn a_foreign_host_gets_only_ids_and_numbers() {
    let server = Server::start("");
    for host in ["other.example:7474", "localhost.other.example", "127.0.0.1.other.example"] {
        assert_eq!(rights(&server, &format!("host: {host}, {BROWSER}")), [200, 403, 403], "{host}");
    }
    for host in ["LOCALHOST:7474", "ids.localhost", "localhost.", "127.0.0.1", "[::1]:7474"] {
        assert_eq!(rights(&server, &format!("host: {host}, {BROWSER}")), [200, 200, 403], "{host}");
    }
    let page = format!("host: ids\r\n{BROWSER}\r\n");
    server.request("GET /metrics", &page, "").assert_refused(403, "--allow-host");
    assert_eq!(server.request("GET /health", &page, "").json().get("problems"), None);
}

#[test]
fn a_foreign_host_costs_only_a_browser_its_rights() {
    let server = Server::start("");
    for (headers, status) in [
        ("user-agent: curl/8.5.0", 200),
        ("user-agent: node, accept-language: *, sec-fetch-mode: cors", 200),
        ("user-agent: curl/8.5.0, accept-language: en", 403),
        ("referer: http://myhost/", 403),
    ] {
        assert_eq!(
            rights(&server, &format!("host: myhost, {headers}")),
            [200, status, 403],
            "{headers}"
        );
    }
}

#[test]
fn once_hosts_are_named_any_other_gets_nothing() {
    let flags = ["--allow-host", "ids.example,shop.example:8080"];
    let server = Server::start_in(TempDir::new().unwrap(), "", &flags);
    assert_eq!(rights(&server, "host: IDS.example:7474"), [200, 200, 403]);
    assert_eq!(rights(&server, "host: 127.0.0.1:7474"), [200, 200, 403]);
    assert_eq!(rights(&server, "host: other.example"), [403; 3]);
    assert_eq!(rights(&server, "host: 127.0.0.1, origin: http://shop.example:8080")[0], 200);
    assert_eq!(rights(&server, "host: 127.0.0.1, origin: http://shop.example:9090")[0], 403);
    assert_eq!(server.request("GET /health/live", "host: other.example\r\n", "").status, 200);
}

#[test]
fn a_public_server_keeps_its_metrics_open_under_any_name() {
    let folder = TempDir::new().unwrap();
    let mut public = command(folder.path());
    public.args(["--listen", "0.0.0.0:0", "--redis", "0", "--allow-anonymous"]);
    public.args(["--state", "ids"]);
    let mut server = Server::run(folder, public);
    server.http = server.http.replace("0.0.0.0", "127.0.0.1");
    assert_eq!(rights(&server, "host: idgen:7474"), [200, 200, 403]);
}

#[test]
fn a_local_client_has_only_the_admin_right_that_is_written_down() {
    let implicit = Server::start("");
    let explicit = Server::start(ALL_ARE_ADMINS);

    // A bare `proxy_pass` of nginx adds no header, and replaces the host.
    for headers in ["host: 127.0.0.1:7474", "x-forwarded-for: 192.0.2.1"] {
        assert_eq!(rights(&implicit, headers), [200, 200, 403], "{headers}");
        assert_eq!(rights(&explicit, headers), [200; 3], "{headers}");
    }

    for line in [
        "PUT /v1/sequences/a?next=9000000000000000000",
        "POST /v1/confirm?none_missing=true",
        "POST /v1/resume?nothing_was_lost=true",
    ] {
        implicit.request(line, "", "").assert_refused(403, "IDGEN_TOKEN");
    }
}

#[test]
fn a_leap_over_most_of_a_sequence_needs_a_confirmation() {
    let server = Server::start(ALL_ARE_ADMINS);
    let set =
        |name, query: &str| server.request(&format!("PUT /v1/sequences/{name}?{query}"), "", "");
    assert_eq!(set("old", "next=1000000000000000000").status, 200);
    assert_eq!(set("old", "next=9000000000000000000").status, 200);
    for name in ["old", "new"] {
        let leap = format!("next={}", i64::MAX);
        set(name, &leap).assert_refused(409, "confirm_leap=true");
        assert_eq!(
            set(name, &format!("{leap}&confirm_leap=true")).json()["next"],
            i64::MAX.to_string()
        );
    }
}
