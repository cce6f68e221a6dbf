//! The routes with which an operator declares what a store has kept through a restart or a restore.

use idgen_range::Sequences;
use serde_json::json;
use tracing::warn;

use super::answer::{self, Answer};
use super::call::{Call, is_true};
use super::sequences::description;
use crate::numbers::Subject;
use crate::refusal::Reason;

/// Lets stopped sequences continue at their stored numbers, as `idgen sequence resume` does.
pub(super) async fn resume(call: Call) -> Answer {
    let caller = call.admin()?;
    caller.check_namespace("*")?;

    let [declared] = call.parameters(["nothing_was_lost"])?;
    if !is_true("nothing_was_lost", declared.as_deref())? {
        return Err(Reason::BadRequest.because(
            "a crash that lost writes looks like a clean restart, and numbers would then repeat; set \
             each sequence instead, or add nothing_was_lost=true if the store has every write",
        ));
    }

    let resumed =
        call.service.ask(&caller, Subject::Operator, Sequences::declare_nothing_lost).await?;
    call.service.failure_log.forget();
    for status in &resumed {
        warn!(
            "the sequence '{}' resumes at {}, as requested by {}",
            status.name, status.next, caller.name
        );
    }

    let advice = call.service.advice(&caller);
    let resumed: Vec<_> = resumed.iter().map(|status| description(status, &advice)).collect();
    Ok(answer::json(&json!({ "resumed": resumed })))
}

/// Lets unknown names count as new sequences again, as `idgen sequence confirm` does.
pub(super) async fn confirm(call: Call) -> Answer {
    let caller = call.admin()?;
    caller.check_namespace("*")?;

    let [declared] = call.parameters(["none_missing"])?;
    if !is_true("none_missing", declared.as_deref())? {
        return Err(Reason::BadRequest.because(
            "a restore with errors can lose any sequence, which would then restart at 1; set all \
             lost sequences, and then add none_missing=true",
        ));
    }

    call.service.ask(&caller, Subject::Operator, Sequences::confirm).await?;
    call.service.failure_log.forget();
    warn!("{} has confirmed that no sequence is missing", caller.name);
    Ok(answer::json(&json!({ "status": "confirmed" })))
}
