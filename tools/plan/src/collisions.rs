//! Computes the chance that two random ids are equal (the birthday problem).

use serde::Serialize;

use crate::bits::{round_up, values_of};
use crate::candidate::{Basis, Candidate};
use crate::fleet::Fleet;
use crate::load::Load;

/// Up to this many draws, `birthday` evaluates the exact product. Above it, `birthday` uses a
/// series approximation.
const FEW_DRAWS: u32 = 10_000;

const ONE_IN_A_MILLION: f64 = 1e-6;

/// The chance of equal ids in a scheme that relies on random bits or a hash.
///
/// Some schemes, such as UUIDv7, increment a counter within a tick, so two ids from the same
/// generator never collide. Only `lifetime_in_peaks` takes this into account, so it depends on the
/// number of generators. The other figures assume that any two ids of a tick can collide, and hold
/// for any number of generators. For these schemes, all figures are upper bounds.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Collisions {
    /// The name of the scheme.
    pub scheme: String,
    /// The number of random bits that must be equal for a collision.
    pub random_bits: u32,
    /// How often new random bits are drawn: `"id"` means for each id, and
    /// `"start"` means once when a generator starts.
    pub drawn_by: &'static str,
    /// The chance of a collision within one tick at the peak rate. `None` if ids from different
    /// ticks can collide too.
    pub per_tick: Option<f64>,
    /// The chance of at least one collision during the planned years, at the average rate.
    pub lifetime: f64,
    /// Like `lifetime`, but assumes that all ids are generated at the peak rate. Unlike `lifetime`,
    /// it leaves out pairs of ids that cannot collide because they come from the same generator.
    pub lifetime_in_peaks: f64,
    /// The number of draws after which the chance of a collision reaches one in a million, at the
    /// average rate.
    pub until_one_in_a_million: f64,
}

impl Collisions {
    pub(crate) fn compute(candidate: &Candidate, load: &Load) -> Option<Self> {
        let name = candidate.name();
        match (candidate.basis, candidate.tick_seconds()) {
            (Basis::Random(bits), Some(tick)) => {
                // The built-in generators increment a counter within a tick, so two ids from the
                // same generator cannot collide. With n generators, this rules out 1/n of all pairs
                // of ids.
                let own_pairs =
                    f64::from(candidate.in_catalog) / Fleet::compute(candidate, load).generators;
                Some(Self::within_ticks(name, bits, tick, 1.0 - own_pairs, load))
            }
            (Basis::Random(bits) | Basis::Names(bits), _) => {
                Some(Self::among(name, bits, load.total_ids()))
            }
            (Basis::RandomNode(bits), _) => {
                let fleet = Fleet::compute(candidate, load);
                let starts = fleet.generators + fleet.restarts_per_second * load.seconds();
                Some(Self { drawn_by: "start", ..Self::among(name, bits, starts) })
            }
            _ => None,
        }
    }

    /// Computes the chances for random values without a timestamp, where any two draws can collide.
    pub(crate) fn among(scheme: String, random_bits: u32, draws: f64) -> Self {
        let lifetime = birthday(draws, values_of(random_bits));
        Self {
            scheme,
            random_bits,
            drawn_by: "id",
            per_tick: None,
            lifetime,
            lifetime_in_peaks: lifetime,
            until_one_in_a_million: draws_until(ONE_IN_A_MILLION, values_of(random_bits)),
        }
    }

    /// The chances for ids that can collide only within a tick. Ids arrive independently (a Poisson
    /// process), so even a slow load sometimes generates two ids in the same tick.
    fn within_ticks(
        scheme: String,
        random_bits: u32,
        tick_seconds: f64,
        share_at_risk: f64,
        load: &Load,
    ) -> Self {
        let values = values_of(random_bits);
        // `hazard` is the risk that one id adds, defined so that the chance of no collision among n
        // ids is e^(−n × hazard). To derive it, consider one of the possible random values in one
        // tick:
        //
        // 1. On average, the value is drawn x times, where x = ids per tick / `values`.
        // 2. It causes no collision if it is drawn at most once. That chance is (1 + x) / e^x.
        // 3. Set this equal to e^(−x × hazard). The result is hazard = 1 − ln(1 + x) / x.
        //
        // For small x the subtraction loses precision, so we use the Taylor series instead.
        let hazard = |rate: f64| match rate * tick_seconds / values {
            x @ ..1e-5 => x / 2.0 - x * x / 3.0,
            x => 1.0 - x.ln_1p() / x,
        };

        let lifetime = |rate: f64, share: f64| -(-hazard(rate) * share * load.total_ids()).exp_m1();
        Self {
            scheme,
            random_bits,
            drawn_by: "id",
            per_tick: Some(birthday(round_up(load.peak * tick_seconds).max(2.0), values)),
            lifetime: lifetime(load.rate, 1.0),
            lifetime_in_peaks: lifetime(load.peak, share_at_risk),
            until_one_in_a_million: (-(-ONE_IN_A_MILLION).ln_1p() / hazard(load.rate)).ceil(),
        }
    }
}

/// Returns the chance that at least two of `draws` random values are equal, if each is drawn
/// uniformly from `values` possibilities.
///
/// The result is 1 − ∏(1 − k / `values`), for k from 0 to `draws` − 1. It is accurate to at least
/// ten digits.
///
/// # Example
/// ```
/// assert!((idgen_plan::birthday(23.0, 365.0) - 0.507_297_234).abs() < 1e-9);
/// ```
#[must_use]
pub fn birthday(draws: f64, values: f64) -> f64 {
    let draws = draws.round();
    if draws < 2.0 {
        return 0.0;
    }
    if draws > values {
        return 1.0;
    }

    let log_of_no_collision = if draws <= f64::from(FEW_DRAWS) {
        let earlier = (1..FEW_DRAWS).map(f64::from).take_while(|&k| k < draws);
        earlier.map(|k| (-k / values).ln_1p()).sum()
    } else {
        // Approximate each ln(1 − x) by −x − x²/2 − x³/3, and sum over k in closed form. Three
        // terms are enough: by the time that a fourth would matter, the chance already rounds to 1.
        let pairs = draws * (draws - 1.0) / 2.0 / values;
        -pairs * (1.0 + (2.0 * draws - 1.0) / (6.0 * values) + pairs / (3.0 * values))
    };
    -f64::exp_m1(log_of_no_collision)
}

/// Returns the smallest number of draws for which the chance of a collision is at least `chance`
/// (from 0 to 1). This is the inverse of [`birthday`].
///
/// # Example
/// ```
/// assert_eq!(idgen_plan::draws_until(0.5, 365.0), 23.0);
/// ```
#[must_use]
pub fn draws_until(chance: f64, values: f64) -> f64 {
    let mut too_few = 1.0;
    let mut enough = values + 1.0;
    loop {
        let middle = f64::midpoint(too_few, enough).floor();
        if !(too_few < middle && middle < enough) {
            return enough;
        }
        if birthday(middle, values) < chance { too_few = middle } else { enough = middle }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_the_series_agrees_with_the_product() {
        for draws in [FEW_DRAWS + 1, 77_164] {
            for values in (17..=128).step_by(3).map(values_of) {
                let log: f64 = (1..draws).map(|k| (-f64::from(k) / values).ln_1p()).sum();
                let ratio = birthday(draws.into(), values) / -log.exp_m1();
                assert!((ratio - 1.0).abs() < 1e-10, "{draws} of {values}: {ratio}");
            }
        }
    }

    #[test]
    fn thresholds_are_the_first_count_that_reaches_the_chance() {
        assert_eq!(draws_until(0.5, values_of(32)), 77_164.0);
        // The usual approximation for UUIDv4's 122 bits gives √(2 × 2^122 × 1e-6) = 3.261e15.
        assert_eq!(format!("{:.3e}", draws_until(1e-6, values_of(122))), "3.261e15");
        assert_eq!([1.0, 366.0].map(|draws| birthday(draws, 365.0)), [0.0, 1.0]);
    }

    #[test]
    fn a_slow_load_still_has_ticks_with_two_ids() {
        // At one id per second, a given millisecond holds a pair of ids with a chance of 0.001² /
        // 2. Ten years have 3.156e11 ms, which gives 157,788 pairs. Each pair collides with a
        // chance of 2^-32.
        let found = Collisions::within_ticks(String::new(), 32, 0.001, 1.0, &Load::new(1.0));
        assert_eq!(format!("{:.3e}", found.lifetime), "3.674e-5");
    }
}
