//! The operator's steps, and the faults between them.

use core::time::Duration;

use idgen_core::generator::ErasedGenerator;
use idgen_lease::change::{self, Proposal, Stage, Vote};
use idgen_lease::fleet::{Door, Nodes, Reserve, set_range};
use idgen_lease::{Remedy, Store, Wanted};
use idgen_store::Source;
use idgen_store::check::Level;
use idgen_store::recovery::{Recovery, Role};

use super::numbers::Mishap;
use super::{Drill, Outcome, STEP, ensure, host, realm};
use crate::fault::pick;
use crate::lock::lock;

const OUTAGE: Duration = Duration::from_secs(120);

/// The longer of the two windows that a fleet can have.
const LONG: Duration = Duration::from_secs(30);

type Step = fn(&mut Drill) -> Outcome<Mishap>;

const STEPS: [(&str, Step); 12] = [
    ("edits the address by hand", Drill::edit),
    ("rolls a process back", Drill::roll_back),
    ("mistypes the host", Drill::mistype),
    ("copies the store for staging", Drill::stage),
    ("changes the range or the reserve", Drill::change_terms),
    ("moves the fleet", Drill::relocate),
    ("moves the fleet", Drill::relocate),
    ("holds a vote", Drill::vote),
    ("holds a vote", Drill::vote),
    ("restarts the store, or fails over", Drill::restart),
    ("empties the store", Drill::flush),
    ("empties the store while no process reaches it", Drill::flush_alone),
];

impl Drill {
    pub(super) fn found(&mut self) -> Outcome {
        let mut address = self.new_store() + "?";
        if self.chance(2) {
            self.range = Nodes::Range(0, 11);
            address += &self.range.option();
        }
        let reserve = Some(Reserve::new(OUTAGE)?).filter(|_| self.chance(3));
        if self.chance(4) {
            (self.window, address) = (LONG, address + "&window=30s");
        }
        let store = self.connect(&address)?;
        store.set_up(&[realm(0)], &[realm(1)], reserve)?;
        self.address = store.address_to_deploy()?;
        self.older.clone_from(&self.address);
        self.create_sequences()?;
        self.deploy()?;
        self.settle()
    }

    pub(super) fn step(&mut self) -> Outcome {
        let (name, step) = STEPS[pick(&mut self.random, STEPS.len())];
        self.log(name);
        let mishap = step(self)?;
        self.settle()?;
        self.take_numbers(mishap)?;
        if mishap != Mishap::None {
            self.settle()?;
        }
        let layout = |number: usize| self.apps[number].ids().map(|ids| ids.scheme().layout);
        ensure((layout(0), layout(1)) == (layout(2), layout(3)), || {
            "a retired layout is in use".into()
        })
    }

    /// Lets time pass until every process has renewed its window, and is well.
    fn settle(&mut self) -> Outcome {
        self.pass(self.window)?;
        while self.apps.iter().any(|it| it.served < self.true_time.now() || it.trouble().is_some())
        {
            self.tick()?;
        }
        Ok(())
    }

    /// Leaves out a term, and deploys the address if `store check --strict` accepts it.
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
        self.apps[number] = self.start(number % 2, &self.older, false)?;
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
        let remedy = take(&copy)?.err().and_then(|error| error.way_out());
        ensure(remedy == Some(Remedy::NewFleet), || "a copy grants the fleet's node ids".into())?;
        Recovery::examine(&Source::Server(self.connect(&copy)?), Role::NewFleet)?
            .run(&self.answers()?)?;
        take(&self.connect(&copy)?.address_to_deploy()?)??;
        ensure(take(&copy)?.is_err(), || "staging has the fleet's identity".into())?;
        Ok(Mishap::None)
    }

    fn change_terms(&mut self) -> Outcome<Mishap> {
        let store = self.store()?;
        if store.records().fleet()?.reserve().is_some() {
            while store.end_reserve()?.is_some() {
                self.pass(self.window)?;
            }
        } else if self.chance(2) {
            store.open_reserve(Reserve::new(OUTAGE)?)?;
        } else {
            set_range(store.records(), Nodes::Range(0, 11))?;
            self.pass(self.patience())?;
            self.range = Nodes::Range(0, 11);
        }
        self.change_address(store.address_to_deploy()?);
        self.deploy().map(|()| Mishap::None)
    }

    fn relocate(&mut self) -> Outcome<Mishap> {
        let target = if self.chance(3) { self.copy() } else { self.new_store() };
        if target == host(&target) && self.chance(2) {
            let store = self.connect(&target)?;
            store.init(&realm(0))?;
            store.open_reserve(Reserve::new(OUTAGE)?)?;
        }
        let target = self.connect(&target)?.address_to_deploy()?;
        self.next = Some(target.clone());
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
        let _ = self.connect_over(&network, target)?.move_from(&source);
        match self.connect(target)?.move_from(&Source::Server(self.store()?)) {
            Ok(moved) => self.change_address(moved.address),
            Err(error) if self.store()?.records().fleet()?.door == Door::Open => {
                self.log(error);
                return Ok(false);
            }
            Err(error) => return Err(format!("the source is sealed, and {error}").into()),
        }
        Ok(true)
    }

    fn vote(&mut self) -> Outcome<Mishap> {
        let (space, store, mut proposal) =
            (pick(&mut self.random, 2), self.store()?, Proposal::default());
        let named =
            self.files[space].map_or(realm(space), |it| idgen_lease::Realm::of(*it.successor()));
        let (records, layout) = (store.records(), named.scheme().layout);
        match self.chance(2) {
            true => proposal.window = Some(LONG),
            false => {
                proposal.layout = Some(format!("41:4:{}", layout.sequence_bits() + 1).parse()?)
            }
        }
        let lead = self.clock().wall().as_nanos() + (OUTAGE + 3 * LONG).as_nanos().cast_signed();
        proposal.at = (self.range != Nodes::All).then_some(idgen_core::UnixTime::from_nanos(lead));
        let Ok(mut vote) = Vote::open(records, &named, &proposal).inspect_err(|it| self.log(it))
        else {
            return Ok(Mishap::None);
        };
        while !vote.count(records)? {
            self.tick()?;
        }
        if vote.decide(records, false)? != Stage::Committed {
            return Ok(Mishap::None);
        }
        let new = vote.configuration();
        self.log(format!("commits {} with windows of {:?}", new.namespace, new.window));
        self.window = self.window.max(new.window);
        self.change_address(store.address_to_deploy()?);
        let left = u64::try_from(new.at.as_millis() - self.clock().wall().as_millis())?;
        self.pass(Duration::from_millis(left) - 9 * STEP)?;
        let mishap = self.cross_the_fence(space)?;
        self.settle()?;
        if let Some(both) = change::status(records, &named)?.succession {
            self.files[space] = Some(change::for_file(both, named.scheme(), self.files[space]));
        }
        self.deploy().map(|()| mishap)
    }

    /// A process with a reserve makes ids without a pause, even if the store restarts now.
    fn cross_the_fence(&mut self, space: usize) -> Outcome<Mishap> {
        let reserve = self.apps[space].ids().and_then(|ids| ids.reserve()?.block);
        let is_restarted = reserve.is_some() && self.chance(2);
        if is_restarted {
            self.log("the store restarts before the fence");
            self.home().replace(0);
        }
        for _ in 0..20 {
            self.tick()?;
            ensure(self.apps[space].served + STEP >= self.true_time.now(), || {
                "ids pause at the fence".into()
            })?;
        }
        Ok(if is_restarted { Mishap::Restart } else { Mishap::None })
    }

    fn restart(&mut self) -> Outcome<Mishap> {
        self.take_numbers(Mishap::None)?;
        let lost = pick(&mut self.random, 2) * 2;
        self.home().replace(lost);
        Ok(if lost == 0 { Mishap::Restart } else { Mishap::PlannedFailover })
    }

    fn flush(&mut self) -> Outcome<Mishap> {
        self.home().flush();
        Ok(Mishap::Loss)
    }

    fn flush_alone(&mut self) -> Outcome<Mishap> {
        self.strays = core::mem::take(&mut self.apps);
        self.strays.iter().for_each(|app| app.network.kill());
        self.home().flush();
        self.deploy().map(|()| Mishap::Loss)
    }
}
