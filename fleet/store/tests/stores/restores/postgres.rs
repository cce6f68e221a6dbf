//! Dumps, crashes and failovers of PostgreSQL.

use idgen_lease::Wanted;
use idgen_range::Loss;
use idgen_rig::{Postgres, Proxy};

use super::{Shop, shell};
use crate::server::{new_database, sql};
use crate::take;

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn every_kind_of_restored_dump_is_noticed() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("dump").display().to_string();
    let shop = Shop::open(&new_database("dumps"));
    let db = &shop.address;
    let psql = format!("psql -q -v ON_ERROR_STOP=1 {db}");
    let tables = "idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server";
    for (flags, restore) in [
        ("--clean", format!("{psql} -f {file}")),
        ("", format!("{psql} -c 'DROP TABLE {tables}' -f {file}")),
        ("--data-only", format!("{psql} -c 'TRUNCATE {tables}' -f {file}")),
        ("-Fc", format!("pg_restore --clean --single-transaction -d {db} {file}")),
        ("--clean -t idgen_sequences", format!("{psql} -f {file}")),
    ] {
        shop.continues_after("pg_dump", || _ = shell(&format!("pg_dump {flags} -f {file} {db}")));
        shell(&restore);
        shop.has_noticed(&restore, Loss::Restored);
    }
    let copy = Shop { address: new_database("dumps_copy") };
    shell(&format!("pg_dump {db} | psql -q {}", copy.address));
    let refusal = copy.next().unwrap_err().to_string();
    assert!(refusal.contains("may be a copy of the store"), "{refusal}");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_restore_is_remembered_until_the_operator_deals_with_it() {
    let shop = Shop::open(&new_database("remembered"));
    let (db, durable) = (&shop.address, Shop { address: format!("{}?durable=true", shop.address) });
    let crash = || sql(db, "DELETE FROM idgen_server");
    for flags in ["", "--no-unlogged-table-data"] {
        let last = shop.next().unwrap();
        shell(&format!("d=$(pg_dump -c {flags} {db}); psql {db} <<<\"$d\""));
        // A process that only generates ids replaces the token.
        take(&shop.store(), Wanted::Any { bits: 0 });
        crash();
        assert!(shop.sequences().resume().is_err() && durable.next().is_err(), "{flags}");
        shop.sequences().declare_nothing_lost().unwrap();
        crash();
        assert_eq!(shop.loss(), Some(Loss::NewIncarnation), "{flags}");
        assert_ne!(durable.loss(), Some(Loss::Restored), "{flags}");
        assert_eq!(shop.sequences().resume().unwrap()[0].next, last + 1);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_restore_between_a_read_and_a_write_fails_the_write() {
    let shop = Shop::open(&new_database("between"));
    let db = &shop.address;
    shop.refuses_writes_across(|| _ = shell(&format!("d=$(pg_dump -c {db}); psql {db} <<<\"$d\"")));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn the_token_stays_until_the_restore_is_noted() {
    let shop = Shop::open(&new_database("noted"));
    let db = &shop.address;
    shell(&format!("d=$(pg_dump -c {db}); psql {db} <<<\"$d\""));
    // The first insert of the note succeeds without a row, as it does if a guard has just changed.
    for statement in [
        "CREATE SEQUENCE attempts",
        "CREATE FUNCTION skip_first() RETURNS trigger LANGUAGE plpgsql AS \
         $$ BEGIN IF nextval('attempts') = 1 THEN RETURN NULL; END IF; RETURN NEW; END $$",
        "CREATE TRIGGER skip_first BEFORE INSERT ON idgen_namespaces FOR EACH ROW \
         WHEN (NEW.namespace = 'server.restore') EXECUTE FUNCTION skip_first()",
    ] {
        sql(db, statement);
    }
    shop.has_noticed("a restore whose note needs a second attempt", Loss::Restored);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_token_without_evidence_is_adopted() {
    let shop = Shop::open(&new_database("adopted"));
    let db = &shop.address;
    shop.continues_after("tables of a released program", || {
        sql(db, "DELETE FROM idgen_namespaces WHERE namespace = 'server.evidence'");
    });
    // After a crash, a released program has written a new token. That is one loss, not two.
    sql(db, "UPDATE idgen_server SET token = 7");
    shop.sequences().set_next("orders", 1_000).unwrap();
    assert_eq!(shop.token().as_deref(), Some("7"));
    shell(&format!("d=$(pg_dump -c {db}); psql {db} <<<\"$d\""));
    shop.has_noticed("a restore after the adoption", Loss::Restored);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn maintenance_raises_no_alarm_but_a_crash_with_a_logged_token_does() {
    let postgres = Postgres::start();
    postgres.execute("CREATE ROLE app LOGIN");
    let admin = postgres.address();
    Shop::open(&admin);
    postgres.execute("GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO app");
    let shop = Shop { address: admin.replace("idgen@", "app@") };
    for persistence in ["UNLOGGED", "LOGGED"] {
        for statement in [
            &format!("ALTER TABLE idgen_server SET {persistence}"),
            "VACUUM (FULL, FREEZE) idgen_namespaces, idgen_nodes, idgen_sequences, idgen_server",
            "VACUUM (FREEZE, ANALYZE) idgen_namespaces, idgen_server",
            "CLUSTER idgen_namespaces USING idgen_namespaces_pkey",
            "CLUSTER idgen_server USING idgen_server_pkey",
            "SELECT pg_stat_reset(), pg_stat_reset_shared('archiver')",
            "ALTER ROLE app SET timezone = 'Asia/Kolkata'",
        ] {
            shop.continues_after(statement, || postgres.execute(statement));
        }
        shop.continues_after("a clean restart", || {
            postgres.run("stop; start");
        });
    }
    postgres.restart();
    shop.has_noticed("a crash", Loss::NewIncarnation);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_lagging_standby_with_a_logged_token_is_noticed() {
    let primary = Postgres::start();
    // Without the statistics, the timeline alone must show the failover.
    primary.execute("CREATE ROLE app LOGIN");
    primary.execute("GRANT CREATE ON SCHEMA public TO app");
    primary.execute("REVOKE SELECT ON pg_stat_archiver FROM PUBLIC");
    let proxy = Proxy::in_front_of(&primary.address());
    let shop = Shop::open(&proxy.address().replace("idgen@", "app@"));
    assert_eq!(shop.store().warnings(), [""; 0]);
    primary.execute("ALTER TABLE idgen_server SET LOGGED");
    let warnings = shop.store().warnings().concat();
    assert!(warnings.contains("a crash or a restored base backup goes unnoticed"), "{warnings}");
    let replication = Proxy::in_front_of(&primary.address());
    let mut standby = None;
    shop.continues_after("a new standby", || {
        standby = Some(Postgres::standby_of(replication.address()));
    });
    let standby = standby.unwrap();
    replication.silence();
    shop.next().unwrap();
    primary.kill();
    standby.execute("SELECT pg_promote()");
    proxy.redirect_to(&standby.address());
    shop.has_noticed("a promotion", Loss::NewIncarnation);
}
