//! Plants a duplicate in real dumps and in logs, and changes the files in ways that keep their meaning.
//! The reader must return the duplicate or refuse something, so that `idgen verify` cannot pass.
//!
//! `IDGEN_TEST_READER_SEEDS` sets the number of seeds.

use std::ops::Range;

use idgen_input::{Options, Reader};
use idgen_testkit::SplitMix64;

/// The ids of the table `orders` in each dump.
const IDS: Range<u64> = 1_763_493_252_823_306_241..1_763_493_252_823_306_247;

const DUMPS: [&str; 4] = [
    include_str!("dumps/postgres.sql"),
    include_str!("dumps/postgres-inserts.sql"),
    include_str!("dumps/mariadb.sql"),
    include_str!("dumps/sqlite.sql"),
];

const KEYWORDS: [&str; 14] = [
    "INSERT",
    "INTO",
    "VALUES",
    "COPY",
    "FROM",
    "CREATE",
    "TABLE",
    "BEGIN",
    "END",
    "TRIGGER",
    "FUNCTION",
    "PROCEDURE",
    "DELIMITER",
    "COMMIT",
];

/// What may stand around a statement, which is `@`.
const BLOCKS: [&str; 7] = [
    "@;",
    "@; -- it's done",
    "/* a row */ @ /* ; */;",
    "BEGIN;\n@;\nCOMMIT;",
    "BEGIN TRANSACTION\n@\nCOMMIT\nGO",
    "IF NOT EXISTS (SELECT 1 FROM audit)\nBEGIN\n@\nEND",
    "@\n/",
];

/// Blocks whose statement the reader may refuse. `%` is the statement as a string.
const ODD_BLOCKS: [&str; 7] = [
    "BEGIN TRANSACTION @ COMMIT;",
    "IF 1 = 1 @;",
    "PREPARE one AS @;\nEXECUTE one;",
    "EXPLAIN ANALYZE @;",
    "DELIMITER //\nBEGIN NOT ATOMIC @; END//\nDELIMITER ;",
    "SET @sql = %;\nEXECUTE IMMEDIATE @sql;",
    "IF 1 = 1 EXEC(%);",
];

/// Lines as logging libraries write them. `KEY` and `ID` are placeholders.
const LOG_LINES: [&str; 9] = [
    r#"time=2026-03-01T10:00:01.000Z level=INFO msg="order paid" KEY=ID"#,
    "2026-03-01 10:00:01,123 INFO app.orders: paid, KEY: ID",
    "2026-03-01 10:00:01.123  INFO 7 --- [exec-1] c.e.Orders : [KEY=ID] paid",
    "2026-03-01T10:00:01.123Z\tINFO\torders/pay.go:41\tpaid\t{\"total\": 5, \"KEY\": \"ID\"}",
    r#"[2026-03-01T10:00:01+00:00] app.INFO: paid {"KEY":ID,"user":{"name":"a}"}} []"#,
    "INFO:root:paid {'KEY': 'ID', 'total': None}",
    r#"I, [2026-03-01T10:00:01 #7]  INFO -- : Parameters: {"KEY"=>"ID"}"#,
    r#"10.0.0.7 - - [01/Mar/2026:10:00:01 +0000] "GET /pay?KEY=ID&page=2 HTTP/1.1" 200 5"#,
    r#"Mar  1 10:00:01 web app[7]: {"level":"info","msg":"paid KEY=ID"}"#,
];

/// Lines that the reader may refuse.
const ODD_LOG_LINES: [&str; 6] = [
    r#"10:00:01 INFO paid {"ctx":{"KEY":"ID"}}"#,
    r#"10:00:01 INFO paid {"items":[{"n":1},{"KEY":"ID"}]}"#,
    r#"10:00:01 INFO paid {"ctx":{"KEY":"ID","note":"cut"#,
    "time=2026-03-01T10:00:01.000Z level=INFO msg=paid ctx.KEY=ID",
    "10:00:01 INFO paid Array ( [KEY] => ID )",
    "10:00:01 INFO paid <KEY>ID</KEY>",
];

const OTHER_LOG_LINES: [&str; 4] = [
    "10:00:01 INFO started",
    r#"10:00:01 WARN no request_id was sent {"parent_request_id":7}"#,
    "\tat com.example.Orders.pay(Orders.java:41)",
    "",
];

const SPELLINGS: [&str; 6] =
    ["request_id", "requestId", "RequestID", "request-id", "REQUEST_ID", "Request Id"];

/// Makes the random choices for one file.
struct Changes {
    random: SplitMix64,
    /// Whether to make changes that the reader may refuse. Each file gets one, at the planted id.
    has_odd_part: bool,
    /// The ids that the file has, in their order.
    ids: Vec<String>,
    /// The index of the id that repeats another.
    planted: usize,
}

impl Changes {
    fn new(seed: u64, has_odd_part: bool) -> Self {
        let ids = Vec::from_iter(IDS.map(|id| id.to_string()));
        let mut changes = Self { random: SplitMix64::new(seed), has_odd_part, ids, planted: 0 };

        let count = changes.ids.len();
        changes.planted = changes.below(count);
        let original = (changes.planted + 1 + changes.below(count - 1)) % count;
        changes.ids[changes.planted] = changes.ids[original].clone();
        changes
    }

    fn below(&mut self, limit: usize) -> usize {
        usize::try_from(self.random.below(limit as u64)).unwrap()
    }

    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.below(choices.len())]
    }

    fn dump(&mut self, dump: &str) -> String {
        let planted = (IDS.start + self.planted as u64).to_string();
        let mut lines = dump.lines();
        let mut text = String::new();

        while let Some(line) = lines.next() {
            if line.starts_with("COPY ") {
                text += &self.restyled(line);
                let rows = lines.by_ref().take_while(|row| *row != r"\.");
                text.extend(rows.flat_map(|row| [row, "\n"]).chain(["\\.\n"]));
            } else if line.starts_with("INSERT INTO ") {
                let mut statement = line.to_owned();
                while !statement.ends_with(';') {
                    statement = statement + "\n" + lines.next().unwrap();
                }
                let is_odd = self.has_odd_part && statement.contains(&planted);
                let block = self.block(statement.trim_end_matches(';'), is_odd);
                text.extend(block.lines().map(|line| self.restyled(line)));
            } else {
                text += &self.restyled(line);
            }
        }
        text.replace(&planted, &self.ids[self.planted])
    }

    /// Puts a statement into a block, and changes its line breaks.
    fn block(&mut self, statement: &str, is_odd: bool) -> String {
        let block = self.pick(if is_odd { &ODD_BLOCKS } else { &BLOCKS });
        let gap = self.pick(&[" ", "  ", "\n"]);
        let into = self.pick(&["INSERT INTO ", "INSERT\nINTO\t", "INSERT "]);

        let statement = statement.replacen("INSERT INTO ", into, 1);
        let statement = statement.replacen(" VALUES", &format!("{gap}VALUES"), 1);
        match block.contains('%') {
            true => block
                .replace('%', &format!("'{}'", statement.replace(r"\'", "").replace('\'', "''"))),
            false => block.replace('@', &statement),
        }
    }

    /// Changes the indentation of a line and the letter case of its keywords, and ends it.
    fn restyled(&mut self, line: &str) -> String {
        let mut line = line.trim_start().to_owned();
        for keyword in KEYWORDS {
            if self.below(2) == 0 {
                line = line.replace(keyword, &keyword.to_lowercase());
            }
        }
        [self.pick(&["", "  ", "    ", "\t"]), &line, self.pick(&["\n", " \n", "\r\n"])].concat()
    }

    fn log(&mut self) -> String {
        let mut text = String::new();
        for (at, id) in self.ids.clone().iter().enumerate() {
            let is_odd = self.has_odd_part && at == self.planted;
            let line = self.pick(if is_odd { &ODD_LOG_LINES } else { &LOG_LINES });

            let line = line.replace("ID", id).replace("KEY", self.pick(&SPELLINGS));
            let line = line.replace("{\"", self.pick(&["{\"", "{ \""]));
            let trailer = self.pick(&["", " ", " done", " (3 ms)", r#" {"took":3}"#, " }"]);
            let indent = self.pick(&["", "  ", "\t"]);
            text.extend([indent, &line, trailer, "\n", self.pick(&OTHER_LOG_LINES), "\n"]);
        }
        text
    }

    /// Checks that the reader returns exactly the file's ids. It may refuse an odd part instead.
    #[track_caller]
    fn check(&self, text: &str, options: &Options) {
        let found = read(text, options);
        if found.is_ok() || !self.has_odd_part {
            assert_eq!(found.as_ref(), Ok(&self.ids), "\n{text}");
        }
    }
}

/// Returns the ids, or the first reason for which anything is refused.
fn read(text: &str, options: &Options) -> Result<Vec<String>, String> {
    let mut ids = Vec::new();
    for record in Reader::new(text.as_bytes(), options).map_err(|error| error.to_string())? {
        let record = record.map_err(|error| error.to_string())?;
        ids.push(record.value.map_err(|why| format!("line {}: {why}", record.number))?.text);
    }
    Ok(ids)
}

fn seeds() -> Range<u64> {
    0..std::env::var("IDGEN_TEST_READER_SEEDS").map_or(12, |count| count.parse().unwrap())
}

#[test]
fn real_dumps_are_read_as_they_are() {
    for dump in DUMPS {
        let ids = Vec::from_iter(IDS.map(|id| id.to_string()));
        assert_eq!(read(dump, &Options::ids()), Ok(ids), "{dump}");
    }
}

#[test]
fn no_change_to_a_dump_hides_a_duplicate() {
    for seed in seeds() {
        for (dump, index) in DUMPS.into_iter().zip(0..) {
            for has_odd_part in [false, true] {
                let mut changes = Changes::new(4 * seed + index, has_odd_part);
                let column = changes.pick(&["id", "orders.id"]);
                let text = changes.dump(dump);
                changes.check(&text, &Options::ids().column(column));
            }
        }
    }
}

#[test]
fn no_change_to_a_log_hides_a_duplicate() {
    for seed in seeds() {
        for has_odd_part in [false, true] {
            let mut changes = Changes::new(seed, has_odd_part);
            let key = changes.pick(&SPELLINGS);
            let text = changes.log();
            changes.check(&text, &Options::ids().key(key));
        }
    }
}
