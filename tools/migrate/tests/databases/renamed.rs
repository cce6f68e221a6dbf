//! Tests that the old names come back after the last phase.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use crate::course::advance_to;
use crate::dump::rows;
use crate::every_engine;
use crate::trial::Trial;
use crate::widening::unordered;

const SHOP: &str = "CREATE TABLE p (id BIGINT NOT NULL PRIMARY KEY, parent BIGINT, \
    CONSTRAINT p_parent FOREIGN KEY (parent) REFERENCES p (id)); \
    CREATE TABLE o (p_id BIGINT NOT NULL, n INT NOT NULL, CONSTRAINT o_once UNIQUE (p_id, n), \
    CONSTRAINT o_p FOREIGN KEY (p_id) REFERENCES p (id) ON DELETE CASCADE); \
    CREATE INDEX o_by_n ON o (n, p_id); INSERT INTO p VALUES (1, NULL), (2, 1); INSERT INTO o VALUES (2, 7)";

/// SQLite's tables are written anew, so compare what SQLite reports about them.
async fn schema(trial: &mut Trial) -> Vec<String> {
    if trial.database.engine != Engine::Sqlite {
        return unordered(&trial.database).await;
    }
    let query = "WITH t (name) AS (VALUES ('p'), ('o')) \
        SELECT t.name, c.name, c.pk || c.\"notnull\" FROM t, pragma_table_info(t.name) c \
        UNION ALL SELECT i.name, c.name, c.seqno FROM t, pragma_index_list(t.name) i, pragma_index_info(i.name) c \
        UNION ALL SELECT f.\"from\", f.\"to\", f.on_delete FROM t, pragma_foreign_key_list(t.name) f";
    rows(&mut trial.session, query).await
}

async fn the_schema_is_the_same_as_before(engine: Engine) {
    let mut trial = Trial::new(engine, SHOP).await;
    let before = schema(&mut trial).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    assert!(migration.rename().await.unwrap_err().to_string().contains("advance to contracted"));
    advance_to(&mut migration, Phase::Contracted).await;
    if engine != Engine::Sqlite {
        let body = "DELETE FROM p WHERE id_new < 0";
        let body = if engine == Engine::Postgres {
            format!("LANGUAGE sql AS '{body}'")
        } else {
            body.into()
        };
        trial.run(&format!("CREATE PROCEDURE tidy() {body}")).await;
        assert!(migration.rename().await.unwrap_err().to_string().contains("procedure tidy"));
        trial.run("DROP PROCEDURE tidy").await;
    }
    assert!(migration.rename().await.unwrap().iter().all(|step| step.attempts > 0));
    assert!(migration.rename().await.unwrap().iter().all(|step| step.attempts == 0));
    assert_eq!(schema(&mut trial).await, before);
    assert_eq!(trial.count("o JOIN p ON p.id = o.p_id AND p.id > 2").await, 1);
    assert!(trial.session.run("INSERT INTO o (p_id, n) VALUES (2, 8)").await.is_err());
}

every_engine!(schemas: the_schema_is_the_same_as_before);
