//! Redis and etcd as companies run them: in a cluster, with their own certificates, with logins.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use idgen_lease::Store;
use idgen_range::{Options, Sequences};
use idgen_rig::{Etcd, Redis, free_port, server_folder, shell_as_server, wait_until};
use idgen_store::RemoteStore;
use idgen_store::check::Level;
use idgen_testkit::Deadline;
use tempfile::TempDir;

use crate::{AskRedis, failure, realm, works};

/// A folder with a private authority `ca.pem`, and `own.pem` with `own.key` for 127.0.0.1.
pub(crate) fn certificates() -> TempDir {
    let folder = server_folder();
    let key = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2";
    let own = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1";
    for line in [
        format!("{key} -subj /CN=authority -keyout ca.key -out ca.pem"),
        format!("{key} -subj / -keyout own.key -out own.pem {own}"),
        "pkey -in own.key -pubout -out own.pub".into(),
    ] {
        shell_as_server(folder.path(), &format!("openssl {line}"));
    }
    folder
}

/// Checks that the server at `address` needs both the authority and the client's certificate.
fn needs_certificates(address: &str, folder: &Path) {
    let folder = folder.display();
    assert!(
        failure(address).contains("ssl-ca is for a private certificate authority"),
        "{}",
        failure(address)
    );
    let trusting = format!("{address}?ssl-ca={folder}/ca.pem");
    failure(&trusting);
    assert!(failure(&format!("{trusting}&ssl-cert={folder}/own.pem")).contains("needs both"));
    assert!(failure(&trusting.replace("s://", "://")).contains("needs TLS"));
    let whole = format!("{trusting}&ssl-cert={folder}/own.pem&ssl-key={folder}/own.key");
    works(&whole);
    // The same files, as Windows' editors save them.
    for name in ["ca.pem", "own.pem", "own.key"] {
        let text = fs::read_to_string(format!("{folder}/{name}")).unwrap().replace('\n', "\r\n");
        fs::write(format!("{folder}/marked-{name}"), format!("\u{feff}{text}")).unwrap();
    }
    let marked = whole.replace(&format!("{folder}/"), &format!("{folder}/marked-"));
    RemoteStore::connect(&marked).unwrap().nodes(&realm()).unwrap();
    let rotated = format!("{folder}/rotated.pem");
    fs::copy(certificates().path().join("ca.pem"), &rotated).unwrap();
    let store = RemoteStore::connect(&whole.replace("ca.pem", "rotated.pem")).unwrap();
    store.nodes(&realm()).unwrap_err();
    fs::copy(format!("{folder}/ca.pem"), rotated).unwrap();
    store.nodes(&realm()).unwrap();
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_with_a_private_authority_and_client_certificates() {
    let (folder, port) = (certificates(), free_port());
    let settings = format!(
        "--tls-port {port} --tls-ca-cert-file {0}/ca.pem --tls-cert-file {0}/own.pem --tls-key-file {0}/own.key",
        folder.path().display()
    );
    let _redis = Redis::with(&Vec::from_iter(settings.split(' ')));
    needs_certificates(&format!("rediss://127.0.0.1:{port}"), folder.path());
}

#[test]
#[ignore = "needs etcd: scripts/test stores"]
fn etcd_with_a_private_authority_and_client_certificates() {
    let folder = certificates();
    let settings = format!(
        "--client-cert-auth --trusted-ca-file {0}/ca.pem --cert-file {0}/own.pem --key-file {0}/own.key",
        folder.path().display()
    );
    let etcd = Etcd::start("https", &format!("--unsafe-no-fsync {settings}"));
    let port = etcd.port;
    needs_certificates(&format!("etcds://127.0.0.1:{port}"), folder.path());
}

#[test]
#[ignore = "needs etcd: scripts/test stores"]
fn etcd_with_logins_needs_a_certificate_without_a_common_name() {
    let folder = certificates();
    let at = folder.path().display();
    let settings = format!(
        "--bcrypt-cost 4 --client-cert-auth --trusted-ca-file {at}/ca.pem --cert-file {at}/own.pem \
         --key-file {at}/own.key"
    );
    let etcd = Etcd::start("https", &format!("--unsafe-no-fsync {settings}"));
    let port = etcd.port;
    let script = format!(
        r#"openssl req -x509 -key own.key -subj /CN=root -CA ca.pem -CAkey ca.key -out named.pem
        post() {{ curl -f --retry 5 --cacert ca.pem --cert own.pem --key own.key -d "$2" https://127.0.0.1:{port}/v3/auth/$1; }}
        post user/add '{{"name":"root","password":"secret"}}'
        post user/grant '{{"user":"root","role":"root"}}'
        post enable {{}}"#
    );
    shell_as_server(folder.path(), &script);
    let address = |name| {
        format!(
            "etcds://root:secret@127.0.0.1:{port}?ssl-ca={at}/ca.pem&ssl-cert={at}/{name}.pem\
             &ssl-key={at}/own.key"
        )
    };
    let error = failure(&address("named"));
    assert!(error.contains("certificate without a common name"), "{error}");
    works(&address("own"));
}

#[test]
#[ignore = "needs etcd: scripts/test stores"]
fn a_change_of_users_outdates_a_jwt_of_etcd() {
    let folder = certificates();
    let settings = format!(
        "--bcrypt-cost 4 --auth-token jwt,pub-key={0}/own.pub,priv-key={0}/own.key,sign-method=ES256",
        folder.path().display()
    );
    let etcd = Etcd::start("http", &format!("--unsafe-no-fsync {settings}"));
    let port = etcd.port;
    let post = |path: &str, body: &str, token: &str| {
        let mut curl = Command::new("curl");
        curl.args([
            "-sS",
            "--fail",
            "--retry",
            "5",
            "-d",
            body,
            "-H",
            &format!("Authorization: {token}"),
        ]);
        let answer = curl.arg(format!("http://127.0.0.1:{port}/v3/auth/{path}")).output().unwrap();
        serde_json::from_slice::<serde_json::Value>(&answer.stdout).expect(path)
    };
    let root = r#"{"name":"root","password":"secret"}"#;
    post("user/add", root, "");
    post("user/grant", r#"{"user":"root","role":"root"}"#, "");
    // The login is deployed before authentication is switched on.
    let store = works(&format!("etcd://root:secret@127.0.0.1:{port}"));
    let compaction =
        || store.check().into_iter().find(|it| it.topic == "compaction").unwrap().level;
    assert_eq!(compaction(), Level::Unknown);
    post("../kv/compaction", r#"{"revision":3}"#, "");
    assert_eq!(compaction(), Level::Ok);
    post("enable", "{}", "");
    store.nodes(&realm()).unwrap();
    let login = post("authenticate", root, "");
    post("user/add", r#"{"name":"other","password":"x"}"#, login["token"].as_str().unwrap());
    assert_eq!(store.nodes(&realm()).unwrap().len(), 1);
    let wrong = failure(&format!("etcd://root:wrong@127.0.0.1:{port}"));
    assert!(wrong.contains("check the user and the password"), "{wrong}");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_cluster_of_redis_is_reached_through_any_of_its_servers() {
    let buses = [free_port(), free_port()].map(|port| port.to_string());
    let servers = buses.each_ref().map(|bus| {
        let durable = ["--appendonly", "yes", "--appendfsync", "always"];
        Redis::with(&[durable, ["--cluster-enabled", "yes", "--cluster-port", bus]].concat())
    });
    servers[0].ask(&["CLUSTER", "ADDSLOTSRANGE", "0", "8191"]);
    servers[1].ask(&["CLUSTER", "ADDSLOTSRANGE", "8192", "16383"]);
    servers[0].ask(&["CLUSTER", "MEET", "127.0.0.1", &servers[1].port.to_string(), &buses[1]]);
    let is_up = |it: &Redis| format!("{:?}", it.ask(&["CLUSTER", "INFO"])).contains("state:ok");
    wait_until("the cluster is up", || servers.iter().all(is_up));
    let [one, other] =
        servers.each_ref().map(|it| it.address().replace("redis:", "redis+cluster:"));
    works(&one);
    let store = RemoteStore::connect(&other).unwrap();
    assert_eq!(store.nodes(&realm()).unwrap().len(), 1);
    assert_eq!(store.records().namespaces().unwrap(), [realm().namespace()]);
    let plain =
        servers.each_ref().map(|it| RemoteStore::connect(&it.address()).unwrap().nodes(&realm()));
    assert!(
        plain
            .iter()
            .any(|it| it.as_ref().is_err_and(|it| it.to_string().contains("redis+cluster://")))
    );
    follows_a_migrating_slot(&servers, &store.durable());
    skips_a_silent_server(&one);
}

fn skips_a_silent_server(address: &str) {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let both = address.replace("//", &format!("//{},", silent.local_addr().unwrap()));

    // The timeout is longer than the deadline.
    let deadline = Deadline::start();
    let store = RemoteStore::connect(&format!("{both}?connect_timeout=150")).unwrap();
    assert_eq!(store.nodes(&realm()).unwrap().len(), 1);
    deadline.check();
}

fn follows_a_migrating_slot(servers: &[Redis; 2], store: &RemoteStore) {
    let text = |server: &Redis, line: &str| -> String {
        redis::from_redis_value(server.ask(&Vec::from_iter(line.split(' ')))).unwrap()
    };
    let slot: usize = text(&servers[0], "CLUSTER KEYSLOT idgen").parse().unwrap();
    let (from, to) = (&servers[slot / 8_192], &servers[1 - slot / 8_192]);
    let [source, target] = [from, to].map(|it| text(it, "CLUSTER MYID"));
    let migrate = |key| (from, format!("MIGRATE 127.0.0.1 {} {{idgen}}:{key} 0 60000", to.port));
    let sequences = Sequences::new(Arc::new(store.clone()), Options::new());
    let steps = [
        (to, format!("CLUSTER SETSLOT {slot} IMPORTING {source}")),
        (from, format!("CLUSTER SETSLOT {slot} MIGRATING {target}")),
        migrate("sequences.d"),
        migrate("snowflake"),
        migrate("fleet.d"),
        (to, format!("CLUSTER SETSLOT {slot} NODE {target}")),
    ];
    for ((server, line), number) in steps.iter().zip(1..) {
        assert_eq!(text(server, line), "OK");
        assert_eq!(sequences.take_unbuffered("orders", 1).unwrap().first, number);
        let new = RemoteStore::connect(store.address()).unwrap();
        assert_eq!(new.records().namespaces().unwrap(), [realm().namespace()]);
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn the_scripts_need_no_id_of_the_replication() {
    // Azure answers with an empty section, as Redis does for an unknown one.
    let script = include_str!("../../src/redis/present.lua").replace("'replication'", "'hidden'");
    let answer =
        Redis::start().ask(&["EVAL", &format!("{script} return #identity_since('a')"), "0"]);
    assert_eq!(answer, redis::Value::Int(41));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn one_server_of_redis_never_gets_two_sets_of_records() {
    let redis = Redis::with(&["--enable-debug-command", "yes"]);
    // More keys than a quick search sees.
    redis.ask(&["DEBUG", "POPULATE", "300000"]);
    let (plain, tagged) = (redis.address(), redis.address().replace("redis:", "redis+cluster:"));
    for (name, first, second) in [("one", &plain, &tagged), ("two", &tagged, &plain)] {
        works(&format!("{first}?idgen={name}"));
        let second = format!("{second}?idgen={name}");
        assert!(failure(&second).contains("keep that address"), "{}", failure(&second));
        let store = Arc::new(RemoteStore::connect(&second).unwrap());
        let error = Sequences::new(store, Options::new()).create("orders", 1).unwrap_err();
        assert!(error.to_string().contains("keep that address"), "{error}");
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_with_a_socket_logins_and_eviction() {
    let redis = Redis::with(&["--unixsocket", "socket", "--maxmemory", "1gb"]);
    let store = works(&format!("redis+unix://{}/socket?db=1", redis.folder.path().display()));
    assert_eq!(store.warnings(), [""; 0]);
    redis.ask(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]);
    assert!(store.warnings()[0].contains("can evict idgen's records"));

    redis.ask(&["ACL", "SETUSER", "app", "on", ">p@ss/w?rd", "~*", "+@all"]);
    let file = redis.folder.path().join("password");
    fs::write(&file, "p@ss/w?rd\r\n").unwrap();
    let login = |login: &str| redis.address().replace("//", &format!("//{login}@"));
    let address = format!("{}?password-file={}", login("app"), file.display());
    assert_eq!(works(&address).address_with_options(), address);
    assert!(failure(&login("app:wrong")).contains("check the user and the password"));
    redis.ask(&["ACL", "SETUSER", "default", "resetpass", ">secret"]);
    assert!(failure(&redis.address()).contains("check the user and the password"));
    let mut admin = redis::Client::open(login("default:secret")).unwrap().get_connection().unwrap();
    redis::cmd("ACL").arg(&["SETUSER", "default", "nopass"]).exec(&mut admin).unwrap();
    for (denied, advice) in [("-evalsha", "grant the user the privileges"), ("-info", "INFO shows")]
    {
        redis.ask(&["ACL", "SETUSER", "app", "+@all", denied]);
        assert!(failure(&address).contains(advice), "{}", failure(&address));
    }
}
