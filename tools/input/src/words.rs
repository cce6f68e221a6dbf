//! Guesses whether a piece of text is a column name, an id, or decoration such as a table border.

use crate::name::is_word_char;
use crate::number::{decimal, is_digits};
use crate::skip::Skip;

/// Whether the text is one word or one number.
pub(crate) fn is_single(text: &str) -> bool {
    text.chars().all(is_word_char) || decimal(text) != Ok(None)
}

/// Whether the name is a usual name for a column of ids: `id`, `order_id`, `OrderId`, `Row GUID`.
pub(crate) fn is_id_name(name: &str) -> bool {
    const NAMES: [&str; 9] =
        ["id", "ids", "uid", "uuid", "uuids", "guid", "ulid", "key", "snowflake"];
    let is_separator = |other: char| " _-.".contains(other);
    if !name.chars().all(|letter| letter.is_alphabetic() || is_separator(letter)) {
        return false;
    }

    let is_name = |word: &str| NAMES.iter().any(|name| name.eq_ignore_ascii_case(word));
    let stem = ["Id", "ID", "Guid", "Uuid"].iter().find_map(|end| name.strip_suffix(end));
    // Allow at most two capitals before the suffix. A random id that happens to end in `Id` usually
    // has more.
    let is_camel_case = stem.is_some_and(|stem| stem.matches(char::is_uppercase).count() <= 2);
    is_camel_case || name.split(is_separator).any(is_name)
}

/// Whether the text is a usual header above names, such as `host`, `E-Mail` or `customer_id`.
pub(crate) fn is_header_of_names(text: &str) -> bool {
    const LAST_WORDS: [&str; 28] = [
        "account", "address", "code", "company", "customer", "domain", "email", "filename", "fqdn",
        "host", "hostname", "isbn", "label", "login", "mail", "name", "no", "number", "path",
        "phone", "sku", "slug", "title", "uri", "url", "user", "username", "value",
    ];
    if text.eq_ignore_ascii_case("e-mail") || text == "?column?" {
        return true;
    }

    // Hyphens are rare in headers, but common in names such as `web-host`.
    let is_separator = |other: char| matches!(other, ' ' | '_');
    if !text.chars().all(|letter| letter.is_alphabetic() || is_separator(letter)) {
        return false;
    }

    let last_word = text.rsplit(is_separator).next().unwrap_or_default();
    let is_usual = LAST_WORDS.iter().any(|word| word.eq_ignore_ascii_case(last_word));
    is_usual || text.ends_with("Name") || is_id_name(text)
}

/// Whether the word is more likely an id than a name, a date or an amount.
pub(crate) fn looks_like_id(word: &str) -> bool {
    let is_date = matches!(word.as_bytes(), [_, _, _, _, b'-', _, _, b'-', ..]);
    let digits = word.bytes().filter(u8::is_ascii_digit).count();

    // Recognise random ids that happen to have fewer than two digits. They switch from lower to
    // upper case much more often than a name in camel case, such as `customerName`.
    let inner_capitals = word
        .as_bytes()
        .windows(2)
        .filter(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase());
    let is_random = digits >= 2 || 4 * inner_capitals.count() > word.len();
    word.len() >= 10 && is_random && !is_date && word.chars().all(is_word_char)
}

/// Whether the text is how an export writes a missing value.
pub(crate) fn is_null(text: &str) -> bool {
    matches!(text, "" | "NULL" | "null" | "\\N")
}

/// Like [`is_null`], but also accepts other programs' spellings.
/// These may also be real values.
pub(crate) fn may_be_null(text: &str) -> bool {
    const WORDS: [&str; 9] = ["null", "\\N", "none", "nil", "nan", "nat", "na", "n/a", "#n/a"];
    WORDS.iter().any(|word| word.eq_ignore_ascii_case(text))
}

/// Whether any word of the line looks like an id.
pub(crate) fn contains_id(line: &str) -> bool {
    line.split(|other| !is_word_char(other)).any(looks_like_id)
}

/// The id in a sentence, if that has only one.
pub(crate) fn only_id(line: &str) -> Option<&str> {
    // Shorter words may be times in milliseconds.
    let is_id = |word: &&str| word.len() > 13 && looks_like_id(word);
    let mut ids = line.split(|other| !is_word_char(other)).filter(is_id);
    let is_sentence =
        line.split(' ').any(|word| word.starts_with(char::is_alphabetic) && !is_id(&word));
    ids.next().filter(|first| is_sentence && ids.all(|other| other == *first))
}

/// Whether the line is a *rule*: a horizontal border of a table, such as `+----+`.
pub(crate) fn is_rule(line: &str) -> bool {
    let is_part = |part| matches!(part, '-' | '=' | '+' | '|' | ':' | ' ' | ',' | '─'..='╿');
    line.chars().all(is_part) && ["--", "==", "─", "═"].iter().any(|run| line.contains(run))
}

/// Whether the line contains only separators, such as `,,,`. Spreadsheets export empty rows like
/// this.
pub(crate) fn is_empty_row(line: &str) -> bool {
    line.chars().all(|part| part.is_whitespace() || matches!(part, ',' | ';' | '\x1a'))
}

/// Whether the line is the count that SQL clients print, such as `(3 rows)` or `3 rows in set`, and
/// nothing else apart from figures such as `(0.01 sec)`.
pub(crate) fn is_only_row_count(line: &str) -> bool {
    let Some(rest) = after_row_count(line) else { return false };

    // Some locales write the time with a decimal comma: `(0,01 sec)`.
    let rest = match rest.rsplit_once('(') {
        Some((before, time)) if time.ends_with(')') => {
            format!("{before}({}", time.replacen(',', ".", 1))
        }
        _ => rest.into(),
    };

    // A client's own comma is followed by one blank, as in `2 rows in set, 1 warning`.
    let is_further_figure = |part: &str| part.starts_with(' ') && is_figures(part);
    let mut parts = rest.split(',');
    parts.next().is_some_and(|first| matches!(first, "" | "." | ")") || is_figures(first))
        && parts.all(is_further_figure)
}

/// Returns the number of rows, if the line is a count that a spreadsheet has padded with empty cells,
/// such as `(3 rows),,`.
pub(crate) fn padded_row_count(line: &str) -> Option<u64> {
    let count = line.strip_suffix([',', ';', '\t'])?.trim_end_matches([',', ';', '\t']);
    if !is_only_row_count(count) {
        return None;
    }

    let (number, _) = count.trim_start_matches('(').split_once(' ')?;
    number.parse().ok()
}

/// Whether the text has only numbers with the units and labels that SQL clients print in a footer.
fn is_figures(text: &str) -> bool {
    const WORDS: &str = "ms s sec seconds min hour hours warning warnings Elapsed Processed rows \
        thousand million billion trillion B KB MB GB TB KiB MiB GiB TiB";
    let is_known = |word: &&str| WORDS.split(' ').any(|known| known == *word);

    let words = text.split([' ', '(', ')', '.', ':', '/']).filter(|word| !word.is_empty());
    let words = Vec::from_iter(words);
    !text.contains("  ")
        && words.iter().all(|word| is_digits(word) || is_known(word))
        && words.iter().any(|word| is_digits(word))
        && words.last().is_some_and(is_known)
}

fn after_row_count(line: &str) -> Option<&str> {
    let line = line.trim().trim_start_matches('(');
    let rest = line.trim_start_matches(|digit: char| digit.is_ascii_digit());
    let after = rest.strip_prefix(" row")?.trim_start_matches("(s)").trim_start_matches('s');
    if !is_digits(&line[..line.len() - rest.len()]) {
        return None;
    }
    [")", " in set", " affected", " selected"].iter().find_map(|end| after.strip_prefix(end))
}

/// Whether the line is a Markdown fence and nothing else, apart from the name of a language.
pub(crate) fn is_only_fence(line: &str) -> bool {
    let language = line.trim_end().strip_prefix("```");
    language.is_some_and(|name| name.trim_start_matches('`').chars().all(char::is_alphabetic))
}

/// Whether the line is not data: an empty row, a table border, a row count, a Markdown fence, or
/// the end of PostgreSQL's `COPY`. In a table, a row may look the same, so also ask
/// `Column::is_disguised_row`.
pub(crate) fn is_decoration(line: &str) -> bool {
    is_empty_row(line)
        || is_rule(line)
        || is_only_row_count(line)
        || is_only_fence(line)
        || line.trim_end() == r"\."
}

/// Classifies a line for which [`is_decoration`] is true, as an empty row or as decoration. `--`
/// counts as empty, because people write it for a missing value.
pub(crate) fn kind_of_decoration(line: &str) -> Skip {
    let is_missing = |cell: &str| matches!(cell.trim(), "" | "-" | "--" | "---");
    if line.split([',', ';']).all(is_missing) { Skip::Empty } else { Skip::Decoration }
}

/// Whether the line starts like a comment. Do not use this inside a table, where a row of data may
/// start the same way.
pub(crate) fn is_comment(line: &str) -> bool {
    line.starts_with("# ") || line.starts_with("// ")
}
