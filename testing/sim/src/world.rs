//! The simulator's main loop: builds a world from a seed, and runs it step by step.

use core::time::Duration;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use idgen_lease::LeaseError;
use idgen_lease::change::Vote;
use idgen_testkit::SplitMix64;

use crate::coroutine::Coroutine;
use crate::disk::SimDisk;
use crate::environment::{Environment, FOLDERS};
use crate::fault::pick;
use crate::process::{Host, LiveProcess};
use crate::settings::LeaseSettings;
use crate::story::Story;
use crate::time::TrueTime;
use crate::{Failure, Fault, Mutation, Place, Report};

#[cfg(test)]
mod cases;
mod happen;
mod operate;
mod recover;
mod vote;

use operate::Progress;

/// How many steps a world runs with faults, before it must recover.
const STEPS: u64 = 200;

/// How many of the last lines of the trace a failure shows.
const SHOWN: usize = 100;

/// One simulation: hosts, processes, a store and a series of faults, all derived from one seed.
pub struct World {
    random: SplitMix64,
    env: Environment,
    hosts: Vec<Host>,
    processes: Vec<Process>,
    /// Whether clocks may be wrong.
    clocks_can_fail: bool,
    backup: BTreeMap<PathBuf, Vec<u8>>,
    /// The contents of the namespace's record just after a fault last damaged it. If the record
    /// differs from this, it has been replaced since. Used only in a world with one folder.
    damaged: Option<Vec<u8>>,
    /// The state folder that faults are injected into. A second folder, if any, stays intact.
    faulty_folder: &'static Path,
    /// How far the operator has come with moves or ranges.
    progress: Progress,
    /// The vote whose ballots the operator is counting.
    ballot: Option<Vote>,
    faults: BTreeMap<Fault, u64>,
    /// How long processes lived, summed over all of them, in nanoseconds.
    lived: u128,
    /// The part of `lived` in which the processes were able to generate ids.
    issued: u128,
}

/// A process, alive or dead.
struct Process {
    host: usize,
    lease_settings: LeaseSettings,
    starting: Option<Starting>,
    life: Option<LiveProcess>,
    /// The process does not run or start before this time, by the simulation's true clock.
    idle_until: Duration,
}

/// A process that is starting.
struct Starting {
    disk: SimDisk,
    coroutine: Coroutine<Started>,
    /// Whether the namespace's record was already damaged when the process began to start.
    was_damaged: bool,
}

type Started = Result<LiveProcess, Box<LeaseError>>;

impl Process {
    /// The process' view of the disk, if it lives or is starting.
    fn disk(&self) -> Option<&SimDisk> {
        let starting = self.starting.as_ref().map(|starting| &starting.disk);
        self.life.as_ref().map(|life| &life.disk).or(starting)
    }

    /// Kills the process. Returns `false` if it was already dead, and `true` if it was running or
    /// starting.
    fn die(&mut self) -> bool {
        let Some(disk) = self.disk() else { return false };
        disk.kill();
        self.starting = None;
        self.life = None;
        true
    }
}

impl std::fmt::Debug for World {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("World").field("env", &self.env).finish_non_exhaustive()
    }
}

impl World {
    /// Runs the simulation that `seed` determines. `mutation` optionally puts in a deliberate bug.
    /// The simulated processes lease their node ids from a folder, or from a server if the bug
    /// needs one.
    ///
    /// # Errors
    /// The first guarantee that is violated.
    pub fn run(seed: u64, mutation: Option<Mutation>) -> Result<Report, Box<Failure>> {
        Self::run_in(mutation.map_or(Place::Folder, Mutation::place), seed, mutation)
    }

    /// Like [`run`](Self::run), but processes keep their node ids in the given kind of store.
    ///
    /// # Errors
    /// The first guarantee that is violated.
    pub fn run_in(
        place: Place,
        seed: u64,
        mutation: Option<Mutation>,
    ) -> Result<Report, Box<Failure>> {
        let mut world = Self::new(place, seed, mutation);
        let outcome = catch_unwind(AssertUnwindSafe(|| world.live()));
        let violation = match outcome {
            Ok(Ok(())) => return Ok(world.report()),
            Ok(Err(violation)) => violation,
            Err(panic) => {
                let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
                let text = text.or_else(|| panic.downcast_ref::<String>().cloned());
                format!("it panicked: {}", text.unwrap_or_default())
            }
        };
        let mut trace = std::mem::take(&mut world.env.seen().trace);
        // A stalled fleet repeats its errors for days, which would push out their cause.
        if let Some(calm) = trace.iter().position(|line| line.ends_with(recover::CALM)) {
            trace.drain(calm + 1..trace.len().saturating_sub(SHOWN / 5).max(calm + 1));
        }
        let from = trace.len().saturating_sub(SHOWN);
        Err(Box::new(Failure { place, seed, mutation, violation, trace: trace.split_off(from) }))
    }

    fn new(place: Place, seed: u64, mutation: Option<Mutation>) -> Self {
        let mut random = SplitMix64::new(seed);
        let true_time = Arc::new(TrueTime::default());
        let size = pick(&mut random, 4);
        let longest = Duration::from_secs([2, 20, 300, 3_600][size]);
        let has_second_folder = random.below(2) == 0 && place == Place::Folder;
        let tick = if random.below(3) == 0 { 1 } else { [10, 100, 1_000, 10_000][size] };
        let (story, names_reserve) = Story::any(&mut random, place).with_reserve(seed);
        let mut env = Environment {
            true_time: Arc::clone(&true_time),
            contents: Arc::default(),
            seen: Arc::default(),
            mutation,
            longest,
            tick,
            has_second_folder,
            story,
            names_reserve,
            sites: Vec::new(),
        };
        env.sites = env.make_sites(&mut random);
        let hosts: Vec<_> =
            (0..=random.below(3)).map(|_| Host::new(&true_time, random.below(2) == 0)).collect();
        let processes = (0..2 + pick(&mut random, 5)).map(|number| Process {
            host: pick(&mut random, hosts.len()),
            lease_settings: story.lease_settings(&mut random, number, longest),
            starting: None,
            life: None,
            idle_until: Duration::ZERO,
        });
        let processes = processes.collect();
        let clocks_can_fail = random.below(4) != 0 && story.allows_wrong_clocks();
        let faulty_folder =
            Path::new(FOLDERS[if has_second_folder { pick(&mut random, 2) } else { 0 }]);
        Self {
            random,
            env,
            hosts,
            processes,
            clocks_can_fail,
            backup: BTreeMap::new(),
            damaged: None,
            faulty_folder,
            progress: Progress::default(),
            ballot: None,
            faults: BTreeMap::new(),
            lived: 0,
            issued: 0,
        }
    }

    fn report(&self) -> Report {
        let seen = self.env.seen();
        Report {
            worlds: 1,
            node_hours: self.lived as f64 / 3_600e9,
            issuing_hours: self.issued as f64 / 3_600e9,
            ids: seen.ids,
            reserve_ids: seen.reserve_ids,
            starts: seen.starts,
            stalls: seen.stalls,
            faults: self.faults.clone(),
        }
    }

    fn live(&mut self) -> Result<(), String> {
        if self.random.below(4) == 0 && self.env.place() == Place::Folder {
            self.count(Fault::FoundedAhead);
            self.create_folders_ahead();
        }
        for _ in 0..STEPS {
            self.step()?;
        }
        self.heal();
        self.finish_operations()?;
        self.recover()
    }

    fn step(&mut self) -> Result<(), String> {
        let longest = self.env.longest;
        let pass = match self.random.below(20) {
            0 => longest * 2,
            1..4 => Duration::from_micros(self.random.below(3_000)),
            _ => longest / 32 * u32::try_from(1 + self.random.below(12)).unwrap_or(1),
        };
        self.pass(pass);
        if self.random.below(5) < 2 {
            let fault = Fault::any(
                &mut self.random,
                (self.env.story, self.env.names_reserve),
                self.clocks_can_fail,
                self.env.has_second_folder,
            );
            self.count(fault);
            self.happen(fault);
        }
        if self.is_namespace_damaged() && self.random.below(8) == 0 {
            self.replace_namespace();
        }
        self.attend();
        for number in 0..self.processes.len() {
            self.run_process(number);
            self.check()?;
        }
        Ok(())
    }

    fn count(&mut self, fault: Fault) {
        *self.faults.entry(fault).or_default() += 1;
    }

    fn check(&self) -> Result<(), String> {
        self.env.seen().violation.clone().map_or(Ok(()), Err)
    }

    fn pass(&mut self, time: Duration) {
        self.live_for(time);
        self.env.true_time.pass(time);
    }

    /// Adds this time to the statistics of all living processes.
    fn live_for(&mut self, time: Duration) {
        let lives = self.processes.iter().filter_map(|process| process.life.as_ref());
        let (alive, issuing) = lives
            .fold((0, 0), |(alive, issuing), life| (alive + 1, issuing + u128::from(life.issues)));
        self.lived += time.as_nanos() * alive;
        self.issued += time.as_nanos() * issuing;
    }

    fn now(&self) -> Duration {
        self.env.true_time.now()
    }

    fn log(&self, what: impl std::fmt::Display) {
        self.env.log(what);
    }

    /// Gives a process its turn: starts it if it is dead, and lets it renew its lease and generate ids.
    fn run_process(&mut self, number: usize) {
        let began = self.now();
        if began < self.processes[number].idle_until || !self.is_deployed(number) {
            return;
        }
        if self.processes[number].life.is_none() {
            if self.processes[number].starting.is_none() {
                let disk = self.env.disk();
                if self.random.below(8) == 0 {
                    disk.faults().crash_in = Some(self.random.below(30));
                }
                if self.random.below(8) == 0 {
                    let interlude = self.interlude(number);
                    disk.faults().interlude = Some((self.random.below(30), interlude));
                }
                self.begin(number, disk);
            }
            self.start(number);
        }
        let (keeps_first, keeps_last) = (self.random.below(2) == 0, self.random.below(4) != 0);
        let want = 1 + pick(&mut self.random, 20);
        let rounds = if self.random.below(6) == 0 { 12 } else { 1 };
        if let Some(life) = &mut self.processes[number].life {
            if keeps_first {
                life.keep(&self.env);
            }
            let was_resting = life.ids.is_resting();
            life.issues = life.make_some(&self.env, want, rounds);
            if keeps_last || was_resting {
                life.keep(&self.env);
                // If the process got no id, try again now that `keep` has run. A real process also
                // retries, after it has woken the thread that renews its lease.
                life.issues = life.issues || life.make_some(&self.env, want, rounds);
            }
        }
        let died = |life: &mut LiveProcess| life.disk.is_dead();
        if let Some(life) = self.processes[number].life.take_if(died) {
            drop(life);
            self.log(format_args!("process {number} died in a call"));
            self.delay_restart(number);
        }
        // If this process waited or made slow calls, simulated time has passed for all processes.
        // Count that time in the statistics of how long processes lived and could generate ids.
        self.live_for(self.now() - began);
    }

    /// Prepares to start a process. A starting process may have to wait, so its startup code is
    /// wrapped in a coroutine (an `Coroutine`), which `start` then runs.
    fn begin(&mut self, number: usize, disk: SimDisk) {
        let was_damaged = self.is_namespace_damaged();
        self.redeploy(number);
        let Process { host, lease_settings, .. } = self.processes[number];
        let (env, time) = (self.env.clone(), Arc::clone(&self.hosts[host].time));
        let own_disk = disk.clone();
        let coroutine =
            Coroutine::new(move || LiveProcess::start(&env, &time, own_disk, lease_settings));
        self.processes[number].starting = Some(Starting { disk, coroutine, was_damaged });
    }

    /// Continues to run the startup code of a process. Does nothing if that code is still waiting
    /// for time to pass.
    fn start(&mut self, number: usize) {
        let now = self.now();
        let Some(mut starting) =
            self.processes[number].starting.take_if(|starting| starting.coroutine.is_due(now))
        else {
            return;
        };
        let Some(started) = starting.coroutine.resume() else {
            self.processes[number].starting = Some(starting);
            return;
        };
        let is_damaged = starting.was_damaged && self.is_namespace_damaged();
        let disk = starting.disk;
        match started {
            _ if disk.is_dead() => {
                self.log(format_args!("process {number} died as it started"));
                self.delay_restart(number);
            }
            Ok(_) if is_damaged => {
                let violation = "a process started though the record of the namespace is damaged";
                self.env.seen().violation.get_or_insert_with(|| violation.into());
            }
            Ok(life) => {
                let held = life.ids.held().map(|(block, term)| (block.first(), term));
                let end = life.ids.window_end();
                self.log(format_args!(
                    "process {number} starts with node id and term {held:?}, up to tick {end}"
                ));
                self.processes[number].life = Some(life);
            }
            Err(error) => {
                self.log(format_args!("process {number} does not start: {error}"));
                self.delay_restart(number);
            }
        }
    }

    /// Delays the restart of a dead process by a random time.
    fn delay_restart(&mut self, number: usize) {
        let longest = self.env.longest.as_millis().try_into().unwrap_or(u64::MAX);
        let rest = Duration::from_millis(self.random.below(longest));
        self.processes[number].idle_until = self.now() + rest;
    }
}
