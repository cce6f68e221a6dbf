//! The operator of a simulated fleet: moves it, shifts its ranges and its reserve, and deploys its processes.
//!
//! The commands are the real ones. They are killed and paused at random calls, and then run again.

use core::time::Duration;
use std::sync::Arc;

use idgen_lease::fleet::{Nodes, set_range};
use idgen_lease::{Realm, Remedy, StoreError, Wanted, moving};

use super::World;
use crate::disk::SimDisk;
use crate::environment::Environment;
use crate::fault::pick;
use crate::story::{Story, range};
use crate::time::{HostClock, Time};

/// The node ids at which the second region can begin. Each leaves room for three processes with two
/// node ids each on both sides.
const BORDERS: [u64; 3] = [6, 8, 10];

/// The most calls that a command makes before a fault hits it. A move makes about as many in all.
const CALLS: u64 = 70;

/// How far the operator has come.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The site at which the fleet has arrived, as far as the operator knows.
    site: usize,
    /// The site to which the fleet is moving, or `site` if no move is under way.
    goal: usize,
    /// Where the second region begins once `ranges` are set, or `None` if there is only one region.
    border: Option<u64>,
    /// The ranges that are still to be set, with their sites. The last one comes first.
    ranges: Vec<(usize, Nodes)>,
    /// When the windows have ended that were granted before the last change of a range. The
    /// operator waits for this time before the next change.
    settled: Duration,
    /// Whether the second region has a range, so that its processes may start.
    has_second_region: bool,
    /// Whether the last complete command opened the reserve, so that the next one ends it.
    has_reserve: bool,
}

impl World {
    /// Begins the next move or shift, unless one is under way, and runs its command.
    pub(super) fn operate(&mut self, number: usize) {
        let progress = &mut self.progress;
        if self.env.story != Story::ShiftingRegions {
            progress.goal = (progress.site + 1).min(self.env.sites.len() - 1);
        } else if progress.ranges.is_empty() {
            let border = BORDERS[pick(&mut self.random, BORDERS.len())];
            // The store that loses node ids changes first.
            let loser = usize::from(progress.border.is_some_and(|old| old < border));
            progress.ranges = [1 - loser, loser].map(|site| (site, range(site, border))).into();
            progress.border = Some(border);
        }
        self.run_faulty_command(number);
    }

    /// Counts the ballots of a vote. In a world with several stores, sometimes goes on with an
    /// interrupted command, and sometimes ends a process that was left behind.
    pub(super) fn attend(&mut self) {
        if self.ballot.is_some() {
            self.run_faulty_command(0);
        }
        if self.env.sites.len() == 1 {
            return;
        }
        let number = pick(&mut self.random, self.processes.len());
        let Progress { site, goal, ranges, .. } = &self.progress;
        if (site != goal || !ranges.is_empty()) && self.random.below(3) == 0 {
            self.run_faulty_command(number);
        }
        let process = &mut self.processes[number];
        let is_behind = process.lease_settings.address.site < self.progress.site
            && process.life.as_ref().is_some_and(|life| !life.issues);
        if is_behind && self.random.below(8) == 0 {
            process.life = None;
            self.log(format_args!("an operator ends process {number}"));
        }
    }

    /// Runs the operator's command with faults. If it is paused, another process with the address
    /// of process `number` runs meanwhile.
    fn run_faulty_command(&mut self, number: usize) {
        let disk = self.env.disk();
        let calls = self.random.below(if self.progress.ranges.is_empty() { CALLS } else { 14 });
        match self.random.below(8) {
            0..3 => disk.faults().crash_in = Some(calls),
            3 => disk.faults().lose_in = Some(calls),
            4 => disk.faults().late_in = Some((calls, self.random_duration())),
            5 | 6 => disk.faults().interlude = Some((calls, self.interlude(number))),
            _ => {}
        }
        if let Err(error) = self.run_command(&disk) {
            self.log(format_args!("the operator's command fails: {error}"));
        }
    }

    fn run_command(&mut self, disk: &SimDisk) -> Result<(), StoreError> {
        if self.env.story == Story::ShiftingReserve {
            return self.shift_reserve(disk);
        }
        if let Story::Voting(_) = self.env.story {
            return self.vote(&*self.operator().records(0, disk, &self.right_time(), false));
        }
        if let Some(&(site, nodes)) = self.progress.ranges.last() {
            if self.now() < self.progress.settled {
                return Ok(());
            }
            self.set_range(disk, site, nodes)?;
            self.progress.ranges.pop();
            self.progress.settled = self.now() + self.env.margins().wait();
            self.progress.has_second_region |= site == 1;
            return Ok(());
        }
        // An earlier target may have forgotten that it opened, so the earlier moves are run again.
        for from in 0..self.progress.goal {
            self.move_on(disk, from)?;
        }
        self.progress.site = self.progress.goal;
        Ok(())
    }

    /// Opens the reserve, or takes the next step to end it.
    fn shift_reserve(&mut self, disk: &SimDisk) -> Result<(), StoreError> {
        let client = self.operator().client(0, disk, &self.right_time(), false);
        let (Some(client), Some(reserve)) = (client, self.env.reserve()) else { return Ok(()) };
        let has_reserve = self.progress.has_reserve;
        self.log(if has_reserve {
            "an operator ends the reserve"
        } else {
            "an operator opens a reserve"
        });
        self.progress.has_reserve = if has_reserve {
            client.end_reserve()?.is_some()
        } else {
            client.open_reserve(reserve).map(|_| true)?
        };
        Ok(())
    }

    /// Opens the reserve that the addresses name, as the error about a lost one advises.
    fn restore_reserve(&self, disk: &SimDisk, site: usize) -> Result<(), StoreError> {
        let client = self.operator().client(site, disk, &self.right_time(), false);
        let reserve = self.env.reserve().filter(|_| self.env.names_reserve);
        client
            .zip(reserve)
            .map_or(Ok(()), |(client, reserve)| client.open_reserve(reserve).map(drop))
    }

    fn set_range(&self, disk: &SimDisk, site: usize, nodes: Nodes) -> Result<(), StoreError> {
        self.log(format_args!("an operator gives store {site} the range {nodes}"));
        set_range(&*self.operator().records(site, disk, &self.right_time(), false), nodes)
    }

    /// Moves the fleet from a site to the next. Returns `false` if the fleet has moved, and the
    /// target has lost the record of that. Processes then cannot follow, but can be deployed there.
    fn move_on(&self, disk: &SimDisk, from: usize) -> Result<bool, StoreError> {
        let (env, time) = (self.operator(), self.right_time());
        let source = env.records(from, disk, &time, false);
        let Some(target) = env.client(from + 1, disk, &time, false) else { return Ok(false) };
        self.log(format_args!("an operator moves the fleet from store {from} to the next"));
        match moving::run(&*source, &target, || Ok(())) {
            Err(error @ StoreError::Fleet { .. }) if error.way_out() == Some(Remedy::Redeploy) => {
                Ok(false)
            }
            moved => moved.map(|_| true),
        }
    }

    /// The world as the operator's commands see it. Bugs of clients do not apply to them.
    fn operator(&self) -> Environment {
        Environment { mutation: None, ..self.env.clone() }
    }

    fn right_time(&self) -> Time {
        Arc::new(HostClock::new(Arc::clone(&self.env.true_time)))
    }

    /// Whether the store of a process is ready for it.
    pub(super) fn is_deployed(&self, number: usize) -> bool {
        self.env.story != Story::ShiftingRegions
            || self.processes[number].lease_settings.address.site == 0
            || self.progress.has_second_region
    }

    /// Usually gives a process that starts after a move the fleet's new address.
    pub(super) fn redeploy(&mut self, number: usize) {
        let address = &mut self.processes[number].lease_settings.address;
        if address.site < self.progress.site && self.random.below(3) != 0 {
            address.site = self.progress.site;
        }
    }

    /// Draws the site of a process, or a later one to which the fleet is moving or has moved.
    pub(super) fn site_near(&mut self, number: usize) -> usize {
        let site = self.processes[number].lease_settings.address.site;
        match self.progress.goal.saturating_sub(site) {
            0 => site,
            later => site + pick(&mut self.random, later + 1),
        }
    }

    /// Completes the operator's work after all faults have stopped. Processes that can follow the
    /// fleet keep their address, so that the recovery shows whether they do.
    pub(super) fn finish_operations(&mut self) -> Result<(), String> {
        self.finish()
            .map_err(|error| format!("the operator's command fails without a fault: {error}"))
    }

    /// A failover in the middle of a move or a commit can leave a fence without the record that
    /// explains it. The error then tells the operator to set the range.
    fn mend_fence(&self, disk: &SimDisk, site: usize, realm: &Realm) -> Result<(), StoreError> {
        let store = self.operator().records(site, disk, &self.right_time(), false);
        let taken = store.acquire(realm, Wanted::Any { bits: 0 }, &|_| ());
        if taken.is_err_and(|error| error.way_out() == Some(Remedy::Range(None))) {
            self.restore_reserve(disk, site)?;
            self.set_range(disk, site, Nodes::All)?;
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<(), StoreError> {
        let disk = self.env.disk();
        if let Story::Voting(_) = self.env.story {
            // A change must not need the operator to come to its end, unless the store has lost it.
            let store = self.operator().records(0, &disk, &self.right_time(), false);
            let present = idgen_lease::change::present(&*store, &self.env.realm())?;
            return self.mend_fence(&disk, 0, &present);
        }
        if self.env.story == Story::ShiftingRegions && self.progress.border.is_none() {
            self.progress.ranges = [1, 0].map(|site| (site, range(site, BORDERS[0]))).into();
        }
        while !self.progress.ranges.is_empty() {
            self.pass(self.env.margins().wait());
            self.run_command(&disk)?;
        }
        for site in 0..self.env.sites.len() {
            // A store that has lost its range, and has no process that knows it, waits for this.
            if let Some(nodes) = self.env.story.named_range(site) {
                self.restore_reserve(&disk, site)?;
                self.set_range(&disk, site, nodes)?;
            }
        }
        self.run_command(&disk)?;
        let Some(last) = self.progress.site.checked_sub(1) else { return Ok(()) };
        let can_follow = self.move_on(&disk, last)?;
        self.mend_fence(&disk, last + 1, &self.env.realm())?;
        for process in &mut self.processes {
            let address = process.lease_settings.address;
            if address.site < last || address.site == last && !(address.follows && can_follow) {
                process.die();
                process.lease_settings.address.site = last + 1;
            }
        }
        Ok(())
    }
}
