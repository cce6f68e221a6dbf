//! Fills the column of `idgen inspect --add-column`.
//!
//! A cell has room for one timestamp, and no room for warnings. So it is filled only if the guess
//! is likely, and notes at the end report the warnings.

use std::cell::{Cell, OnceCell, Ref, RefCell};
use std::ptr;

use idgen::UnixTime;
use idgen::input::excerpt;
use idgen::text::Form;
use idgen_guess::{CertainTime, Format, Reading, Text};
use idgen_loops::column::{may_be_serial, time_line};
use idgen_loops::inspect::Answer;

use crate::exit::note;
use crate::text::count::counted;

#[derive(Default)]
pub(super) struct Column {
    /// Whether the input so far has a snowflake.
    has_snowflakes: Cell<bool>,
    /// The serial numbers among snowflakes, whose cells stay empty.
    serial: RefCell<Warning>,
    /// Equally small numbers that were read as Unix times, because no snowflake had been seen yet.
    dated_early: RefCell<Warning>,
    /// The ids that decode to a different time in another likely scheme (a rival).
    rivalled: RefCell<Warning>,
    /// The ids whose reading has a note about its time.
    noted: RefCell<Warning>,
    /// The guessed formats so far, in the order of their first ids.
    formats: RefCell<Vec<&'static Format>>,
    /// The warning about the first id that an earlier format would also fit, with another time.
    change: OnceCell<String>,
}

/// The number of ids to which a warning applies, and its text for the first of them.
#[derive(Default)]
struct Warning {
    ids: u64,
    first: Option<String>,
}

impl Warning {
    fn add(&mut self, text: impl FnOnce() -> String) {
        self.ids += 1;
        self.first.get_or_insert_with(text);
    }
}

impl Column {
    /// Records whether the next ids include snowflakes. Call this before filling their cells.
    pub(super) fn see(&self, has_snowflakes: bool) {
        if has_snowflakes {
            self.has_snowflakes.set(true);
        }
    }

    /// Returns the formats that were guessed so far.
    pub(super) fn formats(&self) -> Ref<'_, Vec<&'static Format>> {
        self.formats.borrow()
    }

    /// Records the guessed format of an id. The ids of a batch tend to get the same format, so where
    /// the ids of two systems meet, some may get the times of the wrong one.
    pub(super) fn see_format(&self, id: &str, format: &'static Format, form: Option<Form>) {
        let mut formats = self.formats.borrow_mut();
        let is_serial = self.has_snowflakes.get() && may_be_serial(id);
        if formats.iter().any(|known| ptr::eq(*known, format)) || is_serial {
            return;
        }

        // Formats in different text forms, such as UUIDs and tweets, cannot be confused.
        let time_in = |format: &Format| {
            let reading = idgen_guess::read(format, Text { id, form }, UnixTime::EPOCH)?;
            let own_form = format.scheme.map(|scheme| scheme.text);
            if own_form.is_none() || own_form == form { reading.time } else { None }
        };
        let time = time_in(format);
        let rival =
            formats.iter().find(|known| time_in(known).is_some_and(|other| Some(other) != time));
        if let Some(rival) = rival {
            self.change.get_or_init(|| {
                let [first, second] = [rival, format].map(Format::name);
                format!(
                    "some ids were read as {first}, and others, such as {}, as {second}",
                    excerpt(id)
                )
            });
        }
        formats.push(format);
    }

    /// Returns the cell for an id whose time was guessed without a doubt, including its line end.
    pub(super) fn certain_cell(&self, id: &str, certain: &CertainTime) -> String {
        self.see_format(id, certain.format, Some(certain.form));
        if may_be_serial(id) {
            if self.has_snowflakes.get() {
                return self.serial_cell(id);
            }
            self.dated_early.borrow_mut().add(|| id.into());
        }
        time_line(certain.time)
    }

    /// Returns the cell for an id, including its line end.
    pub(super) fn cell(&self, answer: &Answer<'_>) -> Result<String, String> {
        let best = &answer.readings[0];
        let shown = || excerpt(answer.given.id);
        let is_small = answer.guess.is_some() && may_be_serial(answer.given.id);
        if is_small && self.has_snowflakes.get() {
            return Ok(self.serial_cell(answer.given.id));
        }

        if answer.guess.as_ref().is_some_and(|guess| !guess.is_likely()) {
            return Err(format!("the scheme of '{}' is uncertain; pass --scheme", shown()));
        }
        let time = best.time.ok_or_else(|| format!("'{}' has no timestamp", shown()))?;
        if is_small {
            self.dated_early.borrow_mut().add(|| answer.given.id.into());
        }

        let rivals = answer.guess.as_ref().map_or(&[][..], |guess| &guess.rivals);
        let is_rival = |reading: &&Reading<'_>| rivals.contains(&reading.format.name());
        let mut others = answer.readings[1..].iter().filter(is_rival);
        if let Some((name, other)) =
            others.find_map(|rival| Some((rival.format.name(), rival.time?)))
        {
            self.rivalled.borrow_mut().add(|| {
                let id = shown();
                let guessed = best.format.name();
                format!("{id} is from {time} if {guessed}, but from {other} if {name}")
            });
        }

        if let Some(note) = &best.note
            && !best.looks_rounded()
        {
            self.noted.borrow_mut().add(|| format!("{}: {note}", shown()));
        }
        Ok(time_line(time))
    }

    /// Counts a serial number among snowflakes, and returns its empty cell.
    fn serial_cell(&self, id: &str) -> String {
        self.serial.borrow_mut().add(|| id.into());
        "\n".into()
    }

    /// Prints the warnings that the cells had no room for.
    pub(super) fn note(&self) {
        if let Warning { ids, first: Some(first) } = &*self.serial.borrow() {
            let cells = counted(*ids, "cell");
            note(&format!(
                "{cells} stayed empty: ids such as {first} look like serial numbers, which have \
                 no timestamp; if they are Unix times, pass --scheme unix-time"
            ));
        }

        if let Warning { ids, first: Some(first) } = &*self.dated_early.borrow()
            && self.has_snowflakes.get()
        {
            let ids = counted(*ids, "id");
            note(&format!(
                "{ids} such as {first} got a Unix time, but later rows have snowflakes, so those \
                 ids may be serial numbers with no timestamp; run this again with --scheme"
            ));
        }

        if let Some(change) = self.change.get() {
            note(&format!(
                "{change}, so rows near the change may have wrong times; split the file by \
                 system, and pass --scheme"
            ));
        }

        if let Warning { ids, first: Some(first) } = &*self.rivalled.borrow() {
            let ids = counted(*ids, "id");
            note(&format!("another scheme also fits {ids}: {first}; pass --scheme to be sure"));
        }

        if let Warning { ids, first: Some(first) } = &*self.noted.borrow() {
            note(&format!("check the time of {}, such as {first}", counted(*ids, "id")));
        }
    }
}
