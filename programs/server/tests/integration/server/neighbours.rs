//! A request that is refused, abandoned or only a probe costs nothing, and an operator always gets in.

use std::collections::HashSet;
use std::fs;
use std::net::Shutdown;
use std::process::Command;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_testkit::eventually;
use tempfile::TempDir;

use super::peer::Peer;
use super::running::{ALL_ARE_ADMINS, Server};

#[test]
fn leaf_s_route_spreads_rare_ids_over_shards() {
    let server = Server::start("");
    let shard = |_| {
        SystemClock.wait(Duration::from_millis(3));
        server.get("/api/snowflake/get/k").text().parse::<u64>().unwrap() % 4
    };
    assert_eq!((0..80).map(shard).collect::<HashSet<_>>().len(), 4);
}

#[test]
fn an_operator_gets_into_a_full_server_and_sees_why_it_is_full() {
    let server = Server::start(&format!("max-connections = 1\n{ALL_ARE_ADMINS}"));
    let mut first = Peer::connect(&server.redis);
    assert_eq!(first.command("PING"), "+PONG");
    server.get("/v1/ids/ulid").assert_refused(503, "too many connections");
    let _silent: Vec<_> = (0..200).map(|_| Peer::connect(&server.http)).collect();
    // On a busy machine, a request may come too late for the server's short wait.
    for path in ["/health/live", "/health/ready", "/", "/dashboard/main.js", "/v1/status"] {
        eventually(|| server.get(path).status == 200);
    }
    let lines = [
        "idgen_connections_open 1",
        "idgen_connections_limit 1",
        "idgen_connections_refused_total 2",
    ];
    eventually(|| {
        let metrics = server.get("/metrics");
        lines.iter().all(|line| metrics.text().contains(line))
    });
    assert_eq!(server.log().matches("limits.max-connections").count(), 1);

    server.configure(&format!("max-connections = 10\n{ALL_ARE_ADMINS}"));
    eventually(|| server.request("POST /v1/reload", "", "").status == 200);
    assert_eq!(server.get("/v1/ids/ulid").status, 200);
    assert_eq!(first.command("PING"), "+PONG");
}

#[test]
fn a_refused_request_leaves_the_rate_to_the_next() {
    let token = "[tokens.a]\nsecret = 'for-the-job'\nnamespaces = ['*']\nrate = 1000";
    let server = Server::start(&format!("{token}\n[sequences]\ncreate = false"));
    let ask = |line| server.request(line, "authorization: Bearer for-the-job\r\n", "").status;
    assert_eq!(ask("GET /v1/sequences/mistyped/numbers?count=1000000"), 404);
    assert_eq!(ask("GET /v1/ids/ulid"), 200);
}

/// The server has issued this many sonyflakes, of which it can make 25,600 a second.
fn sonyflakes(server: &Server) -> u64 {
    server.get("/v1/status").json()["ids"]["total"].as_u64().unwrap()
}

#[test]
fn the_work_for_a_client_that_has_left_stops() {
    let config = "max-batch = 1000000";
    let server = Server::start_in(TempDir::new().unwrap(), config, &["--generator", "sonyflake"]);
    let before = sonyflakes(&server);
    let mut client = Peer::connect(&server.http);
    client.send("GET /v1/ids?count=1000000 HTTP/1.1\r\n\r\n");
    eventually(|| sonyflakes(&server) > before);
    drop(client);
    // A batch that went on would take its turns beside this one.
    eventually(|| {
        let before = sonyflakes(&server);
        assert!(before < 900_000, "the batch has gone on");
        server.get("/v1/ids?count=3000").status == 200 && sonyflakes(&server) == before + 3_000
    });
}

#[test]
fn a_client_that_has_only_finished_sending_gets_its_answer() {
    let server = Server::start_in(TempDir::new().unwrap(), "", &["--generator", "sonyflake"]);
    for version in ["1.1", "1.0"] {
        let mut client = Peer::connect(&server.http);
        client.send(format!("GET /v1/ids?count=5000&format=text HTTP/{version}\r\n\r\n"));
        client.0.get_ref().shutdown(Shutdown::Write).unwrap();
        let mut start = [0; 13];
        std::io::Read::read_exact(&mut client.0, &mut start).unwrap();
        assert_eq!(start, format!("HTTP/{version} 200 ").as_bytes());
    }
    let mut client = Peer::connect(&server.redis);
    client.send("INCR new\r\n").0.get_ref().shutdown(Shutdown::Write).unwrap();
    assert_eq!(client.line(), ":1");
}

#[test]
fn head_takes_no_number_and_creates_no_sequence() {
    let server = Server::start(ALL_ARE_ADMINS);
    assert_eq!(server.request("PUT /v1/sequences/bills?ordered=true", "", "").status, 200);
    let head = |path: &str| {
        Peer::connect(&server.http).send(format!("HEAD {path} HTTP/1.1\r\n\r\n")).head().status
    };
    for name in ["bills", "unknown"] {
        assert_eq!(head(&format!("/v1/sequences/{name}/numbers")), 200);
        assert_eq!(head(&format!("/api/segment/get/{name}")), 200);
        assert_eq!(head(&format!("/tinyid/id/nextSegmentId?bizType={name}")), 200);
    }
    assert_eq!([head("/v1/sequences/bills/next"), head("/v1/sequences/unknown/next")], [200, 404]);
    assert_eq!(server.get("/v1/sequences/bills/next?format=text").text(), "1\n");
    assert_eq!(server.get("/v1/sequences/unknown").status, 404);
}

#[test]
fn the_dashboard_counts_all_sequences_and_lists_the_busy_ones() {
    let server = Server::start("[sequences]\nmax-open = 240");
    let mut client = Peer::connect(&server.redis);
    for customer in 0..260 {
        assert_eq!(client.command(&format!("INCR customer:{customer}")), ":1");
    }
    assert_eq!(client.command("INCRBY orders 70000"), ":70000");
    let status = server.get("/v1/status").json();
    assert_eq!(status["numbers"]["total"], 70_260);
    assert_eq!(status["sequences"][199]["name"], "orders");
}

#[test]
fn a_request_that_can_never_fit_the_memory_is_not_told_to_retry() {
    let server = Server::start("answer-memory-mib = 8");
    server.get("/v1/sequences/a/next?count=100000").assert_refused(400, "at most 52428 values");
}

#[test]
#[ignore = "needs openssl and curl: scripts/test serve"]
fn an_expired_certificate_does_not_replace_a_good_one() {
    let folder = TempDir::new().unwrap();
    let run = |folder: &std::path::Path, script: &str| {
        let output =
            Command::new("bash").args(["-ec", script]).current_dir(folder).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    // `openssl ca` is the only command of OpenSSL 3.0 that takes dates.
    let config = "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n\
        default_md=sha256\npolicy=any\nunique_subject=no\nx509_extensions=names\n[any]\n\
        commonName=supplied\n[names]\nsubjectAltName=IP:127.0.0.1\n";
    fs::write(folder.path().join("ca.conf"), config).unwrap();
    let sign = |end: &str| {
        format!(
            "openssl ca -batch -notext -selfsign -config ca.conf -keyfile key.pem -in request \
             -startdate 20200101000000Z -enddate {end}0101000000Z -out cert.pem"
        )
    };
    let request = "touch index; openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
        -subj /CN=test -keyout key.pem -out request";
    run(folder.path(), &format!("{request}; {}; cp cert.pem good.pem", sign("2099")));
    let config = format!("{ALL_ARE_ADMINS}[tls]\ncertificate = 'cert.pem'\nkey = 'key.pem'");
    let server = Server::start_in(folder, &config, &[]);

    let reload = format!(
        "curl -s --noproxy '*' --cacert good.pem -X POST https://{}/v1/reload",
        server.http
    );
    assert!(run(server.folder.path(), &reload).contains("reloaded"));
    let answer = run(server.folder.path(), &format!("{}; {reload}; {reload}", sign("2021")));
    assert_eq!(answer.matches("the new certificate has expired").count(), 2, "{answer}");
}
