//! What clients and operators learn when the store fails or loses records.

use std::fs;

use idgen_testkit::eventually;

use super::running::{ALL_ARE_ADMINS, Server};

#[cfg(feature = "stores")]
#[test]
fn only_operators_learn_the_address_of_a_failing_store() {
    let store = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = store.local_addr().unwrap().to_string();
    std::thread::spawn(move || store.incoming().for_each(drop));
    let config = "[tokens.operator]\nsecret = 'for-the-operator'\nnamespaces = ['*']\nmonitor = true\n\
                  [tokens.app]\nsecret = 'for-the-app'\nnamespaces = ['*']\n\
                  [anonymous]\nnamespaces = ['*']\nmonitor = true";
    let flags = ["--store", &format!("redis://{address}")];
    let [server, open] =
        [config, ""].map(|config| Server::start_in(tempfile::tempdir().unwrap(), config, &flags));
    let is_told = |server: &Server, path: &str, headers: &str| {
        server.request(&format!("GET {path}"), headers, "").text().contains(&address)
    };
    let (tinyid, reports) = ("/tinyid/id/nextId?bizType=a", ["/health", "/v1/status"]);
    let paths = ["/v1/ids", "/v1/sequences/a/numbers", "/v1/sequences/a", "/v1/sequences", tinyid];
    for path in paths.into_iter().chain(reports) {
        eventually(|| is_told(&server, path, "authorization: Bearer for-the-operator\r\n"));
        assert!(!is_told(&server, path, "authorization: Bearer for-the-app\r\n"), "{path}");
        assert!(!is_told(&server, path, "") && !is_told(&open, path, ""), "{path}");
    }
    open.get("/v1/ids").assert_refused(503, "log has the cause");
    let reply = super::peer::Peer::connect(&open.redis).command("INCR a");
    assert!(reply.starts_with("-TRYAGAIN") && !reply.contains(&address), "{reply}");
    let log = open.log();
    let is_logged = |words| log.lines().any(|line| line.contains(words) && line.contains(&address));
    assert!(is_logged("snowflake cannot start") && is_logged("sequences cannot use the store"));
}

/// A server whose store has forgotten the sequence `a`.
fn after_a_loss(config: &str) -> Server {
    let server = Server::start(config);
    eventually(|| server.get("/health").status == 200);
    server.get("/v1/sequences/a/numbers");
    let store = idgen_range::FileSequences::new(server.folder.path().join("state"));
    fs::rename(store.folder(), server.folder.path().join("lost")).unwrap();
    server.get("/v1/sequences/a/numbers?count=1000000").assert_refused(409, "stopped");
    server
}

#[test]
fn a_stopped_sequence_is_logged_once_with_its_way_out() {
    let server = after_a_loss("");
    for path in ["/v1/sequences/a/numbers", "/health", "/v1/status"] {
        server.get(path);
    }
    let log = server.log();
    let lines: Vec<_> = log.lines().filter(|line| line.contains("'a' is stopped")).collect();
    let flag = idgen::lease::shell::flag_for(server.folder.path().join("state").to_str().unwrap());
    assert!(matches!(lines[..], [line] if line.contains(" ERROR ") && line.contains(&flag)));
}

#[test]
fn an_operator_confirms_over_http_that_no_sequence_is_missing() {
    let server = after_a_loss(
        "[tokens.shop]\nsecret = 'shop-secret'\nnamespaces = ['shop:*']\nadmin = true\n\
         [anonymous]\nnamespaces = ['*']\nadmin = true",
    );
    let post = |path: &str| server.request(&format!("POST {path}"), "", "");
    assert_eq!(server.request("PUT /v1/sequences/a?next=5000000", "", "").status, 200);
    post("/v1/sequences/b/numbers").assert_refused(409, "`PUT /v1/sequences/NAME?next=N`");
    post("/v1/confirm").assert_refused(400, "none_missing=true");
    for line in ["POST /v1/confirm?none_missing=true", "POST /v1/resume"] {
        let narrow = server.request(line, "authorization: Bearer shop-secret\r\n", "");
        narrow.assert_refused(403, "namespace '*'");
    }
    assert_eq!(post("/v1/confirm?none_missing=true").status, 200);
    assert_eq!(post("/v1/sequences/b/numbers").json()["first"], "1");
}

#[test]
fn a_script_that_creates_its_sequences_again_repeats_no_number() {
    let create =
        |server: &Server| server.request("PUT /v1/sequences/b?next=7&only_new=true", "", "");
    create(&after_a_loss(ALL_ARE_ADMINS)).assert_refused(409, "stopped");
    let server = Server::start(ALL_ARE_ADMINS);
    for first in ["7", "8"] {
        assert_eq!(create(&server).status, 200);
        assert_eq!(server.get("/v1/sequences/b/numbers").json()["first"], first);
    }
}

#[test]
fn resuming_over_http_cannot_undo_a_proven_loss() {
    let server = after_a_loss(ALL_ARE_ADMINS);
    server.request("POST /v1/resume?nothing_was_lost=true", "", "").assert_refused(409, "stopped");
    server.get("/v1/sequences/a/numbers").assert_refused(409, "stopped");
}

#[test]
fn a_leap_is_not_judged_while_the_record_cannot_be_read() {
    use idgen_range::{FileSequences, Options, Sequences};

    let server = Server::start(ALL_ARE_ADMINS);
    let store = FileSequences::new(server.folder.path().join("state"));
    let folder = store.folder().to_owned();
    let sequences = Sequences::new(std::sync::Arc::new(store), Options::new().limit(2_147_483_647));
    sequences.create("a", 48_213).unwrap();
    let set = |next: i64| server.request(&format!("PUT /v1/sequences/a?next={next}"), "", "");

    let is_record = |name: &String| name.starts_with("a-") && name.ends_with(".record");
    let files = fs::read_dir(&folder).unwrap();
    let mut names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    let record = folder.join(names.find(is_record).unwrap());
    let aside = server.folder.path().join("aside");
    fs::rename(&record, &aside).unwrap();
    fs::create_dir(&record).unwrap();

    // A check against the default limit would refuse the second number, and let the first one pass.
    assert_eq!([set(2_147_480_000).status, set(i64::MAX).status], [503, 503]);

    fs::remove_dir(&record).unwrap();
    fs::rename(&aside, &record).unwrap();
    set(2_147_480_000).assert_refused(409, "confirm_leap=true");
}
