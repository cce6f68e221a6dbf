//! Tests a fleet with a reserve while its store is unreachable. `fleet::outlasts` checks the ids.

use idgen_rig::{Postgres, Proxy, Redis, free_port, wait_until};

use crate::AskRedis;
use crate::fleet::{outlasts, wait_out_an_outage};
use crate::pause;

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_is_away_and_returns_empty() {
    let mut redis = Redis::start();
    outlasts(&redis.address(), || {
        redis.kill();
        wait_out_an_outage();
        redis.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_hangs() {
    let redis = Redis::start();
    outlasts(&redis.address(), || redis.daemon.frozen(wait_out_an_outage));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_sentinel_promotes_a_replica() {
    let mut primary = Redis::with(&["--repl-diskless-sync-delay", "0"]);
    let replica = Redis::with(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    wait_until("the replica is connected", || {
        format!("{:?}", replica.ask(&["ROLE"])).contains("\"connected\"")
    });
    let sentinel = Redis::sentinel_of(&primary);
    // The first Sentinel of the address is down.
    let address =
        format!("redis+sentinel://127.0.0.1:{},127.0.0.1:{}/ids", free_port(), sentinel.port);
    outlasts(&address, || primary.kill());
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_lagging_standby_of_postgres_is_promoted() {
    let primary = Postgres::start();
    let replication = Proxy::in_front_of(&primary.address());
    let standby = Postgres::standby_of(replication.address());
    let proxy = Proxy::in_front_of(&primary.address());
    outlasts(proxy.address(), || {
        replication.silence();
        pause(1_500);
        primary.kill();
        wait_out_an_outage();
        standby.execute("SELECT pg_promote()");
        proxy.redirect_to(&standby.address());
    });
}
