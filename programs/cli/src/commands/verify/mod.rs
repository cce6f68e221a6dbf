//! `idgen verify`: finds duplicates, invalid records, ordering errors and gaps in a set of ids.

mod charts;
mod files;
mod findings;
mod outcome;
mod page;
mod scheme;

use std::fs;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use idgen::Scheme;
use idgen::succession::Succession;
use idgen::text::Form;
use idgen_loops::notation::Written;
use idgen_verify::{Checker, Format, Options, Progress, guess_form};
use indicatif::{ProgressBar, ProgressFinish};

use self::files::Input;
use self::outcome::{Declarations, Outcome};
use self::scheme::Guess;
use crate::exit::{Failure, note};
use crate::input::{InputFlags, PrintableJson, unreadable};
use crate::output::file::{Whole, cannot_write};
use crate::output::stdout;
use crate::scheme::arguments::{Custom, SchemeNames, codec_names, form, form_names, names};
use crate::scheme::choice::with_succession;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen generate -n 100000 | idgen verify
  idgen generate uuid-v7 -n 1000 --json | idgen verify --scheme uuid-v7 --ordered --json

Files may be lines of ids, CSV, SQL client output, SQL dumps, JSON or logs, optionally compressed. \
Select the ids with --column or --key. For charts, add --html ids.html.

If --config is a successor file, the set may mix the ids of both layouts.

To read ids that a program wrote as binary words, add for example --scheme snowflake --binary \
u128le.

The command finds duplicates across all files, and ordering errors within each file: an id is out of \
order if it is less than the previous id of the same node. Ids that do not fit in memory are \
sorted in a temporary folder. That folder needs 8 or 16 bytes per id, and room for a copy of piped \
input.

Exit codes:
  0  no duplicates and no invalid records
  1  duplicates, invalid records, rounded ids, no ids or unreadable files; with --ordered, also
     ordering errors
  2  usage: a bad flag or value";

/// Input of at least this many bytes gets a progress bar.
const LONG_WORK: u64 = 1 << 24;

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Files to check. Standard input is read if you give no file, or the name '-'
    pub(crate) files: Vec<PathBuf>,
    /// Scheme of the ids; uuid accepts every UUID version [default: guessed from all ids]
    #[arg(long, value_name = "NAME", value_parser = SchemeNames(scheme_names))]
    #[arg(conflicts_with_all = ["config", "layout"])]
    pub(crate) scheme: Option<String>,
    #[command(flatten)]
    pub(crate) custom: Custom,
    #[command(flatten)]
    pub(crate) source: InputFlags,
    /// Text form of the ids. With 'native', the form is detected from the first lines of each file
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    /// Read binary words instead of lines
    #[arg(long, value_name = "WORDS", value_parser = binary_names())]
    #[arg(conflicts_with_all = ["form", "column", "key", "encoding"])]
    pub(crate) binary: Option<String>,
    /// Treat out-of-order ids as an error
    #[arg(long)]
    pub(crate) ordered: bool,
    /// Pass the check if the input has no ids
    #[arg(long)]
    pub(crate) allow_empty: bool,
    /// Declare that the ids are intact, even if some look rounded or swapped
    #[arg(long)]
    pub(crate) exact: bool,
    /// Memory for sorting, such as 512M or 4G [default: half of the free memory]. It is lowered to fit
    /// ulimit and a container's limit
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub(crate) memory: Option<usize>,
    /// Folder for ids that do not fit in memory [default: the system's temporary folder]
    #[arg(long, value_name = "FOLDER")]
    pub(crate) temp: Option<PathBuf>,
    /// How many entries to show in each list: duplicates, invalid records, ids out of order, nodes
    /// and events
    #[arg(long, value_name = "N", default_value_t = 10)]
    pub(crate) list: usize,
    /// Write an HTML page with charts of the ids by time, node and sequence. It also points out
    /// bursts, gaps and clock jumps
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Print a JSON object: counts, duplicates, invalid records, ids out of order, files and all
    /// nodes
    #[arg(long)]
    pub(crate) json: bool,
}

impl Arguments {
    fn declarations(&self) -> Declarations {
        Declarations {
            needs_order: self.ordered,
            may_be_empty: self.allow_empty,
            is_exact: self.exact,
        }
    }

    fn all_files(&self) -> Vec<PathBuf> {
        [&self.files, self.source.files()].concat()
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let (requested, succession) = match arguments.scheme.as_deref() {
        Some(name) if Written::is_needed(name) && !arguments.custom.sets_time() => (None, None),
        name => with_succession(name, &arguments.custom)?,
    };
    if requested.is_none() && arguments.binary.is_some() {
        return Err(Failure::usage("--binary needs a scheme with a known bit layout")
            .tip("pass one with --scheme, such as --scheme snowflake"));
    }

    // Create the page's file first, so that an unwritable path fails before the long check.
    let page = arguments.html.as_deref().map(create_page).transpose()?;

    let outcome = match &succession {
        Some(both) => check_both(arguments, both)?,
        None => check(arguments, requested)?,
    };

    if let Some((mut page, path)) = page.zip(arguments.html.as_deref()) {
        let html = page::html(&outcome, arguments.list, arguments.declarations());
        page.write_all(html.as_bytes()).map_err(cannot_write(path))?;
        page.keep()?;
    }
    // The note comes first, so that the verdict is the last line on a terminal.
    if outcome.is_shortened(arguments.list) {
        note("the lists are shortened to fit the memory limit; the counts are complete");
    }
    print(arguments, &outcome)?;

    let report = &outcome.report;
    if arguments.ordered && !report.order.meant {
        return Err(Failure::data(format!(
            "cannot check --ordered: {} have no common order",
            outcome.title()
        )));
    }
    if outcome.fails(arguments.declarations()) { Err(Failure::Reported) } else { Ok(()) }
}

/// Creates the file for the HTML report. An existing file is replaced only if it is empty or has an
/// HTML extension, because it is easy to type `--html ids.txt` and destroy the input.
fn create_page(path: &Path) -> Result<Whole, Failure> {
    let has_html_extension = path
        .extension()
        .is_some_and(|end| ["html", "htm"].iter().any(|html| end.eq_ignore_ascii_case(html)));
    if !has_html_extension
        && fs::metadata(path).is_ok_and(|found| found.is_file() && found.len() > 0)
    {
        return Err(Failure::usage(format!(
            "--html would overwrite {}, which is not an HTML file",
            path.display()
        ))
        .tip("--html takes the name of the report, as in `idgen verify ids.txt --html ids.html`"));
    }
    Whole::create(path)
}

fn check(arguments: &Arguments, requested: Option<Scheme>) -> Result<Outcome, Failure> {
    let options = options(arguments, requested);
    let form = form(&arguments.form);
    let text = arguments.binary.is_none().then_some(&options.input);
    let mut inputs = files::open(&arguments.all_files(), text)?;

    // Take the scheme from the flags, or else from the records, or else guess it from the first
    // ids.
    let mut guess = None;
    let named = if requested.is_none() { scheme::named(&inputs) } else { None };
    let name = arguments.scheme.as_deref().or(named.map(|format| format.name()));
    let is_empty = arguments.allow_empty && inputs.iter().all(|input| input.first.is_empty());
    let name = name.or((is_empty && requested.is_none()).then_some("text"));
    let name = name.filter(|name| form.is_none() || Written::is_needed(name));
    let notation = name.and_then(|name| scheme::notation(name, &inputs));
    let mut scheme = match requested.or(notation.map(Written::scheme)).or_else(|| named?.scheme) {
        Some(scheme) => scheme,
        None => guess.insert(scheme::first_guess(&inputs, &arguments.source, form)?).scheme,
    };
    let mut notation = notation.or_else(|| guess.as_ref()?.notation);

    // If no scheme fits the first records, one may still fit the whole input. So check later.
    if !guess.as_ref().is_some_and(Guess::is_text) {
        check_order_is_meant(arguments, &scheme, guess.is_some())?;
    }

    let bar = bar(&inputs);
    let mut checker =
        Checker::new(scheme, with_notation(&options, notation)).watched(watch(bar.clone()));
    for input in &mut inputs {
        let format = format(arguments, &scheme, guess.as_ref(), input);
        if requested.is_some()
            && form.is_none()
            && let Some(doubt) = scheme::doubt_about_form(&scheme, format, input)
        {
            return Err(
                Failure::data(doubt).tip("check --scheme, or pass the text form with --form")
            );
        }
        input.check(&mut checker, format).map_err(data)?;
    }

    // Guess again from a sample of the whole input. If that changes the scheme, read the input
    // again.
    if let Some(first) = &guess
        && let Some(second) = scheme::second_guess(first, &inputs, &checker.sample(), form)
    {
        if !second.reads_as(first) {
            scheme = second.scheme;
            notation = second.notation;
            let format = |input| format(arguments, &scheme, Some(&second), input);
            let formats: Vec<_> = inputs.iter().map(format).collect();
            checker
                .restart_with(scheme, with_notation(&options, notation), &formats)
                .map_err(data)?;
        }
        guess = Some(second);
    }

    let sample = checker.sample();
    if guess.as_ref().is_some_and(Guess::is_text) {
        check_order_is_meant(arguments, &scheme, true)?;
        let warning = scheme::judge_texts(&sample)?;
        bar.suspend(|| note(&warning));
    }
    let other_kinds = scheme::other_kinds(&scheme, &sample);
    let caution = scheme::has_serial_part(&sample).then_some(
        "two kinds of ids in one set: the small ones look like serial numbers, which have no \
         timestamp. To find the causes of duplicates, pass the scheme of the others with --scheme",
    );
    let number_range = scheme::number_range(&scheme, &sample);

    let report = checker.finish();
    bar.finish_and_clear();
    Ok(Outcome {
        is_selected: arguments.source.selects(),
        report: report.map_err(data)?,
        scheme,
        guess,
        other_kinds,
        caution: caution.map(Into::into),
        has_swapped_part: false,
        layouts: Vec::new(),
        number_range,
    }
    .without_false_versions(&sample)
    .without_false_times()
    .without_false_causes(scheme::is_public(&inputs, &scheme, notation)))
}

/// `--ordered` is a usage error if the scheme's ids have no order. The exception is input that mixes
/// UUID versions, for which we guess the unordered scheme `uuid`. There the data is at fault and not
/// the flag, so the check runs and reports its result.
fn check_order_is_meant(
    arguments: &Arguments,
    scheme: &Scheme,
    is_guessed: bool,
) -> Result<(), Failure> {
    let Scheme { name, layout, .. } = scheme;
    let is_mixed = is_guessed && name.as_str() == "uuid";
    if arguments.ordered && layout.tick_bits() + layout.sequence_bits() == 0 && !is_mixed {
        return Err(
            Failure::usage(format!("{name} ids have no order to check")).tip("omit --ordered")
        );
    }
    Ok(())
}

fn with_notation(options: &Options, notation: Option<Written>) -> Options {
    let mut options = options.clone();
    options.notation = notation.map(|notation| Arc::new(notation) as _);
    if matches!(notation, Some(Written::Codes)) {
        options.input = options.input.verbatim_codes();
    }
    options
}

/// Checks a set with the ids of an old layout and of its successor.
fn check_both(arguments: &Arguments, both: &Succession) -> Result<Outcome, Failure> {
    let options = options(arguments, Some(both.any_word()));
    let mut inputs =
        files::open(&arguments.all_files(), arguments.binary.is_none().then_some(&options.input))?;

    let bar = bar(&inputs);
    let mut checker = Checker::of_succession(both, options).watched(watch(bar.clone()));
    for input in &mut inputs {
        let format = format(arguments, &both.any_word(), None, input);
        input.check(&mut checker, format).map_err(data)?;
    }

    let other_kinds = scheme::other_kinds(both.successor(), &checker.sample());
    let report = checker.finish();
    bar.finish_and_clear();
    let mut report = report.map_err(data)?;

    let begins = report.layouts.first().and_then(|old| old.span.as_ref()?.from);
    if let Some(since) = both.predecessor().since
        && begins.is_some_and(|from| from < since)
    {
        // Those ids would get wrong times and nodes.
        if let Some(span) = &mut report.span {
            span.from = None;
        }
        let old = &mut report.layouts[0];
        old.span = None;
        old.profile = None;
        old.nodes.clear();
        note(&format!(
            "some ids are from a layout that ended at {since}. Duplicates among them are found; \
             for the times and nodes of old ids, pass the earlier file to --config"
        ));
    }

    let parts = report.layouts.iter().zip(both.parts());
    let layouts = parts.map(|(report, (scheme, _))| Outcome::of(report.clone(), scheme)).collect();
    let is_selected = arguments.source.selects();
    Ok(Outcome { other_kinds, layouts, is_selected, ..Outcome::of(report, *both.successor()) })
}

fn options(arguments: &Arguments, scheme: Option<Scheme>) -> Options {
    let input = match scheme {
        Some(scheme) => idgen::input::Options::ids().scheme(scheme),
        None if arguments.scheme.as_deref() == Some("text") => {
            idgen::input::Options::ids().verbatim()
        }
        None => idgen::input::Options::ids(),
    };

    let mut options = Options::default();
    options.fit_memory(arguments.memory);
    options.compares_invalid = true;
    options.listed = arguments.list;
    options.folder = arguments.temp.clone().unwrap_or(options.folder);
    options.input = arguments.source.with_byte_order(arguments.exact).applied_to(input);
    options.profile = arguments.html.is_some();
    options
}

/// Shows the progress of a check in the bar.
fn watch(bar: ProgressBar) -> impl FnMut(Progress) {
    // The bytes read from earlier files, and from the current one.
    let mut before = 0;
    let mut current = 0;
    move |progress| match progress {
        Progress::Read(bytes) => {
            if bytes < current {
                before += current;
            }
            current = bytes;
            bar.set_position(before + bytes);
        }
        Progress::Merged { words, of: total } => {
            bar.set_message("merging");
            bar.set_length(total);
            bar.set_position(words);
        }
        _ => bar.set_message("locating duplicates"),
    }
}

/// Chooses the format in which to read a file's ids.
fn format(arguments: &Arguments, scheme: &Scheme, guess: Option<&Guess>, input: &Input) -> Format {
    if let Some(Ok(format)) = arguments.binary.as_deref().map(str::parse) {
        return format;
    }

    let ids: Vec<_> = input.first.iter().flatten().map(|id| &*id.text).collect();
    // If the scheme has no fixed bits to check, even `42` parses as a UUID written in decimal. So
    // guess that UUIDs are in decimal only if some id is too long for a `u64`.
    let is_plausible = |&found: &Form| {
        found != Form::Decimal
            || scheme.text != Form::Uuid
            || ids
                .iter()
                .any(|id| id.len() > found.max_width::<u64>() && scheme.parse_as(id, found).is_ok())
    };

    let stated = input.first.iter().flatten().map(|id| id.form);
    let stated = stated.reduce(|one, other| if one == other { one } else { None }).flatten();
    let guessed = || guess_form(scheme, &ids).filter(is_plausible).or_else(|| guess?.form);
    Format::Text(form(&arguments.form).or(stated).or_else(guessed).unwrap_or(scheme.text))
}

/// Returns the names of every format that `inspect` reads, and of the other UUID encodings.
fn scheme_names() -> Vec<clap::builder::PossibleValue> {
    let mut values = names(|_| true, |_| true);
    values.extend(codec_names(|codec| idgen_guess::find(codec.name).is_none()));
    values.push(clap::builder::PossibleValue::new("text").help("any text; finds only duplicates"));
    values
}

fn binary_names() -> clap::builder::PossibleValuesParser {
    clap::builder::PossibleValuesParser::new(Format::BINARY.map(|(name, _)| name))
}

/// Parses a number of bytes, such as 512M or 4GiB.
fn size(text: &str) -> Result<usize, String> {
    let digits = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let unit = text[digits.len()..].to_ascii_uppercase();
    let power = match unit.strip_suffix("IB").or(unit.strip_suffix('B')).unwrap_or(&unit) {
        "" => 0,
        "K" => 1,
        "M" => 2,
        "G" => 3,
        "T" => 4,
        _ => return Err("expected a size such as 512M or 4G, or a number of bytes".into()),
    };

    let number: usize =
        digits.parse().map_err(|_| "expected a size such as 512M or 4G".to_owned())?;
    let bytes = number.checked_mul(1 << (10 * power));
    bytes.ok_or_else(|| "the size is more than this machine can address".into())
}

/// Converts an error of the checker into a failure with exit code 1.
fn data(error: idgen_verify::Error) -> Failure {
    match error {
        idgen_verify::Error::Input { name, source } => unreadable(&name, &source),
        error => Failure::Data(error.to_string()),
    }
}

/// Returns a progress bar, which is visible only if the input is long or piped and standard error is a
/// terminal.
fn bar(inputs: &[Input]) -> ProgressBar {
    let bytes = inputs.iter().filter_map(|input| input.bytes).sum();
    let is_pipe = inputs.iter().any(|input| input.bytes.is_none());
    if !io::stderr().is_terminal() || (bytes < LONG_WORK && !is_pipe) {
        return ProgressBar::hidden();
    }

    let style = crate::output::progress::style("{bar:40} {percent:>3} %, {eta} left {msg}");
    // `AndClear` removes the bar even if we return early with an error.
    ProgressBar::new(bytes).with_style(style).with_finish(ProgressFinish::AndClear)
}

/// Prints the report piece by piece, because long lists may not fit in memory twice.
fn print(arguments: &Arguments, outcome: &Outcome) -> Result<(), Failure> {
    if !arguments.json {
        let mut out = BufWriter::new(stdout::Lines::report().styled());
        findings::write(outcome, arguments.list, arguments.declarations(), &mut out)?;
        return Ok(out.flush()?);
    }

    let mut out = PrintableJson(BufWriter::new(stdout::Lines::report()));
    serde_json::to_writer_pretty(&mut out, outcome).map_err(io::Error::from)?;
    writeln!(out)?;
    Ok(out.flush()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read() {
        for (text, bytes) in
            [("512", 512), ("64K", 65_536), ("2MiB", 2 << 20), ("4g", 4 << 30), ("1TB", 1 << 40)]
        {
            assert_eq!(size(text), Ok(bytes), "{text}");
        }
        for text in ["", "G", "1.5G", "3X", "-1", "99999999999T"] {
            assert!(size(text).is_err(), "{text}");
        }
    }
}
