//! Finds the epoch, the tick and the shift of a system from ids whose times are known.
//!
//! The *shift* is the number of bits below the timestamp. Each pair of a tick length and a shift
//! implies an epoch for each id: the id's known time, minus the time that its ticks add up to. The
//! right pair implies the same epoch for all ids. If several pairs do, as they always do for a
//! single id, then common layouts and round epochs count as more probable.

use std::time::Duration;

use idgen_core::layout::Layout;
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};

use crate::format::Format;
use crate::guesser::Guesser;
use crate::known::formats;
use crate::reading::read;
use crate::spelling::Text;

const SECOND: i128 = 1_000_000_000;
const HOUR: i128 = 3_600 * SECOND;
const DAY: i128 = 24 * HOUR;

/// How long before or after its recorded time an id may have been generated.
const LAG: i128 = 2 * SECOND;

/// The greatest offset of a time zone, and the step between the offsets in use.
const MAX_OFFSET: i128 = 14 * HOUR;
const OFFSET_STEP: i128 = HOUR / 2;

/// Lengths of ticks in nanoseconds, each with the share of systems that use it.
const TICKS: [(u64, f64); 7] = [
    (1_000_000, 0.7),
    (1_000_000_000, 0.14),
    (10_000_000, 0.1),
    (100_000_000, 0.02),
    (1_000, 0.02),
    (100_000, 0.01),
    (1, 0.01),
];

/// An id, and what is known about when it was generated.
#[derive(Clone, Copy, Debug)]
pub struct Dated<'t> {
    /// The id.
    pub text: Text<'t>,
    /// The recorded time.
    pub time: UnixTime,
    /// The unit that the time was truncated to, such as a second, or a day for a date.
    pub precision: Duration,
    /// Whether the time had no zone, and was read as UTC.
    pub is_local: bool,
}

/// A way to decode ids that gives them their recorded times.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Fit {
    /// The known format that fits, if any.
    pub known: Option<&'static Format>,
    /// The layout and the timebase. `None` for a known format without a layout. For an unknown
    /// system, the times do not tell how node id and sequence share their bits.
    pub scheme: Option<Scheme>,
    /// The probability that this is the right way, in 0..=1.
    pub probability: f64,
    /// Four in five decoded times differ from the recorded ones by at most this much.
    pub error: Duration,
    /// The number of ids that get their recorded times, apart from a plausible lag.
    pub matches: usize,
    /// The greatest difference between a decoded and a recorded time among those ids.
    pub max_error: Duration,
    /// The evidence for this decoding, in words.
    pub why: String,
}

/// Returns the ways to decode these ids, the most probable first. Up to a fifth of the times may be
/// wrong. Unknown systems are found for 64-bit ids only. Pass at most a few thousand ids.
///
/// # Example
/// ```
/// use std::time::Duration;
/// use idgen_core::UnixTime;
/// use idgen_guess::{Dated, fit};
///
/// let time = UnixTime::from_seconds(1_709_284_530);
/// let precision = Duration::from_secs(1);
/// let id = Dated { text: "683603311722524672".into(), time, precision, is_local: false };
/// let epoch = fit(&[id], time)[0].scheme.unwrap().timebase.unwrap().epoch();
/// assert_eq!(epoch.to_string(), "2019-01-01T00:00:00Z");
/// ```
#[must_use]
pub fn fit(ids: &[Dated<'_>], now: UnixTime) -> Vec<Fit> {
    // Use the finest precision of any time. A time such as 12:00:00 looks coarse, but may come from
    // a column that has fractions of a second.
    let Some(precision) = ids.iter().map(|id| id.precision).min() else { return Vec::new() };
    let precision = i128::try_from(precision.as_nanos()).unwrap_or(DAY).min(DAY);
    let times = Times { precision, is_local: ids.iter().any(|id| id.is_local) };

    // Try the known formats first.
    let texts: Vec<_> = ids.iter().take(32).map(|id| id.text).collect();
    let likeliest = Guesser::at(now).verdict(&texts).map(|verdict| verdict.format);
    let ranked = Guesser::at(now).rank(ids[0].text).into_iter().map(|reading| reading.format);
    let candidates = likeliest.into_iter().chain(ranked).chain(formats());
    let known = candidates.filter_map(|format| times.known(format, ids, now));
    // Prefer a format that needs no offset. Among equals, the first is the likeliest.
    if let Some((fit, _)) = known.min_by_key(|&(_, offset)| offset != 0) {
        return vec![fit];
    }

    // Otherwise, derive a layout and an epoch from the ids.
    let pairs: Vec<_> = ids.iter().filter_map(word_and_time).collect();
    // Some systems put the node id above the time, so try skipping up to 17 top bits. Do that only
    // with at least three ids, because fewer would fit too many such layouts.
    let tops = 0..if pairs.len() > 2 { 18 } else { 1 };
    tops.map(|top| times.unknown(&pairs, top)).find(|fits| !fits.is_empty()).unwrap_or_default()
}

/// Returns a 64-bit id as an integer, and its recorded time in nanoseconds.
fn word_and_time(id: &Dated<'_>) -> Option<(u128, i128)> {
    let word = id.text.words().iter().find(|spelled| spelled.width == 64)?.word;
    Some((word, id.time.as_nanos()))
}

/// What all recorded times have in common.
struct Times {
    /// In nanoseconds.
    precision: i128,
    is_local: bool,
}

/// A tick and a shift, with the epoch that they imply. All times are in nanoseconds.
struct Line {
    tick: u64,
    shift: u32,
    /// How plausible this tick length, shift and age of the system are, relative to other pairs.
    weight: f64,
    epoch: i128,
    /// How far the epochs of single ids are from `epoch`.
    spread: i128,
    /// The epoch that each id implies.
    epochs: Vec<i128>,
}

impl Times {
    /// The greatest plausible difference between a recorded time and the time in its id.
    fn tolerance(&self, tick: u64) -> i128 {
        // A date may be that of another time zone.
        let zone = if self.precision >= DAY { MAX_OFFSET } else { 0 };
        (self.precision + i128::from(tick)) / 2 + LAG + zone
    }

    /// Checks a known format. Also returns the offset of the recorded times from the decoded ones.
    fn known(
        &self,
        format: &'static Format,
        ids: &[Dated<'_>],
        now: UnixTime,
    ) -> Option<(Fit, i128)> {
        let mut differences = Vec::new();
        for id in ids {
            if let Some(time) = read(format, id.text, now).and_then(|reading| reading.time) {
                differences.push(id.time.as_nanos() + self.precision / 2 - time.as_nanos());
            }
        }

        let decodes_most_ids = 5 * differences.len() >= 4 * ids.len();
        if !decodes_most_ids {
            return None;
        }

        let (median, spread) = median_and_spread(differences.clone())?;
        let tolerance = self.tolerance(1_000_000_000);
        let offset = if median.abs() <= tolerance { 0 } else { nearest(median, OFFSET_STEP) };
        let error = (median - offset).abs() + spread;
        if offset.abs() > MAX_OFFSET || (median - offset).abs().max(spread) > tolerance {
            return None;
        }

        let mut scheme = format.scheme;
        let hours = offset as f64 / HOUR as f64;
        let why = match scheme.as_mut().and_then(|scheme| scheme.timebase.as_mut()) {
            _ if offset == 0 => "this known format gives the recorded time".into(),
            Some(base) if !self.is_local => {
                let epoch = UnixTime::from_nanos(base.epoch().as_nanos() + offset);
                *base = Timebase::try_new(epoch, base.tick()).ok()?;
                format!("this known format fits if its epoch is moved by {hours:+} h")
            }
            _ => format!("this known format fits if the recorded times are in UTC{hours:+}"),
        };

        let (matches, max_error) = near(&differences, offset, tolerance.max(error));
        let error = duration(error);
        let known = Some(format);
        Some((Fit { known, scheme, probability: 0.99, error, matches, max_error, why }, offset))
    }

    /// Fits an unknown system whose time begins `top` bits below the highest bit.
    fn unknown(&self, pairs: &[(u128, i128)], top: u32) -> Vec<Fit> {
        let mut lines = self.lines(pairs, top);
        let best = lines.iter().map(|line| line.spread).min().unwrap_or(0);
        let times = pairs.iter().map(|&(_, time)| time);
        let span = times.clone().max().unwrap_or(0) - times.min().unwrap_or(0);
        // Times may lag more than usual, but the ids must still follow them closely.
        let slack = (2 * best).min(span / 500);
        lines.retain(|line| line.spread <= self.tolerance(line.tick).max(slack));

        let is_signed = pairs.iter().all(|&(word, _)| word >> 63 == 0);
        let mut fits = Vec::new();
        for line in &lines {
            let window = self.tolerance(line.tick).max(line.spread);
            let (epoch, gain, why) = self.round_epoch(line.epoch, window);
            let base =
                Timebase::try_new(UnixTime::from_nanos(epoch), Duration::from_nanos(line.tick));
            let Some((layout, base)) = layout(line, top, is_signed).zip(base.ok()) else {
                continue;
            };
            let scheme = Scheme {
                name: Name::new("custom"),
                layout,
                timebase: Some(base),
                text: Form::Decimal,
            };
            let error = line.spread + (line.epoch - epoch).abs();
            let (matches, max_error) = near(&line.epochs, epoch, self.tolerance(line.tick) + error);
            fits.push(Fit {
                known: None,
                scheme: Some(scheme),
                probability: line.weight * gain,
                error: duration(error),
                matches,
                max_error,
                why,
            });
        }

        // Normalise the weights to probabilities. Times that are far apart confirm the rate at
        // which the ids grow. Otherwise leave some probability for a tick length that is not in
        // `TICKS`.
        let is_confirmed = span > 100 * self.tolerance(0).max(best);
        let sum: f64 = fits.iter().map(|fit| fit.probability).sum();
        let total = sum * 1.01 + if is_confirmed { 0.0 } else { 0.03 };
        fits.iter_mut().for_each(|fit| fit.probability /= total);
        fits.sort_by(|a, b| b.probability.total_cmp(&a.probability));
        fits
    }

    /// Returns each tick and shift that imply a plausible epoch.
    fn lines(&self, pairs: &[(u128, i128)], top: u32) -> Vec<Line> {
        let mut lines = Vec::new();
        for (tick, share) in TICKS {
            for shift in 0..40 {
                let epochs = self.implied_epochs(pairs, top, tick, shift);
                let Some((epoch, spread)) = median_and_spread(epochs.clone()) else {
                    continue;
                };

                // A system counts from 1970 or later, and its ids are rarely from its first day.
                let age = pairs.iter().map(|&(_, time)| time - epoch).max().unwrap_or(0);
                if epoch < -DAY - self.precision || age < HOUR {
                    continue;
                }

                let weight = share * shift_weight(tick, shift) * age_weight(age, epoch);
                lines.push(Line { tick, shift, weight, epoch, spread, epochs });
            }
        }
        lines
    }

    /// Returns the epoch that each id implies with this tick and shift.
    fn implied_epochs(&self, pairs: &[(u128, i128)], top: u32, tick: u64, shift: u32) -> Vec<i128> {
        let length = i128::from(tick);
        let mask = u128::from(u64::MAX >> top);

        let mut epochs = Vec::with_capacity(pairs.len());
        for &(word, time) in pairs {
            let ticks = ((word & mask) >> shift).cast_signed();
            epochs.push(time + (self.precision - length) / 2 - ticks * length);
        }
        epochs
    }

    /// Looks for a round instant within `window` of an epoch. Returns the epoch to use, how much its
    /// roundness adds to the probability, and the reason in words.
    fn round_epoch(&self, epoch: i128, window: i128) -> (i128, f64, String) {
        /// The share of epochs that are not round.
        const OTHER: f64 = 0.2;

        let mut best_gain = 0.0;
        let mut best_epoch = epoch;
        let mut best_reason = String::new();
        let steps = MAX_OFFSET / OFFSET_STEP;
        for offset in (-steps..=steps).map(|step| step * OFFSET_STEP) {
            let midnight = nearest(epoch + offset, DAY);
            let date = UnixTime::from_nanos(midnight).to_string();
            // The share of epochs of this kind, times the days between two of them.
            let (what, density) = match date.get(5..10).unwrap_or_default() {
                _ if midnight == 0 => ("the start of Unix time", 0.1 * 5_000.0),
                "01-01" => ("the start of a year", 0.45 * 365.0),
                day if day.ends_with("-01") => ("the start of a month", 0.15 * 30.0),
                _ => ("midnight", 0.1),
            };
            let zone_weight = if offset == 0 { 0.5 } else { 0.01 };
            let gain = density * zone_weight * DAY as f64 / (2 * window) as f64;
            if (midnight - offset - epoch).abs() <= window && gain > best_gain {
                let hours = offset as f64 / HOUR as f64;
                let zone = if offset == 0 { "UTC".into() } else { format!("UTC{hours:+}") };
                best_gain = gain;
                best_epoch = midnight - offset;
                best_reason = format!("the epoch is {what} in {zone}");
            }
        }

        if best_gain > OTHER {
            return (best_epoch, OTHER + best_gain, best_reason);
        }
        let why = format!("the epoch is not round, and may be off by {:?}", duration(window));
        (nearest(epoch, self.precision.max(1_000_000)), OTHER, why)
    }
}

/// How common this shift is among the systems with this tick.
fn shift_weight(tick: u64, shift: u32) -> f64 {
    match (tick, shift) {
        (1_000_000, 22) | (10_000_000, 24) => 0.5,
        (1_000_000, 12 | 16 | 20 | 21 | 23) | (1_000_000_000, 32) => 0.06,
        _ => 0.01,
    }
}

/// How plausible it is that a system with this epoch has this age.
fn age_weight(age: i128, epoch: i128) -> f64 {
    // An age of a year to 16 years is usual. A shift that is too large by one halves it.
    let years = age as f64 / (365 * DAY) as f64;
    if years > 16.0 && epoch > DAY { 0.1 } else { years.min(1.0) }
}

/// A layout with the line's shift. The bits below the time are split as in similar layouts.
fn layout(line: &Line, top: u32, is_signed: bool) -> Option<Layout> {
    let shift = line.shift;
    let sign = u32::from(is_signed);
    let tick = 64 - top.max(sign) - shift;
    let text = match shift {
        0 if top > sign => format!("node={}:tick={tick}", top - sign),
        _ if top > sign => format!("node={}:tick={tick}:sequence={shift}", top - sign),
        0 => format!("tick={tick}"),
        1 => format!("tick={tick}:sequence=1"),
        23 => format!("{tick}:13:10"),
        24 if line.tick == 10_000_000 => format!("tick={tick}:sequence=8:node=16"),
        2..=16 => format!("{tick}:{}:{}", shift / 2, shift - shift / 2),
        _ => format!("{tick}:{}:12", shift - 12),
    };
    text.parse().ok()
}

/// The median of the values, and the distance from it within which four in five of them lie.
fn median_and_spread(mut values: Vec<i128>) -> Option<(i128, i128)> {
    values.sort_unstable();
    let median = *values.get(values.len() / 2)?;
    values.iter_mut().for_each(|value| *value = (*value - median).abs());
    values.sort_unstable();
    Some((median, values[(4 * values.len()).div_ceil(5) - 1]))
}

/// The number of values within `limit` of `target`, and the greatest distance among them.
fn near(values: &[i128], target: i128, limit: i128) -> (usize, Duration) {
    let distances =
        values.iter().map(|value| (value - target).abs()).filter(|&distance| distance <= limit);
    (distances.clone().count(), duration(distances.max().unwrap_or(0)))
}

/// The multiple of `step` that is nearest to the value.
fn nearest(value: i128, step: i128) -> i128 {
    (value + step / 2).div_euclid(step) * step
}

/// Nanoseconds as a duration, rounded up to milliseconds.
fn duration(nanos: i128) -> Duration {
    Duration::from_millis(u64::try_from(nanos).unwrap_or(u64::MAX).div_ceil(1_000_000))
}
