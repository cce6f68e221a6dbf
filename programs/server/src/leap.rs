//! Guards against a mistyped next number for a sequence, in every protocol.

use idgen_range::{MAX_NUMBER, Status};

use crate::refusal::{Reason, Refusal};

/// Refuses to move a sequence to `next` if that leaves less than a thousandth of its remaining
/// numbers. A sequence never goes back, so a few extra digits could exhaust it for good. `old` is
/// `None` for a new sequence.
pub(crate) fn check_leap(old: Option<&Status>, next: u64) -> Result<(), Refusal> {
    let (from, limit) = match old {
        Some(old) if old.kind.reuses_numbers() => return Ok(()),
        Some(old) if old.limit > 0 => (old.next, old.limit),
        _ => (1, MAX_NUMBER),
    };
    if next > limit || limit - next >= limit.saturating_sub(from) / 1_000 {
        return Ok(());
    }

    Err(Reason::Conflict.because(format!(
        "next={next} would use up nearly all numbers up to the limit of {limit}, and a sequence \
         never goes back; if you mean that, add confirm_leap=true to a PUT"
    )))
}
