//! `idgen inspect` shows the fields of an id, and the schemes that could have generated it.

mod column;
mod fit;
mod stream;
mod text;

use std::cell::{Cell, OnceCell, RefCell};

use clap::Args;
use idgen::clock::{Clock, SystemClock};
use idgen::input::excerpt;
use idgen::succession::Succession;
use idgen::text::Form;
use idgen::{Scheme, UnixTime, typed};
use idgen_guess::{Certainty, Format, Guess, Guesser, Reading, Text, TimeReader};
use idgen_loops::column::{KnownTime, time_line};
use idgen_loops::inspect::{Answer, KnownJson};
use idgen_loops::{Quick, QuickTimes};

use self::column::{Column, refuse_bare_numbers};
use self::stream::Stream;
use self::text::View;
use crate::exit::Failure;
use crate::input::plausible::{damage, swap_advice};
use crate::input::rows::{NewColumn, Output, Rows};
use crate::input::times::{self, ONLY_UTC, TimeFlags};
use crate::input::{Id, InputFlags};
use crate::scheme::arguments::{Custom, form, form_names, format_names};
use crate::scheme::choice::with_succession;
use crate::text::width::columns;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen inspect 1541815603606036480
  idgen inspect 175928847299117063 --scheme discord --json
  idgen inspect order_01h455vb4pex5vsknk084sn02q
  idgen inspect 6592008029c8c3e4dc76256c
  idgen inspect 136169504773242881 --layout 41:10:12 --epoch 2023-01-01
  idgen inspect https://x.com/someone/status/1399697232492896257
  idgen inspect 683603311722524672 --at 2024-03-01T09:15:30Z
  idgen generate -n 3 | idgen inspect --scheme snowflake

Without --scheme, the command guesses the format and reports its confidence. It ranks formats by \
popularity and by how plausible the decoded fields are. Passing several ids from the same system \
improves the guess. idgen schemes lists the names.

If you know when an id was created, pass --at. The command then works out the epoch and the tick, \
and prints the flags that decode such ids. For a table with timestamps, pass --column and --time-column.

With --add-column, the new column contains each id's timestamp. Ids that are bare numbers then need \
--scheme.

If --config is a successor file, each id is decoded with the layout that made it.

The 'next' row shows the id that follows in the same tick, for schemes that define it, such as \
ULID.

Exit codes:
  0  success
  1  data: a bad id or file
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Ids or files to inspect; defaults to standard input
    #[arg(allow_negative_numbers = true)]
    pub(crate) ids: Vec<String>,
    /// Scheme or format of the ids [default: guessed]
    #[arg(long, value_name = "NAME", value_parser = format_names(),
          conflicts_with_all = ["config", "layout"])]
    pub(crate) scheme: Option<String>,
    /// Text form of the ids; 'native' tries the scheme's own form first, and then the others
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    #[command(flatten)]
    pub(crate) custom: Custom,
    #[command(flatten)]
    pub(crate) source: InputFlags,
    #[command(flatten)]
    pub(crate) new_column: NewColumn,
    /// Declare that the scheme is right, even if an id has a doubtful time, such as one in the future
    #[arg(long, requires = "add_column")]
    exact: bool,
    /// Print one JSON object per line: scheme, id, form, time, next, fields, guess, candidates and line
    #[arg(long)]
    pub(crate) json: bool,
    /// Show all details for every scheme that fits
    #[arg(long)]
    pub(crate) all: bool,
    /// Known creation time, used to infer the layout. Repeat for each id
    #[arg(long, value_name = "TIME", requires = "ids")]
    #[arg(conflicts_with_all = ["scheme", "config", "layout", "epoch", "tick", "add_column"])]
    at: Vec<String>,
    /// Like --at, with the times from this column or key of the input
    #[arg(long, value_name = "NAME", alias = "time-key")]
    #[arg(conflicts_with_all = ["ids", "scheme", "config", "layout", "epoch", "tick", "add_column"])]
    time_column: Option<String>,
    #[command(flatten)]
    time_flags: TimeFlags,
    /// Use this as the current time
    #[arg(long, hide = true, value_parser = idgen::config::parse_epoch)]
    pub(crate) now: Option<UnixTime>,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if !arguments.at.is_empty() || arguments.time_column.is_some() {
        return fit::run(arguments);
    }
    if let Some(flag) = arguments.time_flags.first_given() {
        let failure =
            Failure::usage(format!("{flag} applies only to the times of --at or --time-column"));
        return Err(if flag == times::ZONE { failure.tip(ONLY_UTC) } else { failure });
    }

    let output = match arguments.new_column.output(arguments.json, !arguments.ids.is_empty())? {
        Output::Lines => Output::Report,
        output => output,
    };
    let inspector = Inspector::new(arguments, output)?;

    // The fast paths for a known format handle JSON and a new column.
    let Inspector { format, form, view: View { now, .. }, .. } = inspector;
    let has_one_format = inspector.guesser.is_none() && inspector.succession.is_none();
    let known = if has_one_format { format } else { None };
    let json = known.as_ref().map(|format| KnownJson { format, form, now });
    let times = known.as_ref().map(|format| KnownTime {
        reader: TimeReader::new(format, now),
        form,
        is_enabled: Cell::new(false),
    });
    let quick = match output {
        Output::Json => json.as_ref().map(|json| json as &dyn Quick),
        Output::Column(_) => times.as_ref().map(|times| times as &dyn Quick),
        Output::Lines | Output::Report => None,
    };

    let guesses_column = matches!(output, Output::Column(_)) && inspector.guesser.is_some();
    let stream = RefCell::new(Stream::new(arguments, inspector));
    let quick_times: QuickTimes<'_> = &|ids| stream.borrow_mut().certain_times(ids);
    let check = |ids: &[&Id]| refuse_bare_numbers(ids, form, now);
    let rows = Rows {
        output,
        scheme: known.and_then(|format| format.scheme),
        check: (guesses_column && format.is_none()).then_some(&check),
        quick,
        fixed_batches: guesses_column.then_some(quick_times),
        advice: "check the scheme, the text form, and the column or key that you selected",
        ..Rows::default()
    };

    let done = rows.each_id(&arguments.ids, &arguments.source, |ids| {
        let mut stream = stream.borrow_mut();
        let answers = stream.answer(ids);
        if let Some(times) = &times {
            times.is_enabled.set(stream.may_skip_ids());
        }
        answers
    });
    stream.into_inner().note();
    done
}

/// How to read ids, and what to show of them.
struct Inspector<'a> {
    /// The requested format.
    format: Option<Format>,
    /// Both layouts, if the configuration has a predecessor.
    succession: Option<Succession>,
    /// `None` if the requested format leaves nothing to guess.
    guesser: Option<Guesser>,
    form: Option<Form>,
    output: Output<'a>,
    view: View,
    column: Column,
    /// The scheme of the first id that was answered, if it has one.
    first_scheme: OnceCell<Option<Scheme>>,
    /// Whether the last batch needed no ranking of formats.
    was_certain: Cell<bool>,
}

impl<'a> Inspector<'a> {
    fn new(arguments: &Arguments, output: Output<'a>) -> Result<Self, Failure> {
        let name = arguments.scheme.as_deref();
        let (format, succession) = match name.and_then(idgen_guess::find) {
            Some(known) if !arguments.custom.sets_time() => (Some(*known), None),
            _ => with_succession(name, &arguments.custom)
                .map(|(scheme, succession)| (scheme.map(Format::of), succession))?,
        };

        let mut inspector = Self {
            format,
            succession,
            guesser: None,
            form: form(&arguments.form),
            output,
            view: View { now: UnixTime::EPOCH, all: arguments.all, width: columns() },
            column: Column::new(arguments.exact),
            first_scheme: OnceCell::new(),
            was_certain: Cell::new(false),
        };
        inspector.set_now(arguments);
        Ok(inspector)
    }

    /// Updates the current time, on which ages and guesses depend.
    fn set_now(&mut self, arguments: &Arguments) {
        let now = arguments.now.unwrap_or_else(|| SystemClock.wall());
        self.view.now = now;
        self.guesser = match arguments.scheme.as_deref() {
            Some("uuid") => Some(Guesser::at(now).only(Format::is_uuid)),
            _ => self.format.is_none().then(|| Guesser::at(now)),
        };
    }

    /// Returns the output or the error for each id in `set`, except for the first `answered` ids.
    /// Those have already been printed, and only help with the guess.
    fn inspect(&self, set: &[&Id], answered: usize) -> Vec<Result<String, String>> {
        let texts: Vec<_> =
            set.iter().map(|id| Text { id: &id.text, form: id.form.or(self.form) }).collect();
        let mut guesses = match (&self.guesser, self.output) {
            (None, _) => Vec::new(),
            (Some(guesser), Output::Column(_)) => guesser.guess_each_time(&texts),
            (Some(guesser), _) => {
                guesser.rank_each(&texts).into_iter().map(Guess::Ranked).collect()
            }
        };
        for guess in &mut guesses {
            idgen_guess::put_layout_first(guess.readings_mut());
        }
        self.was_certain.set(guesses.iter().all(|guess| matches!(guess, Guess::Certain(_))));

        (answered..set.len()).map(|i| self.answer(set[i], texts[i], guesses.get(i))).collect()
    }

    /// Returns the output or the error for one id. There is no guess if the user named a format,
    /// except that `--scheme uuid` still guesses the version.
    fn answer(&self, id: &Id, text: Text<'_>, guess: Option<&Guess>) -> Result<String, String> {
        if let Some(both) = &self.succession {
            return self.of_either(both, text);
        }

        // The arms are in order of precedence. A scheme that the record itself names wins over a
        // guess, but not over `--scheme`.
        match (&self.format, &id.scheme, guess) {
            (None, Some(name), _) => self.recorded(name, text, id.is_from_link),
            (.., Some(Guess::Certain(certain))) => {
                self.first_scheme.get_or_init(|| certain.format.scheme);
                self.column.see_format(text.id, certain.format, Some(certain.form))?;
                Ok(time_line(certain.time))
            }
            (.., Some(Guess::Ranked(found))) if !found.is_empty() => self.guessed(text, found),
            (Some(format), ..) => self.show(text, &[self.read(format, text)?], None),
            (None, None, _) => Err(refusal(text, None)),
        }
    }

    /// Returns the output for an id whose formats were ranked.
    fn guessed(&self, text: Text<'_>, found: &[Reading<'static>]) -> Result<String, String> {
        if self.format.is_none() && self.output == Output::Report && is_implausible(found) {
            let id = excerpt(text.id);
            let name = found[0].format.name();
            return Ok(format!(
                "unknown {id}\n\n  No known format is likely. To decode it anyway, add \
                 --scheme {name}\n"
            ));
        }
        let shown = self.show(text, found, Some(Certainty::of(found)))?;
        if matches!(self.output, Output::Column(_)) {
            self.column.see_format(text.id, found[0].format, found[0].spelling.form())?;
        }
        Ok(shown)
    }

    /// Returns the output for an id of an old layout or of its successor.
    fn of_either(&self, both: &Succession, text: Text<'_>) -> Result<String, String> {
        let any = Format::of(both.any_word());
        let found = self.read(&any, text)?;

        // A text can be valid in several forms, such as base 58 and base 62. Unless it has the
        // scheme's own form, prefer the one that gives the latest time that is not in the future.
        let is_form_known =
            text.form.is_some() || found.spelling.form() == Some(both.successor().text);
        let timed = |form| {
            let word = both.any_word().parse_as(text.id, form).ok()?;
            Some((both.time(word)?, word, Some(form)))
        };
        let others: Vec<_> = if is_form_known {
            Vec::new()
        } else {
            Form::ALL.into_iter().filter_map(timed).collect()
        };
        let past = others.iter().filter(|(time, ..)| *time <= self.view.now);
        let (word, form) = match past.max_by_key(|(time, ..)| *time) {
            Some(&(_, word, form)) if others.len() > 1 => (Some(word), form),
            _ => (found.word, found.spelling.form()),
        };

        let scheme = word.and_then(|word| both.scheme_of(word)).ok_or_else(|| {
            let old = both.predecessor().scheme.name;
            let new = both.successor().name;
            let shown = excerpt(text.id);
            let way = match both.predecessor().since {
                Some(since) => {
                    format!("for an id from before {since}, pass the earlier file to --config")
                }
                None => "check the id and the file".into(),
            };
            format!("'{shown}' is outside the ids of both {old} and {new}; {way}")
        })?;

        let format = Format::of(scheme);
        let mut reading = self.read(&format, Text { form, ..text })?;
        if others.len() > 1 {
            reading.note =
                Some("the id is valid in several text forms; pass --form to be sure".into());
        }
        self.show(text, &[reading], None)
    }

    /// Returns the output for an input record that names its own scheme, such as a line from
    /// `idgen generate --json` or a link.
    fn recorded(&self, name: &str, text: Text<'_>, is_from_link: bool) -> Result<String, String> {
        let format = idgen_guess::find(name).ok_or_else(|| {
            let name = excerpt(name);
            format!("the record's scheme '{name}' is unknown; pass --layout, --config or --scheme")
        })?;

        let mut reading = self.read(format, text)?;
        if reading.time.is_some() && !is_from_link {
            let note = "the scheme comes from the record; if the id was generated with --epoch or \
                --tick, pass them here too";
            reading.note = Some(note.into());
        }
        self.show(text, &[reading], None)
    }

    fn read<'f>(&self, format: &'f Format, text: Text<'_>) -> Result<Reading<'f>, String> {
        idgen_guess::read(format, text, self.view.now).ok_or_else(|| refusal(text, Some(format)))
    }

    fn show(
        &self,
        given: Text<'_>,
        readings: &[Reading<'_>],
        guess: Option<Certainty<'_>>,
    ) -> Result<String, String> {
        self.first_scheme.get_or_init(|| readings[0].format.scheme);
        let answer = Answer { given, readings, guess };
        match self.output {
            Output::Json => Ok(answer.json()),
            Output::Column(_) => self.column.cell(&answer),
            _ => Ok(self.view.show(&answer)),
        }
    }
}

/// Returns whether the id almost certainly has none of the formats that can decode it.
fn is_implausible(readings: &[Reading<'_>]) -> bool {
    let certainty = Certainty::of(readings);
    certainty.probability < 0.01 && certainty.unknown > 0.99
}

/// Explains why a string is not an id of the format, or of any format if `format` is `None`.
fn refusal(text: Text<'_>, format: Option<&Format>) -> String {
    let shown = excerpt(text.id);
    let suffix = text.id.rsplit_once('_').map(|(_, digits)| digits);
    let typed_fault = suffix.and_then(|digits| match Form::Base32.width::<u64>() {
        Some(width) if width == digits.len() => typed::decode::<u64>(text.id).err(),
        _ => typed::decode::<u128>(text.id).err(),
    });

    match (format, typed_fault) {
        (Some(format @ Format { scheme: None, about, .. }), _) => {
            format!("'{shown}' is not a valid {} id ({about})", format.name())
        }
        (_, Some(fault)) => format!("'{shown}' is not a valid typed id: {fault}"),
        (Some(Format { scheme: Some(scheme), .. }), None) => {
            let parsed = match suffix {
                Some(digits) => scheme.parse_as(digits, Form::Base32),
                None => scheme.parse_as(text.id, text.form.unwrap_or(scheme.text)),
            };
            let fault = parsed.err().map(|error| format!(": {error}")).unwrap_or_default();
            let advice =
                swap_advice(&[text]).map(|advice| format!("; {advice}")).unwrap_or_default();
            format!("'{shown}' is not a valid {} id{fault}{advice}", scheme.name)
        }
        (None, None) => unrecognised(text),
    }
}

/// Explains a text that fits no format, by what it most resembles.
fn unrecognised(Text { id, form }: Text<'_>) -> String {
    let shown = excerpt(id);
    if id.contains("://") {
        return format!("the link '{shown}' does not contain exactly one id; pass only the id");
    }
    if let Some(damage) = damage(id) {
        return format!("no scheme fits '{shown}'; {damage}");
    }

    match form {
        Some(form) => format!("no scheme fits '{shown}' in the text form {form}"),
        None => format!(
            "no scheme fits '{shown}'; check it for typos, or run `idgen schemes` to list the \
             known formats"
        ),
    }
}
