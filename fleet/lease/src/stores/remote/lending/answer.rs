//! The answer to a borrower's request, and its form in `fleet/client/PROTOCOL.md`.

use core::time::Duration;

use idgen_core::layout::Parts;
use idgen_core::{Scheme, UnixTime};
use serde_json::{Value, json};

use super::loan::{LentWindow, Loan};

/// The answer to a borrower's request.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Lent {
    /// The borrower's new state, with its windows.
    pub loan: Loan,
    /// The scheme of the windows.
    pub scheme: Scheme,
    /// The store's time.
    pub now: UnixTime,
    /// How far ahead of the clock a window can end.
    pub window: Duration,
    /// When the borrower should ask again.
    pub again: Duration,
}

impl Lent {
    /// The body of the answer. `ticket` is the signed loan, and `nonce` is that of the request.
    #[must_use]
    pub fn answer(&self, ticket: &str, nonce: &str) -> Value {
        json!({
            "ticket": ticket,
            "nonce": nonce,
            "layout": layout(&self.scheme),
            "now": self.now.as_nanos().to_string(),
            "window_ms": self.window.as_millis(),
            "again_ms": self.again.as_millis(),
            "windows": self.loan.windows().iter().map(window).collect::<Value>(),
        })
    }
}

fn window(LentWindow { node, from, until }: &LentWindow) -> Value {
    json!({ "node": node.to_string(), "from": from.to_string(), "until": until.to_string() })
}

/// Describes a layout by bit masks, so that a borrower can build ids without parsing it.
fn layout(Scheme { layout, timebase, .. }: &Scheme) -> Value {
    // A field's mask is the id that has the field's greatest value and zeros elsewhere, without the
    // constant bits. Packing cannot fail, because zero and those values fit their fields.
    let zero = Parts::default();
    let constant = layout.pack(zero).unwrap_or(0);
    let mask = |parts| format!("{:x}", layout.pack(parts).unwrap_or(0) ^ constant);
    let Parts { tick, node, sequence, .. } = layout.unpack(u128::MAX);

    json!({
        "bits": layout.width(),
        "fields": layout.to_string(),
        "epoch_unix_nanos": timebase.map(|base| base.epoch().as_nanos().to_string()),
        "tick_nanos": timebase.map(|base| base.tick_nanos()),
        "tick_mask": mask(Parts { tick, ..zero }),
        "node_mask": mask(Parts { node, ..zero }),
        "sequence_mask": mask(Parts { sequence, ..zero }),
        "constant": format!("{constant:x}"),
    })
}
