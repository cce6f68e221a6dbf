//! Tests what a migration does if the schema changes after the plan was made.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Links;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Migration, Phase};

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned, options};
use crate::every_engine;
use crate::references::quick_options;
use crate::server::{Database, run};
use crate::shop::{self, Path};

const PATH: Path = Path::UuidToFlake;

/// A change of the schema, the statement that undoes it, and what the error says about it.
struct Change {
    made: String,
    undone: &'static str,
    expected: &'static str,
}

fn column() -> Change {
    Change {
        made: "ALTER TABLE orders ADD COLUMN colour VARCHAR(9)".into(),
        undone: "ALTER TABLE orders DROP COLUMN colour",
        expected: "column colour of ORDERS was added after the plan was made",
    }
}

fn child(engine: Engine) -> Change {
    let id = PATH.old_type(engine).0;
    let made = format!(
        "CREATE TABLE returns (customer_id {id}, CONSTRAINT returned FOREIGN KEY (customer_id) REFERENCES customers (id))"
    );
    let expected = "reference returned of RETURNS was added after the plan was made";
    Change { made, undone: "DROP TABLE returns", expected }
}

fn index(engine: Engine) -> Change {
    let undone = match engine {
        Engine::MariaDb => "DROP INDEX by_note ON orders",
        _ => "DROP INDEX by_note",
    };
    let expected = "index by_note of ORDERS was added after the plan was made";
    Change { made: "CREATE INDEX by_note ON orders (note, customer_id)".into(), undone, expected }
}

/// Whether `error` refuses to enter the phase `into`, describes `change`, and says how to go on.
fn names(error: &Error, into: Phase, change: &Change) -> bool {
    // `change.expected` writes table names in capitals. PostgreSQL's errors write `public.orders`.
    // Reduce both forms to `orders` before comparing.
    let expected = change.expected.replace("ORDERS", "orders").replace("RETURNS", "returns");
    matches!(error, Error::Gate { into: closed, reasons, .. } if *closed == into.name()
        && reasons.replace("public.", "").contains(&expected) 
        && (reasons.contains("plan again") || reasons.contains("migrate adopt")))
}

async fn has_new_ids(session: &mut Session) -> bool {
    session.rows("SELECT id_new FROM customers WHERE 1 = 0", &[]).await.is_ok()
}

async fn a_change_after_the_plan_stops_it_and_is_named(engine: Engine) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    shop::create(&mut session, PATH).await;
    shop::fill(&mut session, PATH, 50).await;
    let plan = survey(&mut session, &PATH.wish(), &SystemClock).await.unwrap();
    let begin = || Migration::begin(&database.address, &plan, options());
    let changes = [column(), child(engine), index(engine)];
    for change in &changes {
        run(&mut session, &change.made).await;
        let error = begin().await.unwrap_err();
        assert!(names(&error, Phase::Planned, change), "{error}");
        assert_eq!(Migration::all(&database.address).await.unwrap(), [], "nothing was kept");
        run(&mut session, change.undone).await;
    }
    let mut migration = begin().await.unwrap();
    for change in &changes {
        run(&mut session, &change.made).await;
        let error = migration.advance().await.unwrap_err();
        assert!(names(&error, Phase::Expanded, change), "{error}");
        assert!(!has_new_ids(&mut session).await, "nothing was done");
        run(&mut session, change.undone).await;
    }
    advance_to(&mut migration, Phase::Backfilled).await;
    assert!(has_new_ids(&mut session).await);
    // From here on, an unrelated new column does no harm. A new foreign key or index on the old ids
    // still stops the migration, because it would be lost when the old ids are dropped.
    run(&mut session, &column().made).await;
    for (change, into) in [(child(engine), Phase::Constrained), (index(engine), Phase::Constrained)]
    {
        run(&mut session, &change.made).await;
        let error = migration.advance().await.unwrap_err();
        assert!(names(&error, into, &change), "{error}");
        run(&mut session, change.undone).await;
    }
    run(&mut session, column().undone).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let change = child(engine);
    if engine != Engine::Sqlite {
        // Skip SQLite, where a foreign key cannot refer to the old key in this phase.
        run(&mut session, &change.made).await;
        let error = migration.advance().await.unwrap_err();
        assert!(names(&error, Phase::Contracted, &change), "{error}");
        run(&mut session, change.undone).await;
    }
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn a_dropped_object_is_named_and_can_be_created_again(engine: Engine) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    shop::create(&mut session, PATH).await;
    shop::fill(&mut session, PATH, 50).await;
    let plan = survey(&mut session, &PATH.wish(), &SystemClock).await.unwrap();
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Backfilled).await;
    run(&mut session, "DROP TABLE shipments").await;
    // While the table is missing, the migration can neither advance nor roll back.
    let expected = "table shipments was removed after the plan was made: create it again as it was";
    for attempt in [migration.advance().await, migration.roll_back().await] {
        let error = attempt.unwrap_err();
        assert!(error.to_string().replace("public.", "").contains(expected), "{error}");
    }
    let (old, new) = (PATH.old_type(engine).0, "BIGINT");
    let shipments = |columns: &str, reference: &str| {
        format!(
            "CREATE TABLE shipments (id INTEGER, number INTEGER, line INTEGER, {columns}, CONSTRAINT shipments_pkey PRIMARY KEY (id){reference})"
        )
    };
    let reference = ", CONSTRAINT shipments_line FOREIGN KEY (customer_id, number, line) \
        REFERENCES order_lines (customer_id, number, line) ON DELETE CASCADE";
    let both = format!("customer_id {old}, customer_id_new {new}");
    for (columns, reference, expected) in [
        (
            format!("customer_id {old}"),
            reference,
            "column customer_id_new of shipments was removed",
        ),
        (format!("customer_id_new {new}"), "", "column customer_id of shipments was removed"),
        (both.clone(), "", "reference shipments_line of shipments was removed"),
    ] {
        run(&mut session, &shipments(&columns, reference)).await;
        let error = migration.advance().await.unwrap_err();
        assert!(error.to_string().replace("public.", "").contains(expected), "{error}");
        run(&mut session, "DROP TABLE shipments").await;
    }
    run(&mut session, &shipments(&both, reference)).await;
    run(&mut session, "CREATE INDEX shipments_by_line ON shipments (customer_id, number, line)")
        .await;
    // The table has lost its triggers.
    migration.adopt(&Links::default()).await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    migration.forget().await.unwrap();
    let plan = survey(&mut session, &PATH.wish(), &SystemClock).await.unwrap();
    let mut migration = Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
}

every_engine!(
    a_change_after_the_plan_stops_it_and_is_named,
    a_dropped_object_is_named_and_can_be_created_again
);
