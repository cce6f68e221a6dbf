//! Parses the text of a `pg_node_tree`, in which the server stores a query or an expression with
//! all names resolved. An example is `{NULLTEST :arg {VAR :varno 1 :varattno 2} :nulltesttype 0}`.

use std::iter::Peekable;

/// A part of the tree.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Node<'a> {
    /// The kind of a node, such as `VAR`, or a plain value. It is empty for a list and for no value.
    pub(super) text: &'a str,
    /// The fields of a node by their names. The items of a list have no names.
    parts: Vec<(&'a str, Node<'a>)>,
}

static NONE: Node<'static> = Node { text: "", parts: Vec::new() };

impl<'a> Node<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        Self::read(&mut words(text).into_iter().peekable())
    }

    /// The value of a field. A missing field has no value.
    pub(super) fn field(&self, name: &str) -> &Self {
        self.parts.iter().find(|(own, _)| *own == name).map_or(&NONE, |(_, value)| value)
    }

    /// The number in a field. `None` if the field is missing, negative or not a number.
    pub(super) fn number(&self, name: &str) -> Option<usize> {
        self.field(name).text.parse().ok()
    }

    pub(super) fn is_none(&self) -> bool {
        *self == NONE
    }

    /// The items of a list, or the values of a node's fields.
    pub(super) fn items(&self) -> impl Iterator<Item = &Self> {
        self.parts.iter().map(|(_, value)| value)
    }

    /// The values of all fields but these.
    pub(super) fn except(&self, names: &[&str]) -> Vec<&Self> {
        let others = self.parts.iter().filter(|(name, _)| !names.contains(name));
        others.map(|(_, value)| value).collect()
    }

    /// Reads one node in braces, one list in parentheses, or one plain value. `<>` means no value.
    fn read(words: &mut Peekable<impl Iterator<Item = &'a str>>) -> Self {
        let mut node = Self::default();
        match words.next().unwrap_or_default() {
            "{" => {
                node.text = words.next().unwrap_or_default();
                while let Some(word) = words.next().filter(|word| *word != "}") {
                    // Other words belong to a value of several words, such as a constant's bytes.
                    if let Some(name) = word.strip_prefix(':') {
                        node.parts.push((name, Self::read(words)));
                    }
                }
            }
            "(" => {
                while words.next_if_eq(&")").is_none() && words.peek().is_some() {
                    node.parts.push(("", Self::read(words)));
                }
            }
            "<>" => {}
            word => node.text = word,
        }
        node
    }
}

/// Splits the text at spaces and brackets, unless a backslash precedes them.
fn words(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut start = 0;
    let mut is_escaped = false;
    for (at, c) in text.char_indices() {
        if !is_escaped && " \n\t(){}".contains(c) {
            // Keep the word before the separator, and the separator itself if it is a bracket.
            found.extend([&text[start..at], text[at..=at].trim()]);
            start = at + 1;
        }
        is_escaped = !is_escaped && c == '\\';
    }

    found.push(&text[start..]);
    found.retain(|word| !word.is_empty());
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_constants_do_not_disturb_the_fields() {
        let tree = Node::parse(
            r"({A :resname :no :value 4 [ 1 0 0 0 ] :aliasname a\ \}\\ :none <> :no 7} {B})",
        );
        let items: Vec<_> = tree.items().collect();
        assert_eq!((items[0].text, items[1].text), ("A", "B"));
        assert_eq!(items[0].field("aliasname").text, r"a\ \}\\");
        assert_eq!(items[0].number("no"), Some(7));
        assert!(items[0].field("none").is_none() && items[0].field("missing").is_none());
    }
}
