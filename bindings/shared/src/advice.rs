//! Remedies for errors, which name different calls in each language.
//!
//! **Invariant:** an error names only calls and options that exist in the caller's language. If the
//! library's message names a Rust method or a CLI flag, `error.rs` writes its own message.

use idgen::Name;

/// The language of a package.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// Python.
    Python,
    /// JavaScript and TypeScript.
    Node,
    /// Java.
    Java,
    /// C.
    C,
}

/// A remedy whose wording depends on the language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Advice {
    /// Pass a shard. `is_wide` means that the ids have 128 bits.
    GiveShard { is_wide: bool },
    /// Pass a value for this data field, which is not the shard.
    GiveValue(Name),
    /// Lease the shard as the node id. The number is the shard, if the layout has it.
    LeaseShard(Option<u64>),
    /// Parse the string as a UUID.
    ParseUuid,
    /// Take a sequence's formatted strings instead of its numbers.
    TakeTexts,
}

impl Advice {
    pub(crate) fn text(&self, language: Language) -> String {
        match *self {
            Self::GiveShard { is_wide } => {
                let one = language.generate_for(is_wide);
                let many = language.with_field("shard");
                format!("call {one}, or use the handle from {many}")
            }
            Self::GiveValue(field) => {
                format!("use the handle from {}", language.with_field(field.as_str()))
            }
            Self::LeaseShard(shard) => {
                let node = shard.map_or_else(|| "shard".into(), |shard| shard.to_string());
                let option = language.node_option(&node);
                format!("open a handle with {option} for this shard, or use the scheme sharded")
            }
            Self::ParseUuid => format!("read it with {}", language.parse_uuid()),
            Self::TakeTexts => language.take_texts().into(),
        }
    }
}

impl Language {
    const fn generate_for(self, is_wide: bool) -> &'static str {
        match self {
            Self::Python => "generate_for(shard)",
            Self::Node => "generateFor(shard)",
            Self::Java if is_wide => "nextUuidFor(shard)",
            Self::Java => "nextLongFor(shard)",
            Self::C if is_wide => "idgen_generate_for",
            Self::C => "idgen_generate64_for",
        }
    }

    fn with_field(self, field: &str) -> String {
        match self {
            Self::Python => format!("with_field(\"{field}\", value)"),
            Self::Node | Self::Java => format!("withField(\"{field}\", value)"),
            Self::C => "idgen_with_field".into(),
        }
    }

    fn node_option(self, node: &str) -> String {
        match self {
            Self::Python => format!("node={node}"),
            Self::Node => format!("{{ node: {node} }}"),
            Self::Java => format!("the builder's node({node})"),
            Self::C => format!("{{.has_node = true, .node = {node}}}"),
        }
    }

    const fn parse_uuid(self) -> &'static str {
        match self {
            Self::Python => "parse(text, \"uuid\")",
            Self::Node => "the scheme's parse(text, \"uuid\")",
            Self::Java => "the scheme's parseUuid(text, Form.UUID)",
            Self::C => "idgen_parse and the form \"uuid\"",
        }
    }

    const fn take_texts(self) -> &'static str {
        match self {
            Self::Python => "call take_texts(count)",
            Self::Node => "open it without the option bigint",
            Self::Java => "call nextString() or nextStrings(count)",
            Self::C => "call idgen_sequence_take_text",
        }
    }
}
