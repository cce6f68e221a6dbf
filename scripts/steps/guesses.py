"""Checks that the compiler's error names the right call if a program makes a likely mistake.

usage: guesses.py ARGUMENTS

ARGUMENTS is a file with the arguments that Cargo passes to rustdoc for the doctests of the crate `idgen`.
"""

import subprocess
import sys
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory

PROGRAM = """
use std::time::SystemTime;
use idgen::layout::{Field, Kind, Layout};
use idgen::prelude::*;

struct Order { id: Ulid }

macro_rules! scheme {
    ($first:ident, $second:ident $(, $compute:item)?) => {
        enum Own {}
        impl IdScheme for Own {
            type Word = u64;
            const NAME: &'static str = "own";
            const LAYOUT: Layout = Layout::new(64, &[Field::new(Kind::$first, 32), Field::new(Kind::$second, 32)]);
            const TIMEBASE: Option<idgen::Timebase> = None;
            const TEXT: idgen::text::Form = idgen::text::Form::Decimal;
            $($compute)?
        }
    };
}

pub fn guess(ids: Ids<Snowflake>, id: Id<UuidV7>, order: Order, text: &str) { GUESS; }
"""

COMPUTE = "fn compute(word: u64) -> u64 { word }"

# Each mistake, and what its error must say.
GUESSES = {
    "Snowflake::generate()": "Ids::<Snowflake>::from_env()",
    "Id::<Snowflake>::generate()": "Ids::<Snowflake>::from_env()",
    "let _: Id<Snowflake> = Id::generate()": "Snowflake>::from_env()",
    'println!("{}", order.id)': "the type of its ids is `Id<Scheme>`",
    "order.id.to_string()": "the type of its ids is `Id<Ulid>`",
    "Order { id: text.parse().unwrap() }": "write `Id<idgen::prelude::Ulid>`",
    "SystemTime::from(id.time().unwrap())": "call `time.to_system_time()?`",
    "id.timestamp()": "there is a method `time`",
    "Id::<UuidV7>::parse_str(text)": "call `text.parse()`",
    "let _: Id<UuidV7> = Id::parse_str(text).unwrap()": "call `text.parse()`",
    "Id::<Ulid>::from_string(text)": "call `text.parse()`",
    "ids.iter()": "there is a method `generate_batch`",
    f"scheme!(Computed, Tick, {COMPUTE}); text.parse::<Id<Own>>()": "must be the layout's last field",
    "scheme!(Tick, Computed); text.parse::<Id<Own>>()": "add `fn compute`",
    f'scheme!(Tick, Computed, {COMPUTE}); let _id: Id<Own> = idgen::id!("0")': "call `parse` on the string",
}


def libraries() -> list[str]:
    arguments = Path(sys.argv[1]).read_text().split("\0")
    return [word for pair in pairwise(arguments) if pair[0] in ("--extern", "-L") for word in pair]


def errors_of(guess: str) -> str:
    with TemporaryDirectory() as folder:
        # Some errors arise only when code is generated.
        command = ["rustc", "-", "--edition=2024", "--crate-type=lib", "--cap-lints=allow", "--out-dir", folder]
        program = PROGRAM.replace("GUESS", guess)
        done = subprocess.run([*command, *libraries()], input=program, capture_output=True, text=True, check=False)
    return done.stderr


def main() -> None:
    if errors := errors_of("()"):
        sys.exit(f"error: the program does not compile without a guess:\n{errors}")

    for guess, advice in GUESSES.items():
        errors = errors_of(guess)
        if advice not in errors:
            sys.exit(f"error: the compiler's error for `{guess}` does not say: {advice}\n{errors}")
    print(f"the errors of {len(GUESSES)} guesses name the right call")


main()
