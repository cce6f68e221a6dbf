//! Bar charts as HTML tables: a row per bar, drawn as inline SVG. The style sheet sets the colours.

use std::fmt::Write as _;

use idgen_support::html::escaped;

/// What a bar stands for, which selects its colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A scheme that uses node ids. In the chart of text forms: the time to write an id.
    First,
    /// A scheme that uses random bits. In the chart of text forms: the time to read an id.
    Second,
    /// A basic CPU operation, which is shown as a lower bound.
    Limit,
}

/// One bar.
pub(super) struct Bar {
    pub(super) label: String,
    pub(super) value: f64,
    /// The value with its unit.
    pub(super) text: String,
    pub(super) kind: Kind,
}

/// How the length of a bar depends on its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scale {
    Linear,
    /// Logarithmic. The axis starts at the power of ten below the smallest value.
    Log,
}

/// Renders horizontal bars, one below the other. The longest bar fills its column at any page
/// width.
pub(super) fn bars(title: &str, bars: &[Bar], scale: Scale) -> String {
    let greatest = bars.iter().map(|bar| bar.value).fold(f64::MIN_POSITIVE, f64::max);
    let least = bars.iter().map(|bar| bar.value).fold(f64::MAX, f64::min);
    let first_power = least.max(f64::MIN_POSITIVE).log10().floor();
    let percent = |value: f64| match scale {
        Scale::Linear => value / greatest * 100.0,
        Scale::Log => {
            (value.log10() - first_power) / (greatest.log10() - first_power).max(1e-9) * 100.0
        }
    };

    let mut grid = String::new();
    if scale == Scale::Log {
        let mut power = first_power;
        while power <= greatest.log10() {
            let x = percent(10_f64.powf(power));
            // Writing to a string cannot fail.
            let _ = write!(grid, "<line x1=\"{x:.1}%\" x2=\"{x:.1}%\" y2=\"100%\"/>");
            power += 1.0;
        }
    }

    let mut table = format!("<table class=\"bars\" aria-label=\"{}\">\n", escaped(title));
    for bar in bars {
        let class = match bar.kind {
            Kind::First => "first",
            Kind::Second => "second",
            Kind::Limit => "limit",
        };
        let label = escaped(&bar.label);
        let text = escaped(&bar.text);
        let length = percent(bar.value).max(0.5);
        let _ = writeln!(
            table,
            "<tr><th scope=\"row\">{label}</th><td><svg aria-hidden=\"true\">{grid}\
             <rect class=\"{class}\" width=\"{length:.1}%\"/></svg></td><td>{text}</td></tr>",
        );
    }
    table + "</table>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bar(label: &str, value: f64) -> Bar {
        Bar { label: label.into(), value, text: format!("{value} ns"), kind: Kind::First }
    }

    #[test]
    fn linear_bars_are_proportional() {
        let chart = bars("two", &[bar("a<b", 1.0), bar("b", 2.0)], Scale::Linear);
        assert!(chart.contains("width=\"50.0%\"") && chart.contains("width=\"100.0%\""), "{chart}");
        assert!(chart.contains("a&lt;b") && chart.contains("1 ns"), "{chart}");
    }

    #[test]
    fn powers_of_ten_are_equidistant_on_a_logarithmic_scale() {
        let values = [bar("a", 10.0), bar("b", 1_000.0), bar("c", 100.0)];
        let chart = bars("three", &values, Scale::Log);
        assert!(chart.contains("width=\"50.0%\"") && chart.contains("width=\"100.0%\""), "{chart}");
        assert_eq!(chart.matches("<line").count(), 3 * values.len());
    }
}
