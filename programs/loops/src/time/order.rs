//! Rejects dates whose numbers are valid in several orders, such as `01/02/2024`, with advice for
//! each order.

use jiff::civil::Date;

use super::{Refusal, refusal};

/// Returns the valid date among the day-first, month-first and year-first readings. Fails if
/// several are valid and they differ.
#[inline]
pub(super) fn one_of(dates: [Option<Date>; 3], text: &str) -> Result<Option<Date>, Refusal> {
    let mut valid = dates.into_iter().flatten();
    let first = valid.next();
    if valid.all(|date| Some(date) == first) { Ok(first) } else { Err(ambiguous(dates, text)) }
}

#[cold]
fn ambiguous([day, month, year]: [Option<Date>; 3], text: &str) -> Refusal {
    // Name each date only once.
    let month = if month == day { None } else { month };
    let year = if year == day || year == month { None } else { year };
    let dates: Vec<_> = [day, month, year].iter().flatten().map(Date::to_string).collect();
    let mut why = format!("may be {}", dates.join(" or "));
    if let Some(date) = year {
        why += &match year_first_pattern(text) {
            Some(pattern) => format!(", where {date} has the pattern '{pattern}'"),
            None => format!(", where {date} has a pattern that begins like '%y/%m/%d'"),
        };
    }

    let advice = match (day, month, year) {
        (.., None) => "choose with --time-format day-first or --time-format month-first",
        (_, None, _) => "choose with --time-format day-first, or pass the pattern to that flag",
        (None, ..) => "choose with --time-format month-first, or pass the pattern to that flag",
        _ => {
            "choose with --time-format day-first or --time-format month-first, or pass the \
             pattern to that flag"
        }
    };
    refusal(&why, advice)
}

/// Returns the `strftime` pattern that reads the string year first, down to fractions of a second.
/// Returns `None` if the string has more parts, such as a zone.
fn year_first_pattern(text: &str) -> Option<String> {
    let mut fields = ["%y", "%m", "%d", "%H", "%M", "%S", "%f"].into_iter();
    let runs = text.as_bytes().chunk_by(|one, next| one.is_ascii_digit() && next.is_ascii_digit());

    let mut pattern = String::new();
    for run in runs {
        let has_date = fields.len() <= 4;
        match run[0] {
            b'0'..=b'9' => pattern += fields.next()?,
            b'-' if has_date => return None,
            byte if b" /.-:,_T".contains(&byte) => pattern.push(byte.into()),
            _ => return None,
        }
    }
    Some(pattern)
}
