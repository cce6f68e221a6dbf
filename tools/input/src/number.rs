//! Parses whole numbers as databases and spreadsheets print them.

use crate::error::Fault;

/// A negative number counts as an id only if it has at least this many digits. Short ones such as
/// `-1` are placeholders for a missing id.
const MIN_DIGITS: usize = 10;

/// Normalises a number to plain digits. Returns `None` if the text is not a number.
///
/// The number may have leading zeros, separators between groups of three digits, or a zero fraction
/// such as `.00`. A negative number is read as an unsigned 64-bit id that was stored in a signed
/// column.
///
/// # Errors
/// [`Fault::Rounded`] for scientific notation.
///
/// # Example
/// ```
/// use idgen_input::{Fault, decimal};
///
/// assert_eq!(decimal("0042")?.as_deref(), Some("42"));
/// assert_eq!(decimal("-7681662220550121369")?.as_deref(), Some("10765081853159430247"));
/// assert_eq!(decimal("1.76349E+18"), Err(Fault::Rounded));
/// # Ok::<(), Fault>(())
/// ```
pub fn decimal(text: &str) -> Result<Option<String>, Fault> {
    if is_scientific(text) {
        return Err(Fault::Rounded);
    }
    if let Some(amount) = text.strip_prefix(['-', '−']) {
        let amount = unsigned(amount).filter(|digits| digits.len() >= MIN_DIGITS);
        let signed = amount.and_then(|digits| format!("-{digits}").parse::<i64>().ok());
        return Ok(signed.map(|signed| signed.cast_unsigned().to_string()));
    }
    Ok(unsigned(text))
}

/// Whether the text is in scientific notation, like `1.7E+18`. It must have a fraction or a `+`,
/// because a text like `17e18` may be hexadecimal.
pub(crate) fn is_scientific(text: &str) -> bool {
    let Some((mantissa, exponent)) = text.split_once(['e', 'E']) else { return false };
    let mantissa = mantissa.strip_prefix('-').unwrap_or(mantissa);
    let power = exponent.strip_prefix('+');
    match mantissa.split_once(['.', ',']) {
        Some((whole, part)) => {
            whole.len() == 1 && [whole, part, power.unwrap_or(exponent)].into_iter().all(is_digits)
        }
        None => is_digits(mantissa) && power.is_some_and(is_digits),
    }
}

pub(crate) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn unsigned(text: &str) -> Option<String> {
    // Strip a decimal fraction that consists only of zeros. The list deliberately lacks `,0`,
    // because `123,0` may be an id followed by a second column that contains 0.
    let fractions = [".0", ".00", ",00", ".000000"];
    let whole = fractions.iter().find_map(|zeros| text.strip_suffix(zeros)).unwrap_or(text);
    let digits = if is_digits(whole) { whole.into() } else { ungrouped(whole)? };
    let zeros = digits.len() - digits.trim_start_matches('0').len().max(1);
    Some(digits[zeros..].into())
}

fn ungrouped(text: &str) -> Option<String> {
    let separator = text.chars().find(|&other| ",. '’_\u{a0}\u{202f}".contains(other))?;
    let groups: Vec<_> = text.split(separator).collect();
    // Require at least five groups of digits. A text with four, such as `192.168.100.200`, may be
    // an IP address.
    let is_grouped = groups.len() > 4
        && groups[0].len() <= 3
        && groups[1..].iter().all(|group| group.len() == 3)
        && groups.iter().all(|group| is_digits(group));
    is_grouped.then(|| groups.concat())
}
