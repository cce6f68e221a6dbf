//! Writes the bits of `SystemRandom` to standard output until the reader stops, for statistical
//! tests.
//!
//! ```text
//! cargo run --release -p idgen-core --features random --example random_bytes | dieharder -g 200 -a
//! ```

use std::io::Write;

use idgen_core::random::{RandomSource, SystemRandom};
use zerocopy::IntoBytes;

fn main() {
    let mut out = std::io::stdout().lock();
    let mut words = [0; 4_096];
    let mut written = 0_u64;
    loop {
        // Use both `word` and `fill`, because they take different code paths.
        let (single, bulk) = words.split_at_mut(2_000);
        single.fill_with(|| SystemRandom.word());
        SystemRandom.fill(bulk);
        if out.write_all(words.as_bytes()).is_err() {
            return eprintln!("{written} bytes");
        }
        written += size_of_val(&words) as u64;
    }
}
