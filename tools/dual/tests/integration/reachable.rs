//! Finds every phase record that the operator's calls and a pass can write.
//!
//! Run on a release, its result is that release's file in `tests/fixtures`.

use std::collections::BTreeMap;

use idgen_dual::{Backfill, Declaration, Operator, Phase};

use crate::memory::{EMPTY, Memory, both, clock, job};

/// Returns one text for each combination of a phase and marks.
pub(crate) fn every_record() -> Vec<String> {
    let operator = Operator::new().clock(clock());
    let mut open = vec![after(None, |mut store| _ = operator.create(&mut store))];
    open.extend(
        Phase::ALL.map(|phase| after(None, |mut store| _ = operator.import(&mut store, phase))),
    );

    let mut found = BTreeMap::new();
    while let Some(text) = open.pop() {
        let words = text.split(' ').filter(|word| !word.starts_with("version="));
        let key = Vec::from_iter(words).join(" ");
        if found.contains_key(&key) {
            continue;
        }

        let from = Some(text.as_str());
        open.push(after(from, |mut store| _ = operator.settle(&mut store)));
        open.push(after(from, |mut store| _ = Backfill::new(&job()).next_page(&mut store)));
        open.extend(
            Phase::ALL.map(|to| after(from, |mut store| _ = operator.set_phase(&mut store, to))),
        );
        for fact in [
            Declaration::NoEarlierProcessRuns,
            Declaration::LoneNewIdsWereCleared,
            Declaration::StoreIsEmpty,
            Declaration::SwappedIsFinal,
        ] {
            open.push(after(from, |mut store| _ = operator.declare(&mut store, fact)));
        }
        found.insert(key, text);
    }
    found.into_values().collect()
}

/// Returns the record after a call on a store that needs no repair.
pub(crate) fn after(record: Option<&str>, call: impl FnOnce(&Memory)) -> String {
    let store = Memory::with(&[(both(1, 101), EMPTY)]);
    store.phase.replace(record.map(str::to_owned));
    call(&store);
    store.phase.take().unwrap()
}
