//! Decides which layouts can serve as a logical clock.

use super::{Kind, Layout};

impl Layout {
    /// Whether ids sort by tick, then by sequence, then by node id, and have no random bits or data.
    /// A generator can then continue above any id of another node.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_causal(&self) -> bool {
        let mut fields = self.fields();
        let mut is_below_node = false;
        while let [field, lower @ ..] = fields {
            match field.kind {
                Kind::Node | Kind::Shard => is_below_node = true,
                Kind::Sequence if is_below_node => return false,
                Kind::Random | Kind::Data => return false,
                _ => {}
            }
            fields = lower;
        }
        self.is_time_ordered()
    }
}
