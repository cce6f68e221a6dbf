//! Tests of sessions through PgBouncer.

use idgen_migrate::Headroom;
use idgen_migrate::session::{Engine, Session};
use idgen_rig::PgBouncer;
use sqlx::{Connection as _, Executor as _, PgConnection, Row as _};

use crate::trial::{PAIR, Trial};

/// With these on its database line, the pooler logs in with the same settings as idgen does.
const IMITATION: &str =
    "timezone=UTC datestyle='ISO, MDY' client_encoding=UTF8 application_name=idgen";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_a_pool_of_transactions_keeps_its_settings() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    let server: sqlx::postgres::PgConnectOptions = trial.database.address.parse().unwrap();
    let name = server.get_database().unwrap();
    trial.run(&format!("ALTER DATABASE {name} SET statement_timeout = '30s'")).await;
    let pools = [
        ("shared", &*format!("{IMITATION} pool_mode=transaction pool_size=1")),
        ("plain", "pool_mode=transaction"),
        ("own", &*format!("{IMITATION} pool_size=1")),
        ("wide", ""),
    ];
    let settings = "ignore_startup_parameters = extra_float_digits";
    let pooler = PgBouncer::start(&trial.database.address, &pools, settings);
    let [shared, plain, own, wide] = pools.map(|(pool, _)| pooler.address_of(pool));
    let mut other = PgConnection::connect(&shared).await.unwrap();

    for address in [&shared, &format!("{shared}?application_name=idgen"), &plain] {
        let error = Session::connect(address).await.unwrap_err().to_string();
        assert!(error.contains("session mode"), "{error}");
    }
    // The pool has one session, so the other client would see whatever `headroom` leaves there.
    let direct = Headroom::read(&mut trial.session).await.unwrap();
    for _ in 0..2 {
        assert_eq!(Headroom::read_at(&shared).await.unwrap(), direct);
    }
    for (show, value) in [
        ("SHOW statement_timeout", "30s"),
        ("SHOW row_security", "on"),
        ("SHOW search_path", "\"$user\", public"),
        ("SELECT count(*)::text FROM pg_prepared_statements", "0"),
    ] {
        assert_eq!(other.fetch_one(show).await.unwrap().get::<&str, _>(0), value);
    }
    for address in [&own, &wide, &trial.database.address] {
        let mut session =
            Session::connect(&format!("{address}?application_name=it's")).await.unwrap();
        assert_eq!(Headroom::read(&mut session).await.unwrap().len(), 3);
        let name = session.row("SELECT current_setting('application_name')", &[]).await.unwrap();
        assert_eq!(name.unwrap().text(0).unwrap(), "it's");
    }
}
