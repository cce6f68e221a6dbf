//! Runs the scripts of `tests/exchanges.json`, which the borrower in Go runs too.
//!
//! A real lease leaves positions to its generator, and jumps of wall time to `restore::era`. Both
//! read the system's clocks, so [`Stage`] does their part on scripted clocks.

use serde_json::{Value, json};

use super::*;

const JUMP_MILLIS: i64 = 500;

/// A borrower in a scripted world.
struct Stage<'a> {
    file: &'a Value,
    borrower: Borrower,
    now: Moment,
    /// Since the start of the script.
    wall_millis: i64,
    /// The least difference between wall time and monotonic time in this era.
    least_offset: i64,
    nonces: Vec<String>,
    /// The `layout` of the first answer that was accepted.
    layout: Value,
    /// The tick and the sequence of the last id.
    position: Option<(u64, u64)>,
    last_message: String,
    /// Once the borrower is closed, the ticket that it releases.
    closed: Option<Option<String>>,
}

impl<'a> Stage<'a> {
    fn new(file: &'a Value, replicas: usize) -> Self {
        let now = Moment { monotonic: Duration::from_secs(1), era: 1 };
        Self {
            file,
            borrower: Borrower::new(replicas, 0, None, now),
            now,
            wall_millis: 0,
            least_offset: 0,
            nonces: Vec::new(),
            layout: Value::Null,
            position: None,
            last_message: String::new(),
            closed: None,
        }
    }

    fn play(&mut self, step: &str, argument: &Value) {
        match step {
            "request" => self.expect_request(argument),
            "no_request" => assert!(self.borrower.request(self.now, String::new).is_none()),
            "answer" => self.answer(argument.clone()),
            "refuse" => {
                self.last_message = argument["message"].as_str().unwrap().into();
                self.reply(argument, &json!({ "error": argument }));
            }
            "reply" => {
                let body =
                    serde_json::from_str(argument["text"].as_str().unwrap()).unwrap_or_default();
                self.reply(argument, &body);
            }
            "silence" => self.borrower.receive(self.now, Err(Miss::new("a", None, "timeout"))),
            "advance" => self.advance(&argument["monotonic_ms"], &argument["wall_ms"]),
            "restore" => self.now.era += 1,
            "id" => assert_eq!(json!(self.next_id().map(|id| id.to_string())), argument["value"]),
            "no_id" => {
                assert_eq!(self.next_id(), None);
                assert_eq!(self.why_no_id(), argument);
            }
            "close" => self.closed = Some(self.borrower.close(self.now)),
            "release" => {
                let ticket = self.closed.clone().unwrap_or_else(|| self.borrower.close(self.now));
                assert_eq!(json!(ticket), *argument);
            }
            _ => panic!("unknown step"),
        }
    }

    fn expect_request(&mut self, expected: &Value) {
        let count = self.nonces.len();
        let request = self.borrower.request(self.now, || count.to_string()).expect("none is due");
        assert_eq!(json!(request.ticket), expected["ticket"]);
        match expected["nonce"].as_str() {
            Some("same") => assert_eq!(Some(&request.nonce), self.nonces.last()),
            _ => assert!(!self.nonces.contains(&request.nonce)),
        }
        assert!(expected["replica"].is_null() || expected["replica"] == request.replica);
        self.nonces.push(request.nonce);
    }

    fn answer(&mut self, mut body: Value) {
        if let Some(name) = body["layout"].as_str() {
            body["layout"] = self.file["layouts"][name].clone();
        }
        if body["nonce"] == "$same" {
            body["nonce"] = json!(self.nonces.last());
        }
        self.reply(&json!({ "status": 200 }), &body);
        if self.layout.is_null() && self.borrower.shape.is_some() {
            self.layout = body["layout"].take();
        }
    }

    fn reply(&mut self, head: &Value, body: &Value) {
        let retry_after = Duration::from_secs(head["retry_after"].as_u64().unwrap_or(0));
        let outcome = match u16::try_from(head["status"].as_u64().unwrap()).unwrap() {
            200 => Answer::read(body).ok_or_else(|| Miss::new("a", Some(200), "unreadable")),
            status => Err(Miss { retry_after, ..Miss::of_answer("a", status, body) }),
        };
        self.borrower.receive(self.now, outcome);
    }

    fn advance(&mut self, monotonic: &Value, wall: &Value) {
        self.now.monotonic += Duration::from_millis(monotonic.as_u64().unwrap());
        self.wall_millis += wall.as_i64().unwrap();

        let passed = i64::try_from(self.now.monotonic.as_millis()).unwrap() - 1_000;
        let offset = self.wall_millis - passed;
        if offset - self.least_offset > JUMP_MILLIS {
            self.now.era += 1;
            self.least_offset = offset;
        }
        self.least_offset = self.least_offset.min(offset);
    }

    fn next_id(&mut self) -> Option<u128> {
        let layout = Some(&self.layout).filter(|layout| !layout.is_null())?;
        let nanos = |number: &Value| number.as_str().unwrap().parse::<i128>().unwrap();
        let mask = |key: &str| u128::from_str_radix(layout[key].as_str().unwrap(), 16).unwrap();

        let wall = nanos(&self.file["wall_unix_nanos"]) + i128::from(self.wall_millis) * 1_000_000;
        let tick_nanos = i128::from(layout["tick_nanos"].as_u64().unwrap());
        let now = u64::try_from((wall - nanos(&layout["epoch_unix_nanos"])) / tick_nanos).unwrap();
        let sequence = self.position.filter(|last| last.0 == now).map_or(0, |last| last.1 + 1);

        let mut windows = self.borrower.windows(self.now).iter();
        let window = windows.find(|window| (window.from..window.until).contains(&now))?;
        if sequence >> mask("sequence_mask").count_ones() != 0 {
            return None;
        }

        self.position = Some((now, sequence));
        let parts = [(now, "tick_mask"), (window.node, "node_mask"), (sequence, "sequence_mask")];
        Some(parts.iter().fold(mask("constant"), |id, part| id | deposit(part.0, mask(part.1))))
    }

    fn why_no_id(&self) -> &'static str {
        match self.borrower.failure() {
            Some(RoundFailure::OtherLayout(_)) => "layout",
            _ if self.closed.is_some() => "closed",
            Some(RoundFailure::Refused(misses) | RoundFailure::Replaced(misses)) => {
                assert_eq!(misses.last().unwrap().message, self.last_message);
                "refused"
            }
            _ => "waits",
        }
    }
}

fn deposit(value: u64, mask: u128) -> u128 {
    let places = (0..u128::BITS).filter(|place| mask >> place & 1 == 1);
    places.enumerate().map(|(bit, place)| (u128::from(value) >> bit & 1) << place).sum()
}

fn file() -> Value {
    serde_json::from_str(include_str!("../../../tests/exchanges.json")).unwrap()
}

#[test]
fn reference_exchanges() {
    let file = file();
    // The other scripts need rule 3.
    let scripts =
        file["scripts"].as_array().unwrap().iter().filter(|script| script["store_time"] != true);
    assert!(scripts.clone().count() > 40);
    for script in scripts {
        let replicas = script["replicas"].as_u64().unwrap_or(1);
        let mut stage = Stage::new(&file, replicas.try_into().unwrap());
        for step in script["steps"].as_array().unwrap() {
            println!("{}: {step}", script["name"]); // the last line shows where a failure is
            step.as_object()
                .unwrap()
                .iter()
                .for_each(|(step, argument)| stage.play(step, argument));
        }
    }
}

#[test]
fn reference_a_scheme_has_the_shape_that_a_lender_writes() {
    let scheme = idgen_core::Scheme::of::<idgen_snowflake::Snowflake>();
    let ours = Shape::of(&scheme.layout, scheme.timebase.unwrap());
    for (name, layout) in file()["layouts"].as_object().unwrap() {
        let answer = json!({
            "ticket": "t", "nonce": "n", "layout": layout, "now": "0",
            "window_ms": 1, "again_ms": 1, "windows": [],
        });
        let theirs = Answer::read(&answer).unwrap().shape;
        assert_eq!(ours.has_same_ids(&theirs), name == "snowflake", "{name}");
    }
}

#[test]
fn starts_that_were_refused_together_come_back_at_different_times() {
    let now = Moment { monotonic: Duration::from_secs(1), era: 1 };
    let pause = |number: u32| {
        let mut borrower = Borrower::new(1, 0, None, now);
        borrower.request(now, || number.to_string());
        let retry_after = Duration::from_secs(1);
        borrower.receive(now, Err(Miss { retry_after, ..Miss::new("a", Some(503), "busy") }));
        borrower.pause(now).as_millis() / 100
    };
    let tenths: std::collections::BTreeSet<_> = (0..200).map(pause).collect();
    assert_eq!(tenths, (10..20).collect());
}
