//! The threads that refill buffers. A thread ends when no job is left, so an idle process has no
//! such threads.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

const MAX_THREADS: usize = 4;

/// A queue of jobs. After a fork, the child process starts with an empty queue and no threads.
#[derive(Clone, Default)]
pub(crate) struct Workers(Arc<PerProcess<Mutex<Queue>>>);

#[derive(Default)]
struct Queue {
    jobs: VecDeque<Box<dyn FnOnce() + Send>>,
    threads: usize,
}

impl Workers {
    /// Runs a job in the background. If no thread can be started, the job stays in the queue, and
    /// the next call to `run` tries again to start one. Returns whether a thread will run the job.
    pub(crate) fn run(&self, job: impl FnOnce() + Send + 'static) -> bool {
        let mut queue = self.queue();
        queue.jobs.push_back(Box::new(job));
        if queue.threads < MAX_THREADS {
            let workers = self.clone();
            let started = idgen_fork::spawn("idgen-range", move || {
                while let Some(job) = workers.next_job_or_leave() {
                    // Catch a panic in the store. Otherwise this thread would end, and
                    // `Queue::threads` would count it for ever.
                    let _ = catch_unwind(AssertUnwindSafe(job));
                }
            });
            if started.is_ok() {
                queue.threads += 1;
            }
        }
        queue.threads > 0
    }

    fn next_job_or_leave(&self) -> Option<Box<dyn FnOnce() + Send>> {
        let mut queue = self.queue();
        let job = queue.jobs.pop_front();
        if job.is_none() {
            queue.threads -= 1;
        }
        job
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.0.here().lock().ignore_poison()
    }
}
