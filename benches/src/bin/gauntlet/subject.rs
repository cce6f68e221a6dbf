//! Describes a generator under test: how to build it, and which properties to check.

use std::path::Path;
use std::time::Duration;

/// Makes one id, as a number. Returning an error is allowed, but a panic counts as a failure.
pub type Next = Box<dyn FnMut() -> Result<u128, String>>;

/// Builds a generator with this node id, or with any node id if `None`. The generator can keep
/// state in the folder.
pub type Build = Box<dyn Fn(Option<u64>, &Path) -> Result<Next, String>>;

/// A generator under test.
pub struct Subject {
    pub name: String,
    /// The name of the generator's package.
    pub package: &'static str,
    pub build: Build,
    /// Reads the milliseconds since 1970 from an id. `None` if ids contain no time.
    pub millis: Option<Box<dyn Fn(u128) -> i64>>,
    /// `None` if ids have no node id.
    pub node: Option<Nodes>,
    /// Whether the ids of one generator are promised to increase.
    pub ordered: bool,
    /// Length of a tick. A call that waits for up to three ticks does not count as a hang.
    pub tick: Duration,
    /// The time to set the clock to before the test, in milliseconds since 1970. This is for
    /// schemes whose time field has already run out. `None` keeps the machine's time.
    pub begins: Option<i64>,
    pub ends: End,
    /// Whether idgen's guarantees cover this generator in this setup. If they do, any failure of
    /// the generator makes the whole test program fail.
    pub promised: bool,
    pub copying: Copying,
}

/// The node ids of a generator.
pub struct Nodes {
    /// Reads the node id from an id.
    pub read: Box<dyn Fn(u128) -> u64>,
    pub greatest: u64,
}

/// The end of the time field.
pub enum End {
    /// At this time, in milliseconds since 1970.
    At(i64),
    /// Before the end of this year.
    Before(i64),
}

/// Makes a generator and its copy. They can keep state in the folder.
type Copies = dyn Fn(&Path) -> [Next; 2];

/// Whether a generator can be copied.
pub enum Copying {
    /// The generator can be copied. This function makes a generator and its copy.
    Made(Box<Copies>),
    /// The generator's type is not `Clone`. Assertions with [`IsClone`] check this at compile time.
    Refused,
    /// The ids come from a plain function, so there is no generator object to copy.
    NoGenerator,
}

impl Copying {
    /// Makes a [`Copying::Made`] for a generator that needs no folder for its state.
    pub fn made(copies: fn() -> [Next; 2]) -> Self {
        Self::Made(Box::new(move |_| copies()))
    }
}

/// `IsClone::<T>::YES` tells at compile time whether `T` implements `Clone`.
pub struct IsClone<T>(std::marker::PhantomData<T>);

/// The default for types that are not `Clone`.
pub trait Not {
    const YES: bool = false;
}

impl<T> Not for IsClone<T> {}

impl<T: Clone> IsClone<T> {
    pub const YES: bool = true;
}

const _: () = assert!(IsClone::<u64>::YES && !IsClone::<std::sync::Mutex<u64>>::YES);
