//! Writes counts and paragraphs for people to read.

use std::fmt::Display;

/// The whole, unsigned number with commas between groups of three digits: `4,096,000`.
#[must_use]
pub fn grouped(number: impl Display) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// The number with its noun, which gets an `s` unless the number is 1.
#[must_use]
pub fn counted(number: impl Display, noun: &str) -> String {
    counted_as(number, noun, &format!("{noun}s"))
}

/// Formats a count with its singular or plural text: "1 row has", "2 rows have".
#[must_use]
pub fn counted_as(count: impl Display, one: &str, many: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { one } else { many })
}

/// Breaks the text at spaces, into lines of at most `width` columns. A longer word gets a line of its
/// own, so that an id, a flag or a path can still be copied.
#[cfg(feature = "report")]
#[must_use]
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

    // textwrap's defaults depend on the features that other crates enable.
    let options = Options::new(width)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit);
    textwrap::wrap(text, options).into_iter().map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_grouped_by_three() {
        assert_eq!([0_u32, 999, 1_000, 1_234_567].map(grouped), ["0", "999", "1,000", "1,234,567"]);
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!([0.0, 1.0, 1.5].map(|n| counted(n, "id")), ["0 ids", "1 id", "1.5 ids"]);
        assert_eq!([1, 2].map(|n| counted_as(n, "row is", "rows are")), ["1 row is", "2 rows are"]);
    }

    #[test]
    #[cfg(feature = "report")]
    fn lines_break_between_words() {
        assert_eq!(wrapped("a µs of so-and-so many", 5), ["a µs", "of", "so-and-so", "many"]);
        assert_eq!(wrapped("a µs", 4), ["a µs"]);
        assert_eq!(wrapped("注文 顧客", 5), ["注文", "顧客"]);
        assert_eq!(wrapped("", 4), [""]);
    }
}
