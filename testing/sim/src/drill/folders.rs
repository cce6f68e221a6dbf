//! Machines that have used folders of their own, and join the fleet of a drill.

use std::sync::{Arc, Mutex};

use idgen_lease::FileStore;
use idgen_lease::change::{self, Proposal};
use idgen_lease::fleet::{Door, Records};
use idgen_lease::moving::{self, StorePair};
use idgen_lease::remote::{Client, Terms};

use super::app::App;
use super::numbers::Mishap;
use super::{Drill, Outcome, ensure, realm};
use crate::disk::{DiskContents, SimDisk};
use crate::fault::pick;

/// A machine whose process runs in its folder, and knows the fleet's store as the next.
struct Machine {
    number: usize,
    contents: Arc<Mutex<DiskContents>>,
}

impl Drill {
    /// Two machines may each hold a vote. Then the operator moves one folder after the other.
    pub(super) fn gather(&mut self) -> Outcome<Mishap> {
        let (space, own_apps) = (pick(&mut self.random, 2), self.apps.len());
        let machines = [self.start_machine(space)?, self.start_machine(space)?];
        self.settle()?;
        for machine in &machines {
            self.vote_in_folder(machine, space)?;
        }
        for machine in &machines {
            self.move_folder(machine)?;
        }
        self.apps.truncate(own_apps);
        self.change_address(self.store()?.address_to_deploy()?);
        self.deploy().map(|()| Mishap::None)
    }

    fn start_machine(&mut self, space: usize) -> Outcome<Machine> {
        self.machines += 1;
        let machine = Machine { number: self.machines, contents: Arc::default() };
        let disk = self.disk_of(&machine);
        let store = StorePair::new(Arc::new(self.folder(&machine, &disk)), self.client(&disk)?);
        let settings = (space, *realm(space).scheme(), None);
        let mut app = App::start(settings, Arc::new(store), disk, self.clock());
        // A new folder waits, because it may replace a removed one.
        app.machine = Some(machine.number);
        self.excuse_a_wait();
        self.apps.push(app);
        Ok(machine)
    }

    fn vote_in_folder(&mut self, machine: &Machine, space: usize) -> Outcome {
        let mut proposal = Proposal::default();
        match self.random.below(6) {
            0 | 1 => return Ok(()),
            2 => proposal.nodes = Some(self.any_range()),
            _ => proposal.window = Some(self.any_window()),
        }
        // The store may have forgotten a layout, and another vote would keep it from learning that.
        if self.owes_wait && self.files[space].is_some() {
            return Ok(());
        }
        proposal.wait = 5 * super::STEP;
        let folder = self.folder(machine, &self.disk_of(machine));
        let Some(new) = self.hold_vote(&folder, &realm(space), &proposal)? else { return Ok(()) };
        if self.chance(4) {
            self.log("aborts the change");
            return Ok(change::abort(&folder, &realm(space)).map(drop)?);
        }
        self.pass(self.time_until(new.at) + super::STEP)
    }

    /// A move may be refused, but only before it has sealed the folder.
    fn move_folder(&mut self, machine: &Machine) -> Outcome {
        self.log(format!("moves the folder of machine {}", machine.number));
        let disk = self.disk_of(machine);
        let folder = self.folder(machine, &disk);
        match moving::run(&folder, &self.client(&disk)?, || Ok::<_, idgen_lease::StoreError>(())) {
            Ok(_) => self.excuse_a_wait(),
            Err(error) => {
                ensure(folder.fleet()?.door == Door::Open, || {
                    format!("it is sealed, and {error}")
                })?;
                self.log(error);
                return Ok(());
            }
        }
        self.pass(self.window)?;
        self.settle()?;
        // Its window from the folder is over, so its ids must differ from those of the fleet.
        for app in &mut self.apps {
            app.machine.take_if(|number| *number == machine.number);
        }
        self.pass(5 * super::STEP)
    }

    fn disk_of(&self, machine: &Machine) -> SimDisk {
        SimDisk::new(Arc::clone(&machine.contents), Arc::clone(&self.true_time), None)
    }

    fn folder(&self, machine: &Machine, disk: &SimDisk) -> FileStore<SimDisk> {
        FileStore::on(format!("/state-{}", machine.number), disk.clone(), self.clock())
    }

    /// A client with the terms of the fleet's address. `Source` takes only folders on a real disk.
    fn client(&self, network: &SimDisk) -> Outcome<Client> {
        let (named, mut terms) = (self.store()?.records().named_terms(), Terms::default());
        (terms.fleet, terms.nodes, terms.reserve) = (named.id, named.nodes, named.reserve);
        terms.margins.longest_window = named.window.unwrap_or(terms.margins.longest_window);
        terms.requires_window = named.window.is_some();
        Ok(Client::new(self.connection(network, &self.address), terms))
    }
}
