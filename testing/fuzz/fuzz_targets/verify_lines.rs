//! Fuzzes the checker of `idgen verify`. The checker must never panic. Its counts of ids, distinct
//! ids and bad lines must match those of a naive loop over the records. That loop parses each line
//! on its own, so this also checks that earlier lines do not affect how a line is parsed.
#![no_main]

use std::collections::HashSet;

use idgen::input::{Reader, Value, decimal, prefixed};
use idgen::snowflake::Twitter;
use idgen::text::Form;
use idgen::{Scheme, typed};
use idgen_verify::{Checker, Format, Options};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let scheme = Scheme::of::<Twitter>();
    let mut options = Options::default();
    options.profile = true;
    let records = Reader::new(data, &options.input).expect("any bytes are lines");
    let mut checker = Checker::new(scheme, options);
    checker.check_reader("lines", data, Format::Text(Form::Decimal)).expect("memory does not fail");
    let report = checker.finish().expect("memory does not fail");
    let (mut ids, mut distinct, mut bad) = (0, HashSet::new(), 0);
    for record in records {
        match record.expect("memory does not fail").value.ok().and_then(|id| naive(&scheme, &id)) {
            Some(word) => {
                ids += 1;
                distinct.insert(word);
            }
            None => bad += 1,
        }
    }
    assert_eq!(report.ids, ids);
    assert_eq!(report.distinct, distinct.len() as u64);
    assert_eq!(report.bad.records, bad);
});

/// Parses one record's id as an integer, independently of all other records.
fn naive(scheme: &Scheme, Value { text, form, .. }: &Value) -> Option<u128> {
    if let Some((_, id, form)) = prefixed(text) {
        return scheme.parse_as(id, form).ok();
    }
    let word = match (form.unwrap_or(Form::Decimal), typed::decode::<u64>(text)) {
        (_, Ok((_, word))) if text.contains('_') => word.into(),
        (Form::Hex, _) => scheme.parse_as(&format!("{text:0>16}"), Form::Hex).ok()?,
        (Form::Decimal, _) => decimal(text).ok()??.parse().ok()?,
        (form, _) => scheme.parse_as(text, form).ok()?,
    };
    scheme.layout.check(word).ok().map(|()| word)
}
