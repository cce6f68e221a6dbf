//! Worker threads that take ids and numbers at a limited rate, and a final check that none was
//! issued twice.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use idgen::UnixTime;
use idgen::clock::{Clock, SystemClock};
use idgen::prelude::*;
use idgen_rig::wait_until;

/// The pause of each worker between two rounds.
const PAUSE: Duration = Duration::from_millis(20);

/// What a worker got.
#[derive(Default)]
pub(crate) struct Taken {
    pub(crate) ids: Vec<Id<Snowflake>>,
    pub(crate) numbers: Vec<RangeInclusive<u64>>,
    failed_rounds: u64,
    longest_round: Duration,
}

#[derive(Default)]
pub(crate) struct Load {
    workers: Vec<Worker>,
    stop: Arc<AtomicBool>,
}

struct Worker {
    name: String,
    good_rounds: Arc<AtomicU64>,
    thread: JoinHandle<Taken>,
}

impl Load {
    /// Starts a worker. `round` returns whether all of its requests succeeded.
    pub(crate) fn add(
        &mut self,
        name: &str,
        mut round: impl FnMut(&mut Taken) -> bool + Send + 'static,
    ) {
        let good_rounds = Arc::new(AtomicU64::new(0));
        let (stop, counter) = (Arc::clone(&self.stop), Arc::clone(&good_rounds));
        let thread = thread::spawn(move || {
            let mut taken = Taken::default();
            while !stop.load(Ordering::SeqCst) {
                let began = SystemClock.monotonic();
                if round(&mut taken) {
                    counter.fetch_add(1, Ordering::SeqCst);
                } else {
                    taken.failed_rounds += 1;
                }
                taken.longest_round = taken.longest_round.max(SystemClock.monotonic() - began);
                SystemClock.wait(PAUSE);
            }
            taken
        });
        self.workers.push(Worker { name: name.into(), good_rounds, thread });
    }

    /// Waits until each worker with `word` in its name has completed `rounds` more rounds in which
    /// all requests succeeded.
    pub(crate) fn wait_for_rounds(&self, word: &str, rounds: u64) {
        let done = |worker: &Worker| worker.good_rounds.load(Ordering::SeqCst);
        let workers = self.workers.iter().filter(|worker| worker.name.contains(word));
        let goals: Vec<_> = workers.map(|worker| (worker, done(worker) + rounds)).collect();
        assert!(!goals.is_empty());
        for (worker, goal) in goals {
            wait_until(&format!("'{}' makes progress", worker.name), || {
                assert!(!worker.thread.is_finished(), "'{}' has failed", worker.name);
                done(worker) >= goal
            });
        }
    }

    /// Stops the workers. Checks that no id or number was issued twice, and that the times in the
    /// ids fall within the test run.
    pub(crate) fn check(mut self, began: UnixTime) {
        self.stop.store(true, Ordering::SeqCst);
        let (mut ids, mut numbers) = (Vec::new(), Vec::new());
        for Worker { name, good_rounds, thread } in self.workers.drain(..) {
            let taken = thread.join().unwrap();
            let (failed, longest) = (taken.failed_rounds, taken.longest_round);
            println!("{name}: {good_rounds:?} good rounds, {failed} failed, longest {longest:.1?}");
            ids.extend(taken.ids);
            numbers.extend(taken.numbers);
        }
        ids.sort();
        assert_eq!(ids.windows(2).find(|pair| pair[0] == pair[1]), None, "an id was issued twice");
        numbers.sort_by_key(|range| *range.start());
        let overlap = numbers.windows(2).find(|pair| pair[0].end() >= pair[1].start());
        assert_eq!(overlap, None, "a number was issued twice");

        let span = began.as_millis() - 60_000..SystemClock.wall().as_millis() + 60_000;
        for id in [ids[0], ids[ids.len() - 1]] {
            assert!(span.contains(&id.time().unwrap().as_millis()), "{id} has a wrong time");
        }
        let nodes = ids.iter().map(|id| id.node()).collect::<BTreeSet<_>>().len();
        let count: u64 = numbers.iter().map(|range| range.end() + 1 - range.start()).sum();
        println!("distinct: {} ids from {nodes} node ids, and {count} numbers", ids.len());
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::SeqCst);
    }
}
