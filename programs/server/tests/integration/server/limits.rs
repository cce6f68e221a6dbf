//! Clients that ask for too much, or are too slow.

use std::io::Write;
use std::thread;

use idgen_testkit::eventually;
#[cfg(unix)]
use rustix::process::Signal;

use super::peer::Peer;
use super::running::{ALL_ARE_ADMINS, Server};

/// A configuration with enough memory for one answer to [`LARGE`], but not for two.
pub(crate) const ONE_LARGE: &str = "max-batch = 300000\nanswer-memory-mib = 13\n";

/// A request whose answer of 11 MB exceeds the buffers of a socket.
pub(crate) const LARGE: &str = "GET /v1/ids/uuid-v4?count=300000 HTTP/1.1\r\n\r\n";

#[cfg(unix)] // sends SIGHUP
#[test]
fn a_rate_covers_both_protocols_and_changes_without_a_restart() {
    let server = Server::start("rate = 1");
    assert_eq!(server.get("/v1/ids/ulid?count=60").status, 200);
    let refused = server.get("/v1/ids/ulid");
    refused.assert_refused(429, "1 per second");
    assert!(refused.header("retry-after").is_some());
    assert!(Peer::connect(&server.redis).command("INCR a").starts_with("-TRYAGAIN"));

    server.configure("max-batch = 5");
    server.signal(Signal::HUP);
    eventually(|| server.get("/v1/ids/ulid?count=5").status == 200);
    server.get("/v1/ids/ulid?count=6").assert_refused(400, "at most 5 ids");
}

#[test]
fn one_request_takes_a_minute_of_the_rate_at_most() {
    let server = Server::start("rate = 10");
    server.get("/v1/sequences/a/numbers?count=10000000").assert_refused(400, "at most 600");
    server.get("/v1/ids/ulid?count=601").assert_refused(400, "too_many_ids");
    assert!(Peer::connect(&server.redis).command("INCRBY a 601").contains("at most 600"));
}

#[test]
fn a_tinyid_segment_does_not_lock_its_token_out() {
    let server =
        Server::start("[tokens.a]\nsecret = 'for-the-job'\nnamespaces = ['*']\nrate = 1000");
    for segment in ["0,200,1000,1,0", "1000,1200,2000,1,0"] {
        let reply = server.get("/tinyid/id/nextSegmentIdSimple?bizType=a&token=for-the-job");
        assert_eq!(reply.text(), segment);
    }
}

#[test]
fn an_error_on_the_fast_path_has_a_date() {
    let server = Server::start("max-batch = 5");
    let reply = Peer::connect(&server.http).send("GET /v1/ids?count=6 HTTP/1.1\r\n\r\n").head();
    assert_eq!(reply.status, 400);
    httpdate::parse_http_date(reply.header("date").unwrap()).unwrap();
}

#[test]
fn a_token_goes_into_debt_for_a_large_request() {
    let server =
        Server::start("[tokens.a]\nsecret = 'for-the-job'\nnamespaces = ['*']\nrate = 1000");
    let ask = |line| server.request(line, "authorization: Bearer for-the-job\r\n", "").status;
    assert_eq!([ask("GET /v1/ids/ulid?count=100000"), ask("GET /v1/ids/ulid")], [200, 429]);
}

#[test]
fn a_reload_forgives_no_debt() {
    let server = Server::start(&format!("rate = 10\n{ALL_ARE_ADMINS}"));
    assert_eq!(server.get("/v1/ids/ulid?count=600").status, 200);
    assert_eq!(server.request("POST /v1/reload", "", "").status, 200);
    assert_eq!(server.get("/v1/ids/ulid").status, 429);
}

#[test]
fn a_connection_over_the_limit_gets_an_error() {
    let server = Server::start("max-connections = 1");
    let mut first = Peer::connect(&server.redis);
    assert_eq!(first.command("PING"), "+PONG");
    Peer::connect(&server.http).reply().assert_refused(503, "too many connections");
    assert_eq!(Peer::connect(&server.redis).line(), "-ERR max number of clients reached");
    drop(first);
    eventually(|| server.get("/v1/ids/ulid").status == 200);
}

#[test]
fn a_request_that_trickles_in_is_cut_off() {
    let server = Server::start("client-timeout = '500ms'");
    let starts = [(&server.http, "GET /", "408"), (&server.redis, "INCR ", "no complete request")];
    for (address, start, words) in starts {
        let mut client = Peer::connect(address);
        let mut writer = client.send(start).0.get_ref().try_clone().unwrap();
        let trickle = thread::spawn(move || eventually(|| writer.write_all(b"a").is_err()));
        assert!(client.line().contains(words));
        trickle.join().unwrap();
    }
}

#[test]
fn an_idle_connection_is_closed_unless_it_belongs_to_a_redis_client() {
    let server = Server::start("idle-timeout = '200ms'");
    let (mut redis, mut http) = (Peer::connect(&server.redis), Peer::connect(&server.http));
    assert_eq!(redis.command("PING"), "+PONG");
    // In a new state folder, the first id takes 2 s, far longer than the idle timeout. The request
    // must still succeed, because time spent in the server does not count against the client.
    assert_eq!(http.request("GET /v1/ids", "", "").status, 200);
    assert_eq!(http.line(), "");
    assert_eq!(redis.command("PING"), "+PONG");
}

#[test]
fn unread_answers_are_limited_and_leave_room_for_single_ids() {
    let server = Server::start(&format!("{ONE_LARGE}client-timeout = '10min'"));
    let mut stuck = Peer::connect(&server.http);
    assert_eq!(stuck.send(LARGE).head().status, 200);
    server.get("/v1/ids/uuid-v4?count=50000").assert_refused(503, "13 MiB");
    assert_eq!(server.get("/v1/ids/uuid-v4").status, 200);
}

#[test]
fn every_large_answer_counts_towards_the_same_memory() {
    // One batch leaves less than 16 KiB free.
    let server =
        Server::start("max-batch = 299500\nanswer-memory-mib = 12\nclient-timeout = '10min'");
    let mut redis = Peer::connect(&server.redis);
    for number in 0..150 {
        assert_eq!(redis.command(&format!("INCR orders-{number}")), ":1");
    }

    let mut stuck = Peer::connect(&server.http);
    assert_eq!(stuck.send(LARGE.replace("300000", "299500")).head().status, 200);
    let large = ["/metrics", "/v1/status", "/openapi.json"];
    for path in large {
        server.get(path).assert_refused(503, "12 MiB");
    }
    assert_eq!(server.get("/v1/ids/uuid-v4").status, 200);

    drop(stuck);
    for path in large {
        eventually(|| server.get(path).status == 200);
    }
}

#[test]
fn the_memory_of_an_unread_answer_is_freed_after_the_timeout() {
    let server = Server::start(&format!("{ONE_LARGE}client-timeout = '3s'"));
    let mut stuck = Peer::connect(&server.http);
    eventually(|| {
        stuck = Peer::connect(&server.http);
        stuck.send(LARGE).head().status == 200
    });
    eventually(|| server.get("/v1/ids/uuid-v4?count=50000").status == 200);
}

#[test]
fn a_transaction_is_limited_by_the_same_memory() {
    let server = Server::start("max-batch = 1\nanswer-memory-mib = 1");
    let mut client = Peer::connect(&server.redis);
    client.send(format!("MULTI\n{}", "INCR a\n".repeat(5_000)));
    let refusal = (0..5_000).map(|_| client.line()).find(|line| line.starts_with('-')).unwrap();
    // A retry cannot help, so the code is not TRYAGAIN.
    assert!(refusal.starts_with("-ERR") && refusal.contains("1 MiB"), "{refusal}");
}

#[test]
fn oversized_and_malformed_requests_are_refused() {
    let server = Server::start("");
    let send = |bytes: &[u8]| Peer::connect(&server.http).send(bytes).reply();
    let huge = send(b"POST /v1/ids HTTP/1.1\r\ncontent-length: 99999999999\r\n\r\n");
    huge.assert_refused(413, "4 KiB");
    assert_eq!(send(format!("GET / HTTP/1.1\r\nx: {}", "a".repeat(99_999)).as_bytes()).status, 431);
    let with_headers = |count| format!("GET / HTTP/1.1\r\n{}\r\n", "x: y\r\n".repeat(count));
    assert_eq!([100, 101].map(|count| send(with_headers(count).as_bytes()).status), [200, 431]);
    assert_eq!(send(b"\xff\xfeG\0E\0T\0 \0/\0\r\0\n\0").status, 400);
}

#[test]
fn an_answer_does_not_lift_the_time_limit_of_an_unfinished_request() {
    let server = Server::start("client-timeout = '3s'");
    let mut redis = Peer::connect(&server.redis);
    assert_eq!(redis.send("PING\r\nIN").line(), "+PONG");
    let mut http = Peer::connect(&server.http);
    http.send("POST /v1/ids HTTP/1.1\r\nexpect: 100-continue\r\ncontent-length: 7\r\n\r\n");
    assert_eq!([http.line(), http.line()], ["HTTP/1.1 100 Continue", ""]);
    http.reply().assert_refused(408, "the request body did not arrive");
    assert!(redis.line().contains("no complete request"));
}
