//! A planted bug, which a fuzzer finds in seconds only if coverage guides it.
//!
//! To reach the bug, the input must pass two kinds of checks that are typical of parsers:
//!
//! 1. Four bytes are compared one at a time. The fuzzer finds them because each match reaches new
//!    code.
//! 2. A keyword is compared as a whole. The fuzzer finds it only if it can trace comparisons.
//!
//! A purely random search would need 2^120 inputs.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let mut bytes = data.iter();
    for expected in *b"FUZZ" {
        if bytes.next() != Some(&expected) {
            return;
        }
    }
    assert!(!bytes.as_slice().starts_with(b"tick_length"), "the canary was found");
});
