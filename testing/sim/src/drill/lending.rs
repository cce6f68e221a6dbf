//! The steps and faults that only a drill with a lender has.

use core::time::Duration;

use super::lenders::BORROWERS;
use super::numbers::Mishap;
use super::{BRIEF, Drill, Outcome, STEP, ensure};
use crate::fault::pick;

const DAY: Duration = Duration::from_secs(86_400);

impl Drill {
    fn seconds_below(&mut self, limit: u64) -> Duration {
        Duration::from_secs(self.random.below(limit))
    }

    /// Takes a backup, and may start a borrower whose first request is repeated during the step.
    pub(super) fn before_step(&mut self) -> Outcome {
        let backup = self.home().backup();
        self.backups.push(backup);
        self.lenders.borrowers.truncate(BORROWERS);
        if self.chance(2) { self.start_stumbling() } else { Ok(()) }
    }

    pub(super) fn start_stumbling(&mut self) -> Outcome {
        if self.lenders.borrowers.is_empty() {
            return Ok(());
        }
        let delay = self.seconds_below(40);
        self.log(format!("a borrower starts, and repeats its first request after {delay:?}"));
        let borrower = self.start_borrower()?;
        borrower.wire.stumble(delay);
        borrower.excused_until += delay + STEP;
        self.tick()
    }

    fn excuse_borrowers(&mut self, time: Duration) {
        let until = self.true_time.now() + time;
        for borrower in &mut self.lenders.borrowers {
            borrower.excused_until = borrower.excused_until.max(until);
        }
    }

    /// Messages are lost, delayed, repeated and replayed, while borrowers come and go.
    pub(super) fn disturb(&mut self) -> Outcome<Mishap> {
        self.lenders.network().is_faulty = true;
        let now = self.true_time.now();
        let starting = self.lenders.borrowers.iter_mut().filter(|it| it.excused_until >= now);
        starting.for_each(|it| it.excused_until += BRIEF);
        for round in 0..4 {
            // Each new borrower needs a further node id until the old one's window has ended.
            if !self.apps.is_empty() && round < 2 {
                self.lenders.borrowers.remove(pick(&mut self.random, BORROWERS));
                self.start_borrower()?.excused_until += BRIEF;
            }
            // Half of the shortest window does not outlast a timeout.
            if self.shortest_window < 10 * STEP {
                self.excuse_borrowers(12 * STEP + BRIEF);
            }
            self.pass(12 * STEP)?;
        }
        self.lenders.network().is_faulty = false;
        self.pass(self.window).map(|()| Mishap::None)
    }

    pub(super) fn restart_replicas(&mut self) -> Outcome<Mishap> {
        if self.apps.is_empty() {
            return Ok(Mishap::None);
        }
        if self.chance(2) {
            self.log("kills a replica");
            self.lenders.leases[0].network.kill();
        }
        self.deploy_lenders().map(|()| Mishap::None)
    }

    /// Follows the guide. Each replica gets each change up to 30 s after the other.
    pub(super) fn replace_key(&mut self) -> Outcome<Mishap> {
        let old = self.lenders.secrets[0];
        let new = old + 1;
        for secrets in [vec![old, new], vec![new, old], vec![new]] {
            self.lenders.secrets = secrets;
            for number in 0..self.lenders.leases.len() {
                self.lenders.network().replicas[number].keys = self.lenders.keys()?;
                let pause = if number == 0 { self.seconds_below(31) } else { 16 * STEP };
                self.pass(pause)?;
            }
        }
        Ok(Mishap::None)
    }

    pub(super) fn vote_and_restore(&mut self) -> Outcome<Mishap> {
        let mishap = self.vote_in(0)?;
        self.settle()?;
        self.take_numbers(mishap)?;
        self.restore_any_backup()
    }

    pub(super) fn restore_any_backup(&mut self) -> Outcome<Mishap> {
        if self.backups.is_empty() {
            return Ok(Mishap::None);
        }
        let (index, keeps_processes) = (pick(&mut self.random, self.backups.len()), self.chance(2));
        self.restore_backup(index, keeps_processes)?;
        self.recover(Mishap::Loss)?;
        if !keeps_processes {
            self.scale_up()?;
        }
        self.crowd().map(|_| Mishap::Loss)
    }

    /// Unless it `keeps_processes`, the direct holders and the replicas are cut off for good.
    fn restore_backup(&mut self, index: usize, keeps_processes: bool) -> Outcome {
        self.log(format!("restores the backup {index} of {}", self.backups.len()));
        if !keeps_processes {
            self.cut_off();
        }
        let keeps_identity = self.chance(2);
        self.home().load_backup(&self.backups[index], keeps_identity);
        self.backups.truncate(index + 1);
        self.expect_a_loss();
        Ok(())
    }

    pub(super) fn jump_clock(&mut self) -> Outcome<Mishap> {
        let jump = [30 * STEP, DAY / 24, DAY][pick(&mut self.random, 3)];
        let (is_ahead, time) = (!self.chance(3), STEP + self.seconds_below(20));
        self.log(format!("by {jump:?}, ahead: {is_ahead}, for {time:?}"));
        self.home().jump_clock(jump, is_ahead);
        if !is_ahead {
            // A store whose clock is behind grants nothing.
            self.expect_an_outage(time);
        }
        self.pass(time)?;
        self.home().heal();
        Ok(Mishap::None)
    }

    fn expect_an_outage(&mut self, time: Duration) {
        self.outage = time;
        self.excused_until = self.excused_until.max(self.true_time.now() + time);
    }

    pub(super) fn interrupt_store(&mut self) -> Outcome<Mishap> {
        let (time, is_crash) = (self.seconds_below(50), self.chance(2));
        self.take_numbers(Mishap::None)?;
        self.stop_store(time, is_crash)
    }

    pub(super) fn stop_store(&mut self, time: Duration, is_crash: bool) -> Outcome<Mishap> {
        self.log(format!("for {time:?}, in a crash: {is_crash}"));
        self.home().is_down = true;
        self.expect_an_outage(time);
        self.pass(time)?;
        self.home().heal();
        if !is_crash {
            return Ok(Mishap::None);
        }
        self.home().replace(0);
        self.expect_a_loss();
        Ok(Mishap::Restart)
    }

    /// More borrowers start than there are node ids. The others must not notice.
    pub(super) fn crowd(&mut self) -> Outcome<Mishap> {
        if self.apps.is_empty() {
            return Ok(Mishap::None);
        }
        // After a loss, all node ids are free, and the crowd may take them first.
        let is_calm = self.excused_until < self.true_time.now();
        let (count, before) = (if is_calm { 28 } else { 2 }, self.lenders.borrowers.len());
        if is_calm {
            self.settle()?;
        }
        for _ in 0..count {
            self.start_borrower()?.excused_until = Duration::MAX;
        }
        let excused = self.excused_until.saturating_sub(self.true_time.now());
        self.pass(if is_calm { 5 * STEP } else { self.patience().max(excused) })?;
        let crowd = self.lenders.borrowers.split_off(before);
        let is_served = crowd.iter().any(|it| it.app.served == self.true_time.now());
        drop(crowd);
        ensure(is_served || is_calm, || "no borrower of the crowd has started".into())?;
        // The node ids of the crowd are free when their windows have ended.
        self.pass(self.window + 2 * STEP).map(|()| Mishap::None)
    }
}
