//! The largest batch to request from one server.
//!
//! The server may refuse a batch as too large, or need longer for it than the timeout allows. So
//! the ceiling falls after a failure, and rises again after quick answers.

use core::time::Duration;

/// How long the ceiling stays low after a server has refused a batch size. Larger sizes are then
/// tried again, because the operator may have raised the server's limit.
const REFUSAL_LASTS: Duration = Duration::from_secs(60);

#[derive(Clone)]
pub(crate) struct Ceiling {
    pub(crate) count: usize,
    /// The ceiling does not rise before this instant of monotonic time.
    fixed_until: Duration,
}

impl Ceiling {
    pub(crate) fn new(count: usize) -> Self {
        Self { count: count.max(1), fixed_until: Duration::ZERO }
    }

    pub(crate) fn after_refusal(&mut self, asked: usize, now: Duration) {
        self.after_failure(asked);
        self.fixed_until = now + REFUSAL_LASTS;
    }

    pub(crate) fn after_failure(&mut self, asked: usize) {
        self.count = (asked / 2).max(1);
    }

    pub(crate) fn after_quick_answer(&mut self, asked: usize, now: Duration) {
        self.raise(asked * 2, now);
    }

    /// Raises the ceiling a little after a slow answer. The network may have caused the delay, so a
    /// larger batch may still work.
    pub(crate) fn after_slow_answer(&mut self, asked: usize, now: Duration) {
        self.raise(asked + 100, now);
    }

    fn raise(&mut self, count: usize, now: Duration) {
        if self.fixed_until <= now {
            self.count = self.count.max(count);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_size_is_tried_again_after_a_while() {
        let mut ceiling = Ceiling::new(1_000);
        ceiling.after_refusal(200, Duration::ZERO);
        ceiling.after_failure(100);
        ceiling.after_quick_answer(50, REFUSAL_LASTS / 2);
        assert_eq!(ceiling.count, 50);
        ceiling.after_quick_answer(50, REFUSAL_LASTS);
        assert_eq!(ceiling.count, 100);
    }

    #[test]
    fn after_failures_the_ceiling_rises_at_once() {
        let mut ceiling = Ceiling::new(1_000);
        (0..20).for_each(|_| ceiling.after_failure(ceiling.count));
        ceiling.after_quick_answer(ceiling.count, Duration::ZERO);
        assert_eq!(ceiling.count, 2);
    }
}
