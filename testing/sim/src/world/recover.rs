//! The last phase of a simulation: ends all faults, and checks that every process generates ids again.

use core::time::Duration;

use super::World;
use crate::process::Host;

/// How long processes may take to generate ids again after all faults have stopped.
///
/// The limit is generous, because a clock may have been ten minutes off, a frozen clock may be
/// hours behind, and a window can be an hour long.
const PATIENCE: Duration = Duration::from_secs(48 * 3_600);

/// The line of the trace at which the last phase begins.
pub(super) const CALM: &str = "all faults cease";

impl World {
    /// Ends all faults.
    pub(super) fn heal(&mut self) {
        self.log(CALM);
        if self.is_namespace_damaged() {
            self.replace_namespace();
        }
        self.hosts.iter().for_each(Host::heal);
        self.env.contents().full = false;
        for site in 0..self.env.sites.len() {
            self.env.cluster(site).iter_mut().for_each(|cluster| cluster.heal());
        }
        for process in &mut self.processes {
            process.idle_until = Duration::ZERO;
            if let Some(disk) = process.disk() {
                disk.faults().heal();
            }
        }
    }

    /// Waits until every process generates ids again.
    pub(super) fn recover(&mut self) -> Result<(), String> {
        let end = self.now() + PATIENCE;
        let mut waiting: Vec<_> = (0..self.processes.len()).collect();
        let mut pass = self.env.longest / 8;
        while self.now() < end {
            self.pass(pass);
            pass = (pass * 2).min(Duration::from_secs(600));
            for &number in &waiting {
                let process = &mut self.processes[number];
                let is_fixed = process.lease_settings.node.is_some();
                if let Some(life) = process.life.take_if(|life| life.is_shut_out(is_fixed)) {
                    life.die();
                }
                if process.life.is_none() {
                    if process.starting.is_none() {
                        // Let the process take any node id, because another process may hold its
                        // fixed one by now.
                        process.lease_settings.node = None;
                        self.begin(number, self.env.disk());
                    }
                    self.start(number);
                }
            }
            let (processes, env) = (&mut self.processes, &self.env);
            waiting.retain(|&number| {
                let Some(life) = &mut processes[number].life else { return true };
                life.keep(env);
                life.issues = life.make(env, 5) > 0;
                !life.issues
            });
            self.check()?;
            if waiting.is_empty() {
                return Ok(());
            }
        }
        let states = waiting.iter().map(|&number| match &self.processes[number].life {
            Some(life) => format!("\n  process {number}: {}", life.state()),
            None => format!("\n  process {number} does not start"),
        });
        Err(format!(
            "these processes make no ids although all faults have stopped:{}",
            states.collect::<String>()
        ))
    }
}
