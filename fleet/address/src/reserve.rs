//! The size of a reserve: the part of a store's node ids whose windows outlast an outage.

use core::fmt;
use core::ops::RangeInclusive;
use core::time::Duration;

use idgen_core::Name;

/// The share of the node ids that a reserve has by default, in percent.
const HALF: u8 = 50;

/// The longest outage, in seconds. A reserve is also unavailable for this long after a loss.
const MAX_OUTAGE_SECONDS: u32 = 7 * 86_400;

/// How long id generation continues without the store, and how many node ids are set aside for that.
///
/// # Example
/// ```
/// # use idgen_address::Reserve;
/// use core::time::Duration;
///
/// let reserve = Reserve::new(Duration::from_secs(3_600))?.with_percent(25)?;
/// assert_eq!(reserve.to_string(), "outage=1h&reserve=25");
/// assert_eq!(reserve.split(&(0..=1_023)), Some((0..=767, 768..=1_023)));
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reserve {
    seconds: u32,
    percent: u8,
}

impl Reserve {
    /// A reserve of half of the node ids, for outages of up to this length.
    ///
    /// # Errors
    /// Unless the length is a whole number of seconds, from 1 s to 7 days.
    pub fn new(outage: Duration) -> Result<Self, String> {
        match u32::try_from(outage.as_secs()) {
            Ok(seconds @ 1..=MAX_OUTAGE_SECONDS) if outage.subsec_nanos() == 0 => {
                Ok(Self { seconds, percent: HALF })
            }
            _ => {
                Err("the outage must be a whole number of seconds from 1s to 168h, such as 1h"
                    .into())
            }
        }
    }

    /// The same reserve with this share of the node ids.
    ///
    /// # Errors
    /// If the share is not in 1..=50. A process needs a usual node id for each one of the reserve.
    pub fn with_percent(self, percent: u8) -> Result<Self, String> {
        match percent {
            1..=HALF => Ok(Self { percent, ..self }),
            _ => Err("the reserve must be 1 to 50 percent of the node ids".into()),
        }
    }

    /// How long id generation continues without the store.
    #[must_use]
    pub const fn outage(self) -> Duration {
        Duration::from_secs(self.seconds as u64)
    }

    /// Returns the outage and the share, as a store records them.
    #[doc(hidden)]
    #[must_use]
    pub const fn seconds_and_percent(self) -> (u32, u8) {
        (self.seconds, self.percent)
    }

    /// Divides a store's node ids into the usual ones and those of the reserve, which are the
    /// highest. Returns `None` if the reserve's share is less than one node id.
    #[must_use]
    pub fn split(
        self,
        nodes: &RangeInclusive<u64>,
    ) -> Option<(RangeInclusive<u64>, RangeInclusive<u64>)> {
        let first = *nodes.start();
        let last = *nodes.end();
        let count = u128::from(last - first) + 1;
        // The share is at most half of 2^64, so it fits.
        let share = u64::try_from(count * u128::from(self.percent) / 100).ok()?;
        if share == 0 {
            return None;
        }

        let last_usual = last - share;
        Some((first..=last_usual, last_usual + 1..=last))
    }

    /// The namespace that holds this reserve of the namespace `usual`. The margins of a namespace
    /// must never change, so each reserve has a name of its own.
    #[must_use]
    pub fn namespace(self, usual: Name) -> Name {
        let fingerprint = crc32fast::hash(format!("{usual} {self}").as_bytes());

        // Truncate the name, so that it stays within the length limit with its suffix.
        let stem: String = usual.as_str().chars().take(13).collect();
        // The name is always valid: it is a short prefix of a valid one, with a plain suffix.
        Name::try_new(&format!("{stem}-r{fingerprint:08x}")).unwrap_or(usual)
    }

    /// Whether [`namespace`](Self::namespace) may have made this name.
    #[must_use]
    pub fn is_namespace(name: Name) -> bool {
        stem(name.as_str(), "-r").is_some()
    }

    /// The arguments of `idgen store reserve` that set this reserve.
    #[must_use]
    pub fn arguments(self) -> String {
        self.text("", " --percent ")
    }

    /// Formats the outage and the share, each after its label. The default share is left out.
    fn text(self, outage_label: &str, share_label: &str) -> String {
        let share = if self.percent == HALF {
            String::new()
        } else {
            format!("{share_label}{}", self.percent)
        };

        match self.seconds {
            seconds if seconds % 3_600 == 0 => format!("{outage_label}{}h{share}", seconds / 3_600),
            seconds if seconds % 60 == 0 => format!("{outage_label}{}m{share}", seconds / 60),
            seconds => format!("{outage_label}{seconds}s{share}"),
        }
    }
}

/// Formats the options that name this reserve in an address.
impl fmt::Display for Reserve {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text("outage=", "&reserve="))
    }
}

/// Returns the part of a derived namespace's name before `separator` and a fingerprint of 8
/// hexadecimal digits, if the name ends with those.
#[must_use]
pub fn stem<'a>(name: &'a str, separator: &str) -> Option<&'a str> {
    let (stem, end) = name.split_at_checked(name.len().checked_sub(8)?)?;
    let is_fingerprint = end.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_fingerprint { stem.strip_suffix(separator) } else { None }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn hour() -> Reserve {
        Reserve::new(Duration::from_secs(3_600)).unwrap()
    }

    proptest! {
        #[test]
        fn prop_each_node_id_is_usual_or_reserved(
            one in prop_oneof![0..9_u64, any::<u64>()], other in prop_oneof![0..9_u64, any::<u64>()],
            percent in 1..=HALF,
        ) {
            let (first, last) = (one.min(other), one.max(other));
            let split = hour().with_percent(percent).unwrap().split(&(first..=last));
            prop_assert!(split.is_some() || last - first < 100);
            if let Some((usual, reserved)) = split {
                prop_assert_eq!((*usual.start(), *reserved.end()), (first, last));
                prop_assert_eq!(usual.end() + 1, *reserved.start());
                prop_assert!(usual.end() - first >= last - reserved.start());
            }
        }
    }

    /// The names are stored, so they must stay as they are.
    #[test]
    fn each_reserve_of_each_namespace_has_its_own_name() {
        let short = Name::new("snowflake");
        let long = "orders-of-customers-";
        let names = [
            hour().namespace(short),
            hour().with_percent(25).unwrap().namespace(short),
            hour().namespace(Name::new(&format!("{long}one"))),
            hour().namespace(Name::new(&format!("{long}two"))),
        ];
        assert_eq!(names[0].as_str(), "snowflake-r7891abcd");
        assert!(names[0] != names[1] && names[2] != names[3]);
        assert!(names.into_iter().all(Reserve::is_namespace) && !Reserve::is_namespace(short));
    }
}
