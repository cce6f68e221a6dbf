//! The sequences of a drill, one of each kind.

use core::time::Duration;
use std::collections::BTreeSet;
use std::sync::Arc;

use idgen_lease::Remedy;
use idgen_range::{Error, Kind, Options, Period, Sequences};

use super::{Drill, Outcome, ensure};

const REUSE_AFTER: Duration = Duration::from_secs(120);

/// The manual's margin on top of that.
const MARGIN: Duration = Duration::from_secs(15);

/// What the store has gone through since the last numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mishap {
    None,
    Restart,
    /// The operator believes that this loses nothing, and says so if an error offers that.
    PlannedFailover,
    Loss,
}

#[derive(Default)]
pub(super) struct Numbers {
    issued: BTreeSet<(&'static str, String)>,
    /// Above every number so far.
    high: u64,
    /// Until when the cycle may wait, because of a real loss.
    cycle_waits: Duration,
}

fn kinds() -> Outcome<[(&'static str, Kind); 3]> {
    let (format, zone) = ("INV-{date}-{n}".into(), "UTC".into());
    let dated = Kind::Dated { format, period: Period::Day, zone, is_ordered: false };
    Ok([
        ("-it's a code", Kind::cycle("1..9999", REUSE_AFTER)?),
        ("invoices", dated),
        ("orders", Kind::Plain),
    ])
}

impl Drill {
    fn sequences(&self) -> Outcome<Sequences> {
        Ok(Sequences::new(Arc::new(self.store()?), Options::new()))
    }

    pub(super) fn create_sequences(&self) -> Outcome {
        kinds()?.iter().try_for_each(|(name, kind)| {
            Ok(self.sequences()?.create_with(name, kind, None).map(drop)?)
        })
    }

    /// Takes a number of each sequence. Only after a mishap may that need a remedy.
    pub(super) fn take_numbers(&mut self, mishap: Mishap) -> Outcome {
        let now = self.true_time.now();
        self.numbers.high += 10;
        if matches!(mishap, Mishap::PlannedFailover | Mishap::Loss) {
            self.numbers.cycle_waits = now + REUSE_AFTER + MARGIN;
        }
        for (name, kind) in kinds()? {
            let mut taken = self.sequences()?.take_texts_unbuffered(name, 1);
            if let Some(error) = taken.as_ref().err().filter(|_| mishap != Mishap::None) {
                self.follow(&error.ways_out(), &kind, mishap)?;
                taken = self.sequences()?.take_texts_unbuffered(name, 1);
            }
            if matches!(taken, Err(Error::NoneFree { .. })) && now < self.numbers.cycle_waits {
                continue;
            }
            for text in taken?.iter() {
                ensure(self.numbers.issued.insert((name, text.clone())), || {
                    format!("{text} of {name} came twice")
                })?;
            }
        }
        if mishap != Mishap::None {
            self.sequences()?.confirm()?;
        }
        Ok(())
    }

    fn follow(&mut self, ways: &[Remedy], kind: &Kind, mishap: Mishap) -> Outcome {
        self.log(format!("a sequence advises {ways:?}"));
        let resumes = ways.contains(&Remedy::Resume) && mishap != Mishap::Loss;
        if let Some(Remedy::Set(name)) = ways.first().filter(|_| !resumes || self.chance(2)) {
            // The operator pastes the command, and thinks of the kind's flags only afterwards.
            self.sequences()?.set_next(name, self.numbers.high)?;
            self.sequences()?.set_next_with(name, kind, self.numbers.high)?;
        }
        if resumes {
            self.sequences()?.declare_nothing_lost()?;
        }
        Ok(())
    }
}
