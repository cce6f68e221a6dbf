//! Fuzzes the input reader. The reader must never panic, and must return the same records however
//! the input is split into reads. No id or error message may contain a control character.
#![no_main]

use std::io::Read;

use idgen::input::{MAX_ID_BYTES, Options, Reader, Record, read_text};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let [choice, cut, data @ ..] = data else { return };
    let is_ids = choice & 4 == 0;
    let options = if is_ids { Options::ids() } else { Options::names() };
    let options = match choice % 4 {
        0 => options,
        1 => options.column("id"),
        2 => options.column("2"),
        _ => options.key("id"),
    };
    let options = if choice & 8 == 0 { options } else { options.header(choice & 16 == 0) };
    let options = if choice & 32 == 0 { options } else { options.valid_csv().exact() };
    let whole = records(data, &options);
    let (first, second) = data.split_at(data.len().min((*cut).into()));
    assert_eq!(whole, records(first.chain(second), &options));
    let _ = read_text(data, 100);
    let is_printable = |text: &str| !text.contains(char::is_control);
    assert!(whole.as_ref().err().is_none_or(|message| is_printable(message)));
    for record in whole.into_iter().flatten() {
        match record.value {
            Ok(id) => assert!(!is_ids || (is_printable(&id.text) && id.text.len() <= MAX_ID_BYTES)),
            Err(invalid) => assert!(is_printable(&invalid.to_string())),
        }
    }
});

fn records(source: impl Read, options: &Options) -> Result<Vec<Record>, String> {
    Reader::new(source, options).and_then(Iterator::collect).map_err(|error| error.to_string())
}
