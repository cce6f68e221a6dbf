//! Converts between numbers of bits and numbers of values.

/// Rounds up, but ignores a tiny excess caused by floating-point error. For example, 100 × 0.07
/// evaluates to 7.000000000000001, which must give 7 and not 8.
pub(crate) fn round_up(number: f64) -> f64 {
    (number * (1.0 - 4.0 * f64::EPSILON)).ceil()
}

/// Returns the number of bits needed to represent this many different values.
pub(crate) fn bits_for(values: f64) -> u32 {
    (0..128).find(|&bits| values_of(bits) >= round_up(values)).unwrap_or(128)
}

/// 2^`bits`.
pub(crate) fn values_of(bits: u32) -> f64 {
    f64::from(bits).exp2()
}
