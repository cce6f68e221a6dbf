//! The loops that `idgen bench` and `idgen plan --measure` time.

use std::fmt::Display;
use std::hint::black_box;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use idgen::generator::ErasedGenerator;
use idgen::random::{RandomSource, ScriptedRandom};
use idgen::text::Form;
use idgen::{AnyIds, GenerateError, Word};
use idgen_bench::{Contender, look, on_threads, timed};
use idgen_fork::IgnorePoison;

/// Number of ids to write and read in each text form.
const WORDS: usize = 1_024;

/// Records the first error from any generator. A single error invalidates all results.
#[derive(Debug, Default)]
pub struct FirstError(Mutex<Option<String>>);

impl FirstError {
    /// Returns the error's message, if there was an error.
    pub fn into_message(self) -> Option<String> {
        self.0.into_inner().ignore_poison()
    }

    /// Keeps the compiler from optimising the result away, and records its error, if any.
    #[inline]
    fn look<R, E: Display>(&self, made: &Result<R, E>) {
        look(made);
        if let Err(error) = made {
            self.note(error);
        }
    }

    #[cold]
    fn note(&self, error: &dyn Display) {
        let mut first = self.0.lock().ignore_poison();
        first.get_or_insert_with(|| error.to_string());
    }
}

/// Generates `count` ids, one per call, and discards them.
///
/// # Errors
/// Returns the generator's first error.
pub fn discard(ids: &AnyIds, count: u16) -> Result<(), GenerateError> {
    (0..count).try_for_each(|_| black_box(ids.generate_word()).map(drop))
}

/// Times `calls` calls that each generate one id.
pub fn single_ids(ids: &AnyIds, calls: u64, errors: &FirstError) -> Duration {
    timed(|| (0..calls).for_each(|_| errors.look(&ids.generate_word())))
}

/// Times `calls` calls that each fill `words`.
pub fn batches(ids: &AnyIds, words: &mut [u128], calls: u64, errors: &FirstError) -> Duration {
    timed(|| (0..calls).for_each(|_| errors.look(&ids.fill_words(black_box(words)))))
}

/// Times `calls` calls that each generate one id, divided among `threads` threads.
pub fn threads(ids: &AnyIds, threads: u32, calls: u64, errors: &FirstError) -> Duration {
    on_threads(threads, calls, &|| errors.look(&ids.generate_word()))
}

/// Returns a benchmark of one atomic addition, which is the lower bound for a single id.
#[must_use]
pub fn addition() -> Contender<'static> {
    let counter = AtomicU64::new(0);
    Contender::calling("atomic addition", move || counter.fetch_add(1, Ordering::Relaxed))
}

/// Returns a benchmark that fills the memory of `batch` ids, which is the lower bound for a batch.
#[must_use]
pub fn memset(batch: usize) -> Contender<'static> {
    let mut bytes = vec![0_u8; batch * 16];
    let mut value = 0_u8;
    Contender::timing("memset", batch as u64, move |calls| {
        timed(|| {
            for _ in 0..calls {
                value ^= 1;
                black_box(&mut bytes).fill(value);
            }
        })
    })
}

/// Returns four benchmarks for each of [`Form::ALL`]: writing and reading 64 bits, then 128 bits.
#[must_use]
pub fn text_forms() -> Vec<Contender<'static>> {
    let random = ScriptedRandom::new(7);
    let wide: Vec<u128> = (0..WORDS).map(|_| random.word()).collect();
    let narrow: Vec<u64> = wide.iter().map(|word| u64::try_from(word >> 64).unwrap_or(0)).collect();

    let mut contenders = Vec::new();
    for form in Form::ALL {
        contenders.extend(write_and_read(form, &narrow));
        contenders.extend(write_and_read(form, &wide));
    }
    contenders
}

/// Returns two benchmarks: one encodes these ids in a text form, and the other decodes them.
fn write_and_read<W: Word>(form: Form, words: &[W]) -> [Contender<'static>; 2] {
    let texts: Vec<_> = words.iter().map(|&word| form.encode(word)).collect();
    let words = words.to_vec();
    let write = move |calls| {
        timed(|| {
            for _ in 0..calls {
                words.iter().for_each(|&word| look(&form.encode(black_box(word))));
            }
        })
    };
    let read = move |calls| {
        timed(|| {
            for _ in 0..calls {
                texts.iter().for_each(|text| look(&form.decode::<W>(black_box(text))));
            }
        })
    };

    let name = |what| format!("{form} {what}");
    [
        Contender::timing(name("write"), WORDS as u64, write),
        Contender::timing(name("read"), WORDS as u64, read),
    ]
}
