//! Passwords, lists of hosts and paths in addresses.

use std::net::TcpListener;

use idgen_lease::{Store, Wanted};
use idgen_store::RemoteStore;

use crate::server::Server;
use crate::{declared, node, realm, take, unused};

/// A store connects at its first request, as it does again in a forked child.
#[test]
fn a_relative_sqlite_path_outlasts_a_change_of_directory() {
    const IS_CHILD: &str = "IDGEN_TEST_CHANGES_DIRECTORY";
    if std::env::var_os(IS_CHILD).is_some() {
        let store = RemoteStore::connect("sqlite:ids.db?mode=rwc").unwrap();
        std::env::set_current_dir("elsewhere").unwrap();
        assert!(store.declare_unused(&realm()).unwrap());
        assert_eq!(store.address(), "sqlite:ids.db?mode=rwc");
        assert!(store.check().iter().any(|finding| finding.topic == "namespaces"));

        for in_memory in ["sqlite::memory:", "sqlite:ids.db?mode=memory", "sqlite:file::memory:"] {
            assert!(RemoteStore::connect(in_memory).unwrap().declare_unused(&realm()).unwrap());
        }
        return;
    }

    let folder = tempfile::tempdir().unwrap();
    let elsewhere = folder.path().join("elsewhere");
    std::fs::create_dir(&elsewhere).unwrap();
    idgen_rig::output_of(idgen_rig::rerun().env(IS_CHILD, "1").current_dir(&folder));

    assert!(folder.path().join("ids.db").exists());
    assert_eq!(elsewhere.read_dir().unwrap().count(), 0);
}

#[test]
fn no_error_shows_a_password() {
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port().to_string();
    for (address, named) in [
        ("postgres://me:secret@127.0.0.1:PORT/db", "127.0.0.1:PORT"),
        ("redis://:secret@127.0.0.1:PORT", "127.0.0.1:PORT"),
        ("redis://secret@127.0.0.1:PORT", "127.0.0.1:PORT"),
        ("redis://:secret?secret@127.0.0.1:PORT", "%3F"),
        ("postgres://me:123/secret?b=secret@127.0.0.1:PORT/db", "%3F"),
        ("host=127.0.0.1 port=PORT password=secret", "127.0.0.1:PORT"),
        ("Server=127.0.0.1;Pwd=secret", "postgres://"),
    ] {
        let named = named.replace("PORT", &closed);
        let store = RemoteStore::connect(&address.replace("PORT", &closed));
        let shown = format!("{store:?}");
        let error = store.and_then(|store| store.nodes(&realm())).unwrap_err();
        let message = format!("{error} {error:?} {shown}");
        assert!(message.contains(&named) && !message.contains("secret"), "{message}");
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_login_may_contain_the_name_of_a_server() {
    let server = Server::redis("login");
    let mut admin = redis::Client::open(server.address()).unwrap().get_connection().unwrap();
    let user = ["SETUSER", "valkey", "on", ">valkey", "~*", "+@all"];
    redis::cmd("ACL").arg(&user).exec(&mut admin).unwrap();
    for scheme in ["redis", "valkey"] {
        let address = server.address().replace("redis://", &format!("{scheme}://valkey:valkey@"));
        RemoteStore::connect(&address).unwrap().nodes(&realm()).unwrap();
    }
}

#[test]
#[ignore = "needs an etcd: scripts/test stores"]
fn a_host_that_hangs_is_skipped() {
    let (server, silent) = (Server::etcd("hangs"), TcpListener::bind("127.0.0.1:0").unwrap());
    let address = server.address().replace("//", &format!("//{},", silent.local_addr().unwrap()));
    take(&RemoteStore::connect(&address).unwrap(), Wanted::This(node(7)));
}

#[test]
#[ignore = "needs a ZooKeeper: scripts/test stores"]
fn a_path_on_zookeeper_has_node_ids_of_its_own() {
    let server = Server::zookeeper("path");
    let _outer = take(&unused(&server), Wanted::This(node(7)));
    let (host, prefix) = server.address().split_once("?idgen=").unwrap();
    let inner = RemoteStore::connect(&format!("{host}/{prefix}?idgen={prefix}")).unwrap();
    take(&declared(inner), Wanted::This(node(7)));
}

#[test]
fn an_authority_that_would_not_be_used_is_refused() {
    for (address, why) in [
        ("postgres://host/db?sslmode=prefer&sslrootcert=ca.pem", "add sslmode=verify-full"),
        ("mysql://host/db?ssl-mode=PREFERRED&ssl-ca=ca.pem", "add ssl-mode=VERIFY_IDENTITY"),
        (
            "mysql://host/db?ssl-mode=VERIFY_CA&ssl-ca=missing.pem",
            "missing.pem, which cannot be read",
        ),
    ] {
        let error = RemoteStore::connect(address).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
}
