//! Completes the commands that error messages advise, so that an operator can paste them.

use idgen_lease::shell::quoted;

/// Adds the name and the store to each `idgen` command that `message` has in backticks.
pub(crate) fn completed(message: &str, name: &str, flag: &str, place: &str) -> String {
    let (is_like_flag, name, place) = (name.starts_with('-'), quoted(name), quoted(place));
    let mut parts = message.split("`idgen ");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (command, rest) = part.split_once('`').unwrap_or((part, ""));
        let words: Vec<_> = command.splitn(3, ' ').collect();
        let command = match words[..] {
            ["sequence", verb @ ("set" | "create"), ..] => {
                let number = if verb == "set" { " N" } else { "" };
                let flags = words.get(2).map(|flags| format!(" {flags}")).unwrap_or_default();
                match is_like_flag {
                    true => format!("sequence {verb}{flags} {flag} {place} -- {name}{number}"),
                    false => format!("sequence {verb} {name}{number}{flags} {flag} {place}"),
                }
            }
            ["sequence", ..] => format!("{command} {flag} {place}"),
            _ => command.strip_suffix(" URL").map_or(command.into(), |to| format!("{to} {place}")),
        };
        text.extend(["`idgen ", &command, "`", rest]);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::completed;

    #[test]
    fn a_shell_reads_odd_names_and_addresses_as_they_are() {
        let message =
            "use `idgen sequence set`, `idgen sequence resume` or `idgen store move a URL`";
        assert_eq!(
            completed(message, "-it's", "--store", "x://h?a&b"),
            "use `idgen sequence set --store 'x://h?a&b' -- '-it'\\''s' N`, `idgen sequence resume \
             --store 'x://h?a&b'` or `idgen store move a 'x://h?a&b'`"
        );
    }
}
