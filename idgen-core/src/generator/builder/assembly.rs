//! Checks a builder's settings, and assembles the [`Engine`] that each kind of generator wraps.

use core::time::Duration;

use super::Builder;
use crate::clock::{OnJump, Ticks};
use crate::generator::engine::Engine;
use crate::generator::wait::default_max_wait;
use crate::generator::{BuildError, Start};
use crate::layout::{Dressing, DressingError, Layout};
use crate::observer::Observer;
use crate::spread::{Spread, mix};
use crate::{Line, Scheme, Window, Word};

/// How far ids may run ahead of the clock by default.
const MAX_DRIFT: Duration = Duration::from_millis(10);

impl<S, T: Ticks, O: Observer> Builder<S, T, O> {
    /// Builds an engine that generates complete ids. Fails if the layout has random bits, data or a
    /// computed field.
    pub(super) fn engine<W: Word>(self) -> Result<Engine<W, T, O>, BuildError> {
        let layout = self.layout()?;
        Scheme { layout, ..self.scheme }.refuse_computed()?;
        if !layout.is_positional() {
            return Err(BuildError::NotPositional { scheme: self.scheme.name });
        }
        self.engine_over(&layout)
    }

    /// Builds an engine that counts only ticks, and the packer that adds a sequence to its ids.
    #[expect(clippy::type_complexity, reason = "both callers take the pair apart at once")]
    pub(super) fn engine_of_ticks<W: Word>(
        self,
    ) -> Result<(Engine<W, T, O>, Dressing<W>), BuildError> {
        let layout = self.layout()?;
        let packer = Dressing::new(&layout.sequence_alone(), 0, 0);
        let sequence = packer.map_err(|error| self.packing_error(error))?;
        Ok((self.refined(layout.without_sequence()).engine()?, sequence))
    }

    /// Builds an engine for this layout. It leaves random bits and data 0.
    pub(super) fn engine_over<W: Word>(
        mut self,
        layout: &Layout,
    ) -> Result<Engine<W, T, O>, BuildError> {
        let Scheme { name, timebase, .. } = self.scheme;
        let node = match self.settings.node {
            None if layout.node_bits() > 0 => {
                let max = u64::MAX >> (64 - layout.node_bits());
                return Err(BuildError::NodeMissing { scheme: name, max });
            }
            node => node.unwrap_or(0),
        };
        let packer = Dressing::new(layout, node, self.settings.block_bits);
        let packer = packer.map_err(|error| self.packing_error(error))?;

        let finer = Scheme { layout: *layout, ..self.scheme };
        let offsets = if self.settings.spread { finer.spread_offsets()? } else { 1 };

        if let Ok(ticks) = &mut self.ticks
            && (self.settings.on_jump != OnJump::Hold || self.settings.start == Start::Static)
        {
            ticks.set_on_jump(self.settings.on_jump);
        }
        let first_tick = self.first_tick()?;
        let ticks = self.ticks?;

        // If the scheme has no time, drift does not apply, and only the window limits the
        // generator.
        let max_drift = self.settings.max_drift.unwrap_or(MAX_DRIFT);
        let drift = timebase.map_or(u64::MAX, |base| base.ticks_in(max_drift));
        let two_ticks = timebase.map_or(Duration::ZERO, |base| base.tick() * 2);

        let mut line = Line::observed(packer.axis(), ticks, drift, self.observer);
        line.spread = Spread { mask: offsets - 1, salt: mix(node) };
        if let Some(tick) = first_tick {
            line.begin_at(tick);
        }

        match self.settings.start {
            Start::Static if timebase.is_none() => {
                return Err(BuildError::WindowMissing { scheme: name });
            }
            Start::Static => start_past_predecessor(&line, drift, two_ticks)?,
            Start::Granted(window) => line.grant(window)?,
            Start::Nothing => {}
        }

        let max_wait = self.settings.max_wait.unwrap_or(default_max_wait(timebase));
        Ok(Engine {
            line,
            packer,
            max_wait,
            scheme: name,
            #[cfg(feature = "std")]
            queue: crate::generator::queue::Queue::new(),
            uses_const_shifts: false,
        })
    }

    /// Returns the layout that the generator uses: the finer layout if one was set, else the
    /// scheme's.
    pub(super) fn layout(&self) -> Result<Layout, BuildError> {
        let Some(finer) = self.refined else { return Ok(self.scheme.layout) };
        if finer.refines(&self.scheme.layout) {
            Ok(finer)
        } else {
            Err(BuildError::NotFiner { scheme: self.scheme.name })
        }
    }

    /// Returns the first tick that `not_before` allows, or an error if the clock is before it.
    fn first_tick(&self) -> Result<Option<u64>, BuildError> {
        let (Some(first), scheme) = (self.settings.not_before, self.scheme.name) else {
            return Ok(None);
        };

        let base = self.scheme.timebase.ok_or(BuildError::NoTimebase { scheme })?;
        let tick = base.tick_from(first).unwrap_or(u64::MAX);
        match &self.ticks {
            Ok(ticks) if ticks.read() < tick => Err(BuildError::NotBegun { scheme, first }),
            // The clock is even before the epoch. `BuildError::Time` would suggest changing the
            // epoch, which is the wrong fix for a successor layout.
            Err(BuildError::Time(_)) => Err(BuildError::NotBegun { scheme, first }),
            _ => Ok(Some(tick)),
        }
    }

    fn packing_error(&self, error: DressingError) -> BuildError {
        match error {
            DressingError::Range(error) => BuildError::Range(error.in_scheme(self.scheme.name)),
            DressingError::Layout(error) => BuildError::Layout(error),
        }
    }
}

impl Scheme {
    /// Rejects a layout with a computed field, for generators that do not know the scheme's type.
    pub(crate) fn refuse_computed(&self) -> Result<(), BuildError> {
        let Some(field) = self.layout.computed_field() else { return Ok(()) };
        let why = "is computed by the scheme's type, which this generator does not know; open an \
                   Ids of that type";
        Err(BuildError::NoGenerator { scheme: self.name, field: field.name(), why })
    }
}

/// Grants `line` a window that cannot overlap the ids of an earlier process with the same node id.
///
/// The earlier process might have issued ids up to `drift` ticks ahead of the clock, so the window
/// starts at `now + drift + 1`. That is one tick further ahead than the new generator is allowed to
/// run, so this function waits for the clock's next tick.
fn start_past_predecessor<T: Ticks, O: Observer>(
    line: &Line<T, O>,
    drift: u64,
    at_most: Duration,
) -> Result<(), BuildError> {
    let now = line.ticks().read();
    let start = now.saturating_add(drift).saturating_add(1);
    line.grant(Window::from_start(start))?;
    line.ticks().wait_for(now.saturating_add(1), at_most);
    Ok(())
}
