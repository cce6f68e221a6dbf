//! The style of progress bars.

use std::fmt;

use indicatif::{ProgressState, ProgressStyle};

/// Returns the style for an indicatif template. Adds the placeholder `{rate}`, which shows items
/// per second as a whole number. indicatif's own `{per_sec}` prints four decimals.
pub(crate) fn style(template: &str) -> ProgressStyle {
    let rate = |state: &ProgressState, text: &mut dyn fmt::Write| {
        let _ = write!(text, "{:.0}/s", state.per_sec());
    };
    let style = ProgressStyle::with_template(template);
    style.unwrap_or_else(|_| ProgressStyle::default_bar()).with_key("rate", rate)
}
