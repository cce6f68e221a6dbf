//! Finds composite foreign keys whose ON UPDATE CASCADE would fail during the migration.

use crate::check::CASCADES;
use crate::schema::{Finding, Plan, Reference};

/// Findings about foreign keys of several columns with ON UPDATE CASCADE.
///
/// Take a foreign key on `(customer_id, number)`. During the migration it has a copy on
/// `(customer_id_new, number)`, so both foreign keys include `number`. InnoDB runs one cascade at a
/// time. If `number` changes in the parent, the first foreign key cascades the change to the child.
/// The second foreign key then refuses the child's change, because it does not see the parent's new
/// value yet.
pub(super) fn findings(plan: &Plan) -> Vec<Finding> {
    let shares_a_column = |reference: &&Reference| {
        let carriers = || plan.carriers.iter().filter(|carrier| carrier.table == reference.table);
        let holds_ids = |name: &String| carriers().any(|carrier| carrier.column.name == *name);
        !reference.columns.iter().all(holds_ids)
    };
    let cascades =
        plan.references.iter().filter(|reference| reference.clauses.contains("ON UPDATE CASCADE"));
    let finding = |reference: &Reference| {
        let (name, table) = (&reference.name, &plan.tables[reference.table].name);
        let what = format!(
            "{name} of {table} is a composite foreign key with ON UPDATE CASCADE, and the server \
             cannot cascade through both it and its copy on the new ids: from the phase \
             constrained on, the server refuses updates of the key's columns that hold no ids \
             (error 1452); do not update those columns until the migration ends"
        );
        Finding::stop(CASCADES, what)
    };
    cascades.filter(shares_a_column).map(finding).collect()
}
