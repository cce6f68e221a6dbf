//! Parses the names of tables and columns as they are written in SQL.

/// One component of a dot-separated SQL name, such as `shop` in `shop.orders`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NamePart {
    /// The name without its quotes.
    pub text: String,
    /// The quote character around the name, if it had one: `"` or a backquote.
    pub quote: Option<char>,
}

/// Splits a name at each dot that is not inside quotes. Inside quotes, a quote character is escaped
/// by doubling it: `"a""b"` is the name `a"b`.
///
/// Returns `None` if a part is empty, a quote is not closed, or anything but a dot follows a
/// closing quote.
///
/// # Example
/// ```
/// let parts = idgen::sql::split_name(r#"shop."orders.2024""#).unwrap();
/// assert_eq!([&parts[0].text, &parts[1].text], ["shop", "orders.2024"]);
/// ```
#[must_use]
pub fn split_name(name: &str) -> Option<Vec<NamePart>> {
    let mut parts = Vec::new();
    let mut rest = name.chars().peekable();
    loop {
        let quote = rest.next_if(|first| matches!(first, '"' | '`'));
        let mut text = String::new();
        match quote {
            None => text.extend(std::iter::from_fn(|| rest.next_if(|&next| next != '.'))),
            Some(quote) => loop {
                let next = rest.next()?;
                if next == quote && rest.next_if_eq(&quote).is_none() {
                    break;
                }
                text.push(next);
            },
        }

        if text.is_empty() {
            return None;
        }
        parts.push(NamePart { text, quote });

        match rest.next() {
            None => return Some(parts),
            Some('.') => {}
            Some(_) => return None,
        }
    }
}
