//! Compares the speed of three built-in schemes and one of your own. They take turns, so other load
//! slows all of them alike.
//!
//! `IDGEN_STORE=this-machine cargo run -p idgen-examples --example compare --release`

use idgen::layout::{Field, Kind, Layout};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{Name, Recipe, Scheme, Timebase};
use idgen_bench::{Contender, Plan, compare};

/// A scheme of your own.
enum Event {}

impl IdScheme for Event {
    type Word = u128;
    const NAME: &'static str = "own-type";
    const LAYOUT: Layout = Layout::new(
        128,
        &[Field::new(Kind::Tick, 44), Field::new(Kind::Sequence, 20), Field::new(Kind::Random, 64)],
    );
    const TIMEBASE: Option<Timebase> = UuidV7::TIMEBASE;
    const TEXT: Form = Form::Base32;
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let snowflake = Ids::<Snowflake>::from_env()?;
    let uuid = Ids::<UuidV7>::from_env()?;
    let ulid = AnyIds::from_env("ulid")?; // a scheme that is chosen at run time works too
    let own_type = Ids::<Event>::from_env()?;
    // The same layout as a string, which gets the generator of a configuration file.
    let own_text = AnyIds::without_lease(Recipe::of(Scheme {
        name: Name::new("own-text"),
        layout: "tick=44:sequence=20:random=64".parse()?,
        ..Scheme::of::<Event>()
    }))?;
    let mut contenders = [
        Contender::generating(&snowflake),
        Contender::generating(&uuid),
        Contender::generating(&ulid),
        Contender::generating(&own_type),
        Contender::generating(&own_text),
    ];
    let figures = compare(&mut contenders, &Plan::FULL, || ());
    println!("scheme     cost of a call  × snowflake  sustained ids/s  limited by");
    for one in &figures {
        let ratio = one.ratio_to(&figures[0]);
        let is_full = one.layout_limit().is_some_and(|limit| limit <= one.a_second());
        let limit = if is_full { "the layout" } else { "the processor" };
        let (name, nanos, rate) = (one.name(), one.nanos(), one.a_second());
        println!("{name:<10} {nanos:>11.1} ns {ratio:>12.2} {rate:>16.0}  {limit}");
    }
    Ok(())
}
