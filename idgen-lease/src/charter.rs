//! Describes a scheme, so that a namespace's records can save it. The store refuses a new lease if
//! its scheme differs from the saved description.

use idgen_core::layout::Layout;
use idgen_core::{Name, Scheme, Timebase, UnixTime};
use serde::{Deserialize, Serialize};

/// Scheme, layout, epoch and tick length as text. The text is only compared and displayed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Charter {
    namespace: String,
    scheme: String,
    layout: String,
    epoch: Option<String>,
    tick: Option<String>,
}

impl Charter {
    pub(crate) fn new(namespace: Name, scheme: &Scheme) -> Self {
        Self {
            namespace: namespace.to_string(),
            scheme: scheme.name.to_string(),
            layout: scheme.layout.to_string(),
            epoch: scheme.timebase.map(|base| base.epoch().to_string()),
            tick: scheme.timebase.map(|base| format!("{:?}", base.tick())),
        }
    }

    /// Scheme, layout, epoch and tick length in one phrase.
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

/// The layout in a text that [`Charter::describe`] has written.
pub(crate) fn layout_in(description: &str) -> Option<Layout> {
    description.split_once(" ids of ")?.1.split(' ').next()?.parse().ok()
}

/// Whether such a text describes ids that contain a time.
pub(crate) fn has_time_in(description: &str) -> bool {
    description.contains(" in ticks of ")
}

/// Whether such a text describes a counter that has too few bits to continue at the microseconds of
/// `now`. It cannot skip what a store has forgotten.
pub(crate) fn is_short_counter(description: &str, now: UnixTime) -> bool {
    let layout = layout_in(description).filter(|_| !has_time_in(description));
    layout.is_some_and(|layout| counter_at(&layout, now) == 0)
}

/// The microseconds from 1970 to `time`, or 0 if they are half or more of the layout's ticks.
pub(crate) fn counter_at(layout: &Layout, time: UnixTime) -> u64 {
    let count = Timebase::UNIX_MICROS.nearest_tick(time);
    layout.tick_bits().checked_sub(1).filter(|half| count >> half == 0).map_or(0, |_| count)
}
