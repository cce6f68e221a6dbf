//! Input that can be read in two ways gets the right reading, or an error that names both.

use crate::input::expect;
use crate::program::Ended;
use crate::rows::run;

const NAME: &str = "name uuid-v5 --namespace url";
const LOGIN: &str = "name uuid-v5 --namespace url --column login";

/// Checks the name that a script's only row gives. Returns the notes.
#[track_caller]
fn notes_about(script: &str, name: &str) -> String {
    let Ended { stdout, stderr, .. } = run(LOGIN, script).exits(0);
    assert_eq!(stdout, run(&format!("{NAME} --raw"), name).ok(), "{script}");
    stderr
}

fn insert(table: &str, literal: &str) -> String {
    format!("INSERT INTO {table}(id,login) VALUES(1,{literal});\n")
}

#[test]
fn a_table_name_that_is_foreign_to_mysql_keeps_backslashes() {
    for table in
        ["[dbo].[users]", "[users]", r#""public"."users""#, r#"public."Users""#, r#""a".b"#]
    {
        for (literal, name) in [
            (r"'CORP\alice'", r"CORP\alice"),
            (r"N'CORP\tom'", r"CORP\tom"),
            (r"'\\host\\'", r"\\host\\"),
        ] {
            assert_eq!(notes_about(&insert(table, literal), name), "");
        }
        assert_eq!(notes_about(&insert(table, r"E'a\\b'"), r"a\b"), "");
        assert_eq!(notes_about(&insert(table, r"'C:\'"), r"C:\"), "");
        notes_about(&insert(table, r"'O\'Brien'"), "O'Brien");
    }
}

#[test]
fn a_doubtful_escape_is_refused_with_a_way_out() {
    for table in ["users", r#""users""#, "shop.users"] {
        let script = insert(table, r"'CORP\alice'");
        let error = run(LOGIN, &script).exits(1).stderr;
        let markers: Vec<_> = error.split('`').skip(1).step_by(2).collect();

        assert_eq!(notes_about(&format!("{}\n{script}", markers[0]), r"CORP\alice"), "");
        assert_eq!(notes_about(&format!("{}\n{script}", markers[1]), "CORPalice"), "");
    }

    let script = insert("users", r"'a\c'");
    expect("verify --scheme text --column login", &script, 1, "a backslash is ambiguous");
    assert_eq!(run(&format!("{NAME} --column id"), &script).stderr, "");
}

#[test]
fn a_marker_of_mysql_overrules_a_table_name() {
    let script = insert(r#""shop"."users""#, r"'CORP\\alice'");
    assert_eq!(notes_about(&format!("/*!40101 */;\n{script}"), r"CORP\alice"), "");
    assert_eq!(notes_about(&insert("`shop`.`users`", r"'CORP\\alice'"), r"CORP\alice"), "");
}

#[test]
fn a_name_is_not_taken_from_another_column_or_a_whole_row() {
    expect(LOGIN, "login,city\nann,Rome\ncity,login\nOslo,bob\n", 1, "as separate files");
    expect(NAME, "1|ann\n2|bob\n", 1, "may be a whole row");
}

#[test]
fn an_apostrophe_does_not_end_a_value_in_a_log() {
    run("verify --scheme text --key user", "got user=o'brien\ngot user=o'neil\n").exits(0);
}

#[test]
fn twelve_digits_with_a_short_year_are_not_a_time_in_a_far_century() {
    expect("generate uuid-v7 --times -", "240301091530\n", 1, "--time-format");
}

/// Returns the table as CSV, with its ids repeated in a new column.
#[track_caller]
fn with_column(table: &str) -> String {
    run("convert twitter decimal --column id --add-column n", table).ok()
}

#[test]
fn a_multiline_cell_stays_in_its_row() {
    let psql = concat!(
        " id |  address  | note \n",
        "----+-----------+------\n",
        "  1 | 1 Main St+| a   +\n",
        "    |   Flat 2  | ----+\n",
        "    |           | b|c\n",
        "  2 | x         | C++\n",
        "  3 | y         | z\n",
        "(3 rows)\n",
    );
    let expected =
        "id,address,note,n\n1,\"1 Main St\n  Flat 2\",\"a\n----\nb|c\",1\n2,x,C++,2\n3,y,z,3\n";
    assert_eq!(with_column(psql), expected);

    let sqlite = "\
┌────┬───────────┐
│ id │  address  │
├────┼───────────┤
│ 1  │ 1 Main St │
│    │           │
│    │ Flat 2    │
├────┼───────────┤
│ 2  │ x         │
└────┴───────────┘
";
    assert_eq!(with_column(sqlite), "id,address,n\n1,\"1 Main St\n\nFlat 2\",1\n2,x,2\n");
}

#[test]
fn a_value_that_sqlite_has_wrapped_gets_no_line_break() {
    let rule = format!("+----+{}+\n", "-".repeat(62));
    let line = |id: &str, text: &str| format!("| {id:2} | {text:60} |\n");
    let start = "w".repeat(60);
    let rows = [line("id", "a"), line("1", &start) + &line("", "end"), line("2", "x")];

    let table = format!("{rule}{}{rule}", rows.join(&rule));
    assert_eq!(with_column(&table), format!("id,a,n\n1,{start}end,1\n2,x,2\n"));
}

#[test]
fn a_row_without_an_id_is_not_joined_to_the_one_above() {
    let psql = " id | note \n----+------\n  1 | C++\n    | b\n";
    let mysql =
        "+----+---+\n| id | a |\n+----+---+\n| 1  | a |\n|    | b |\n+----+---+\nmysql> exit\n";
    for table in [psql, mysql] {
        let done = run("convert twitter decimal --column id --add-column n", table).exits(1);
        assert!(done.stdout.contains("\n,b,\n") && done.stderr.contains("is empty"), "{done:?}");
    }
}

#[test]
fn the_types_of_duckdb_are_no_row() {
    let table = "\
┌───────┬─────────┐
│  id   │  login  │
│ int64 │ varchar │
├───────┼─────────┤
│     1 │ alice   │
│     2 │ uuid    │
└───────┴─────────┘
";
    let names = run(NAME, "alice\nuuid\n").ok();
    assert_eq!(run(LOGIN, table).streams(), [&names, ""]);
    assert_eq!(run(LOGIN, &format!("{table}  2 rows   2 columns\n")).ok(), names);
    assert_eq!(run(LOGIN, &table.repeat(2)).ok(), names.repeat(2));
    assert_eq!(with_column(table), "id,login,n\n1,alice,1\n2,uuid,2\n");
    expect("verify --column 1", table, 0, "2 read, 0 invalid");
    expect("verify --column id", format!("{table}  90 rows (2 shown)\n"), 1, "1 invalid");

    let single = "┌───────┐\n│  id   │\n│ int64 │\n├───────┤\n│     1 │\n└───────┘\n";
    expect("verify", single, 0, "1 read, 0 invalid");
}

#[test]
fn a_first_row_that_resembles_types_is_read() {
    for kind in ["internal", "date"] {
        let table =
            format!("┌────┬──────┐\n│ id │ kind │\n│ 7 │ {kind} │\n│ 7 │ b │\n└────┴──────┘\n");
        expect("verify --column id", table, 1, "1 duplicate id");
    }
}

#[test]
fn a_plus_sign_joins_no_names() {
    let table = "  login   \n----------\n Disney +\n Netflix\n(2 rows)\n";
    assert!(!run(&format!("{LOGIN} --add-column n"), table).stdout.contains("Disney\n"));
}

#[test]
fn a_binary_string_has_escapes_after_any_table_name() {
    let script = r#"INSERT INTO "db"."users" (id) VALUES (_binary '\0bcdefghijklmnop');"#;
    assert_eq!(
        run("convert uuid hex --column id", script).ok(),
        "0062636465666768696a6b6c6d6e6f70\n"
    );
}

#[test]
fn one_odd_id_among_others_casts_no_doubt_on_their_form() {
    let ids = "1xwu8uowcqwtxcze858arm\n".to_owned()
        + &run("generate uuid-v4 --form base62 -n 9", "").ok();
    let said = expect("verify --scheme uuid-v4", ids, 0, "10 uuid-v4 ids");
    assert!(!said.contains("truncated"), "{said}");
}

#[test]
fn a_long_quoted_cell_is_reported_with_the_limit() {
    let line = "x".repeat(1_000) + "\n";
    for cell in [line.repeat(1_100), format!("a\n{}", "x".repeat(1_100_000))] {
        let table = format!("id,note\n1,a\n2,\"{cell}\"\n3,b\n");
        expect("verify --column id", table, 1, "makes this row longer than the limit of 1 MiB");
    }
}

#[test]
fn an_unlikely_text_form_is_named() {
    let cut = "01ARZ3NDEKTSV4RRFFQ69G";
    for command in ["verify", "inspect", "inspect --json", "inspect --add-column time"] {
        let command = format!("{command} --scheme ulid");
        let code = i32::from(command.contains("verify") || command.contains("column"));
        expect(&command, "1041\n1042\n", code, "read as decimal");
        expect(&command, cut, code, "may be a truncated id");

        let confirmed = expect(&format!("{command} --form decimal"), "1042", 0, "");
        assert!(!confirmed.contains("read as"), "{confirmed}");
    }
}

#[test]
fn an_id_in_another_text_form_gets_no_warning() {
    for form in idgen::text::Form::ALL {
        let id = run(&format!("convert ulid {form} 01ARZ3NDEKTSV4RRFFQ69G5FAV"), "").ok();
        for command in ["verify --scheme ulid", "inspect --scheme ulid"] {
            let shown = expect(command, &id, 0, "");
            assert!(!shown.contains("read as"), "{shown}");
        }
    }
}

#[test]
fn ten_digits_that_may_be_a_date_get_both_readings() {
    let done = run("range snowflake --from 2026030112 --to 2026030113", "").exits(2);
    for words in ["2034-03-15T10:08:32Z", "2026-03-01T12:00:00", "--time-unit s"] {
        assert!(done.stderr.contains(words), "{done:?}");
    }

    for time in ["1772366400", "2026139912", "@2026030112", "2026030112 --time-unit s"] {
        assert_eq!(run(&format!("range snowflake --at {time}"), "").exits(0).stderr, "");
    }
}

#[test]
fn serial_ids_of_twitter_get_no_time() {
    let serial = "1234567890\n6000000000\n";
    let shown = expect("verify --scheme twitter --html out.html", serial, 0, "hold no time");
    assert!(!shown.contains("2010-11-04"), "{shown}");

    let mixed = format!("{serial}1541815603606036480\n");
    let shown = expect("verify --scheme twitter", mixed, 0, "until 2022-06-28");
    assert!(shown.contains("hold no time"), "{shown}");

    let shown = expect("verify --scheme twitter", "1541815603606036480", 0, "2022-06-28");
    assert!(!shown.contains("caution"), "{shown}");
}
