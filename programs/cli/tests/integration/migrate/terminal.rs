//! Tests what an operator sees on a real terminal, where the command draws a progress bar.

use std::fs::File;
use std::io::Read as _;

use rustix::fs::{Mode, OFlags};
use rustix::pty::{self, OpenptFlags};
use rustix::termios::{self, Winsize};

use super::database::Database;
use crate::program;

const COLUMNS: u16 = 80;

/// The control codes that move the cursor to the start of its line, and erase that line.
const ERASE_LINE: &str = "\r\x1b[2K";

/// A table with one row, and a table with a long name that refers to it.
const SCHEMA: &str = "
    CREATE TABLE p (id INT PRIMARY KEY, created_at DATETIME NOT NULL);
    CREATE TABLE customer_loyalty_programme_membership_history_entries (p_id INT REFERENCES p (id));
    INSERT INTO p VALUES (1, '2024-01-01 10:00:00')";

#[test]
fn a_plan_with_a_long_table_name_fits_the_terminal() {
    let database = Database::with(SCHEMA);
    assert_fits(&on_terminal(&database, "plan p --to snowflake"));
}

#[test]
fn steps_fit_the_terminal_and_the_bar_leaves_nothing_behind() {
    let database = Database::with(SCHEMA);
    database.output("start p --to snowflake", 0);
    let output = on_terminal(&database, "advance p --to verified");
    assert!(output.contains("1/1 rows"), "no bar was drawn: {output}");

    let lines = visible_lines(&output);
    assert!(lines.iter().any(|line| line == "backfilling -> backfilled"), "{lines:#?}");
    assert!(!lines.iter().any(|line| line.contains(" left")), "{lines:#?}");
    assert_fits(&output);
}

/// Runs `idgen migrate` with both of its outputs on one terminal, and returns all that it wrote.
fn on_terminal(database: &Database, arguments: &str) -> String {
    let screen = pty::openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    pty::grantpt(&screen).unwrap();
    pty::unlockpt(&screen).unwrap();
    let name = pty::ptsname(&screen, Vec::new()).unwrap();
    let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
    let terminal = File::from(rustix::fs::open(name, flags, Mode::empty()).unwrap());
    let size = Winsize { ws_row: 50, ws_col: COLUMNS, ws_xpixel: 0, ws_ypixel: 0 };
    termios::tcsetwinsize(&terminal, size).unwrap();

    let mut child = program::process()
        .arg("migrate")
        .args(arguments.split(' '))
        .env("IDGEN_DATABASE", &database.address)
        .env("TERM", "xterm")
        .stdout(terminal.try_clone().unwrap())
        .stderr(terminal)
        .spawn()
        .unwrap();
    let mut output = Vec::new();
    // Linux reports the end of a terminal's output as an error.
    let _ = File::from(screen).read_to_end(&mut output);
    let output = String::from_utf8(output).unwrap();
    assert!(child.wait().unwrap().success(), "{output}");
    output
}

/// Returns the lines that remain on the screen, without colours and without erased text.
fn visible_lines(output: &str) -> Vec<String> {
    let remaining = output.split("\r\n").map(|line| line.rsplit(ERASE_LINE).next().unwrap());
    remaining.map(|line| anstream::adapter::strip_str(line).to_string()).collect()
}

#[track_caller]
fn assert_fits(output: &str) {
    for line in visible_lines(output) {
        assert!(line.chars().count() <= usize::from(COLUMNS), "too wide: {line}");
    }
}
