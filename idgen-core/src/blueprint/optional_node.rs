//! Builds the generator for ids with a node id, in a scheme that can also do without one.

use crate::generator::settings::Settings;
use crate::generator::{BuildError, Builder, Shared, Start};
use crate::layout::Parts;
use crate::scheme::OptionalNode;
use crate::{IdScheme, Scheme, Window};

pub(super) fn generator<S: IdScheme>(
    optional: OptionalNode,
    settings: &Settings,
) -> Result<Shared<S>, BuildError> {
    if let Some(node) = settings.node {
        Scheme::of::<S>().pack(Parts { node, ..Parts::default() })?;
    }

    let defaults = Settings { max_drift: optional.max_drift, ..Settings::default() };
    let builder = Builder::new().settings(&defaults).settings(settings).refined(optional.line);
    let mut builder = builder.node((optional.node)(settings.node));
    // No earlier process has had a node id that was just drawn.
    if settings.node.is_none() && matches!(settings.start, Start::Static) {
        builder = builder.window(Window::from_start(0));
    }

    let ids = builder.shared()?;
    if settings.node.is_some() && optional.max_drift.is_some() {
        ids.settle();
    }
    Ok(ids)
}
