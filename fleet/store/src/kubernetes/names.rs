//! The names of `Lease` objects.
//!
//! **Invariant:** for compatibility, a name that earlier releases can use never changes. Otherwise
//! old and new processes would keep separate records, and could take the same node id.

use sha2::{Digest, Sha256};

/// The most bytes in the value of a label, and in the name of a Kubernetes namespace.
const LONGEST: usize = 63;

/// The name of the object of a namespace or a key space. It is also the label of the objects below it.
///
/// The name is `PREFIX.NAME`, with `--` for each `_`. If Kubernetes would refuse that, a hash
/// identifies the name. Its second part then begins with a digit, as no namespace does.
pub(super) fn of_object(prefix: &str, name: &str) -> String {
    let written = format!("{prefix}.{name}");
    let plain = written.replace('_', "--");
    if plain.len() <= LONGEST && plain.split('.').all(is_label) {
        return plain;
    }

    let letters = written.chars().filter(char::is_ascii_alphanumeric).take(LONGEST / 2);
    let hash: String =
        Sha256::digest(&written)[..12].iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{}.0-{hash}", letters.collect::<String>().to_ascii_lowercase())
}

/// Whether `text` is a DNS label of RFC 1123, in lower case.
pub(super) fn is_label(text: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    text.len() <= LONGEST
        && text.starts_with(is_letter)
        && text.ends_with(is_letter)
        && text.chars().all(|c| is_letter(c) || c == '-')
}

#[cfg(test)]
mod tests {
    use super::of_object;

    #[test]
    fn reference_names() {
        assert_eq!(of_object("idgen", "my_ns"), "idgen.my--ns");
        assert_eq!(of_object("my_shop", "sequences.d"), "my--shop.sequences.d");
        // The hash is the start of `printf idgen.orders_ | sha256sum`.
        assert_eq!(of_object("idgen", "orders_"), "idgenorders.0-d9368a89109c2709e5295443");
    }
}
