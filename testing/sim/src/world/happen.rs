//! Applies each kind of fault to the simulated world.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::Clock;
use idgen_testkit::SplitMix64;

use super::{Process, World};
use crate::coroutine::at_once;
use crate::fault::pick;
use crate::process::{Host, LiveProcess};
use crate::settings::LeaseSettings;
use crate::{Fault, Place};

/// File name of the namespace's record.
const NAMESPACE: &str = "namespace.json";

impl World {
    /// Creates the state folders as if with a clock that is ahead. Runs before any process makes
    /// ids.
    pub(super) fn create_folders_ahead(&mut self) {
        if self.random.below(4) == 0 {
            self.env.create_folders(Duration::from_secs(365 * 24 * 3_600));
            self.env.release(&self.hosts[0].time, 0, 0, true);
        } else {
            let most = (self.env.longest * 8).min(Duration::from_secs(600));
            let most = u64::try_from(most.as_millis()).unwrap_or(u64::MAX);
            self.env.create_folders(Duration::from_millis(self.random.below(most)));
        }
    }

    pub(super) fn happen(&mut self, fault: Fault) {
        let number = pick(&mut self.random, self.processes.len());
        let host = pick(&mut self.random, self.hosts.len());
        match fault {
            Fault::ClockJump | Fault::ClockDrift | Fault::ClockFreeze | Fault::ClockSet => {
                self.clock_fault(fault, host);
            }
            Fault::Pause => {
                let pause = self.random_duration();
                self.processes[number].idle_until = self.now() + pause;
                self.log(format_args!("process {number} is paused for {pause:?}"));
            }
            Fault::Crash | Fault::Stop => {
                let process = &mut self.processes[number];
                let ends = process.life.take_if(|_| fault == Fault::Stop);
                let way = if ends.is_some() { "ends" } else { "dies" };
                if ends.is_some() || process.die() {
                    drop(ends);
                    self.log(format_args!("process {number} {way}"));
                    self.delay_restart(number);
                }
            }
            Fault::Fork => self.fork(number),
            Fault::PauseInCall
            | Fault::CrashInCall
            | Fault::LostReply
            | Fault::FailedCall
            | Fault::LateRequest
            | Fault::SlowDisk => self.call_fault(fault, number),
            Fault::FullDisk | Fault::RoomAgain => {
                self.env.contents().full = fault == Fault::FullDisk;
                self.log(fault);
            }
            Fault::PowerLoss => self.power_loss(),
            Fault::RestoredBackup => {
                // Restores the last backup, and makes the next one.
                self.env.contents().restore(&self.backup);
                self.backup = self.env.contents().backup(self.faulty_folder);
                self.log(format_args!("{fault}, of {}", self.faulty_folder.display()));
            }
            Fault::DamagedRecord => {
                let name = match self.random.below(9) {
                    8 => NAMESPACE.to_owned(),
                    node => format!("node-{node}.json"),
                };
                let path = self.faulty_folder.join("sim").join(name);
                self.env.contents().damage(&path, &mut self.random);
                self.log(format_args!("{fault}: {}", path.display()));
            }
            Fault::RemovedFolder => {
                self.env.contents().remove_folder(self.faulty_folder);
                self.log(format_args!("{fault}: {}", self.faulty_folder.display()));
            }
            Fault::RemovedFile => self.removed_file(),
            Fault::DamagedNamespace => {
                let path = self.faulty_folder.join("sim").join(NAMESPACE);
                self.env.contents().damage(&path, &mut self.random);
                self.damaged = self.env.contents().read(&path);
                self.log(format_args!("{fault}: {}", path.display()));
            }
            Fault::Release => self.release(number, host),
            Fault::FoundedAhead => {}
            Fault::PromotedReplica
            | Fault::LostStore
            | Fault::ServerDown
            | Fault::ServerBack
            | Fault::ServerClock
            | Fault::FarOffServer => self.server_fault(fault, number),
            Fault::RestoredServer => self.restore_server(number),
            Fault::CutOff => self.cut_off(number),
            Fault::Move | Fault::Range | Fault::Vote => self.operate(number),
        }
    }

    /// Simulates an operator releasing a node id. Half of the time, the operator picks a random
    /// node id. Otherwise the operator picks the node id of process `number`, if it holds one. That
    /// process is killed first, and asks for the same node id when it restarts.
    fn release(&mut self, number: usize, host: usize) {
        let (node, bits) = (self.random.below(8), pick(&mut self.random, 3));
        let forget = !self.clocks_can_fail && self.random.below(2) == 0;
        let life = self.processes[number].life.as_ref().filter(|_| self.random.below(2) == 0);
        let held = life.and_then(|life| life.ids.held()).map(|(block, _)| block.first());
        if let Some(node) = held {
            let mut host = self.hosts[self.processes[number].host].clone();
            if self.clocks_can_fail && self.random.below(2) == 0 {
                // The operator's clock is behind.
                host = Host::new(&self.env.true_time, false);
                let behind = self.env.longest.min(Duration::from_secs(300)) * 2;
                host.clock.jump(-i128::try_from(behind.as_nanos()).unwrap_or(0));
            }
            self.processes[number].die();
            self.processes[number].lease_settings.node = Some(node);
            self.env.release(&host.time, node, 0, forget);
        } else {
            let bits = u32::try_from(bits).unwrap_or(0);
            self.env.release(&self.hosts[host].time, node, bits, forget);
        }
    }

    fn removed_file(&mut self) {
        let folder = self.faulty_folder.join("sim");
        let mut names = self.env.contents().list(&folder);
        if !self.env.has_second_folder {
            // There is no second folder to recover from, so remove only files that the store can
            // safely lose. It can always lose lock files and temporary files. It can lose the
            // namespace's record only in a run with correct clocks.
            let right = !self.clocks_can_fail;
            names.retain(|name| right && name == NAMESPACE || !name.ends_with(".json"));
        }
        if names.is_empty() {
            return;
        }
        let path = folder.join(&names[pick(&mut self.random, names.len())]);
        self.env.contents().remove_file(&path);
        self.log(format_args!("{}: {}", Fault::RemovedFile, path.display()));
    }

    /// Whether the namespace's record still has the damage from `Fault::DamagedNamespace`.
    pub(super) fn is_namespace_damaged(&self) -> bool {
        let path = self.faulty_folder.join("sim").join(NAMESPACE);
        self.damaged.is_some() && self.env.contents().read(&path) == self.damaged
    }

    /// Simulates the documented repair of a damaged namespace record: an operator ends all
    /// processes, sets the clocks right, and removes the record.
    pub(super) fn replace_namespace(&mut self) {
        for number in 0..self.processes.len() {
            let process = &mut self.processes[number];
            process.starting = None;
            process.life = None;
            self.delay_restart(number);
        }
        self.hosts.iter().for_each(Host::heal);
        self.env.contents().remove_file(&self.faulty_folder.join("sim").join(NAMESPACE));
        self.log(
            "an operator ends all processes, sets clocks right, and removes the damaged record",
        );
    }

    fn fork(&mut self, parent: usize) {
        let replaced = pick(&mut self.random, self.processes.len());
        let [address, other] =
            [parent, replaced].map(|it| self.processes[it].lease_settings.address);
        // Each store keeps its number of processes, so that its range has room for them all.
        let is_possible = replaced != parent && address.site == other.site;
        let Some(life) = self.processes[parent].life.as_ref().filter(|_| is_possible) else {
            return;
        };
        let Some(child) = life.fork(&self.env, address) else { return };
        let Process { host, lease_settings, idle_until, .. } = self.processes[parent];
        self.processes[replaced].die();
        self.processes[replaced] =
            Process { host, lease_settings, starting: None, life: Some(child), idle_until };
        self.log(format_args!("process {parent} forks, and its child is process {replaced}"));
    }

    fn clock_fault(&mut self, fault: Fault, host: usize) {
        let clock = Arc::clone(&self.hosts[host].clock);
        match fault {
            Fault::ClockJump => {
                let size = [20, 900, 4_000, 25_000, 600_000][pick(&mut self.random, 5)];
                let millis = i128::from(self.random.below(2 * size)) - i128::from(size);
                // Keep the clock within ten minutes of the true time, because stores refuse a
                // window that starts a day ahead.
                if (clock.error() + millis * 1_000_000).abs() < 600_000_000_000 {
                    clock.jump(millis * 1_000_000);
                }
            }
            Fault::ClockDrift => clock.drift(i128::from(self.random.below(100_000)) - 50_000),
            Fault::ClockFreeze => clock.freeze(),
            _ => clock.heal(),
        }
        let off = clock.error() / 1_000_000;
        self.log(format_args!("{fault} on host {host}, which is {off} ms off"));
    }

    fn call_fault(&mut self, fault: Fault, number: usize) {
        let calls = self.random.below(10);
        let interlude = (fault == Fault::PauseInCall).then(|| self.interlude(number));
        let latency = self.env.longest / 16;
        let latency = Duration::from_millis(
            self.random.below(u64::try_from(latency.as_millis()).unwrap_or(u64::MAX).max(1)),
        );
        let late =
            if fault == Fault::LateRequest { self.random_duration() } else { Duration::ZERO };
        let Some(disk) = self.processes[number].disk() else { return };
        let mut faults = disk.faults();
        match fault {
            Fault::CrashInCall => faults.crash_in = Some(calls),
            Fault::LostReply => faults.lose_in = Some(calls),
            Fault::FailedCall => faults.fail_in = Some(calls),
            Fault::LateRequest => faults.late_in = Some((calls, late)),
            Fault::PauseInCall => faults.interlude = interlude.map(|it| (calls, it)),
            _ => faults.latency = if faults.latency.is_zero() { latency } else { Duration::ZERO },
        }
        drop(faults);
        self.log(format_args!("{fault} of process {number}, {calls} calls from now"));
    }

    /// Applies a fault to a store that process `number` uses, or will use.
    fn server_fault(&mut self, fault: Fault, number: usize) {
        let site = self.site_near(number);
        let Some(mut cluster) = self.env.cluster(site) else { return };
        match fault {
            Fault::PromotedReplica => cluster.promote(&mut self.random),
            Fault::LostStore => cluster.lose(&mut self.random),
            Fault::ServerClock => cluster.set_clock(&mut self.random),
            Fault::FarOffServer => cluster.crash_clock(&mut self.random),
            Fault::ServerDown => cluster.is_down = true,
            _ => cluster.heal(),
        }
        drop(cluster);
        self.log(format_args!("{fault}: store {site}"));
    }

    /// Cuts a process off for up to ten windows, so that it turns to its reserve. If it has one, the
    /// server may forget that at the same moment.
    fn cut_off(&mut self, number: usize) {
        let time = self.env.longest * u32::try_from(1 + self.random.below(10)).unwrap_or(1);
        let Some(life) = &self.processes[number].life else { return };
        life.disk.faults().cut_off_until = self.now() + time;
        self.log(format_args!("process {number} is cut off for {time:?}"));
        if life.ids.reserve().is_some_and(|it| it.block.is_some()) && self.random.below(2) == 0 {
            self.server_fault(Fault::LostStore, number);
        }
    }

    /// Restores a backup of the server, if process `number` can be its witness. All other processes
    /// are paused until the witness has asked the server about its record.
    fn restore_server(&mut self, number: usize) {
        let Process { host, life: Some(life), .. } = &self.processes[number] else { return };
        // The witness ends at once, or it goes on until its next call. Its clock must stay right.
        let ends = self.clocks_can_fail || self.random.below(2) == 0;
        let error =
            self.hosts[*host].time.wall().as_nanos() - self.env.true_time.unix_time().as_nanos();
        // A process that lacks its reserve may take one before it looks at its own record.
        let has_reserve = life.ids.reserve().is_none_or(|reserve| reserve.block.is_some());
        let is_witness = error.abs() < 1_000_000_000 && life.ids.health().is_good() && has_reserve;
        let Some((block, _)) = life.ids.held().filter(|_| is_witness) else { return };
        let (realm, window) = (self.env.realm(), (block, life.ids.window_end()));
        if !self.env.cluster(0).is_some_and(|mut it| it.restore(&mut self.random, &realm, window)) {
            return;
        }
        life.disk.faults().heal();
        self.log(format_args!("{}, and process {number} is its witness", Fault::RestoredServer));
        if ends {
            self.processes[number].life = None;
            return self.delay_restart(number);
        }
        while self.env.cluster(0).is_some_and(|it| !it.asked.contains(&realm.namespace())) {
            self.pass(self.env.longest / 32);
            self.processes[number].life.iter_mut().for_each(|life| life.keep(&self.env));
        }
    }

    /// Returns a closure to run while process `number` is paused in a call. In the closure, time
    /// passes, and another process starts, generates ids and ends.
    pub(super) fn interlude(&mut self, number: usize) -> Box<dyn FnOnce() + Send> {
        let env = self.env.clone();
        let number = if self.is_deployed(number) { number } else { 0 };
        // If `hasty` is set, the other process does not wait for its first window. It then often
        // only creates the folders, and makes no ids.
        let hasty = self.random.below(2) == 0;
        let pause = self.random_duration() / if hasty { 16 } else { 1 };
        let time = Arc::clone(&self.hosts[self.processes[number].host].time);
        let life = self.processes[number].life.as_ref();
        let held = life.and_then(|life| life.ids.held()).map(|(block, _)| block.first());
        let is_server = env.place() == Place::Server;
        let (address, site) =
            (self.processes[number].lease_settings.address, self.site_near(number));
        let removed = !is_server
            && (!self.clocks_can_fail || env.has_second_folder)
            && self.random.below(2) == 0;
        let node = held.filter(|_| removed || self.random.below(2) == 0);
        let lease_settings =
            LeaseSettings { address, node, bits: 0, drift: None, laned: false, rests: false };
        let faulty_folder = self.faulty_folder;
        let replaced = is_server && self.random.below(2) == 0;
        let ends = is_server && self.random.below(2) == 0;
        let mut random = SplitMix64::new(if replaced { self.random.below(u64::MAX) } else { 0 });
        Box::new(move || {
            env.true_time.pass(pause);
            env.log(format_args!("process {number} is paused in a call for {pause:?}"));
            if removed {
                env.log(format_args!("meanwhile {} is removed", faulty_folder.display()));
                env.contents().remove_folder(faulty_folder);
            }
            let start = || LiveProcess::start(&env, &time, env.disk(), lease_settings);
            if let Ok(other) = if hasty { at_once(start) } else { start() } {
                for _ in 0..10 {
                    time.wait(Duration::from_millis(1));
                    other.make(&env, 30);
                }
                if ends { drop(other) } else { other.die() }
            }
            if let Some(mut cluster) = env.cluster(site).filter(|_| replaced) {
                cluster.promote(&mut random);
                drop(cluster);
                env.log(format_args!("meanwhile a replica takes the place of store {site}"));
                if site == address.site {
                    env.notice_loss(site);
                }
            }
        })
    }

    pub(super) fn random_duration(&mut self) -> Duration {
        self.env.longest / 8 * u32::try_from(1 + self.random.below(24)).unwrap_or(1)
    }

    fn power_loss(&mut self) {
        for number in 0..self.processes.len() {
            self.processes[number].die();
            self.delay_restart(number);
        }
        self.env.contents().lose_power(&mut self.random);
        self.log("power loss");
    }
}
