//! The measured times of a contender over all rounds.

use std::fmt;

/// The measured times of one contender, in nanoseconds per id or other unit of work. There is one
/// time for each round.
#[derive(Clone, Debug)]
pub struct Figures {
    name: String,
    rounds: Vec<f64>,
    layout_limit: Option<f64>,
}

impl Figures {
    pub(crate) fn new(name: String, layout_limit: Option<f64>) -> Self {
        Self { name, rounds: Vec::new(), layout_limit }
    }

    pub(crate) fn push(&mut self, nanos: f64) {
        self.rounds.push(nanos);
    }

    /// The name of the contender.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The cost of one id in nanoseconds: the median over all rounds. It leaves out waits for the clock.
    #[must_use]
    pub fn nanos(&self) -> f64 {
        median(self.rounds.clone())
    }

    /// The rate that one thread can sustain, in ids per second. The cost of an id limits that rate,
    /// and so does the [layout](Self::layout_limit).
    #[must_use]
    pub fn a_second(&self) -> f64 {
        (1e9 / self.nanos()).min(self.layout_limit.unwrap_or(f64::INFINITY))
    }

    /// The most ids per second that the layout allows for one node id. It is `None` if the layout
    /// sets no limit, or the contender is not from [`generating`](crate::Contender::generating).
    #[must_use]
    pub fn layout_limit(&self) -> Option<f64> {
        self.layout_limit
    }

    /// Returns the rate in ids per second, if `count` ids took this long.
    #[must_use]
    pub fn rate_of(count: u64, took: std::time::Duration) -> f64 {
        count as f64 / took.as_secs_f64().max(1e-9)
    }

    /// This contender's time as a multiple of the other's. The result is the median of the ratios
    /// within each round, so disturbances that slowed both contenders down cancel out.
    #[must_use]
    pub fn ratio_to(&self, other: &Self) -> f64 {
        let ratios = self.rounds.iter().zip(&other.rounds).map(|(own, others)| own / others);
        median(ratios.collect())
    }
}

/// Writes one line, such as `snowflake: 2.41 ns per id, 4096000 ids/s`.
impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} ns per id, {:.0} ids/s", self.name, digits(self.nanos()), self.a_second())
    }
}

/// Formats a number with three significant digits.
#[must_use]
pub fn digits(number: f64) -> String {
    match number {
        ..1.0 => format!("{number:.3}"),
        ..10.0 => format!("{number:.2}"),
        ..100.0 => format!("{number:.1}"),
        _ => format!("{number:.0}"),
    }
}

/// The middle number, or the greater of the two middle numbers. 0 if there are no numbers.
#[must_use]
pub fn median(mut numbers: Vec<f64>) -> f64 {
    numbers.sort_unstable_by(f64::total_cmp);
    numbers.get(numbers.len() / 2).copied().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_has_the_cost_and_the_rate_that_the_layout_allows() {
        let mut figures = Figures::new("snowflake".into(), Some(4_096_000.0));
        figures.push(2.412);
        assert_eq!(figures.to_string(), "snowflake: 2.41 ns per id, 4096000 ids/s");
    }

    #[test]
    fn ratios_are_taken_within_rounds() {
        let figures = |rounds: &[f64]| Figures {
            rounds: rounds.to_vec(),
            ..Figures::new(String::new(), None)
        };
        // In the second round the machine was ten times slower for both.
        let own = figures(&[2.0, 20.0, 2.0]);
        let others = figures(&[4.0, 40.0, 4.0]);
        assert!((own.ratio_to(&others) - 0.5).abs() < 1e-9);
        assert!((own.nanos() - 2.0).abs() < 1e-9);
        assert!(median(Vec::new()).abs() < 1e-9);
    }
}
