//! A store in memory with a scripted clock, and processes whose wall time is far off.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, ScriptedClock};
use idgen_range::{Entry, Error, Options, SequenceStore, Sequences, moving};

#[derive(Debug)]
pub(crate) struct Store {
    /// Its monotonic time is the true time since the start. Its wall time stays near 1970.
    pub(crate) clock: Arc<ScriptedClock>,
    start: UnixTime,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) records: BTreeMap<String, String>,
    pub(crate) incarnation: u32,
    /// By how much the store's clock is ahead of the true time.
    pub(crate) error_millis: i64,
    /// How long the answer to the next write takes.
    pub(crate) delay: Duration,
    pub(crate) writes: u64,
}

impl Store {
    /// A store whose clock begins at this many seconds since 1970.
    pub(crate) fn at(seconds: i64) -> Arc<Self> {
        let clock = Arc::new(ScriptedClock::at(UnixTime::EPOCH));
        Arc::new(Self { clock, start: UnixTime::from_seconds(seconds), state: Mutex::default() })
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn process(self: &Arc<Self>) -> Sequences {
        self.process_with(Options::new())
    }

    pub(crate) fn process_with(self: &Arc<Self>, options: Options) -> Sequences {
        Sequences::with_clock(self.clone(), options, self.clock.clone())
    }

    pub(crate) fn pass(&self, seconds: u64) {
        self.clock.advance(Duration::from_secs(seconds));
    }

    /// Goes back to earlier records, in a new incarnation.
    pub(crate) fn fail_over(&self, records: &BTreeMap<String, String>) {
        let mut state = self.state();
        state.records.clone_from(records);
        state.incarnation += 1;
    }

    /// Another empty store with the same clock.
    pub(crate) fn sibling(&self) -> Arc<Self> {
        Arc::new(Self { clock: self.clock.clone(), start: self.start, state: Mutex::default() })
    }

    pub(crate) fn move_to(&self, to: &Self) -> Result<(), Error> {
        moving::check(self, to)?;
        moving::prepare(self, to)?;
        moving::seal(self)?;
        moving::copy(self, to).map(drop)
    }
}

impl SequenceStore for Store {
    fn is_new_if_blank(&self) -> bool {
        true
    }

    fn read(&self, key: &str) -> Result<Entry, Error> {
        let state = self.state();
        Ok(Entry::new(key, state.records.get(key).cloned(), &state.incarnation.to_string()))
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        let mut state = self.state();
        let is_same = state.records.get(&read.key) == read.text.as_ref()
            && state.incarnation.to_string() == read.incarnation;
        if is_same {
            state.records.insert(read.key.clone(), text.into());
            state.writes += 1;
            self.clock.advance(core::mem::take(&mut state.delay));
        }
        Ok(is_same)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        let keys: Vec<_> = self.state().records.keys().cloned().collect();
        keys.iter().map(|key| self.read(key)).collect()
    }

    /// Whole seconds, as from etcd.
    fn now(&self) -> Result<UnixTime, Error> {
        let passed = i128::try_from(self.clock.monotonic().as_millis()).unwrap();
        let millis = self.start.as_millis() + passed + i128::from(self.state().error_millis);
        Ok(UnixTime::from_seconds((millis / 1_000).try_into().unwrap()))
    }
}
