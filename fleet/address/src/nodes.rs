//! The range of node ids that a store grants.

use core::fmt;
use core::ops::RangeInclusive;
use core::str::FromStr;

use idgen_core::layout::{Kind, Layout};
use serde::{Deserialize, Serialize};

/// The node ids that a store grants. Stores with disjoint ranges never grant the same node id.
///
/// # Example
/// ```
/// # use idgen_address::Nodes;
/// use idgen_core::IdScheme;
/// use idgen_snowflake::Snowflake;
///
/// assert_eq!("32-511".parse(), Ok(Nodes::Range(32, 511)));
/// assert_eq!(Nodes::Datacenter(3).of(&Snowflake::LAYOUT), Ok(96..=127));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Nodes {
    /// Every node id of a layout.
    All,
    /// The first and the last node id. In a layout with fewer node ids, the range ends with the
    /// layout's last node id.
    Range(u64, u64),
    /// The node ids that have this value in the layout's field `datacenter`.
    Datacenter(u64),
}

impl Nodes {
    /// Returns the node ids of this range that a layout has.
    ///
    /// # Errors
    /// If the layout has none of them. The text says why.
    pub fn of(self, layout: &Layout) -> Result<RangeInclusive<u64>, String> {
        let bits = layout.node_bits();
        let greatest = u64::MAX.checked_shr(u64::BITS - bits).unwrap_or(0);
        match self {
            Self::All => Ok(0..=greatest),
            Self::Range(first, last) if first <= greatest => Ok(first..=last.min(greatest)),
            Self::Range(..) => Err(format!("the layout's node ids end at {greatest}")),
            Self::Datacenter(number) => datacenter_nodes(layout, number),
        }
    }

    /// The option that names this range in an address: `nodes=32-511` or `datacenter=3`.
    #[must_use]
    pub fn option(self) -> String {
        match self {
            Self::Datacenter(_) => self.to_string(),
            _ => format!("nodes={self}"),
        }
    }
}

/// The node ids that have this number in the layout's field `datacenter`.
fn datacenter_nodes(layout: &Layout, number: u64) -> Result<RangeInclusive<u64>, String> {
    let field = layout.field("datacenter").filter(|field| field.kind() == Kind::Node);
    let field = field.ok_or("the layout has no field `datacenter`")?;
    let lower_bits = layout.node_bits() - u32::from(field.bits());

    // A datacenter is a range only if its field has the highest bits of the node id.
    let first_of_datacenter_1 = layout.unpack(1 << field.offset()).node;
    if first_of_datacenter_1 != 1 << lower_bits {
        return Err("the field `datacenter` is not the first field of the layout's node id".into());
    }
    if number > field.max() {
        return Err(format!("the layout's datacenters end at {}", field.max()));
    }

    let first = number << lower_bits;
    let last = first | ((1 << lower_bits) - 1);
    Ok(first..=last)
}

// Stored text: it is part of a store's address.
/// Formats the range as [`FromStr`] reads it: `all`, `32-511` or `datacenter=3`.
impl fmt::Display for Nodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::All => f.write_str("all"),
            Self::Range(first, last) => write!(f, "{first}-{last}"),
            Self::Datacenter(number) => write!(f, "datacenter={number}"),
        }
    }
}

impl FromStr for Nodes {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // This helps more than the error of a number's parser.
        const USAGE: &str =
            "expected FIRST-LAST in ascending order, such as 32-511, or datacenter=NUMBER, or all";

        if let Some(number) = text.strip_prefix("datacenter=") {
            return number.parse().map(Self::Datacenter).map_err(|_| USAGE.into());
        }
        let range = text.strip_prefix("nodes=").unwrap_or(text);
        if range == "all" {
            return Ok(Self::All);
        }

        // A single number is a range of one node id.
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        match (first.parse(), last.parse()) {
            (Ok(first), Ok(last)) if first <= last => Ok(Self::Range(first, last)),
            _ => Err(USAGE.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_read_as_it_is_written() {
        for nodes in [Nodes::All, Nodes::Range(32, 511), Nodes::Range(7, 7), Nodes::Datacenter(3)] {
            assert_eq!(nodes.to_string().parse(), Ok(nodes));
            assert_eq!(nodes.option().parse(), Ok(nodes));
        }
        for text in ["", "9-1", "1-", "-1", "1..5", "datacenter=", "datacenter=1-2", "1-2-3"] {
            assert!(text.parse::<Nodes>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_range_is_cut_to_the_layout_and_never_moved() {
        let layout: Layout = "unused=1:tick=51:node=6:sequence=6".parse().unwrap();
        assert_eq!(Nodes::Range(32, 511).of(&layout), Ok(32..=63));
        assert!(Nodes::Range(64, 511).of(&layout).unwrap_err().contains("end at 63"));
        assert!(Nodes::Datacenter(0).of(&layout).unwrap_err().contains("no field"));
    }

    #[test]
    fn a_datacenter_must_lead_the_node_id() {
        let layout = |nodes: &str| format!("unused=1:tick=41:{nodes}:sequence=12").parse().unwrap();
        let leading = layout("datacenter(node)=2:worker(node)=8");
        assert_eq!(Nodes::Datacenter(3).of(&leading), Ok(768..=1_023));
        assert!(Nodes::Datacenter(4).of(&leading).is_err());
        assert!(Nodes::Datacenter(1).of(&layout("worker(node)=8:datacenter(node)=2")).is_err());
    }
}
