//! The network between borrowers and replicas. It loses, delays, repeats and replays messages.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use idgen_client::Simulation;
use idgen_core::UnixTime;
use idgen_core::clock::Clock;
use idgen_testkit::SplitMix64;
use serde_json::Value;

use super::replica::Replica;
use crate::disk::SimDisk;
use crate::fault::pick;
use crate::lock::lock;
use crate::time::TrueTime;

/// The addresses that a borrower can have: both replicas, or a load balancer.
pub(crate) const REPLICAS: &str = "http://replica-0:7474,replica-1:7474";
pub(crate) const BALANCER: &str = "http://balancer:7474";

/// How long a borrower waits for an answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// A borrower meets at most one fault of the network in this time.
const FAULT_EVERY: Duration = Duration::from_secs(8);

type Answer = Option<(u16, Value)>;

#[derive(Clone, Copy)]
enum Mishap {
    LostRequest,
    LostAnswer,
    /// The request arrives after the borrower has given up, perhaps after its next requests.
    LateRequest,
    SlowAnswer,
    /// Both replicas get the request.
    Repeated,
    /// A proxy answers with an earlier answer, to whichever borrower that was.
    Replayed,
    /// A call of the replica to its store fails, or loses its reply.
    FailedCall,
    LostReply,
}

const MISHAPS: [Mishap; 8] = [
    Mishap::LostRequest,
    Mishap::LostAnswer,
    Mishap::LateRequest,
    Mishap::SlowAnswer,
    Mishap::Repeated,
    Mishap::Replayed,
    Mishap::FailedCall,
    Mishap::LostReply,
];

pub(crate) struct Network {
    pub(crate) replicas: Vec<Replica>,
    /// Whether messages meet faults.
    pub(crate) is_faulty: bool,
    /// Whether a proxy answers each request with the answer of the last second, if it has one.
    pub(crate) is_cached: bool,
    random: SplitMix64,
    true_time: Arc<TrueTime>,
    /// The time of arrival, the path and the body of each request that is on its way.
    late: Vec<(Duration, String, String)>,
    /// The last answer with windows, and its time.
    cached: Option<(Duration, Value)>,
}

impl Network {
    pub(crate) const fn new(true_time: Arc<TrueTime>, seed: u64) -> Self {
        Self {
            replicas: Vec::new(),
            is_faulty: false,
            is_cached: false,
            random: SplitMix64::new(seed),
            true_time,
            late: Vec::new(),
            cached: None,
        }
    }

    /// Delivers the late requests that have arrived by now.
    pub(crate) fn receive(&mut self) {
        let now = self.true_time.now();
        let (due, late) = core::mem::take(&mut self.late).into_iter().partition(|it| it.0 <= now);
        self.late = late;
        for (_, path, body) in due {
            let replica = self.route(BALANCER);
            self.deliver(replica, &path, &body);
        }
    }

    /// The index of the replica at an address. A balancer takes any that is ready.
    fn route(&mut self, address: &str) -> usize {
        if address != BALANCER {
            return usize::from(address.contains("replica-1"));
        }
        let any = pick(&mut self.random, 2);
        if self.replicas.get(any).is_some_and(|it| it.is_ready) { any } else { 1 - any }
    }

    fn deliver(&mut self, replica: usize, path: &str, body: &str) -> Answer {
        let (status, answer) = self.replicas.get(replica)?.serve(path, body);
        if answer["windows"].is_array() {
            self.cached = Some((self.true_time.now(), answer.clone()));
        }
        Some((status, answer))
    }

    fn send(&mut self, address: &str, path: &str, body: &str, mishap: Option<Mishap>) -> Answer {
        let (replica, now) = (self.route(address), self.true_time.now());
        let is_fresh = self.is_cached && self.cached.as_ref().is_some_and(|(at, _)| *at == now);
        match mishap.or(is_fresh.then_some(Mishap::Replayed)) {
            None | Some(Mishap::SlowAnswer) => self.deliver(replica, path, body),
            Some(Mishap::LostRequest) => None,
            Some(Mishap::LostAnswer) => self.deliver(replica, path, body).and(None),
            Some(Mishap::LateRequest) => {
                let arrival = now + Duration::from_secs(self.random.below(30));
                self.late.push((arrival, path.into(), body.into()));
                None
            }
            Some(Mishap::Repeated) => {
                self.deliver(1 - replica, path, body);
                self.deliver(replica, path, body)
            }
            Some(Mishap::Replayed) => self.cached.clone().map(|(_, answer)| (200, answer)),
            Some(mishap @ (Mishap::FailedCall | Mishap::LostReply)) => {
                let store = self.replicas.get(replica)?.network.clone();
                let call = Some(self.random.below(8));
                match mishap {
                    Mishap::FailedCall => store.faults().fail_in = call,
                    _ => store.faults().lose_in = call,
                }
                let answer = self.deliver(replica, path, body);
                store.faults().heal();
                answer
            }
        }
    }
}

/// One borrower's connection, and its clock.
pub(crate) struct Wire {
    network: Arc<Mutex<Network>>,
    /// Says whether the borrower is dead or cut off.
    process: SimDisk,
    true_time: Arc<TrueTime>,
    state: Mutex<FaultPlan>,
    /// Whether the borrower waits for an answer. It then holds the lock of its node id.
    is_waiting: AtomicBool,
}

#[derive(Default)]
struct FaultPlan {
    next_fault: Duration,
    /// If set, the next request fails at the store, and the borrower is then cut off for this long.
    stumble: Option<Duration>,
    /// How long a dead borrower has waited. No time passes for it, but its waits must end.
    skipped: Duration,
}

impl Wire {
    pub(crate) fn new(network: Arc<Mutex<Network>>, process: SimDisk) -> Self {
        let true_time = Arc::clone(&lock(&network).true_time);
        Self { network, process, true_time, state: Mutex::default(), is_waiting: false.into() }
    }

    /// Lets the next request fail at any call to the store, and delays its repetition.
    pub(crate) fn stumble(&self, delay: Duration) {
        lock(&self.state).stumble = Some(delay);
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.is_waiting.load(Ordering::Relaxed)
    }

    fn next_mishap(&self) -> Option<Mishap> {
        let (mut network, mut state) = (lock(&self.network), lock(&self.state));
        let now = self.true_time.now();
        if let Some(delay) = state.stumble.take() {
            self.process.faults().cut_off_until = now + delay;
            return Some(Mishap::FailedCall);
        }
        if !network.is_faulty || now < state.next_fault || network.random.below(2) == 0 {
            return None;
        }
        state.next_fault = now + FAULT_EVERY;
        Some(MISHAPS[pick(&mut network.random, MISHAPS.len())])
    }
}

impl Simulation for Wire {
    fn clock(&self) -> &dyn Clock {
        self
    }

    fn random(&self) -> u64 {
        lock(&self.network).random.below(u64::MAX)
    }

    fn send(&self, replica: &str, path: &str, body: &str) -> Answer {
        self.process.outcome().ok()?;
        let mishap = self.next_mishap();
        let answer = lock(&self.network).send(replica, path, body, mishap);
        let delay = match mishap {
            Some(Mishap::SlowAnswer) => TIMEOUT / 2,
            Some(_) if answer.is_none() => TIMEOUT,
            _ => return answer,
        };
        self.is_waiting.store(true, Ordering::Relaxed);
        self.wait(delay);
        self.is_waiting.store(false, Ordering::Relaxed);
        answer
    }
}

impl Clock for Wire {
    fn wall(&self) -> UnixTime {
        self.true_time.unix_time()
    }

    fn monotonic(&self) -> Duration {
        self.true_time.now() + lock(&self.state).skipped
    }

    fn wait(&self, duration: Duration) {
        self.true_time.wait(duration);
        if self.process.is_dead() {
            lock(&self.state).skipped += duration.max(TIMEOUT);
        }
    }
}

impl core::fmt::Debug for Wire {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Wire").finish_non_exhaustive()
    }
}
