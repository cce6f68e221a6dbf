//! The operator's steps, and the faults between them.

use core::time::Duration;

use idgen_core::generator::ErasedGenerator;
use idgen_lease::change;
use idgen_lease::fleet::{Door, Nodes, Reserve, set_range};
use idgen_lease::{Store, Wanted};
use idgen_store::Source;
use idgen_store::check::Level;
use idgen_store::recovery::{self, Claims, Diagnosis, Original, Recovery, Role};

use super::lenders::BORROWERS;
use super::numbers::Mishap;
use super::{Drill, Outcome, ensure, host, realm};
use crate::fault::pick;
use crate::lock::lock;

pub(super) const OUTAGE: Duration = Duration::from_secs(120);

/// The window of some fleets from their start.
const LONG: Duration = Duration::from_secs(30);

/// The ranges that a store can get. With or without a reserve, they have their borders at multiples
/// of four, as voted ranges do. So a namespace has room for all its processes, or for none.
const RANGES: [Nodes; 3] = [Nodes::Range(0, 23), Nodes::Range(8, 31), Nodes::Range(16, 31)];

type Step = fn(&mut Drill) -> Outcome<Mishap>;

const STEPS: [(&str, Step); 17] = [
    ("edits the address by hand", Drill::edit),
    ("rolls a process back", Drill::roll_back),
    ("mistypes the host", Drill::mistype),
    ("copies the store for staging", Drill::stage),
    ("changes the range or the reserve", Drill::change_terms),
    ("changes the range or the reserve", Drill::change_terms),
    ("scales the fleet down to no process, or up again", Drill::scale),
    ("scales the fleet down to no process, or up again", Drill::scale),
    ("moves the folders of two machines into the store", Drill::gather),
    ("moves the fleet", Drill::relocate),
    ("moves the fleet", Drill::relocate),
    ("holds a vote", Drill::vote),
    ("holds a vote", Drill::vote),
    ("holds a vote", Drill::vote),
    ("restarts the store, or fails over", Drill::restart),
    ("empties the store", Drill::flush),
    ("empties the store while no process reaches it", Drill::flush_alone),
];

/// The steps of a fleet with a lender.
const LENDING_STEPS: [(&str, Step); 21] = [
    ("changes the range or the reserve", Drill::change_terms),
    ("changes the range or the reserve", Drill::change_terms),
    ("scales the fleet down to no process, or up again", Drill::scale),
    ("moves the fleet", Drill::relocate),
    ("holds a vote", Drill::vote),
    ("holds a vote", Drill::vote),
    ("holds a vote", Drill::vote),
    ("holds a vote", Drill::vote),
    ("restarts the store, or fails over", Drill::restart),
    ("empties the store", Drill::flush),
    ("empties the store while no process reaches it", Drill::flush_alone),
    ("the network fails now and then", Drill::disturb),
    ("the network fails now and then", Drill::disturb),
    ("restarts the replicas", Drill::restart_replicas),
    ("replaces the key", Drill::replace_key),
    ("holds a vote, and restores a backup", Drill::vote_and_restore),
    ("holds a vote, and restores a backup", Drill::vote_and_restore),
    ("restores a backup", Drill::restore_any_backup),
    ("the store's clock jumps", Drill::jump_clock),
    ("the store is away", Drill::interrupt_store),
    ("a crowd of borrowers starts", Drill::crowd),
];

impl Drill {
    pub(super) fn found(&mut self) -> Outcome {
        let mut address = self.new_store() + "?";
        if self.chance(2) {
            self.range = RANGES[0];
            address += &self.range.option();
        }
        let reserve = self.chance(3).then_some(Reserve::new(OUTAGE)?);
        if self.chance(4) {
            (self.window, address) = (LONG, address + "&window=30s");
        }
        self.set_up(&address, reserve)?;
        if !self.chance(5) {
            self.scale_up()?;
        }
        self.settle()
    }

    pub(super) fn set_up(&mut self, address: &str, reserve: Option<Reserve>) -> Outcome {
        let store = self.connect(address)?;
        store.set_up(&[realm(0)], &[realm(1)], reserve)?;
        self.address = store.address_to_deploy()?;
        self.older.clone_from(&self.address);
        self.create_sequences()
    }

    pub(super) fn step(&mut self) -> Outcome {
        let steps = if self.lends { &LENDING_STEPS[..] } else { &STEPS[..] };
        let (name, step) = steps[pick(&mut self.random, steps.len())];
        if self.lends {
            self.before_step()?;
        }
        self.take_step(name, step)
    }

    /// Ends a drill with processes, which show what the last steps have left.
    pub(super) fn finish(&mut self) -> Outcome {
        if self.apps.is_empty() { self.take_step("scales up", Self::scale) } else { Ok(()) }
    }

    fn take_step(&mut self, name: &str, step: Step) -> Outcome {
        self.log(name);
        let mishap = step(self)?;
        self.settle()?;
        self.take_numbers(mishap)?;
        if mishap != Mishap::None {
            self.settle()?;
        }
        self.outage = Duration::ZERO;
        let findings = self.store()?.check_records();
        let alarm = findings.iter().find(|it| it.level == Level::Fault);
        ensure(alarm.is_none(), || format!("the check of a sound fleet finds {alarm:?}"))?;
        let layout = |number: usize| Some(self.apps.get(number)?.ids()?.scheme().layout);
        ensure((layout(0), layout(1)) == (layout(2), layout(3)), || {
            "a retired layout is in use".into()
        })
    }

    /// Lets time pass until every process has renewed its window, and is well.
    pub(super) fn settle(&mut self) -> Outcome {
        self.pass(self.window)?;
        while self.apps.iter().any(|it| it.served < self.true_time.now() || it.failure().is_some())
            || self.lenders.is_unsettled(self.true_time.now())
        {
            self.tick()?;
        }
        Ok(())
    }

    fn scale(&mut self) -> Outcome<Mishap> {
        if self.apps.is_empty() {
            self.scale_up()?;
        } else {
            self.apps.clear();
            self.lenders.stop();
            self.owes_wait = self.true_time.now() < self.excused_until;
        }
        Ok(Mishap::None)
    }

    /// Omits a term, and deploys the address if `store check --strict` accepts it.
    fn edit(&mut self) -> Outcome<Mishap> {
        let term = ["nodes=", "outage=", "window="][pick(&mut self.random, 3)];
        let edited = self
            .address
            .split('&')
            .filter(|it| !it.starts_with(term))
            .collect::<Vec<_>>()
            .join("&");
        // A long window can outlive its record, in a process that is cut off.
        self.pass(self.window)?;
        if self.connect(&edited)?.check_records().iter().all(|it| it.level < Level::Warning) {
            self.change_address(edited);
            self.deploy()?;
        }
        Ok(Mishap::None)
    }

    fn roll_back(&mut self) -> Outcome<Mishap> {
        let number = 2 + pick(&mut self.random, 2);
        if !self.apps.is_empty() {
            self.apps[number] = self.start(number % 2, &self.older, false)?;
        }
        Ok(Mishap::None)
    }

    /// A deployment runs `store setup` with the fleet's options, on another host.
    fn mistype(&mut self) -> Outcome<Mishap> {
        let wrong = self.new_store();
        let store = self.connect(&self.address.replace(host(&self.address), &wrong))?;
        ensure(store.set_up(&[], &[], None).is_err() && store.init(&realm(0)).is_err(), || {
            "the fleet has a second store".into()
        })?;
        Ok(Mishap::None)
    }

    /// The fleet's address, with the host of a new copy of its store.
    fn copy(&mut self) -> String {
        let copy = self.new_store();
        lock(self.cluster(&copy)).load(&self.home());
        self.address.replace(host(&self.address), &copy)
    }

    fn stage(&mut self) -> Outcome<Mishap> {
        let copy = self.copy();
        let realm = change::present(self.connect(&copy)?.records(), &realm(0))?;
        let take = |address: &str| -> Outcome<_> {
            Ok(self.connect(address)?.acquire(&realm, Wanted::Any { bits: 0 }, &drop))
        };
        ensure(take(&copy)?.is_err(), || "a copy grants the fleet's node ids".into())?;
        self.check_replacement(&copy)?;
        take(&self.recover_as_copy(&copy, &self.address)?)??;
        ensure(take(&copy)?.is_err(), || "staging has the fleet's identity".into())?;
        Ok(Mishap::None)
    }

    /// Runs the diagnosis of the store at `address`, with `--from` and with other claims.
    pub(super) fn decide(
        &self,
        address: &str,
        from: &str,
        claims: Claims,
    ) -> Outcome<recovery::Step> {
        let store = self.connect(address)?;
        let original = Some(Original::examine(&store, &self.connect(from)?)?);
        Ok(Diagnosis::of(&Source::Server(store))?.decide(&Claims { original, ..claims })?)
    }

    /// Gives a copy of `original` its own identity, and returns its address.
    pub(super) fn recover_as_copy(&self, copy: &str, original: &str) -> Outcome<String> {
        let step = self.decide(copy, original, Claims { new_fleet: true, ..Claims::default() })?;
        ensure(matches!(step, recovery::Step::Recover(Role::NewFleet)), || {
            format!("a copy gets {step:?}")
        })?;

        let store = self.connect(copy)?;
        Recovery::examine(&Source::Server(store.clone()), Role::NewFleet)?.run(&self.answers()?)?;
        Ok(store.address_to_deploy()?)
    }

    /// Checks that a copy cannot replace the store, which still runs, except by a move.
    fn check_replacement(&self, copy: &str) -> Outcome {
        let declared = Claims { moved_here: true, ..Claims::default() };
        let step = self.decide(copy, &self.address, declared);
        ensure(step.is_err(), || "the fleet has two stores".into())?;

        let step = self.decide(copy, &self.address, Claims::default())?;
        ensure(matches!(step, recovery::Step::Move(_)), || format!("a replacement gets {step:?}"))
    }

    pub(super) fn change_terms(&mut self) -> Outcome<Mishap> {
        let store = self.store()?;
        let before = store.records().fleet()?;
        self.backups.clear();
        let changed = if before.reserve().is_some() {
            while store.end_reserve()?.is_some() {
                self.pass(self.window)?;
            }
            if self.may_wait_for_old_window() {
                self.excuse_a_wait();
            }
            Ok(())
        } else if self.chance(2) {
            self.log("opens a reserve");
            store.open_reserve(Reserve::new(OUTAGE)?).map(drop)
        } else {
            // The last range is too small for a lender's processes and a reserve.
            let range = RANGES[pick(&mut self.random, RANGES.len() - usize::from(self.lends))];
            (0..4).try_for_each(|_| self.start_stumbling())?;
            self.log(format!("sets the range {range}"));
            let changed = set_range(store.records(), range);
            if changed.is_ok() {
                if self.may_wait_for_old_window() {
                    self.excuse_a_wait();
                }
                self.range = Nodes::All;
                self.pass(self.patience())?;
                self.range = range;
                if self.lends {
                    // The repeated requests arrive before a reserve can take half of the node ids.
                    self.settle()?;
                    self.lenders.borrowers.truncate(BORROWERS);
                }
            }
            changed
        };
        if let Err(error) = changed {
            let is_harmless = self.has_voted_range && store.records().fleet()? == before;
            ensure(is_harmless, || error.to_string())?;
            self.log(error);
        }
        self.change_address(store.address_to_deploy()?);
        self.deploy().map(|()| Mishap::None)
    }

    pub(super) fn relocate(&mut self) -> Outcome<Mishap> {
        let target = if self.chance(3) { self.copy() } else { self.new_store() };
        if target == host(&target) && self.chance(2) {
            let store = self.connect(&target)?;
            store.init(&realm(0))?;
            store.open_reserve(Reserve::new(OUTAGE)?)?;
        }
        let target = self.connect(&target)?.address_to_deploy()?;
        self.next = Some(target.clone());
        self.backups.clear();
        self.deploy()?;
        self.settle()?;
        self.take_numbers(Mishap::None)?;
        if self.move_to(&target)? && self.chance(3) {
            self.settle()?;
            self.move_to(&self.older.clone())?;
        }
        // The processes follow by themselves.
        let lines = self.trace.len();
        self.settle()?;
        ensure(self.trace.len() == lines, || "a process has not followed".into())?;
        self.next = None;
        self.deploy().map(|()| Mishap::None)
    }

    /// Runs a move that may be killed, and then runs it again. Returns whether it was accepted.
    fn move_to(&mut self, target: &str) -> Outcome<bool> {
        self.log(format!("moves to {target}"));
        let network = self.network();
        network.faults().crash_in = Some(self.random.below(300));
        let source = Source::Server(self.connect_over(&network, &self.address)?);
        let _ = self.connect_over(&network, target)?.move_from(&source, |_| {});
        match self.connect(target)?.move_from(&Source::Server(self.store()?), |_| {}) {
            Ok(moved) => {
                self.change_address(moved.address);
                self.excuse_a_wait();
            }
            Err(error) if self.store()?.records().fleet()?.door == Door::Open => {
                self.log(error);
                return Ok(false);
            }
            Err(error) => return Err(format!("the source is sealed, and {error}").into()),
        }
        Ok(true)
    }

    fn restart(&mut self) -> Outcome<Mishap> {
        self.take_numbers(Mishap::None)?;
        let lost = pick(&mut self.random, 2) * 2;
        self.home().replace(lost);
        self.expect_a_loss();
        Ok(if lost == 0 { Mishap::Restart } else { Mishap::PlannedFailover })
    }

    fn flush(&mut self) -> Outcome<Mishap> {
        self.home().flush();
        self.expect_a_loss();
        Ok(Mishap::Loss)
    }

    pub(super) fn flush_alone(&mut self) -> Outcome<Mishap> {
        self.cut_off();
        self.home().flush();
        self.expect_a_loss();
        self.scale_up().map(|()| Mishap::Loss)
    }
}
