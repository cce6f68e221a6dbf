//! Tests a fleet with a reserve while its store is away. `fleet::outlasts` checks the ids.

use idgen_testkit::eventually;

use crate::daemon::free_port;
use crate::faults::{Postgres, Redis};
use crate::fleet::{outlasts, wait_out_an_outage};
use crate::pause;
use crate::proxy::Proxy;

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_is_away_and_returns_empty() {
    let mut redis = Redis::start(&[]);
    outlasts(&redis.address(), || {
        redis.server.kill();
        wait_out_an_outage();
        redis.server.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_hangs() {
    let redis = Redis::start(&[]);
    outlasts(&redis.address(), || redis.server.frozen(wait_out_an_outage));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_sentinel_promotes_a_replica() {
    let mut primary = Redis::start(&["--repl-diskless-sync-delay", "0"]);
    let replica = Redis::start(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    eventually(|| format!("{:?}", replica.ask(&["ROLE"])).contains("\"connected\""));
    let sentinel = Redis::sentinel_of(&primary);
    // The first Sentinel of the address is down.
    let address =
        format!("redis+sentinel://127.0.0.1:{},127.0.0.1:{}/ids", free_port(), sentinel.port);
    outlasts(&address, || primary.server.kill());
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_lagging_standby_of_postgres_is_promoted() {
    let mut primary = Postgres::start(None);
    primary.run("SELECT 1");
    let replication = Proxy::in_front_of(&primary.address());
    let standby = Postgres::start(Some(replication.address()));
    let proxy = Proxy::in_front_of(&primary.address());
    outlasts(proxy.address(), || {
        replication.silence();
        pause(1_500);
        primary.server.kill();
        wait_out_an_outage();
        standby.run("SELECT pg_promote()");
        proxy.redirect_to(&standby.address());
    });
}
