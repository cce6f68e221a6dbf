//! Properties of all forms, tested with random integers and strings.

use proptest::prelude::*;

use super::{Form, ParseError, TextBuf};
use crate::Word;

/// Integers of all magnitudes. Uniform random integers would nearly all have their top bits set.
fn words() -> impl Strategy<Value = u128> {
    (any::<u128>(), 0..128_u32).prop_map(|(word, shift)| word >> shift)
}

/// The low 64 bits of an integer.
fn low(word: u128) -> u64 {
    u64::try_from(word & u128::from(u64::MAX)).unwrap()
}

/// Texts that are nearly valid: of about the right width, and mostly of the right characters.
fn near_texts() -> impl Strategy<Value = String> {
    let symbol = prop_oneof![
        20 => prop::char::range('0', '9'),
        20 => prop::char::range('a', 'z'),
        20 => prop::char::range('A', 'Z'),
        1 => Just('-'),
        1 => any::<char>(),
    ];
    prop::collection::vec(symbol, 0..42).prop_map(String::from_iter)
}

/// Returns `text` as [`Form::encode`] would write it: without aliases, and in the form's own letter
/// case.
fn canonical(form: Form, text: &str) -> String {
    match form {
        Form::Hex | Form::Uuid => text.to_ascii_lowercase(),
        Form::Base32 => text.to_ascii_uppercase().replace(['I', 'L'], "1").replace('O', "0"),
        Form::Decimal | Form::Base58 | Form::Base62 => text.to_owned(),
    }
}

/// Checks that decoding `text` as `W` either gives an integer that encodes to the same text (apart
/// from case and aliases), or a consistent error.
fn check_reading<W: Word>(form: Form, text: &str) -> Result<(), TestCaseError> {
    match form.decode::<W>(text) {
        Ok(word) => prop_assert_eq!(form.encode(word).to_string(), canonical(form, text)),
        Err(error) => check_error::<W>(form, text, error)?,
    }
    Ok(())
}

/// Checks that the error's form, offset, character and kind are consistent with `text`.
fn check_error<W: Word>(form: Form, text: &str, error: ParseError) -> Result<(), TestCaseError> {
    prop_assert_eq!(error.form(), form);
    prop_assert!(text.is_char_boundary(error.at()));
    prop_assert_eq!(error.found(), text[error.at()..].chars().next());
    prop_assert!(!error.to_string().contains("the text up to"), "no character in the message");

    let kinds = [error.is_length(), error.is_character(), error.is_overflow()];
    prop_assert_eq!(kinds.into_iter().filter(|&kind| kind).count(), 1);

    if error.is_overflow() {
        let digits = text.replace('-', ""); // only a UUID has hyphens
        prop_assert!(digits.chars().all(|character| form.digit(character).is_some()));
        let value = digits.bytes().try_fold(0_u128, |value, byte| {
            let base = match form {
                Form::Decimal => 10,
                Form::Hex | Form::Uuid => 16,
                Form::Base32 => 32,
                Form::Base58 => 58,
                Form::Base62 => 62,
            };
            value.checked_mul(base)?.checked_add(form.digit(byte.into())?.into())
        });
        prop_assert_eq!(value.and_then(W::from_u128), None);
    }
    Ok(())
}

/// Integers at the edges: the smallest and greatest ones, and all powers of the bases with their
/// neighbours.
fn edges() -> Vec<u128> {
    let ends = [0, u128::from(u64::MAX), u128::MAX].map(|word| [word, word / 2, word / 2 + 1]);
    let mut edges = ends.concat();
    for base in [2_u128, 10, 16, 32, 58, 62] {
        let powers = std::iter::successors(Some(1_u128), |power| power.checked_mul(base));
        edges.extend(powers.flat_map(|power| [power - 1, power, power + 1]));
    }
    edges.sort_unstable();
    edges.dedup();
    edges
}

/// Encodes the integers and returns their strings. Checks that each string decodes to its integer, and
/// has a valid width.
fn texts_of<W: Word>(form: Form, words: impl IntoIterator<Item = W>) -> Vec<TextBuf> {
    let text_of = |word: W| {
        let text = form.encode(word);
        assert_eq!(form.decode(&text), Ok(word), "{form} {text}");
        assert!(form.width::<W>().is_none_or(|width| text.len() == width));
        assert!(text.len() <= form.max_width::<W>());
        text
    };
    words.into_iter().map(text_of).collect()
}

#[test]
fn edges_round_trip_and_sort() {
    for form in Form::ALL {
        let wide = texts_of(form, edges());
        let narrow =
            texts_of(form, edges().into_iter().filter_map(|edge| u64::try_from(edge).ok()));
        assert!(wide.len() > 600 && narrow.len() > 300);
        for texts in [wide, narrow] {
            assert_eq!(texts.is_sorted(), form.sorts(), "{form}");
        }
    }
}

/// Each form with its pattern.
fn patterns<W: Word>() -> impl Iterator<Item = (Form, regex::Regex)> {
    Form::ALL.into_iter().map(|form| (form, regex::Regex::new(form.pattern::<W>()).unwrap()))
}

fn check_pattern_of_edges<W: Word>() {
    for (form, pattern) in patterns::<W>() {
        for word in edges().into_iter().filter_map(W::from_u128) {
            let text = form.encode(word);
            assert!(pattern.is_match(&text), "{form} {text}");
            let mut longer = text.as_str().to_owned();
            longer.push(' ');
            assert!(!pattern.is_match(&longer) && !pattern.is_match(&text[1..]) | !form.sorts());
        }
    }
}

/// Checks that a form's pattern matches a string if and only if it can be decoded. The strings
/// are made from the encoding of 1, by putting each ASCII character at each place.
///
/// Some patterns also match a few numbers that are too large for `W`, but changing a single
/// character does not produce any of those.
fn check_pattern_of_characters<W: Word>() {
    for (form, pattern) in patterns::<W>() {
        let good = form.encode(W::from_u128(1).unwrap());
        for (place, byte) in (0..good.len()).flat_map(|place| (0..0x80).map(move |b| (place, b))) {
            let mut text = good.as_bytes().to_vec();
            text[place] = byte;
            let text = String::from_utf8(text).unwrap();
            let read = form.decode::<W>(&text);
            assert_eq!(pattern.is_match(&text), read.is_ok(), "{form} {text:?}");
        }
    }
}

#[test]
fn a_pattern_matches_the_texts_that_can_be_read() {
    check_pattern_of_edges::<u64>();
    check_pattern_of_edges::<u128>();
    check_pattern_of_characters::<u64>();
    check_pattern_of_characters::<u128>();
}

#[test]
fn a_huge_text_is_refused() {
    for character in ["1", "a", "é", "\0"] {
        let huge = character.repeat(1 << 20);
        for form in Form::ALL {
            let narrow = form.decode::<u64>(&huge);
            let wide = form.decode::<u128>(&huge);
            assert!(narrow.unwrap_err().at() <= 20 && wide.unwrap_err().at() <= 39);
        }
    }
}

proptest! {
    #[test]
    fn prop_words_round_trip(word in words()) {
        for form in Form::ALL {
            prop_assert_eq!(form.decode(&form.encode(word)), Ok(word));
            prop_assert_eq!(form.decode(&form.encode(low(word))), Ok(low(word)));
        }
    }

    #[test]
    fn prop_fixed_widths_sort_as_numbers(one in words(), other in words()) {
        for form in Form::ALL.into_iter().filter(|form| form.sorts()) {
            let order = form.encode(one).as_str().cmp(form.encode(other).as_str());
            prop_assert_eq!(order, one.cmp(&other));

            let one = low(one);
            let other = low(other);
            let order = form.encode(one).as_bytes().cmp(form.encode(other).as_bytes());
            prop_assert_eq!(order, one.cmp(&other));
        }
    }

    #[test]
    fn prop_a_pattern_matches_every_text_that_can_be_read(word in words(), text in near_texts()) {
        for (form, pattern) in patterns::<u64>() {
            prop_assert!(pattern.is_match(&form.encode(low(word))));
            prop_assert!(pattern.is_match(&text) || form.decode::<u64>(&text).is_err());
        }
        for (form, pattern) in patterns::<u128>() {
            prop_assert!(pattern.is_match(&form.encode(word)));
            prop_assert!(pattern.is_match(&text) || form.decode::<u128>(&text).is_err());
        }
    }

    #[test]
    fn prop_any_text_is_read_or_explained(text in any::<String>()) {
        for form in Form::ALL {
            check_reading::<u64>(form, &text)?;
            check_reading::<u128>(form, &text)?;
        }
    }

    #[test]
    fn prop_a_near_text_is_read_or_explained(text in near_texts()) {
        for form in Form::ALL {
            check_reading::<u64>(form, &text)?;
            check_reading::<u128>(form, &text)?;
            // The same text, padded or cut to the right width, so that many cases are valid.
            let sized = |width| {
                let cut = text.chars().filter(char::is_ascii).take(width).collect::<String>();
                format!("{cut:1>width$}")
            };
            check_reading::<u64>(form, &sized(form.max_width::<u64>()))?;
            check_reading::<u128>(form, &sized(form.max_width::<u128>()))?;
        }
    }

    #[test]
    fn prop_one_changed_byte_gives_another_word_or_an_error(
        word in words(), place in any::<prop::sample::Index>(), byte in 0..0x80_u8,
    ) {
        for form in Form::ALL {
            let mut text = form.encode(word).as_bytes().to_vec();
            let place = place.index(text.len());
            text[place] = byte;
            let text = String::from_utf8(text).unwrap();
            if form.decode(&text) == Ok(word) {
                prop_assert_eq!(form.encode(word).to_string(), canonical(form, &text));
            }
            check_reading::<u128>(form, &text)?;
        }
    }
}
