//! Fills the column of `idgen inspect --add-column`.
//!
//! A cell has room for one time, and none for doubts. So it takes only a guess that is likely, and
//! one note at the end tells what the cells have left out.

use std::cell::{Cell, RefCell};

use idgen::input::excerpt;
use idgen::text::Form;
use idgen_guess::{Reading, Spelling};
use idgen_loops::inspect::Answer;

use crate::count::counted;
use crate::exit::note;

/// Beside snowflakes, a number below this one is from the counter that they have replaced.
const SERIALS_END: u64 = 100_000_000_000;

/// A snowflake has at least 16 digits, unless it is from the first days after its epoch.
const LEAST_SNOWFLAKE: u128 = 1_000_000_000_000_000;

#[derive(Default)]
pub(super) struct Column {
    /// Whether the input so far has a snowflake.
    has_snowflakes: Cell<bool>,
    /// The serial numbers among snowflakes, whose cells stay empty.
    serial: RefCell<Doubt>,
    /// The numbers as small as those that got a time, because no snowflake was read yet.
    dated_early: RefCell<Doubt>,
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
    /// Takes in the guesses for the next ids, before it fills their cells.
    pub(super) fn see(&self, ranked: &[Vec<Reading<'_>>]) {
        let is_snowflake = |best: &Reading<'_>| {
            best.spelling == Spelling::Form(Form::Decimal)
                && best.time.is_some()
                && best.word >= Some(LEAST_SNOWFLAKE)
        };
        if ranked.iter().filter_map(|readings| readings.first()).any(is_snowflake) {
            self.has_snowflakes.set(true);
        }
    }

    /// The cell for an id, with its line end.
    pub(super) fn cell(&self, answer: &Answer<'_>) -> Result<String, String> {
        let (best, shown) = (&answer.readings[0], || excerpt(answer.given.id));
        let is_small =
            answer.guess.is_some() && answer.given.id.parse().is_ok_and(|id: u64| id < SERIALS_END);
        if is_small && self.has_snowflakes.get() {
            self.serial.borrow_mut().add(|| answer.given.id.into());
            return Ok("\n".into());
        }
        if answer.guess.as_ref().is_some_and(|guess| !guess.is_likely()) {
            return Err(format!("the scheme of '{}' is uncertain; pass --scheme", shown()));
        }
        let time = best.time.ok_or_else(|| format!("'{}' has no timestamp", shown()))?;
        if is_small {
            self.dated_early.borrow_mut().add(|| answer.given.id.into());
        }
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
        if let Doubt { ids, first: Some(first) } = &*self.serial.borrow() {
            let cells = counted(*ids, "cell");
            note(&format!(
                "{cells} stayed empty: ids such as {first} look like serial numbers, which have \
                 no timestamp; if they are Unix times, pass --scheme unix-time"
            ));
        }
        if let Doubt { ids, first: Some(first) } = &*self.dated_early.borrow()
            && self.has_snowflakes.get()
        {
            let ids = counted(*ids, "id");
            note(&format!(
                "{ids} such as {first} got a Unix time, but later rows have snowflakes, so those \
                 ids may be serial numbers with no timestamp; run this again with --scheme"
            ));
        }
        if let Doubt { ids, first: Some(first) } = &*self.rivalled.borrow() {
            let ids = counted(*ids, "id");
            note(&format!("another scheme also fits {ids}: {first}; pass --scheme to be sure"));
        }
        if let Doubt { ids, first: Some(first) } = &*self.noted.borrow() {
            note(&format!("check the time of {}, such as {first}", counted(*ids, "id")));
        }
    }
}
