//! Keeps the passwords in addresses out of messages.
//!
//! Messages often quote an address because it is wrong. So this module accepts any text, and knows
//! the forms of other tools too. If in doubt, it hides too much.
//!
//! | form | example |
//! |---|---|
//! | URL, also of JDBC | `postgres://me:secret@db/shop?sslpassword=secret` |
//! | libpq | `host=db password='a secret'` |
//! | ADO.NET, ODBC | `Server=db;Pwd={secret}`, `cache:6379,password=secret` |
//! | Go | `me:secret@tcp(db)/shop` |

use core::ops::Range;

/// An option is secret if its name contains one of these words, and does not end in `file`.
const SECRET_WORDS: [&str; 5] = ["pass", "pwd", "secret", "token", "credential"];

/// Returns the address without its passwords and tokens, so that it is safe to show.
///
/// # Example
/// ```
/// use idgen_address::password::without_password;
///
/// assert_eq!(without_password("postgres://me:secret@db/shop"), "postgres://me@db/shop");
/// assert_eq!(without_password("host=db password='a secret' user=me"), "host=db user=me");
/// ```
#[must_use]
pub fn without_password(address: &str) -> String {
    let secrets = secrets(address);
    let is_kept = |at: &usize| !secrets.iter().any(|secret| secret.whole.contains(at));
    let kept: String =
        address.char_indices().filter(|(at, _)| is_kept(at)).map(|(_, c)| c).collect();

    // Removing the last option leaves the separator in front of it.
    let ended_with_secret = secrets.iter().any(|secret| secret.whole.end == address.len());
    if ended_with_secret { kept.trim_end_matches(is_separator).into() } else { kept }
}

/// Returns the passwords and tokens in an address, as they are written there.
#[must_use]
pub fn passwords(address: &str) -> Vec<&str> {
    let values = secrets(address).into_iter().map(|secret| &address[secret.value]);
    values.filter(|value| !value.is_empty()).collect()
}

/// Hides passwords wherever `message` quotes one of `addresses`, or the beginning of one.
///
/// A program can pass its whole command line. An address is then safe even as the value of the
/// wrong flag.
#[must_use]
pub fn hide_quoted(message: &str, addresses: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut message = message.to_owned();
    for word in addresses {
        let word = word.as_ref();
        let address = match word.split_once('=') {
            Some((flag, value)) if flag.starts_with("--") => value,
            _ => word,
        };
        message = hide_one(&message, address);
    }
    message
}

/// Replaces each secret of `address` with `…`, wherever `message` quotes that address.
fn hide_one(message: &str, address: &str) -> String {
    let values = secrets(address).into_iter().map(|secret| secret.value);
    let values: Vec<_> = values.filter(|value| !value.is_empty()).collect();
    let Some(first_secret) = values.iter().map(|value| value.start).min() else {
        return message.into();
    };

    // A quotation is recognised by the part of the address before its first secret.
    let prefix = &address[..first_secret];
    let mut hidden = String::new();
    let mut rest = message;
    while let Some((before, after_prefix)) = rest.split_once(prefix) {
        hidden += before;
        hidden += prefix;
        rest = after_prefix;

        // The quotation may be cut short, so follow it only as long as it matches the address.
        for (at, c) in address.char_indices().skip_while(|&(at, _)| at < first_secret) {
            let Some(after) = rest.strip_prefix(c) else { break };
            rest = after;

            let is_secret = values.iter().any(|value| value.contains(&at));
            if !is_secret {
                hidden.push(c);
            } else if !hidden.ends_with('…') {
                hidden.push('…');
            }
        }
    }
    hidden + rest
}

/// Where a secret is in an address, in bytes.
struct Secret {
    /// Never at the start of the address.
    value: Range<usize>,
    /// The value, with its name and its separator.
    whole: Range<usize>,
}

fn secrets(address: &str) -> Vec<Secret> {
    let options = address.match_indices('=').filter_map(|(at, _)| secret_option(address, at));
    options.chain(secret_login(address)).collect()
}

/// Finds the password in front of the host.
fn secret_login(address: &str) -> Option<Secret> {
    let colon = address.find(':')?;

    // SQLite has no login, and its path may contain an `@`.
    if address.starts_with("sqlite:") {
        return None;
    }

    // The login begins after the URL's scheme, if there is one. JDBC's schemes contain a colon.
    let start = match address.find("://") {
        Some(at) if at == colon || address.starts_with("jdbc:") => at + "://".len(),
        _ => 0,
    };
    if start == 0 && address[..colon].contains('=') {
        return None; // a list of options
    }

    // A password may contain an unescaped `/`, `?` or `@`, so the login ends at the last `@`.
    let rest = &address[start..];
    let end = start + rest[..start_of_options(rest)].rfind('@')?;

    let takes_bare_secret =
        ["redis", "valkey", "http"].iter().any(|scheme| address.starts_with(scheme));
    match address[start..end].find(':') {
        // Without a user name, the `@` is removed too.
        Some(0) => Some(Secret { value: start + 1..end, whole: start..end + 1 }),
        Some(at) => Some(Secret { value: start + at + 1..end, whole: start + at..end }),
        // redis-cli treats a login without a colon as the password, and so do many HTTP servers.
        None if takes_bare_secret && start > 0 => {
            Some(Secret { value: start..end, whole: start..end + 1 })
        }
        None => None,
    }
}

/// Returns where the query options of a URL start: at the first `?name=` after a `/`. `text` begins
/// at the login. Returns its length if it has no options.
fn start_of_options(text: &str) -> usize {
    let path = text.find('/').unwrap_or(text.len());

    // In `me:pass/word@db`, the first `/` is part of the password. The sign of that is a "port" before
    // it that is not a number. Go writes its port in parentheses: `tcp(db:3306)`.
    let host = text[..path].rsplit(['@', ']', ',']).next().unwrap_or_default();
    let is_port = |port: &str| port.bytes().all(|byte| byte.is_ascii_digit());
    if host.split_once(':').is_some_and(|(_, port)| !is_port(port.trim_end_matches(')'))) {
        return text.len();
    }
    if has_host_after_options(text) {
        return text.len();
    }

    // A `?` that is followed by `@` before any `=` is part of a password.
    let is_option = |at: usize| text[at..].chars().find(|&c| "=@".contains(c)) == Some('=');
    let mut marks = text.match_indices('?').map(|(at, _)| at);
    marks.find(|&at| at > path && is_option(at)).unwrap_or(text.len())
}

/// Returns whether a URL's apparent port, path and first option are really an unescaped password, as in
/// `me:123/a?b=c@db/shop`. `text` begins after the `://`.
#[must_use]
pub fn has_host_after_options(text: &str) -> bool {
    /// Options whose names contain one of these words can have any value, such as `web@host:80`.
    const FREE_FORM: [&str; 13] = [
        "name",
        "user",
        "file",
        "ssl",
        "tls",
        "cert",
        "host",
        "socket",
        "options",
        "prefix",
        "store",
        "variables",
        "attributes",
    ];

    let Some((login, host)) = text.split_once('@') else { return false };
    let Some((path, options)) = login.split_once('?') else { return false };
    let Some((name, value)) = options.split_once('=') else { return false };
    let name = name.to_ascii_lowercase();

    let has_port = path.split('/').next().is_some_and(|authority| authority.contains(':'));
    let is_real_option = is_secret_name(&name)
        || FREE_FORM.iter().any(|word| name.contains(word))
        || value.contains('&')
        || value.starts_with(['/', '.']);
    // An email address has no port or path.
    let is_host = path.starts_with(':')
        || host.split('&').next().is_some_and(|host| host.contains([':', '/']));
    has_port && is_host && !is_real_option
}

/// Returns the option whose `=` is at the byte `equals`, if its name says that it is secret.
fn secret_option(address: &str, equals: usize) -> Option<Secret> {
    let up_to_name = address[..equals].trim_end();
    let before = up_to_name.trim_end_matches(is_in_name);
    let name = up_to_name[before.len()..].to_ascii_lowercase();
    if !is_secret_name(&name) {
        return None;
    }

    let start = address.len() - address[equals + 1..].trim_start().len();
    let after_quotes = start + quoted_length(&address[start..]);

    // A separator ends the value only if another option follows. Otherwise it may be part of the
    // password.
    let end_at = |&separator: &char| {
        let mut ends =
            address[after_quotes..].match_indices(separator).map(|(at, _)| after_quotes + at);
        ends.find(|&end| starts_with_option(&address[end + 1..], separator))
    };

    // If several separators are possible, take the longest value, which hides the most.
    let end = separators_after(before).iter().filter_map(end_at).max().unwrap_or(address.len());

    Some(Secret { value: start..end, whole: before.len()..address.len().min(end + 1) })
}

/// Whether an option with this lower-case name has a secret value. Options such as `sslkey` and
/// `password-file` only have a path.
fn is_secret_name(name: &str) -> bool {
    let is_secret = SECRET_WORDS.iter().any(|word| name.contains(word))
        || (name.ends_with("key") && !name.starts_with("ssl"))
        || name == "auth";
    is_secret && !name.ends_with("file")
}

/// The characters that can end an option, judging by the text `before` it.
fn separators_after(before: &str) -> &'static [char] {
    match before.trim_end().chars().next_back() {
        Some('?' | '&') => &['&'],
        Some(';') => &[';'],
        Some(',') => &[','],
        _ if before.ends_with(char::is_whitespace) && !before.contains(';') => &[' '],
        // The form is unknown, as for the first option of a list.
        _ => &[' ', ';'],
    }
}

/// The length of the quoted part at the start of `value`, or 0 if it has none.
fn quoted_length(value: &str) -> usize {
    let close = match value.chars().next() {
        Some('{') => '}',
        Some(quote @ ('\'' | '"')) => quote,
        _ => return 0,
    };

    let mut chars = value.char_indices().skip(1).peekable();
    while let Some((at, c)) = chars.next() {
        // libpq escapes a quote with a backslash, and ADO.NET doubles it.
        let is_doubled = c == close && chars.peek().is_some_and(|&(_, next)| next == close);
        if c == '\\' || is_doubled {
            chars.next();
        } else if c == close {
            return at + 1;
        }
    }
    value.len()
}

fn starts_with_option(text: &str, separator: char) -> bool {
    // ADO.NET has names such as `User Id`.
    let is_part = |c| is_in_name(c) || (c == ' ' && separator == ';');
    let name = text.split_once('=').map(|(name, _)| name.trim());
    name.is_some_and(|name| !name.is_empty() && name.chars().all(is_part))
}

const fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.')
}

const fn is_separator(c: char) -> bool {
    matches!(c, '?' | '&' | ';' | ',' | ' ')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_form_is_shown_without_its_password() {
        for (address, shown) in [
            ("postgres://me:secret@host:5432/db", "postgres://me@host:5432/db"),
            ("postgres://me:a?b@host/db", "postgres://me@host/db"),
            ("postgres://me:1/b@c/d@host/db", "postgres://me@host/db"),
            ("postgres://me:a/b?c=d@host/db", "postgres://me@host/db"),
            ("postgres://me:123/a?b=c@host/db", "postgres://me@host/db"),
            ("redis://:123/a?b=c@host", "redis://host"),
            ("postgres:/me:secret@host/db", "postgres@host/db"),
            ("redis://:secret@host", "redis://host"),
            ("rediss://secret@host", "rediss://host"),
            ("postgres://host:1/db?password=a@b", "postgres://host:1/db"),
            ("postgres://host?password=a@b", "postgres://host"),
            ("postgres://h/db?sslpassword=a&b&user=me&PWD=c", "postgres://h/db?user=me"),
            ("kubernetes://h/ns?token=a&token-file=/t", "kubernetes://h/ns?token-file=/t"),
            ("jdbc:mysql://me:a@h/db?user=me&password=b", "jdbc:mysql://me@h/db?user=me"),
            ("jdbc:sqlserver://h:1;password={a;b=c}}};user=me", "jdbc:sqlserver://h:1;user=me"),
            ("host=db password=secret", "host=db"),
            ("db.example.org:password=secret", "db.example.org:"),
            ("db.example.org:token=secret", "db.example.org:"),
            (r"host=db password = 'a\' b=c' user=me@db", "host=db user=me@db"),
            ("password=a b host=db", "host=db"),
            ("Server=db;Password=a b=c;User Id=me", "Server=db;User Id=me"),
            (r#"Pwd="a"";b=c";Server=db"#, "Server=db"),
            ("cache:6379,password=secret,ssl=true", "cache:6379,ssl=true"),
            ("me:se://cret@tcp(db:3306)/shop?tls=true", "me@tcp(db:3306)/shop?tls=true"),
        ] {
            assert_eq!(without_password(address), shown);
        }
    }

    #[test]
    fn an_address_without_a_password_is_unchanged() {
        for address in [
            "postgres://me@[::1]:5432/db?sslkey=/k.pem&application_name=a@b",
            "postgres://db:5432/shop?application_name=web@host:80",
            "postgres://db:5432/shop?contact=me@example.org",
            "jdbc:mysql://db:3306/shop?sessionVariables=@@time_zone='+00:00'",
            "etcd://a:1,b:2",
            "sqlite:///a:b/me@home.db?mode=ro",
            "host=::1 user=me@db",
            "kubernetes:",
        ] {
            assert_eq!(without_password(address), address);
        }
    }

    #[test]
    fn a_quoted_address_is_hidden_even_if_it_is_cut_off() {
        let line = ["idgen", "--stor=redis://me:secret@db?pwd=other", "password=a"];
        let message = "'redis://me:secret@db?pwd=other', 'redis://me:sec', a 'password=a'";
        let hidden = "'redis://me:…@db?pwd=…', 'redis://me:…', a 'password=…'";
        assert_eq!(hide_quoted(message, line), hidden);
    }

    proptest! {
        #[test]
        fn prop_no_part_of_a_password_is_shown(password in "Q[Q:/?@#&;, 'é]{0,9}", form in 0..5_usize) {
            let address = [
                "postgres://me:*@db:1/shop?sslmode=require",
                "postgres://db/shop?password=*&user=me",
                "host=db password=* user=me",
                "Server=db;Pwd=*;User Id=me",
                "me:*@tcp(db)/shop",
            ][form].replace('*', &password);
            prop_assert!(!without_password(&address).contains('Q'));
            prop_assert!(!hide_quoted(&address, [&address]).contains('Q'));
        }

        #[test]
        fn prop_any_text_is_accepted(text in "(pwd|redis|://|[a:/?@&;,= '{}\\\\é\u{a0}]){0,12}") {
            let _ = (without_password(&text), passwords(&text), hide_quoted(&text, [&text]));
        }
    }
}
