//! Settings from environment variables and from files.

use std::fs;

use idgen_testkit::eventually;
#[cfg(unix)]
use rustix::process::Signal;
use tempfile::TempDir;

use super::running::{ALL_ARE_ADMINS, Server, command};

#[cfg(unix)] // sends SIGHUP
#[test]
fn variables_alone_set_up_a_server_and_a_reload_reads_its_token_again() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("token"), "the-first-token\n").unwrap();
    fs::write(folder.path().join("limits.toml"), "limits.max-batch = 5").unwrap();
    let mut by_variables = command(folder.path());
    by_variables.args(["--log-format", "json"]).envs([
        ("IDGEN_LISTEN", "0"),
        ("IDGEN_REDIS", "0"),
        ("IDGEN_CONFIG", "limits.toml"),
        ("IDGEN_TOKEN_FILE", "token"),
        ("IDGEN_GENERATOR", "ulid,twitter"),
        ("IDGEN_NODE", "77"),
        ("IDGEN_WINDOW", "1s"),
        ("IDGEN_ACCESS_LOG", "1"),
        ("IDGEN_LOG_FORMAT", "text"),
    ]);
    let server = Server::run(folder, by_variables);
    let ask = |count: u8, token: &str| {
        let line = format!("GET /v1/ids?count={count}");
        server.request(&line, &format!("authorization: Bearer {token}\r\n"), "")
    };
    assert_eq!(ask(5, "the-first-token").json()["scheme"], "ulid");
    ask(6, "the-first-token").assert_refused(400, "at most 5 ids");
    assert!(server.log().contains(r#""token":"$IDGEN_TOKEN_FILE""#));
    eventually(|| server.log().contains("twitter: node id 77"));

    fs::write(server.folder.path().join("token"), "the-second-token").unwrap();
    server.signal(Signal::HUP);
    eventually(|| ask(1, "the-second-token").status == 200);
    assert_eq!(ask(1, "the-first-token").status, 401);
}

/// Returns the command of a server that is told no store.
fn without_store(folder: &TempDir, flags: &[&str]) -> std::process::Command {
    let mut command = command(folder.path());
    command.env_remove("IDGEN_STORE").args(["--listen", "0", "--redis", "0"]).args(flags);
    command
}

#[test]
fn without_a_store_a_server_that_needs_a_node_id_does_not_start() {
    let folder = TempDir::new().unwrap();
    for flags in [&[][..], &["--generator", "ulid,sonyflake"]] {
        let output = without_store(&folder, flags).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(error.contains("has no store") && !error.contains("--node"), "{error}");
        assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0));
    }
}

#[test]
fn without_a_store_a_server_serves_only_its_generators_and_no_sequence() {
    for (flags, snowflakes) in [(["--generator", "ulid"], 404), (["--node", "7"], 200)] {
        let folder = TempDir::new().unwrap();
        let mut command = without_store(&folder, &flags);
        command.env("IDGEN_TOKEN", "for-the-operator");
        let server = Server::run(folder, command);
        eventually(|| server.get("/health/ready").status == 200);

        let operator = "authorization: Bearer for-the-operator\r\n";
        assert_eq!(server.request("GET /v1/ids", operator, "").status, 200);
        assert_eq!(server.request("GET /v1/ids/snowflake", operator, "").status, snowflakes);
        for line in ["POST /v1/sequences/orders/numbers", "PUT /v1/sequences/orders?next=5"] {
            server.request(line, operator, "").assert_refused(404, "has no store");
        }
    }
}

#[test]
fn a_wrong_variable_opens_nothing() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("empty"), "").unwrap();
    // The address is in use, so a server that accepts the variable ends too.
    let occupant = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let public = format!("0.0.0.0:{}", occupant.local_addr().unwrap().port());
    let not_found = format!("--token-file: {}", fs::read(folder.path().join("none")).unwrap_err());
    for (name, value, words) in [
        ("IDGEN_ALLOW_ANONYMOUS", "false", "without a token"),
        ("IDGEN_ALLOW_ANONYMOUS", "perhaps", "--allow-anonymous"),
        ("IDGEN_ALLOW_HOST", "*", "a host name"),
        ("IDGEN_NODE", "shop-3", "--node"),
        ("IDGEN_REDIS", "redis://app:hunter2@cache", "expected a port"),
        ("IDGEN_TOKEN", "", "IDGEN_TOKEN is empty"),
        ("IDGEN_TOKEN_FILE", "", "--token-file"),
        ("IDGEN_TOKEN_FILE", "empty", "8 or more"),
        ("IDGEN_TOKEN_FILE", "hunter2hunter2", &not_found),
    ] {
        let output = command(folder.path()).env(name, value).args(["--listen", &public]).output();
        let error = String::from_utf8(output.unwrap().stderr).unwrap();
        assert!(error.contains(words) && !error.contains("hunter2"), "{name}={value}: {error}");
    }
}

#[test]
fn a_value_of_the_wrong_type_is_named_by_its_key() {
    let server = Server::start(ALL_ARE_ADMINS);
    for (config, words) in [
        ("rate = \"1000\"", "line 3, key limits.rate: expected a whole number"),
        ("[tokens]\nshop = { secret = 'a=b', rate = '1' }", "key tokens.shop.rate"),
        ("[anonymous]\nnamespaces = [\n  7]", "line 5, key anonymous.namespaces"),
    ] {
        server.configure(config);
        server.request("POST /v1/reload", "", "").assert_refused(409, words);
    }
}

#[test]
fn an_empty_token_is_only_a_warning_if_anonymous_clients_are_allowed() {
    let folder = TempDir::new().unwrap();
    let mut command = command(folder.path());
    command.env("IDGEN_TOKEN", "").args(["--listen", "0", "--redis", "0", "--allow-anonymous"]);
    let server = Server::run(folder, command);
    assert_eq!(server.get("/v1/ids/ulid").status, 200);
    assert!(server.log().contains("IDGEN_TOKEN is empty"));
}
