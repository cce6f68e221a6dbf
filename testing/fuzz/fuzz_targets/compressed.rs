//! Fuzzes the reader on compressed files. It must never panic, and no error message may contain a
//! control character.
#![no_main]

use idgen_input::{Options, Reader};
use libfuzzer_sys::fuzz_target;

/// A few bytes can expand to millions of records.
const MOST_RECORDS: usize = 1_000;

fuzz_target!(|data: &[u8]| {
    let read = Reader::new(data, &Options::ids())
        .and_then(|reader| reader.take(MOST_RECORDS).try_for_each(|record| record.map(drop)));
    assert!(read.err().is_none_or(|error| !error.to_string().contains(char::is_control)));
});
