//! Tests that each type of a polymorphic column is judged by itself.

use idgen_migrate::Phase;
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;

use crate::course::advance_to;
use crate::declared::{begin, plan};
use crate::every_engine;
use crate::obstacles::closed;
use crate::trial::Trial;

const COMMENTS: &str = "CREATE TABLE c (owner_type VARCHAR(20), owner_id INT); \
    INSERT INTO c VALUES ('Post', 1), ('Photo', 2)";

/// Posts and photos with the same ids.
async fn blog(engine: Engine, more: &str) -> Trial {
    let schema = format!(
        "CREATE TABLE blog_post (id INT PRIMARY KEY); INSERT INTO blog_post VALUES (1), (2); \
         CREATE TABLE blog_photo (id INT PRIMARY KEY); INSERT INTO blog_photo VALUES (1), (2); {more}"
    );
    let mut trial = Trial::new(engine, &schema).await;
    trial.wish.table = "blog_post".into();
    trial
}

fn owner(value: &str) -> Links {
    Links::default().polymorphic("c.owner_id", "owner_type", value)
}

/// Checks that exactly the findings with these beginnings stop the plan.
async fn assert_stops(trial: &mut Trial, links: Links, expected: &[&str]) {
    let mut found = plan(trial, &links).await.unwrap().findings;
    found.retain(|finding| ["unlinked", "types"].contains(&finding.name.as_str()));
    let begin_so = found.iter().zip(expected).all(|(it, start)| it.what.starts_with(start));
    assert!(begin_so && found.len() == expected.len(), "{expected:?}: {found:#?}");
}

async fn djangos_content_types_name_the_table(engine: Engine) {
    let schema = "CREATE TABLE django_content_type (id INT PRIMARY KEY, app_label TEXT, model TEXT); \
        INSERT INTO django_content_type VALUES (7, 'blog', 'photo'), (8, 'blog', 'post'); \
        CREATE TABLE t (content_type_id INT, object_id INT, \
        FOREIGN KEY (content_type_id) REFERENCES django_content_type (id)); INSERT INTO t VALUES (7, 1), (8, 1)";
    let mut trial = blog(engine, schema).await;
    let declared = |value| Links::default().polymorphic("t.object_id", "content_type_id", value);
    let posts = "t.object_id:content_type_id=8 holds";
    assert_stops(&mut trial, Links::default(), &[posts]).await;
    assert_stops(&mut trial, declared("8"), &[]).await;
    let photos =
        "t.object_id:content_type_id=7 is declared, but this type names the table blog_photo";
    assert_stops(&mut trial, declared("7"), &[photos, posts]).await;
}

async fn the_operator_decides_on_each_type_that_names_no_table(engine: Engine) {
    let schema =
        "CREATE TABLE c (owner_type INT, owner_id INT); INSERT INTO c VALUES (7, 1), (8, 1)";
    let mut trial = blog(engine, schema).await;
    let both = ["c.owner_id:owner_type=7 may hold", "c.owner_id:owner_type=8 may hold"];
    assert_stops(&mut trial, Links::default(), &both).await;
    assert_stops(&mut trial, owner("8"), &both[..1]).await;
    assert_stops(&mut trial, Links::default().dismiss("c.owner_id:owner_type=7"), &both[1..]).await;
    assert_stops(&mut trial, owner("8").dismiss("c.owner_id"), &[]).await;
}

async fn a_mistyped_type_stops_the_plan(engine: Engine) {
    let mut trial = blog(engine, COMMENTS).await;
    assert_stops(&mut trial, owner("Posts"), &["c.owner_id:owner_type=Post holds"]).await;
    let unknown = "c.owner_id:owner_type=Posts is declared, but no row has this type";
    assert_stops(&mut trial, owner("Posts").dismiss("c.owner_id"), &[unknown]).await;
}

async fn a_type_that_appears_later_closes_the_last_gate(engine: Engine) {
    let mut trial = blog(engine, COMMENTS).await;
    let mut migration = begin(&mut trial, &owner("Post")).await;
    advance_to(&mut migration, Phase::Constrained).await;
    trial.run("INSERT INTO c (owner_type, owner_id) VALUES ('Article', 2)").await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("owner_type=Article") && !reasons.contains("Photo"), "{reasons}");
    migration.dismiss("c.owner_id:owner_type=Article").await.unwrap();
    advance_to(&mut migration, Phase::Contracted).await;
}

async fn a_rare_type_is_found_behind_many_rows(engine: Engine) {
    let doubled = "INSERT INTO c SELECT * FROM c; ".repeat(14);
    let schema = format!("{COMMENTS}; {doubled} INSERT INTO c VALUES ('Blog::Post', 2)");
    let mut trial = blog(engine, &schema).await;
    assert_stops(&mut trial, owner("Post"), &["c.owner_id:owner_type=Blog::Post holds"]).await;
}

async fn a_type_counts_if_its_table_shares_the_key(engine: Engine) {
    let schema = format!(
        "{COMMENTS}; CREATE TABLE polls (ptr INT PRIMARY KEY, FOREIGN KEY (ptr) REFERENCES blog_post (id)); \
         INSERT INTO c VALUES ('Poll', 2)"
    );
    let mut trial = blog(engine, &schema).await;
    assert_stops(&mut trial, owner("Post"), &["c.owner_id:owner_type=Poll holds"]).await;
}

async fn its_values_give_a_type_column_away(engine: Engine) {
    let schema = "CREATE TABLE l (type VARCHAR(20), target_id INT); \
        INSERT INTO l VALUES ('Post', 1), ('Photo', 2), ('Photo', 3)";
    let mut trial = blog(engine, schema).await;
    let plain = Links::default().reference("l.target_id");
    assert_stops(&mut trial, Links::default(), &["l.target_id may hold"]).await;
    assert_stops(&mut trial, plain.clone(), &["l.target_id is declared for all its rows"]).await;
    assert_stops(&mut trial, Links::default().polymorphic("l.target_id", "type", "Post"), &[])
        .await;
    trial.run("UPDATE l SET type = 'Heart' WHERE type = 'Post'").await;
    assert_stops(&mut trial, plain, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_advises_no_declaration_that_it_refuses() {
    let schema =
        format!("{COMMENTS}; CREATE TABLE log (post_id text); INSERT INTO log VALUES ('1')");
    let mut trial = blog(Engine::Postgres, &schema).await;
    trial.wish.target = Target::uuid();
    trial.assert_finding("unlinked", "into a column of their own").await;
    trial.assert_finding("unlinked", "declare it with --text-reference").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_enum_can_hold_the_types() {
    let schema = format!("CREATE TYPE k AS ENUM ('Post', 'Photo'); {COMMENTS}");
    let mut trial = blog(Engine::Postgres, &schema.replace("VARCHAR(20)", "k")).await;
    assert_stops(&mut trial, owner("Post"), &[]).await;
    let error = plan(&mut trial, &owner("post")).await.unwrap_err().to_string();
    assert!(error.contains("has no value 'post'"), "{error}");
}

every_engine!(
    schemas:
    djangos_content_types_name_the_table,
    the_operator_decides_on_each_type_that_names_no_table,
    a_mistyped_type_stops_the_plan,
    a_type_that_appears_later_closes_the_last_gate,
    a_rare_type_is_found_behind_many_rows,
    a_type_counts_if_its_table_shares_the_key,
    its_values_give_a_type_column_away
);
