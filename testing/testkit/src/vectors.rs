//! Published test vectors.

/// Published test vectors for the schemes of this workspace, as JSON. The object has a list for
/// each family. An entry has an id and its decoded fields.
///
/// # Example
/// ```
/// assert!(idgen_testkit::VECTORS.contains(r#""preset": "twitter", "id": "1541815603606036480""#));
/// ```
pub const VECTORS: &str = include_str!("../vectors.json");
