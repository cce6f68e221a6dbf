//! Foreign keys that are checked at the end of the transaction.

use crate::schema::{Finding, Plan, Reference};

/// Findings about deferred foreign keys.
pub(super) fn findings(plan: &Plan) -> Vec<Finding> {
    let is_deferrable = |reference: &&Reference| {
        let clauses = &reference.clauses;
        clauses.contains("DEFERRABLE") && !clauses.contains("NOT DEFERRABLE")
    };
    let finding = |reference: &Reference| {
        Finding::care(format!(
            "{} is deferrable: until the phase constrained, if a row is written before the row \
             that it refers to, only the backfill gives it its new id",
            reference.name
        ))
    };
    plan.references.iter().filter(is_deferrable).map(finding).collect()
}

/// Whether a foreign key is checked at the end of the transaction.
pub(super) fn is_late(reference: &Reference) -> bool {
    let clauses = reference.clauses.to_ascii_uppercase();
    let words: Vec<_> = clauses.split_whitespace().collect();
    let says = |what: [&str; 2]| words.windows(2).any(|pair| pair == what);
    says(["INITIALLY", "DEFERRED"]) && !says(["NOT", "DEFERRABLE"])
}
