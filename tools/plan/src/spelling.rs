//! Formats numbers, rates, prices and dates for reports.

use idgen_core::UnixTime;
use idgen_support::prose;

/// Formats a number with three significant digits, such as `1.23` or `45.6 million`. Numbers from
/// 100 up to 10 million are instead rounded to an integer and shown in full, such as `123,457`.
pub(crate) fn amount(number: f64) -> String {
    match number {
        0.0 => "0".into(),
        0.001..1e7 => digits(number),
        1e7..1e15 => in_units(number, &[(1e6, "million"), (1e9, "billion"), (1e12, "trillion")]),
        _ => format!("{number:.2e}").replace(".00e", "e"),
    }
}

/// A number with its noun, which gets an `s` unless the number is 1.
pub(crate) fn counted(number: f64, noun: &str) -> String {
    prose::counted(amount(number), noun)
}

/// A rate per second, or per day if it is below one per second.
pub(crate) fn rate(per_second: f64, noun: &str) -> String {
    if per_second < 1.0 {
        format!("{} per day", counted(per_second * 86_400.0, noun))
    } else {
        format!("{} per second", counted(per_second, noun))
    }
}

pub(crate) fn bytes(bytes: f64) -> String {
    let units = [(1.0, "B"), (1e3, "kB"), (1e6, "MB"), (1e9, "GB"), (1e12, "TB"), (1e15, "PB")];
    in_units(bytes, &units)
}

pub(crate) fn span(seconds: f64) -> String {
    in_units(seconds, &[(1e-9, "ns"), (1e-6, "µs"), (1e-3, "ms"), (1.0, "s")])
}

/// A sum of money, rounded.
pub(crate) fn dollars(sum: f64) -> String {
    match sum {
        ..100.0 => format!("${sum:.2}"),
        1e10.. => format!("${}", amount(sum)),
        _ => format!("${}", grouped(sum)),
    }
}

/// A price with all its digits.
pub(crate) fn price(price: f64) -> String {
    let cents = format!("{price:.2}");
    if cents.parse() == Ok(price) { format!("${cents}") } else { format!("${price}") }
}

pub(crate) fn chance(probability: f64) -> String {
    match probability {
        0.0 => "0".into(),
        0.01.. => format!("{}%", amount(100.0 * probability)),
        _ => format!("1 in {}", amount(1.0 / probability)),
    }
}

/// The day in UTC: `2089-09-06`.
pub(crate) fn day(time: UnixTime) -> String {
    let text = time.to_string();
    text.trim_start_matches(['+', '0']).split('T').next().unwrap_or_default().into()
}

pub(crate) fn year(time: UnixTime) -> String {
    day(time).split('-').next().unwrap_or_default().into()
}

/// The rounded number with commas between groups of three digits.
pub(crate) fn grouped(number: f64) -> String {
    prose::grouped(format_args!("{number:.0}"))
}

fn digits(number: f64) -> String {
    if number >= 100.0 {
        return grouped(number);
    }
    format!("{number:.2e}").parse().unwrap_or(number).to_string()
}

/// The number in the greatest unit that it reaches. `units` are in ascending order.
fn in_units(number: f64, units: &[(f64, &str)]) -> String {
    // The factor allows for rounding to three digits: 999.7 kB is shown as 1 MB.
    let (size, name) = units.iter().rfind(|unit| number >= unit.0 * 0.9995).unwrap_or(&units[0]);
    format!("{} {name}", amount(number / size))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_short() {
        let spelled = [0.01157, 99.99, 512.0, 4_096e3, 999.99e6, 6.311e12, 3.156e17].map(amount);
        assert_eq!(spelled.join("|"), "0.0116|100|512|4,096,000|1 billion|6.31 trillion|3.16e17");
    }
}
