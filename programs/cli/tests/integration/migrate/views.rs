//! Tests the flags and the output of `idgen migrate views`.

use super::database::on_server;
use super::idgen;

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn views_prints_the_role_and_a_stale_view_closes_the_gate() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    let role = format!("desk_{}", std::process::id());
    database.run(&format!(
        "CREATE TABLE users (id serial PRIMARY KEY); CREATE TABLE products (); CREATE TABLE tags (); \
         CREATE ROLE {role}; ALTER ROLE {role} SET statement_timeout = '5s'"
    ));
    database.output("start users --to snowflake --key-order", 0);
    database.output("advance users --to verified", 0);
    database.assert_output("views users --role nobody_at_all", 1, &["there is no role"]);

    let arguments = ["views", "users", "--table", "products", "--role", &role];
    let sql = idgen(Some(&database.address), &arguments).stdout;
    assert!(sql.contains("'5s'") && sql.contains("search_path = 'next', 'public';"), "{sql}");
    database.run(&format!("{sql} TABLE next.products; DROP ROLE {role}_next, {role}"));

    database.run("ALTER TABLE products ADD price int");
    database.assert_output(
        "status users",
        0,
        &["closed views: next.products lacks the column price"],
    );
    database.assert_output("advance users", 1, &["idgen migrate views", "--accept views"]);
    database.output("advance users --accept views", 0);
    assert!(idgen(Some(&database.address), &["views", "--all-tables"]).stdout.is_empty());
    database.run("SELECT price FROM next.products, next.tags");
    database.assert_output("status users", 0, &["ok views: the views in next match"]);
}
