//! Tests that columns which hold old ids without a foreign key close a gate.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Links, survey};
use idgen_migrate::session::Engine;
use idgen_migrate::{Migration, Phase};

use crate::answered::survey_with;
use crate::course::advance_to;
use crate::every_engine;
use crate::obstacles::closed;
use crate::trial::{PAIR, Trial, accepting};

/// Returns the columns that stop the plan.
pub(crate) async fn stopping(trial: &Trial) -> Vec<String> {
    let mut session = trial.database.session().await;
    let plan = survey(&mut session, &trial.wish, &SystemClock).await.unwrap();

    let mut columns = Vec::new();
    for finding in plan.findings.iter().filter(|finding| finding.name == "unlinked") {
        let (facts, _advice) = finding.what.split_once(": ").unwrap();
        columns.extend(facts.split("; ").map(|fact| fact.split(' ').next().unwrap().to_owned()));
    }
    columns.sort();
    columns
}

async fn uuids_give_a_reference_away_whatever_its_name(engine: Engine) {
    let kind = if engine == Engine::Postgres { "uuid" } else { "CHAR(36)" };
    let [id, other] = [1, 2].map(|n| format!("'d9428888-122b-41b8-b85c-61cd3cbb321{n}'"));
    let schema = format!(
        "CREATE TABLE p (id {kind} PRIMARY KEY); INSERT INTO p VALUES ({id}); \
         CREATE TABLE e (site {kind}, note TEXT, p_id {kind}); \
         INSERT INTO e VALUES ({id}, 'it''s ?', {other}), ({other}, {id}, NULL)"
    );
    let trial = Trial::new(engine, &schema).await;
    assert_eq!(stopping(&trial).await, ["e.note", "e.site"]);
    let refused =
        Migration::begin(&trial.database.address, &trial.plan().await, accepting(&[])).await;
    let error = refused.unwrap_err().to_string();
    assert!(error.contains("--reference") && error.contains("`--accept unlinked`"), "{error}");
}

async fn small_numbers_are_a_question_unless_a_name_explains_them(engine: Engine) {
    let list = |row: &dyn Fn(u32) -> String| (1..=40).map(row).collect::<Vec<_>>().join(", ");
    let schema = format!(
        "CREATE TABLE posts (id INT PRIMARY KEY); INSERT INTO posts VALUES {}; \
         CREATE TABLE tags (id INT PRIMARY KEY); \
         CREATE TABLE e (post_id INT, topic INT, quantity INT, cents INT, tag_id INT, \
         owner_type VARCHAR(20), owner_id INT, item_type VARCHAR(20), item_id INT); INSERT INTO e VALUES {}",
        list(&|n| format!("({n})")),
        list(&|n| {
            format!("(1, {n}, {}, {}, {n}, 'Blog::Post', 2, 'Tag', {n})", n % 9 + 1, n * 25)
        })
    );
    let mut trial = Trial::new(engine, &schema).await;
    trial.wish.table = "posts".into();
    assert_eq!(
        stopping(&trial).await,
        ["e.owner_id:owner_type=Blog::Post", "e.post_id", "e.topic"]
    );
}

async fn a_key_without_a_counter_may_be_a_reference(engine: Engine) {
    let rows = (1..=50).map(|n| format!("({n}, {n})")).collect::<Vec<_>>().join(", ");
    for table in ["acc", "users"] {
        let schema = format!(
            "CREATE TABLE e (id INT PRIMARY KEY, created_by INT); INSERT INTO e VALUES {rows}; \
             CREATE TABLE {table} (id INT PRIMARY KEY); INSERT INTO {table} SELECT id FROM e"
        );
        let mut trial = Trial::new(engine, &schema).await;
        trial.wish.table = table.into();
        assert_eq!(stopping(&trial).await, ["e.created_by", "e.id"]);
    }
}

async fn a_table_of_details_may_share_the_key(engine: Engine) {
    let schema = "CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (1), (2), (3); \
        CREATE TABLE user_profiles (id INT PRIMARY KEY); INSERT INTO user_profiles VALUES (2); \
        CREATE TABLE user_roles (id INT PRIMARY KEY); INSERT INTO user_roles VALUES (1); \
        CREATE TABLE user_grants (id INT PRIMARY KEY, holder INT, role INT, \
        FOREIGN KEY (holder) REFERENCES users (id), FOREIGN KEY (role) REFERENCES user_roles (id)); \
        INSERT INTO user_grants VALUES (1, 1, 1)";
    let mut trial = Trial::of(engine, schema, "users", crate::shop::flakes()).await;
    assert_eq!(stopping(&trial).await, ["user_profiles.id"]);

    // The operator declares that key, and by mistake also a column with the ids of roles.
    let links = Links::default().reference("user_profiles.id").reference("user_grants.role");
    let plan = survey_with(&mut trial.session, &trial.wish, &links, &SystemClock).await.unwrap();
    let wrong: Vec<_> = plan.findings.iter().filter(|finding| finding.name == "types").collect();
    assert!(matches!(wrong[..], [one] if one.what.contains("key to user_roles")), "{wrong:?}");
}

async fn flags_and_counts_are_no_references(engine: Engine) {
    let schema = "CREATE TABLE users (id INT PRIMARY KEY, is_owner INT, has_parent INT, total_users INT UNIQUE, \
        last_user INT UNIQUE, friend_user_ids TEXT); INSERT INTO users VALUES (1, 1, 1, 1, 1, '1,2')";
    let trial = Trial::of(engine, schema, "users", crate::shop::flakes()).await;
    assert_eq!(stopping(&trial).await, ["users.friend_user_ids", "users.last_user"]);
}

async fn a_name_belongs_to_the_table_that_it_fits_best(engine: Engine) {
    let schema = "CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1); \
        CREATE TABLE work_orders (id INT PRIMARY KEY); \
        CREATE TABLE rush_orders (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES orders (id)); \
        CREATE TABLE e (work_order_id INT, rush_order_id INT, last_order_id INT); INSERT INTO e VALUES (1, 1, 1)";
    let trial = Trial::of(engine, schema, "orders", crate::shop::flakes()).await;
    assert_eq!(stopping(&trial).await, ["e.last_order_id", "e.rush_order_id"]);
}

/// Creates 50 rows in the table `root`, and runs `more`.
async fn fifty(engine: Engine, root: &str, more: &str) -> Trial {
    let rows = (1..=50).map(|n| format!("({n})")).collect::<Vec<_>>().join(", ");
    let schema = format!(
        "CREATE TABLE {root} (id INT PRIMARY KEY); INSERT INTO {root} VALUES {rows}; {more}"
    );
    Trial::of(engine, &schema, root, crate::shop::flakes()).await
}

async fn the_name_of_a_join_table_hides_no_reference(engine: Engine) {
    let schema = "CREATE TABLE crate_owners (crate_id INT, owner_id INT, owner_kind INT); \
        INSERT INTO crate_owners SELECT id + 100, id, 0 FROM users; \
        CREATE TABLE members (id INT PRIMARY KEY, member_id INT); INSERT INTO members VALUES (77, 1); \
        CREATE TABLE blog_authors (author_id INT PRIMARY KEY); INSERT INTO blog_authors VALUES (1); \
        CREATE TABLE e (owner_id INT, crate_owner_id INT, author_id INT); INSERT INTO e VALUES (1, 1, 1)";
    let trial = fifty(engine, "users", schema).await;
    assert_eq!(
        stopping(&trial).await,
        ["crate_owners.owner_id", "e.owner_id", "members.member_id"]
    );
}

async fn a_table_that_gives_users_a_role_hides_no_reference(engine: Engine) {
    let schema = "CREATE TABLE review_assignees (id INT PRIMARY KEY, user_id INT, \
        FOREIGN KEY (user_id) REFERENCES users (id)); \
        CREATE TABLE contract_payers (id INT PRIMARY KEY, user_id INT, FOREIGN KEY (user_id) REFERENCES users (id)); \
        CREATE TABLE issues (assignee_id INT, payer_id INT, review_assignee_id INT); \
        INSERT INTO issues SELECT id, id, id FROM users";
    let trial = fifty(engine, "users", schema).await;
    assert_eq!(stopping(&trial).await, ["issues.assignee_id", "issues.payer_id"]);
}

async fn a_column_with_few_ids_is_a_question(engine: Engine) {
    for root in ["users", "agents"] {
        let schema = format!(
            "CREATE TABLE tickets (n INT PRIMARY KEY, ticket_owner INT, handler INT, status INT); \
             CREATE INDEX by_owner ON tickets (ticket_owner); CREATE INDEX by_handler ON tickets (handler); \
             CREATE INDEX by_status ON tickets (status); \
             INSERT INTO tickets SELECT 1000 + a.id * 8 + b.id, a.id % 4 + 1, a.id % 4 + 1, a.id % 4 + 1 \
             FROM {root} a, {root} b WHERE b.id <= 8"
        );
        let trial = fifty(engine, root, &schema).await;
        assert_eq!(stopping(&trial).await, ["tickets.handler", "tickets.ticket_owner"]);
    }
}

async fn a_tables_own_key_is_no_polymorphic_reference(engine: Engine) {
    let counted = match engine {
        Engine::Postgres => "serial PRIMARY KEY",
        Engine::MariaDb => "INT AUTO_INCREMENT PRIMARY KEY",
        Engine::Sqlite => "INTEGER PRIMARY KEY",
    };
    let schema = format!(
        "CREATE TABLE events (event_id {counted}, event_type VARCHAR(20)); \
         INSERT INTO events (event_type) SELECT 'login' FROM users WHERE id <= 30; \
         CREATE TABLE settings (owner_id INTEGER PRIMARY KEY, owner_type VARCHAR(20)); \
         INSERT INTO settings VALUES (1, 'User')"
    );
    let trial = fifty(engine, "users", &schema).await;
    assert_eq!(stopping(&trial).await, ["settings.owner_id:owner_type=User"]);
}

async fn a_reference_that_appears_later_closes_the_last_gate(engine: Engine) {
    let mut trial = Trial::new(engine, PAIR).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    // MariaDB allows no foreign key in a partitioned table.
    let how = if engine == Engine::MariaDb { "PARTITION BY HASH (n)" } else { "" };
    trial.run(&format!("CREATE TABLE e (n INT, p_id BIGINT) {how}")).await;
    trial.run("INSERT INTO e VALUES (77, 2)").await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("e.p_id") && reasons.contains("--accept unlinked"), "{reasons}");
    trial.run("UPDATE e SET p_id = (SELECT id_new FROM p WHERE id = e.p_id)").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

every_engine!(
    schemas:
    a_table_of_details_may_share_the_key,
    flags_and_counts_are_no_references,
    the_name_of_a_join_table_hides_no_reference,
    a_table_that_gives_users_a_role_hides_no_reference,
    a_column_with_few_ids_is_a_question,
    a_tables_own_key_is_no_polymorphic_reference,
    a_name_belongs_to_the_table_that_it_fits_best,
    uuids_give_a_reference_away_whatever_its_name,
    small_numbers_are_a_question_unless_a_name_explains_them,
    a_key_without_a_counter_may_be_a_reference,
    a_reference_that_appears_later_closes_the_last_gate
);
