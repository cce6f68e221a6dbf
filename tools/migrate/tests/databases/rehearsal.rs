//! Tests of rehearsals on a copy.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Links, survey_with};
use idgen_migrate::rollout::{Answers, Request, ViewAnswers};
use idgen_migrate::session::Engine::{self, MariaDb, Postgres};
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Options, Rehearsal};

use crate::answered::{ROUTINE, with_answers};
use crate::fast_clock::hurried;
use crate::server::Database;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial};
use crate::unlinked::stopping;
use crate::{dump, every_engine};

async fn beside(real: &str, copy: &Trial, links: &Links, probes: &str) -> Result<Rehearsal, Error> {
    let mut session = copy.database.session().await;
    let plan = survey_with(&mut session, &copy.wish, links, &SystemClock).await?;
    // The test itself stays connected to the copy.
    let accepted = ["instances"].into_iter().chain(ROUTINE).map(String::from).collect();
    let answers = Answers { links: with_answers(links, &plan), ..Answers::default() };

    Rehearsal::run(
        real,
        &copy.database.address,
        &[Request::new(copy.wish.clone(), answers)],
        &ViewAnswers::default(),
        probes,
        hurried(Options { accepted, ..Options::default() }),
    )
    .await
}

pub(crate) async fn rehearse(copy: &Trial, links: &Links, probes: &str) -> Rehearsal {
    let real = Database::new(copy.database.engine).await;
    beside(&real.address, copy, links, probes).await.unwrap()
}

pub(crate) fn unplanned(report: &Rehearsal) -> Vec<String> {
    let found = report.differences.iter().filter(|it| !it.planned);
    found.map(|it| format!("{}: {} -> {}", it.object, it.before, it.after)).collect()
}

async fn the_real_database_is_refused_under_another_address(engine: Engine) {
    let trial = Trial::new(engine, PAIR).await;
    let (address, before) = (&trial.database.address, dump::schema(&trial.database).await);
    let other = match address.strip_prefix("sqlite:") {
        Some(path) => {
            std::fs::hard_link(path, format!("{path}2")).unwrap();
            format!("{address}2")
        }
        None => address.replace("127.0.0.1", "localhost"),
    };
    let error = beside(&other, &trial, &Links::default(), "DROP TABLE a").await.unwrap_err();
    assert!(error.to_string().contains("names the real database"), "{error}");
    assert_eq!(dump::schema(&trial.database).await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_standby_proves_nothing_about_its_primary() {
    let standby = std::env::var("IDGEN_TEST_POSTGRES_STANDBY").unwrap();
    let error = beside(&standby, &Trial::new(Postgres, PAIR).await, &Links::default(), "")
        .await
        .unwrap_err();
    assert!(error.to_string().contains("replica"), "{error}");
}

async fn only_the_answers_that_change_are_reported(engine: Engine) {
    let schema = format!(
        "{PAIR}; CREATE VIEW linked AS SELECT p.id, a.x FROM a JOIN p ON p.id = a.p; \
         CREATE VIEW hidden AS SELECT count(*) AS n FROM linked WHERE x = id"
    );
    let probes = "SELECT p, CURRENT_TIMESTAMP FROM a; SELECT nothing_here; DELETE FROM a";
    let mut trial = Trial::new(engine, &schema).await;
    let report = rehearse(&trial, &Links::default(), probes).await;
    assert_eq!(unplanned(&report), ["view hidden: 1 row, with 1 -> 1 row, with 0"]);
    assert_eq!((report.same, report.unchecked.len()), (3, 2), "{report:#?}");
    assert_eq!(trial.count("a").await, 1);
}

/// The app's trigger overwrites a column in each row that the backfill fills, and writes a log.
async fn changed_contents_are_reported(engine: Engine) {
    let trigger = match engine {
        Postgres => {
            "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS \
             'BEGIN NEW.x := 7; INSERT INTO public.log VALUES (1); RETURN NEW; END'; \
             CREATE TRIGGER touch BEFORE UPDATE ON a FOR EACH ROW EXECUTE FUNCTION touch()"
        }
        MariaDb => {
            "CREATE TRIGGER touch BEFORE UPDATE ON a FOR EACH ROW \
             BEGIN SET NEW.x = 7; INSERT INTO log VALUES (1); END"
        }
        Engine::Sqlite => {
            "CREATE TRIGGER touch AFTER UPDATE ON a WHEN NEW.x <> 7 \
             BEGIN UPDATE a SET x = 7; INSERT INTO log VALUES (1); END"
        }
    };
    let schema = format!("{PAIR}; CREATE INDEX by_p ON a (p, x DESC); CREATE TABLE log (n INT)");
    // Only PostgreSQL updates rows in a widening.
    let widening = (engine == Postgres).then(Target::bigint);
    for target in [flakes()].into_iter().chain(widening) {
        let mut trial = Trial::of(engine, &schema, "p", target).await;
        trial.session.run(trigger).await.unwrap();
        let found = unplanned(&rehearse(&trial, &Links::default(), "").await);
        assert_eq!(
            found.iter().map(|it| it.replace("public.", "")).collect::<Vec<_>>(),
            [
                "contents of a.x: the values of 1 row, such as 1 -> other values, such as 7",
                "contents of log: 0 rows -> 1 row"
            ]
        );
    }
}

/// An event trigger plays a migration that damages the catalog.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_lost_indexes_rights_and_comments_are_reported() {
    let schema = format!(
        "{PAIR}; CREATE MATERIALIZED VIEW m AS SELECT n FROM p; CREATE INDEX of_m ON m (n); \
         CREATE VIEW v AS SELECT x FROM a; COMMENT ON VIEW v IS 'seen'; GRANT SELECT ON a TO PUBLIC; \
         CREATE FUNCTION harm() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN \
         DROP INDEX IF EXISTS of_m; COMMENT ON VIEW v IS NULL; REVOKE ALL ON a FROM PUBLIC; END$$; \
         CREATE EVENT TRIGGER harm ON ddl_command_end WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION harm()"
    );
    let trial = Trial::of(Postgres, &schema, "p", Target::bigint()).await;
    let report = rehearse(&trial, &Links::default(), "").await;
    let found = report.differences.iter().filter(|it| !it.planned).map(|it| &it.object);
    assert_eq!(found.collect::<Vec<_>>(), ["comment of v", "index of_m", "rights of a"]);
}

async fn uuids_are_compared_through_the_mapping(engine: Engine) {
    let trial = Trial::of(engine, PAIR, "p", Target::uuid()).await;
    let report = rehearse(&trial, &Links::default(), "SELECT id, n FROM p").await;
    assert!(report.is_clean() && report.same == 1, "{report:#?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_probes_show_what_an_accepted_finding_breaks() {
    let joins = "SELECT count(*) FROM essays e JOIN users u ON u.id = e.essay_author; \
        SELECT count(*) FROM circles c JOIN users u ON u.id = ANY (c.user_ids)";
    for (schema, table, probes, shown) in [
        (
            include_str!("../schemas/integer-routines.sql"),
            "shelves",
            "INSERT INTO shelves DEFAULT VALUES RETURNING label; SELECT count(*) FROM shelf_numbers()",
            &["sticker(bigint) does not exist", "51 -> fails"][..],
        ),
        (
            include_str!("../schemas/column-order.sql"),
            "shelves",
            "SELECT shelf_id, grams FROM all_boxes() WHERE id = 1; SELECT weight_of(1)",
            &["with 1001|1", "in the phase expanded", "with 1001 -> 1 row, with 1"],
        ),
        (
            include_str!("../schemas/unmentioned-references.sql"),
            "users",
            joins,
            &["600 -> 1 row, with 0", "80 -> 1 row, with 0"],
        ),
    ] {
        let target = if table == "users" { flakes() } else { Target::bigint() };
        let found = unplanned(
            &rehearse(&Trial::of(Postgres, schema, table, target).await, &Links::default(), probes)
                .await,
        );
        assert!(
            found.len() == shown.len()
                && found.iter().zip(shown).all(|(it, part)| it.contains(part)),
            "{found:#?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_what_is_set_aside_comes_back_whole() {
    let schema = format!(
        "{PAIR}; CREATE FUNCTION idle() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; \
         CREATE TRIGGER moved AFTER UPDATE OF p ON a FOR EACH ROW EXECUTE FUNCTION idle(); \
         CREATE MATERIALIZED VIEW m AS SELECT id, n FROM p; CREATE UNIQUE INDEX one ON m (id); \
         CREATE INDEX two ON m (n); COMMENT ON INDEX two IS 'second'; GRANT SELECT ON m TO PUBLIC"
    );
    for target in [Target::bigint(), flakes()] {
        let mut trial = Trial::of(Postgres, &schema, "p", target).await;
        let report = rehearse(&trial, &Links::default(), "SELECT p FROM a").await;
        assert!(report.obstacles.concat().contains("materialized view m"), "{report:#?}");
        assert!(unplanned(&report).is_empty() && report.same == 2, "{report:#?}");
        assert_eq!(trial.count("pg_indexes WHERE tablename = 'm'").await, 2);
    }
}

/// The operator does not own the trigger's function, so the last phase cannot cure open sessions.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_probe_shows_what_breaks_only_in_an_open_session() {
    let mut trial = Trial::of(
        Postgres,
        include_str!("../schemas/open-sessions.sql"),
        "shelves",
        Target::bigint(),
    )
    .await;
    let name = trial.database.address.rsplit_once('/').unwrap().1.to_owned();
    trial.run(&format!("CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}")).await;
    for table in ["shelves", "boxes", "diary"] {
        trial.run(&format!("ALTER TABLE {table} OWNER TO {name}")).await;
    }
    trial.database.address += &format!("?user={name}");
    trial.assert_finding("", "ALTER ROUTINE touch_shelf()").await;
    let probe = "INSERT INTO boxes (shelf_id, grams) VALUES (1, 5) RETURNING 'written'";
    let found = unplanned(&rehearse(&trial, &Links::default(), probe).await);
    assert!(found.len() == 1 && found[0].contains("when preparing the plan"), "{found:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_stable_routines_and_the_catalog_need_no_probe() {
    let trial = Trial::of(Postgres, &format!("{PAIR}; CREATE INDEX loose ON a (p) WITH (fillfactor = 50); \
         CREATE FUNCTION f(bigint) RETURNS text STABLE LANGUAGE sql AS 'SELECT t::text FROM p t WHERE n > $1'; \
         UPDATE p SET n = 9 WHERE id = 2"), "p", Target::bigint()).await;
    let found = unplanned(&rehearse(&trial, &Links::default(), "").await);
    assert!(
        found.len() == 2 && found[0].contains("(9,2)") && found[1].contains("fillfactor"),
        "{found:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_wordpress_keeps_its_answers_with_the_references_that_the_plan_names() {
    let probes = "SELECT p.ID, user_login, post_parent FROM wp_posts p LEFT JOIN wp_users u ON u.ID = post_author; \
        SELECT comment_ID, post_author, user_id FROM wp_comments JOIN wp_posts ON ID = comment_post_ID";
    let function = "CREATE FUNCTION tagged() RETURNS BIGINT READS SQL DATA RETURN (SELECT count(*) FROM wp_term_relationships)";
    // Small ids of posts look like those of users, so the operator must dismiss such a column.
    for (table, references, lookalikes) in [
        (
            "wp_users",
            &["wp_comments.user_id", "wp_posts.post_author"][..],
            &["wp_term_relationships.object_id"][..],
        ),
        (
            "wp_posts",
            &[
                "wp_comments.comment_post_ID",
                "wp_posts.post_parent",
                "wp_term_relationships.object_id",
            ],
            &["wp_posts.post_author"],
        ),
    ] {
        for target in [Target::bigint(), flakes()] {
            let trial = Trial::of(
                MariaDb,
                &[include_str!("../schemas/wordpress.sql"), function].concat(),
                table,
                target,
            )
            .await;
            let mut asked = [references, lookalikes].concat();
            asked.sort_unstable();
            assert_eq!(stopping(&trial).await, asked);

            let links = references.iter().fold(Links::default(), |links, it| links.reference(it));
            let links = lookalikes.iter().fold(links, |links, column| links.dismiss(column));
            let report = rehearse(&trial, &links, probes).await;
            assert!(report.is_clean() && report.same == 3, "{report:#?}");
        }
    }
}

every_engine!(
    schemas:
    the_real_database_is_refused_under_another_address,
    only_the_answers_that_change_are_reported,
    changed_contents_are_reported,
    uuids_are_compared_through_the_mapping
);
