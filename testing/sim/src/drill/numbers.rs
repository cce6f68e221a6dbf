//! The sequences of a drill, one of each kind.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use idgen_lease::Remedy;
use idgen_range::{Error, Kind, OpenSequence, Options, Period, Sequences};
use idgen_store::Source;
use idgen_store::recovery::{Answers, Issued, Recovery, Role};

use super::{Drill, Outcome, ensure};

const REUSE_AFTER: Duration = Duration::from_secs(120);

/// The manual's margin on top of that.
const MARGIN: Duration = Duration::from_secs(15);

/// What the store has gone through since the last numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mishap {
    None,
    Restart,
    /// The operator believes that this loses nothing, and says so if the command offers that.
    PlannedFailover,
    Loss,
}

#[derive(Default)]
pub(super) struct Numbers {
    issued: BTreeMap<&'static str, BTreeSet<u64>>,
    /// Processes that notice no loss, because their buffers never run low.
    holders: Vec<OpenSequence>,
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
        for (name, kind) in kinds()? {
            let mut taken = self.sequences()?.take_texts_unbuffered(name, 1);
            if mishap != Mishap::None
                && taken.as_ref().is_err_and(|it| it.ways_out() == [Remedy::Recover])
            {
                self.set_by_hand(mishap)?;
                self.recover(mishap)?;
                taken = self.sequences()?.take_texts_unbuffered(name, 1);
            }
            let may_wait = self.true_time.now() < self.numbers.cycle_waits;
            if matches!(taken, Err(Error::NoneFree { .. })) && may_wait {
                continue;
            }
            let text: String = taken?.iter().collect();
            let is_dated = matches!(kind, Kind::Dated { .. });
            ensure(text.starts_with("INV") == is_dated, || format!("{name} has lost its kind"))?;
            self.note(name, text.rsplit('-').next().unwrap_or_default().parse()?)?;
        }
        self.numbers.holders.push(self.sequences()?.open("orders")?);
        self.numbers
            .holders
            .clone()
            .iter()
            .try_for_each(|it| self.note("orders", it.take(1)?.first))
    }

    fn note(&mut self, name: &'static str, number: u64) -> Outcome {
        let is_new = self.numbers.issued.entry(name).or_default().insert(number);
        ensure(is_new, || format!("{number} of {name} came twice"))
    }

    /// What the operator finds in the application's data.
    pub(super) fn answers(&self) -> Outcome<Answers> {
        let mut answers = Answers::default();
        answers.none_missing = true;
        for (name, kind) in kinds()? {
            let greatest = self.numbers.issued.get(name).and_then(BTreeSet::last);
            let mut issued = Issued::new(name, greatest.copied().unwrap_or(0));
            issued.kind = Some(kind);
            answers.issued.push(issued);
        }
        Ok(answers)
    }

    /// Sometimes the operator first tries `sequence set`, without the flags of the kind.
    fn set_by_hand(&mut self, mishap: Mishap) -> Outcome {
        let Issued { name, greatest, .. } =
            self.answers()?.issued.remove(usize::from(mishap == Mishap::Loss));
        if self.chance(3) {
            let result = self.sequences()?.set_next(&name, greatest + 2);
            self.log(format!("sets {name}: {result:?}"));
        }
        Ok(())
    }

    /// Runs a recovery that may be killed, and then runs it again.
    pub(super) fn recover(&mut self, mishap: Mishap) -> Outcome {
        let examine = |store| Recovery::examine(&Source::Server(store), Role::Same);
        let mut answers = self.answers()?;
        if mishap != Mishap::Loss && examine(self.store()?)?.found.may_be_intact() {
            (answers.issued, answers.nothing_was_lost) = (Vec::new(), true);
        } else {
            // A holder of the reserve can prove a restore until its long window has been renewed.
            let follows_restore = self.lends && self.true_time.now() < self.numbers.cycle_waits;
            let may_be_loss = mishap != Mishap::Restart || follows_restore;
            ensure(may_be_loss, || "a restart counts as a loss".into())?;
            self.excuse_a_wait();
            if self.shortest_window < self.window {
                // If a vote was once written back, the old namespace's wait follows the raised one.
                self.excused_until += self.window;
            }
            self.numbers.cycle_waits = self.true_time.now() + REUSE_AFTER + MARGIN;
        }
        let network = self.network();
        network.faults().crash_in = Some(self.random.below(100));
        let first =
            examine(self.connect_over(&network, &self.address)?).and_then(|it| it.run(&answers));
        self.log(format!("recovers: {:?}", first.map(drop)));
        Ok(examine(self.store()?)?.run(&answers).map(drop)?)
    }
}
