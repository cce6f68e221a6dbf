//! Fills the column of `idgen inspect --add-column`.
//!
//! A cell has room for one time, and none for doubts. So it takes only a guess that is likely, and
//! one note at the end tells what the cells have left out.

use std::cell::RefCell;

use idgen::input::excerpt;
use idgen_guess::Reading;
use idgen_loops::inspect::Answer;

use crate::count::counted;
use crate::exit::note;

#[derive(Default)]
pub(super) struct Column {
    /// The ids that have another time in a rival scheme.
    rivalled: RefCell<Doubt>,
    /// The ids whose reading has a note about its time.
    noted: RefCell<Doubt>,
}

/// How many ids share a doubt, and its text for the first of them.
#[derive(Default)]
struct Doubt {
    ids: u64,
    first: Option<String>,
}

impl Doubt {
    fn add(&mut self, text: impl FnOnce() -> String) {
        self.ids += 1;
        self.first.get_or_insert_with(text);
    }
}

impl Column {
    /// The cell for an id, with its line end.
    pub(super) fn cell(&self, answer: &Answer<'_>) -> Result<String, String> {
        let (best, shown) = (&answer.readings[0], || excerpt(answer.given.id));
        if answer.guess.as_ref().is_some_and(|guess| !guess.is_likely()) {
            return Err(format!("the scheme of '{}' is uncertain; give --scheme", shown()));
        }
        let time = best.time.ok_or_else(|| format!("'{}' holds no time", shown()))?;
        let rivals = answer.guess.as_ref().map_or(&[][..], |guess| &guess.rivals);
        let is_rival = |it: &&Reading<'_>| rivals.contains(&it.format.name());
        let mut others = answer.readings[1..].iter().filter(is_rival);
        if let Some((name, other)) = others.find_map(|it| Some((it.format.name(), it.time?))) {
            self.rivalled.borrow_mut().add(|| {
                let (id, guessed) = (shown(), best.format.name());
                format!("{id} is from {time} if {guessed}, but from {other} if {name}")
            });
        }
        if let Some(note) = best.note.as_ref().filter(|_| !best.looks_rounded()) {
            self.noted.borrow_mut().add(|| format!("{}: {note}", shown()));
        }
        Ok(format!("{time}\n"))
    }

    /// Prints what the cells had no room for.
    pub(super) fn note(&self) {
        if let Doubt { ids, first: Some(first) } = &*self.rivalled.borrow() {
            let ids = counted(*ids, "id");
            note(&format!("another scheme fits {ids} too: {first}; give --scheme to be sure"));
        }
        if let Doubt { ids, first: Some(first) } = &*self.noted.borrow() {
            note(&format!("check the time of {}, such as {first}", counted(*ids, "id")));
        }
    }
}
