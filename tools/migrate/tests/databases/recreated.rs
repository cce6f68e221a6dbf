//! Tests of the app's views, triggers and checks that follow the ids to the new columns.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine::Postgres;
use idgen_migrate::target::Target;

use crate::course::advance_to;
use crate::trial::{PAIR, Trial};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_a_check_for_equality_of_two_references_moves_to_the_new_ids() {
    let schema = format!(
        "{PAIR}; CREATE TABLE f (a int REFERENCES p, b int REFERENCES p, n int, \
         CONSTRAINT differ CHECK (a <> b OR n > 5), CONSTRAINT some_id CHECK (num_nonnulls(a, b) > 0), \
         CONSTRAINT ordered CHECK (a <= b), CONSTRAINT constant CHECK (a <> 9), \
         CONSTRAINT other CHECK (a <> n), CONSTRAINT summed CHECK (a <> b + 7)); INSERT INTO f VALUES (1, 2, 0)"
    );
    let mut trial = Trial::of(Postgres, &schema, "p", Target::uuid()).await;
    let findings = trial.plan().await.findings;
    let lost = findings.iter().filter(|it| it.name == "lost");
    let lost: Vec<_> = lost.filter_map(|it| it.what.split(' ').nth(1)).collect();
    assert_eq!(lost, ["constant", "ordered", "other", "summed"]);
    let mut migration = trial.begin(&["lost"]).await;
    for phase in [Phase::OldWritesStopped, Phase::Contracted] {
        advance_to(&mut migration, phase).await;
        let error = trial.session.run("UPDATE f SET b_new = a_new").await.unwrap_err();
        assert!(error.to_string().contains("differ"), "{phase}: {error}");
    }
    let checks = "pg_constraint WHERE conrelid = 'f'::regclass AND contype = 'c' AND convalidated";
    assert_eq!(trial.count(checks).await, 2);
}
