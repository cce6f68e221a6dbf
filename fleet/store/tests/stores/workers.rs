//! The first id of a forked worker, when connecting takes longer than the default `max_wait`.

use core::time::Duration;

use idgen_core::catalog::Settings;
use idgen_core::generator::{Builder, Generator};
use idgen_lease::Lease;
use idgen_rig::Proxy;
use idgen_snowflake::Snowflake;
use idgen_testkit::{alone, block_on, in_child};

use crate::server::Server;
use crate::{apart, declared};

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_forked_worker_waits_for_a_distant_store_unless_max_wait_is_set() {
    alone(|| {
        let proxy = Proxy::in_front_of(Server::postgres("forked_worker").address());
        let store = declared(apart(proxy.address()));
        let start = |max_wait| {
            let mut settings = Settings::default();
            settings.max_wait = max_wait;
            let lease = Lease::of::<Snowflake>(store.clone()).settings(settings);
            lease.start(|settings| Builder::<Snowflake>::new().settings(settings).shared()).unwrap()
        };
        let usual = start(None);
        let hasty = start(Some(Duration::from_millis(100)));

        proxy.delay(Duration::from_millis(120));
        assert_eq!(in_child(|| vec![usual.generate().is_ok().into()]), [1]);
        assert_eq!(in_child(|| vec![block_on(usual.generate_async()).is_ok().into()]), [1]);
        assert_eq!(in_child(|| vec![usual.try_generate().is_ok().into()]), [0]);
        assert_eq!(in_child(|| vec![hasty.generate().is_ok().into()]), [0]);
    });
}
