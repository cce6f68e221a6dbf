//! Shows the progress of a migration on a terminal.

use std::io::Write as _;
use std::sync::{Mutex, MutexGuard};

use idgen::input::escaped;
use idgen_fork::IgnorePoison;
use idgen_migrate::{Phase, Watch};
use indicatif::ProgressBar;

use crate::output::progress;
use crate::text::width::{error_columns, fitted_to};

/// Prints a line for each step to standard error. Below these lines, a status line shows a bar for
/// the column that is being filled, or the reason for a wait.
#[derive(Default)]
pub(super) struct Progress {
    shown: Mutex<Shown>,
    hides_steps: bool,
}

#[derive(Default)]
struct Shown {
    /// The status line. Dropping it erases it from the terminal.
    status: Option<ProgressBar>,
    /// The column whose rows the status line counts. Empty if the line only shows why we wait.
    column: String,
    /// The most recently printed reason why the next phase has to wait. Used to avoid repeating it.
    gate: String,
}

impl Progress {
    /// Creates a display that shows each step only in the status line.
    pub(super) fn without_steps() -> Self {
        Self { hides_steps: true, ..Self::default() }
    }

    /// Prints lines in which the caller has escaped the names.
    pub(super) fn print(&self, lines: &str) {
        self.clear();
        let text = fitted_to(lines, error_columns().unwrap_or(usize::MAX));
        // If standard error is closed, the migration continues without showing its progress.
        let _ = anstream::stderr().write_all(text.as_bytes());
    }

    /// Erases the status line. Call this before you print anything, or the text would begin on the
    /// same line.
    pub(super) fn clear(&self) {
        let mut shown = self.shown();
        shown.status = None;
        shown.column.clear();
    }

    fn shown(&self) -> MutexGuard<'_, Shown> {
        self.shown.lock().ignore_poison()
    }
}

impl Watch for Progress {
    fn step(&self, title: &str) {
        match self.hides_steps {
            true => self.waits(title),
            false => self.print(&format!("  {}\n", escaped(title))),
        }
    }

    fn rows(&self, what: &str, done: i64, total: i64) {
        let what = &*escaped(what);
        let mut shown = self.shown();
        if shown.column != what {
            shown.column = what.to_owned();
            shown.status = None;
        }

        let bar = shown.status.get_or_insert_with(|| {
            status_line("{msg:32!} {wide_bar} {pos}/{len} rows  {rate}  {eta} left")
        });
        bar.update(|state| {
            state.set_len(total.unsigned_abs());
            state.set_pos(done.unsigned_abs());
        });
        // After a wait, the bar still shows the reason for waiting. Put the column's name back.
        if bar.message() != what {
            bar.set_message(what.to_owned());
        }
    }

    fn gate(&self, into: Phase, reason: &str) {
        // Print the reason only if it has changed. Ignore the numbers in it, because times and
        // counts change with every call.
        let without_numbers = reason.replace(|part: char| part.is_ascii_digit() || part == '.', "");
        if self.shown().gate != without_numbers {
            self.shown().gate = without_numbers;
            self.print(&format!("  waiting to enter {into}: {}\n", escaped(reason)));
        }
    }

    fn waits(&self, why: &str) {
        let mut shown = self.shown();
        let status = shown.status.get_or_insert_with(|| status_line("  {wide_msg}"));
        status.set_message(escaped(why).into_owned());
    }
}

fn status_line(template: &str) -> ProgressBar {
    ProgressBar::no_length().with_style(progress::style(template))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_shows_the_reason_of_a_wait_only_while_it_lasts() {
        let progress = Progress::default();
        let status = || progress.shown().status.as_ref().map(|bar| (bar.message(), bar.position()));
        progress.rows("customers.id_new", 2_000, 10_000);
        assert_eq!(status(), Some(("customers.id_new".into(), 2_000)));
        progress.waits("replicas lag behind");
        assert_eq!(status(), Some(("replicas lag behind".into(), 2_000)));
        progress.rows("customers.id_new", 4_000, 10_000);
        assert_eq!(status(), Some(("customers.id_new".into(), 4_000)));
        progress.waits("paused");
        progress.step("index customers_pkey_new");
        assert_eq!(status(), None);
    }
}
