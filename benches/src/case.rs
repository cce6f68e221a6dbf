//! A benchmark case: one implementation of a task, and a check of the ids that it makes.

use idgen::{Id, IdScheme, Ids};
use idgen_bench::{Contender, verify};

/// An implementation of a task.
pub struct Case {
    /// The function to measure.
    pub contender: Contender<'static>,
    /// Describes the guarantees that come with the case's ids. For example: how fresh their time
    /// is, whether they are ordered, whether they can run ahead of the clock, and whether they stay
    /// unique after a fork.
    pub carries: &'static str,
    check: Box<dyn FnMut() -> Result<(), String>>,
}

/// The properties that a case's ids need, besides being distinct.
#[derive(Clone, Copy)]
pub enum Made {
    /// The ids contain the current time, and the ids of one thread increase. The field is a
    /// function that returns an id's time, in milliseconds since 1970.
    Ordered(fn(u128) -> u64),
    /// The ids have the present time.
    Timed(fn(u128) -> u64),
    /// The ids only need to be distinct.
    Random,
}

/// Returns the time in an id, in milliseconds since 1970. The id may come from another library, if
/// it has the layout of scheme `S`.
pub fn millis<S: IdScheme>(word: u128) -> u64 {
    let word = idgen::Word::from_u128(word).expect("a word of the scheme");
    let id = Id::<S>::from_word(word).expect("an id of the scheme");
    let time = id.time().expect("a scheme with time");
    u64::try_from(time.as_millis()).expect("a time after 1970")
}

impl Case {
    /// A case with this check.
    pub fn new(
        contender: Contender<'static>,
        carries: &'static str,
        check: impl FnMut() -> Result<(), String> + 'static,
    ) -> Self {
        Self { contender, carries, check: Box::new(check) }
    }

    /// A case whose check calls `sample` to make many ids, and then verifies those ids.
    pub fn of_ids(
        contender: Contender<'static>,
        carries: &'static str,
        made: Made,
        mut sample: impl FnMut() -> Vec<u128> + 'static,
    ) -> Self {
        Self::new(contender, carries, move || {
            // Making the sample takes so long that one reading of the clock cannot match all of its
            // ids. So read the clock before and after. The first id must match the first reading,
            // and the last id the second.
            let began = verify::now_millis();
            let mut words = sample();
            let ended = verify::now_millis();
            if let Made::Ordered(_) = made {
                verify::increasing(&words).map_err(|fault| fault.to_string())?;
            }
            if let Made::Ordered(millis) | Made::Timed(millis) = made {
                let (Some(&first), Some(&last)) = (words.first(), words.last()) else {
                    return Err("nothing was made".into());
                };
                for (word, now) in [(first, began), (last, ended)] {
                    verify::of_time(millis(word), now).map_err(|fault| fault.to_string())?;
                }
            }
            verify::distinct(&mut words).map_err(|fault| fault.to_string())
        })
    }

    /// A case that makes one id in each call, on one thread.
    pub fn one<R>(
        name: &str,
        carries: &'static str,
        made: Made,
        make: impl FnMut() -> R + Clone + 'static,
        word: impl Fn(R) -> u128 + 'static,
    ) -> Self {
        let mut for_sample = make.clone();
        Self::of_ids(Contender::calling(name, make), carries, made, move || {
            (0..SAMPLE).map(|_| word(for_sample())).collect()
        })
    }

    /// The case `idgen-ids` of a group: the call that the README shows, for a scheme without a lease.
    pub fn handle<S: IdScheme>(group: &str, carries: &'static str, made: Made) -> Self {
        let ids = Ids::<S>::from_env().expect("a handle");
        let make = move || ids.generate().expect("an id");
        Self::one(&format!("{group}/idgen-ids"), carries, made, make, Into::into)
    }

    /// A case that makes one id in each call, with a generator that cannot be shared. `build` is
    /// called twice, so that the measurement and the check each have their own generator.
    pub fn owned<R, G: FnMut() -> R + 'static>(
        name: &str,
        carries: &'static str,
        made: Made,
        build: impl Fn() -> G,
        word: impl Fn(R) -> u128 + 'static,
    ) -> Self {
        let mut checked = build();
        Self::of_ids(Contender::calling(name, build()), carries, made, move || {
            (0..SAMPLE).map(|_| word(checked())).collect()
        })
    }

    /// The name of the group, and the name of the implementation.
    pub fn parts(&self) -> (String, String) {
        let name = self.contender.name();
        let (group, implementation) = name.rsplit_once('/').expect("a name of four parts");
        (group.into(), implementation.into())
    }

    /// Panics if the check fails.
    pub fn check(&mut self) {
        if let Err(fault) = (self.check)() {
            panic!("{}: {fault}", self.contender.name());
        }
    }
}

/// The minimum number of ids in a timed run with several threads, enough for roughly 10 ms. In a
/// shorter run, the operating system does not spread the threads over the processors, so they would
/// run one after the other.
pub const TOGETHER: u64 = 4_000_000;

/// Number of ids in a check.
pub const SAMPLE: usize = 1_000_000;

/// Makes a sample of ids on several threads at the same time.
///
/// # Panics
/// If the ids of a thread do not increase.
pub fn sample_on(threads: u32, make: &(impl Fn() -> u128 + Sync)) -> Vec<u128> {
    let each = SAMPLE / threads as usize;
    let made = || {
        let ids: Vec<_> = (0..each).map(|_| make()).collect();
        verify::increasing(&ids).expect("order within a thread");
        ids
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(made)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("a thread that ends")).collect()
    })
}
