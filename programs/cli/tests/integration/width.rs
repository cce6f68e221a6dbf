//! Output for people fits the width of their terminal.

use crate::program::{self, Run};

/// The output with this value of `$COLUMNS`, or without the variable.
fn stdout(arguments: &str, columns: Option<usize>) -> String {
    let mut command = program::process();
    command.envs(columns.map(|columns| ("COLUMNS", columns.to_string())));
    command.args(arguments.split_whitespace()).run().ok()
}

#[track_caller]
fn assert_fits(text: &str, columns: usize) {
    for line in text.lines() {
        assert!(line.chars().count() <= columns, "more than {columns} columns: {line}\n\n{text}");
    }
}

#[test]
fn output_fits_the_width() {
    for columns in [None, Some(60), Some(100), Some(130)] {
        for arguments in
            ["schemes", "schemes snowflake", "schemes instagram", "inspect 1541815603606036480"]
        {
            // The picture of the bits has a fixed width.
            let fixed = if arguments == "schemes" { 0 } else { 80 };
            assert_fits(&stdout(arguments, columns), columns.unwrap_or(80).max(fixed));
        }
    }
    let [narrow, wide] = [None, Some(200)].map(|columns| stdout("schemes", columns));
    assert!(
        !narrow.contains("ids/s/node") && wide.contains("ids/s/node") && wide.contains("layout")
    );
}

/// Each line of a paragraph holds as many words as the width allows.
#[test]
fn help_texts_wrap_to_the_width() {
    let mut commands = vec![String::new()];
    let mut paragraphs = 0;
    while let Some(command) = commands.pop() {
        for columns in [80, 100, 120] {
            let help = stdout(&format!("{command} --help"), Some(columns));
            let lines: Vec<_> = help.lines().collect();
            for pair in lines.windows(2) {
                let is_prose = |line: &str| line.starts_with(|first: char| first.is_alphanumeric());
                if !is_prose(pair[0]) || !is_prose(pair[1]) {
                    continue;
                }
                let word = pair[1].split(' ').next().unwrap();
                let length = pair[0].chars().count() + 1 + word.chars().count();
                assert!(length > columns, "{command}: '{word}' fits on the previous line:\n{help}");
                paragraphs += 1;
            }
            if columns == 80 {
                let list = lines.iter().skip_while(|line| **line != "Commands:").skip(1);
                let list = list.take_while(|line| !["Arguments:", "Options:"].contains(line));
                let names = list.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
                let names = names.filter(|name| !name.is_empty() && *name != "help");
                commands.extend(names.map(|name| format!("{command} {name}")));
            }
        }
    }
    assert!(paragraphs > 30, "{paragraphs} wrapped lines");
}
