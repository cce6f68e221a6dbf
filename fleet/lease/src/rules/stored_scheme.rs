//! Describes a scheme, so that a namespace's records can save it. The store refuses a new lease if
//! its layout, epoch or tick length differs from the saved description. Names do not count.

use idgen_core::layout::{Layout, Parts};
use idgen_core::{Name, Scheme, Timebase, UnixTime};
use serde::{Deserialize, Serialize};

/// Scheme, layout, epoch and tick length as text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredScheme {
    namespace: String,
    scheme: String,
    layout: String,
    epoch: Option<String>,
    tick: Option<String>,
}

impl StoredScheme {
    pub(crate) fn new(namespace: Name, scheme: &Scheme) -> Self {
        Self {
            namespace: namespace.to_string(),
            scheme: scheme.name.to_string(),
            // A computed field does not affect uniqueness, and the text of a layout cannot have one.
            layout: scheme.layout.without_computed().to_string(),
            epoch: scheme.timebase.map(|base| base.epoch().to_string()),
            tick: scheme.timebase.map(|base| format!("{:?}", base.tick())),
        }
    }

    /// Whether a process with the stored scheme `other` may use records that have this stored
    /// scheme.
    pub(crate) fn is_compatible_with(&self, other: &Self) -> bool {
        self == other
            || (self.namespace == other.namespace
                && is_same_space(&self.describe(), &other.describe()))
    }

    /// Scheme, layout, epoch and tick length in one phrase.
    ///
    /// Stored text: servers keep it, and the functions below parse it.
    pub(crate) fn describe(&self) -> String {
        let Self { scheme, layout, epoch, tick, .. } = self;
        match (epoch, tick) {
            (Some(epoch), Some(tick)) => {
                format!("{scheme} ids of {layout} in ticks of {tick} since {epoch}")
            }
            _ => format!("{scheme} ids of {layout}"),
        }
    }
}

/// The layout in a string that [`StoredScheme::describe`] has written, or `None` if it is unreadable.
pub(crate) fn layout_in(description: &str) -> Option<Layout> {
    let (_scheme, rest) = description.split_once(" ids of ")?;
    let layout = rest.split(' ').next()?;
    layout.parse().ok()
}

/// The name of the scheme in such a string.
pub(crate) fn scheme_in(description: &str) -> &str {
    description.split(' ').next().unwrap_or_default()
}

/// The tick length and the epoch in such a string, if it has them.
pub(crate) fn time_in(description: &str) -> Option<&str> {
    let (_layout, time) = description.split_once(" in ticks of ")?;
    Some(time)
}

/// Whether two such strings describe one id space: the same tick, node id and sequence number give
/// the same id in both. The names of schemes and fields may differ, and so may the division of a
/// node id into fields.
pub(crate) fn is_same_space(one: &str, other: &str) -> bool {
    if one == other {
        return true;
    }
    match (IdSpace::of(one), IdSpace::of(other)) {
        (Some(one), Some(other)) => one == other,
        _ => false,
    }
}

/// What a description says about ids, without any names.
#[derive(PartialEq)]
struct IdSpace<'a> {
    /// What each bit of an id contributes to the tick, the node id and the other parts.
    bits: Vec<Parts>,
    /// The id whose parts are all zero, which shows the constant bits.
    zero_id: Option<u128>,
    time: Option<&'a str>,
}

impl<'a> IdSpace<'a> {
    fn of(description: &'a str) -> Option<Self> {
        let layout = layout_in(description)?;
        Some(Self {
            bits: (0..layout.width()).map(|bit| layout.unpack(1 << bit)).collect(),
            zero_id: layout.pack(Parts::default()).ok(),
            time: time_in(description),
        })
    }
}

/// The name of the scheme in such a string, with a fingerprint of the whole string.
/// Returns `None` if that is not a valid name.
pub(crate) fn namespace_by_layout(description: &str) -> Option<Name> {
    // Truncate the name, so that it stays within the length limit with its suffix.
    let stem: String = scheme_in(description).chars().take(14).collect();
    Name::try_new(&format!("{stem}-{:08x}", crc32fast::hash(description.as_bytes()))).ok()
}

/// Whether such a string describes a *short counter*.
///
/// After a loss, a scheme without time continues at the microseconds since 1970, which lie above
/// every count that the store may have forgotten. A short counter has too few bits for that.
pub(crate) fn is_short_counter(description: &str, now: UnixTime) -> bool {
    let is_counter = time_in(description).is_none();
    is_counter && layout_in(description).is_some_and(|layout| counter_at(&layout, now) == 0)
}

/// The microseconds from 1970 to `time`, or 0 if they are half or more of the layout's ticks.
pub(crate) fn counter_at(layout: &Layout, time: UnixTime) -> u64 {
    let count = Timebase::UNIX_MICROS.nearest_tick(time);
    let is_in_lower_half = layout.tick_bits().checked_sub(1).is_some_and(|bits| count >> bits == 0);
    if is_in_lower_half { count } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_makes_ids_equal_counts() {
        let text = |layout, time| format!("orders ids of {layout} in ticks of {time}");
        let time = "1ms since 2020";
        let plain = "snowflake ids of 41:5:5:12 in ticks of 1ms since 2020";
        for same in ["41:10:12", "sign=1:time=41:shard=3:region(node)=7:counter=12"] {
            assert!(is_same_space(plain, &text(same, time)), "{same}");
        }
        for other in [
            "42:10:12",
            "41:11:11",
            "tick=41:sequence=12:node=10",
            "v(=1)=1:tick=41:node=10:sequence=12",
            "?",
        ] {
            assert!(!is_same_space(plain, &text(other, time)), "{other}");
        }
        for other in ["10ms since 2020", "1ms since 2021"] {
            assert!(!is_same_space(plain, &text("41:5:5:12", other)), "{other}");
        }
    }
}
