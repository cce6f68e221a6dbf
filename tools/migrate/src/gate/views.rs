//! The check that the views of a migration still match its tables.
//!
//! The views show the new ids under the old column names, in a schema of their own.

use crate::check::{Check, DEPENDENTS, VIEWS};
use crate::engine::viewing::{Comparison, Contents, Hazard, Running, Scope};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::{Error, Phase};

/// Combines a view schema's stored record with the current state of all migrations.
pub(crate) async fn scope(
    session: &mut Session,
    schema: &str,
    contents: Contents,
) -> Result<Scope, Error> {
    let running = |MigrationState { plan, phase, .. }| Running {
        is_shown: contents.shows(&plan),
        plan,
        phase,
    };
    let migrations = store::states(session).await?.into_iter().map(running).collect();
    Ok(Scope { schema: schema.into(), contents, migrations, further: Vec::new() })
}

/// Returns a check for each schema that shows the migration's new ids, plus a passing check for
/// each warning.
pub(crate) async fn checks(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Vec<Check>, Error> {
    // No refresh is possible during the last phase, so nothing may keep that phase from ending.
    let is_asked = state.plan.details.view_schema.is_some()
        && state.phase >= Phase::Verified
        && !state.is_contracting();
    if !is_asked {
        return Ok(Vec::new());
    }
    let Some(viewing) = session.sql().viewing() else { return Ok(Vec::new()) };

    let mut checks = Vec::new();
    for (schema, contents) in viewing.schemas(session, &state.plan).await? {
        let scope = scope(session, &schema, contents).await?;
        let comparison = viewing.compare(session, &scope).await?;
        checks.push(verdict(&schema, &comparison));

        // The check `schema` reports a reference that is not in the plan.
        let mut warnings = comparison.warnings;
        for Hazard { check, subject, what } in comparison.hazards {
            if check == DEPENDENTS || scope.contents.accepted.contains(&subject) || !state.is_idle()
            {
                warnings.push(what);
            } else {
                let found = format!(
                    "{what}; only if that cannot happen, run `idgen migrate views --schema {} \
                     --accept {check}`",
                    idgen_lease::shell::quoted(&schema)
                );
                checks.push(Check::new(VIEWS, false, found));
            }
        }
        let warnings = warnings.iter().map(|warning| format!("warning: {warning}"));
        checks.extend(warnings.map(|warning| Check::new(VIEWS, true, warning)));
    }
    Ok(checks)
}

/// Builds the check for one schema. Missing features (`gaps`) only cause a warning.
fn verdict(schema: &str, comparison: &Comparison) -> Check {
    let Comparison { stale, gaps, strays, obstacles, .. } = comparison;
    let refresh =
        format!("run `idgen migrate views --schema {}`", idgen_lease::shell::quoted(schema));

    let mut faults = [obstacles.as_slice(), strays].concat();
    if !stale.is_empty() {
        faults.push(format!("{}: {refresh}", stale.join(", ")));
    }

    let found = match (faults.is_empty(), gaps.is_empty()) {
        (false, _) => faults.join("; "),
        (true, false) => {
            format!("the views are outdated, so {}: {refresh}", gaps.join(", "))
        }
        (true, true) => format!("the views in {schema} match their tables"),
    };
    Check::new(VIEWS, faults.is_empty(), found)
}
