//! Start, health, and the end of the process.

use std::fs;
use std::io::Read;
use std::net::{TcpListener, TcpStream};

use idgen_testkit::eventually;
#[cfg(unix)]
use rustix::process::Signal;
use tempfile::TempDir;

use super::limits::{LARGE, ONE_LARGE};
use super::peer::Peer;
use super::running::{ALL_ARE_ADMINS, Server, command};

#[test]
fn a_startup_error_names_the_cause_and_hides_secrets() {
    let folder = TempDir::new().unwrap();
    let occupant = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = format!("--redis {}", occupant.local_addr().unwrap());
    for (flags, config, code, words) in [
        ("--redis 0.0.0.0:0", "", 2, "--allow-anonymous"),
        ("--redis [::]:0", "[anonymous]\nmonitor = true", 2, "--allow-anonymous"),
        (&taken, "", 1, "pass another address to --redis"),
        ("--generator snowflak", "", 2, "idgen schemes"),
        ("--generator ulid --generator ulid", "", 2, "two generators"),
        ("--state server.toml/state", "", 1, "snowflake cannot start"),
        ("", "\u{feff}[limits]\r\nmax_batch = 5", 1, "line 2: unknown field `max_batch`"),
        ("", "[limits]\nmax-wait = 5", 1, "with a unit"),
        ("", "[limits]\nmax-batch = 10000000", 1, "answer-memory-mib = 401"),
        ("", "[tokens]\na = 'hunter2hunter2'", 1, "line 2, key tokens.a: expected a table"),
        ("", "[tokens.a]\nsecret = 'hunter2hunter2", 1, "line 2"),
        ("", "[tokens.a]\nsecret = 'hunter2'", 1, "8 or more"),
        ("", "[tokens.a]\nsecret = 'hunter2hunter2'", 1, "no permissions"),
        ("", "[tls]\ncertificate = 'server.toml'\nkey = 'k'", 1, "no certificate"),
        ("", "[scheme]\nlike = 'twitter'", 1, "--generator"),
    ] {
        fs::write(folder.path().join("server.toml"), config).unwrap();
        let flags = format!("--listen 0 --config server.toml {flags}");
        let output = command(folder.path()).args(flags.split_whitespace()).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(error.contains(words) && !error.contains("hunter2"), "{words}: {error}");
        assert_eq!(output.status.code(), Some(code), "{error}");
    }
}

#[test]
fn an_empty_address_does_not_mean_the_folder() {
    let folder = TempDir::new().unwrap();
    // The address is in use, so a server that accepts its store ends with exit code 1.
    let occupant = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = occupant.local_addr().unwrap().to_string();
    for (variable, flags, code, words) in [
        ("", &[][..], 2, "IDGEN_STORE is empty"),
        (" ", &[], 2, "IDGEN_STORE is empty"),
        ("", &["--store", ""], 2, "--store is empty"),
        ("", &["--state", "state"], 1, "pass another address to --listen"),
    ] {
        let mut server = command(folder.path());
        let server = server.env("IDGEN_STORE", variable).args(["--listen", &taken]).args(flags);
        let output = server.output().unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains(words), "{output:?}");
        assert_eq!(output.status.code(), Some(code));
    }
}

#[cfg(unix)] // sends SIGTERM
#[test]
fn a_stopping_server_finishes_its_open_answer() {
    let mut server = Server::start(&format!("{ONE_LARGE}client-timeout = '60s'"));
    let (mut idle, mut client) = (Peer::connect(&server.redis), Peer::connect(&server.http));
    idle.command("PING");
    let mut reply = client.send(LARGE).head();
    server.signal(Signal::TERM);
    assert_eq!(idle.line(), "");
    eventually(|| TcpStream::connect(&server.http).is_err());
    client.0.read_exact(&mut reply.body).unwrap();
    assert!(reply.text().ends_with("\"]}\n"));
    assert_eq!(server.exit_code(), Some(0));
}

#[cfg(unix)] // sends SIGTERM
#[test]
fn load_balancers_are_warned_before_the_port_closes() {
    let mut server = Server::start("drain-delay = '10min'");
    eventually(|| server.get("/health/ready").status == 200);
    server.signal(Signal::TERM);
    eventually(|| server.get("/health/ready").status == 503);
    assert_eq!(server.get("/health").json()["status"], "draining");
    let reply = server.get("/v1/ids");
    assert_eq!((reply.status, reply.header("connection")), (200, Some("close")));
    server.signal(Signal::INT);
    assert_eq!(server.exit_code(), Some(0));
}

#[cfg(unix)] // sends SIGTERM
#[test]
fn the_health_routes_answer_haproxys_options() {
    let mut server = Server::start("drain-delay = '10min'");
    let status = |server: &Server, path: &str| {
        Peer::connect(&server.http).send(format!("OPTIONS {path} HTTP/1.0\r\n\r\n")).reply().status
    };
    let all = |server: &Server| {
        ["/", "/health", "/health/ready", "/health/live"].map(|path| status(server, path))
    };
    eventually(|| server.get("/health").status == 200);
    assert_eq!(all(&server), [200; 4]);
    server.signal(Signal::TERM);
    eventually(|| all(&server) == [503, 503, 503, 200]);
    server.signal(Signal::INT);
    assert_eq!(server.exit_code(), Some(0));
}

#[cfg(unix)] // sends SIGTERM
#[test]
fn a_clean_stop_leaves_no_gap_and_a_crash_repeats_nothing() {
    let mut server = Server::start("");
    let next = |server: &Server| server.get("/api/segment/get/a").text().parse::<u64>().unwrap();
    assert_eq!(next(&server), 1);
    server.restart(Signal::TERM);
    assert_eq!(next(&server), 2);
    server.restart(Signal::KILL);
    assert!(next(&server) > 3);
}

#[test]
fn a_stopped_sequence_degrades_the_server_until_it_is_set() {
    let server = Server::start(ALL_ARE_ADMINS);
    eventually(|| server.get("/health").status == 200);
    server.get("/v1/sequences/a/numbers");
    let store = idgen_range::FileSequences::new(server.folder.path().join("state"));
    fs::rename(store.folder(), server.folder.path().join("lost")).unwrap();
    server.get("/v1/sequences/a/numbers?count=1000000").assert_refused(409, "stopped");
    let ready = server.get("/health/ready");
    assert_eq!((ready.status, ready.json()["status"].take()), (200, "degraded".into()));
    assert_eq!(server.get("/health").status, 503);

    server.request("PUT /v1/sequences/a?next=5000000", "", "");
    assert_eq!(server.get("/api/segment/get/a").text(), "5000000");
    assert_eq!(server.get("/health").status, 200);
}
