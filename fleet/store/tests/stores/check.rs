//! Tests of `RemoteStore::check`: it finds bad settings on real servers, and writes nothing.

use std::sync::Arc;

use idgen_range::{Options, Sequences};
use idgen_rig::{Redis, wait_until};
use idgen_store::RemoteStore;
use idgen_store::check::Level;

use crate::server::{Server, new_database, sql};
use crate::{AskRedis, every_store, realm};

every_store!(a_prepared_store_passes);

/// The topics of the findings that have this level.
#[track_caller]
fn topics(address: &str, level: Level) -> Vec<&'static str> {
    let findings = RemoteStore::connect(address).unwrap().check();
    println!("{address}: {findings:#?}");
    assert!(findings.iter().all(|it| it.level < Level::Warning || it.remedy.is_some()));
    findings.iter().filter(|it| it.level == level).map(|it| it.topic).collect()
}

fn a_prepared_store_passes(server: &Server) {
    let address = server.address();
    let store = RemoteStore::connect(address).unwrap();
    assert_eq!(topics(address, Level::Fault), [""; 0]);
    assert_eq!(topics(address, Level::Warning), ["identity"]);
    let done = store.init(&realm()).unwrap();
    assert!(done.was_empty, "the check has left a record");
    Sequences::new(Arc::new(store), Options::new()).create("orders", 1).unwrap();

    let separator = if address.contains('?') { '&' } else { '?' };
    let pinned = format!("{address}{separator}fleet={}", done.fleet.id.unwrap());
    assert_eq!([topics(&pinned, Level::Fault), topics(&pinned, Level::Warning)], [[""; 0]; 2]);
    let passed = topics(&pinned, Level::Ok);
    for topic in ["server", "identity", "range", "move", "clock", "losses", "sequences"] {
        assert!(passed.contains(&topic), "{topic}");
    }
    let wrong = format!("{address}{separator}fleet=0123456789abcdef&nodes=1-2");
    assert_eq!(topics(&wrong, Level::Fault), ["identity", "range"]);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn the_settings_of_redis() {
    let redis = Redis::with(&["--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru"]);
    let durable = format!("{}?durable=true", redis.address());
    assert_eq!(topics(&durable, Level::Fault), ["eviction", "durability"]);
    let settings = "CONFIG SET maxmemory-policy noeviction appendonly yes appendfsync always";
    redis.ask(&Vec::from_iter(settings.split(' ')));
    assert_eq!([topics(&durable, Level::Fault), topics(&durable, Level::Unknown)], [[""; 0]; 2]);
    assert_eq!(redis.ask(&["DBSIZE"]), ::redis::Value::Int(0));

    redis.ask(&["ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-config", "-hset"]);
    let limited = durable.replace("//", "//app:secret@");
    assert_eq!(topics(&limited, Level::Unknown), ["durability"]);
    assert_eq!(topics(&limited, Level::Fault), ["rights"]);

    let port = redis.address().rsplit(':').next().unwrap().to_owned();
    let replica = Redis::with(&["--replicaof", "127.0.0.1", &port]);
    assert!(topics(&replica.address(), Level::Fault).contains(&"server"));
    wait_until("the check sees the replica", || {
        topics(&durable, Level::Warning) == ["identity", "replicas", "durability"]
    });
    // A failover would leave no replica to write to.
    redis.ask(&["CONFIG", "SET", "min-replicas-to-write", "1"]);
    assert!(topics(&durable, Level::Warning).contains(&"replicas"));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn rights_and_losses_on_postgres() {
    let database = new_database("check");
    let role = format!("reader_{}", std::process::id());
    sql(
        &database,
        &format!("CREATE ROLE {role} LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC"),
    );
    let reader = format!("postgres://{role}@{}", database.split_once('@').unwrap().1);
    assert_eq!(topics(&reader, Level::Fault), ["rights"]);
    let store = RemoteStore::connect(&database).unwrap();
    Sequences::new(Arc::new(store), Options::new()).create("orders", 1).unwrap();
    for rights in ["SELECT", "INSERT", "UPDATE"] {
        assert_eq!(topics(&reader, Level::Fault), ["rights"]);
        sql(&database, &format!("GRANT {rights} ON ALL TABLES IN SCHEMA public TO {role}"));
    }
    assert_eq!(topics(&reader, Level::Fault), [""; 0]);

    sql(&database, "DELETE FROM idgen_server");
    assert_eq!(topics(&reader, Level::Fault), ["sequences"]);
    assert_eq!(sql(&database, "SELECT CONCAT(token) FROM idgen_server"), [""; 0]);
}

#[test]
#[ignore = "needs a PostgreSQL and a MariaDB: scripts/test stores"]
fn servers_that_do_not_sync_are_not_durable() {
    for server in [Server::postgres("not_durable"), Server::mariadb("not_durable")] {
        let address = format!("{}&durable=true", server.address());
        assert_eq!(topics(&address, Level::Fault), ["durability"]);
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_redis_that_refuses_writes_has_a_fault_that_names_the_cause() {
    let redis = Redis::with(&["--save", "3600 1"]);
    let faults = || {
        let findings = RemoteStore::connect(&redis.address()).unwrap().check().into_iter();
        findings.filter(|it| it.level == Level::Fault).map(|it| it.fact).collect::<String>()
    };
    assert_eq!([faults(), redis.send("DBSIZE")], ["", "0"]);
    redis.send("CONFIG SET maxmemory 1");
    assert!(faults().contains("has reached maxmemory"), "{}", faults());
    redis.send("CONFIG SET maxmemory 0");
    std::fs::create_dir(redis.folder.path().join("dump.rdb")).unwrap();
    redis.send("BGSAVE");
    wait_until("the snapshot has failed", || redis.send("INFO").contains("bgsave_status:err"));
    assert!(faults().contains("could not save its snapshot"), "{}", faults());
    redis.send("CONFIG SET stop-writes-on-bgsave-error no");
    assert_eq!(faults(), "");
}
