//! The thresholds that decide how a disciplined clock reacts to a jump of wall time.

use core::time::Duration;

use crate::value_error::{Fault, ValueError};

/// What the disciplined clock does when wall time is too far away to slew towards it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum OnAlert {
    /// The clock ignores wall time and advances with monotonic time, until wall time is plausible
    /// again or the operator changes the policy.
    #[default]
    Hold,
    /// The clock trusts wall time. If wall time is ahead, the clock jumps to it; if it is behind,
    /// the clock slews towards it.
    Follow,
}

/// The thresholds and policies of a disciplined clock.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::{DisciplineSettings, OnAlert};
///
/// let mut settings = DisciplineSettings::default();
/// settings.skew = Duration::from_secs(2);
/// settings.on_alert = OnAlert::Follow;
/// assert_eq!(settings.check(), Ok(()));
///
/// settings.slew_percent = 80;
/// let error = settings.check().unwrap_err();
/// assert_eq!(error.to_string(), "slew_percent 80 is out of range; choose 1 to 50");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct DisciplineSettings {
    /// The largest backward jump of wall time that the clock follows. The default is 1 s.
    ///
    /// If wall time jumps back further, the clock does not go back with it. The clock continues
    /// from its last time, and runs slower until wall time catches up.
    ///
    /// The size of a jump is measured from the latest time that the clock has returned, or from the
    /// latest timestamp in an id if that is later.
    pub regression: Duration,
    /// The largest forward jump of wall time that the clock follows at once. After a larger jump,
    /// the clock runs faster (slews) until it catches up. The default is 5 s.
    pub skew: Duration,
    /// The largest gap to wall time that the clock closes automatically by slewing. For a larger
    /// gap, `on_alert` decides what happens. The default is 30 s.
    pub alert: Duration,
    /// How fast the clock slews, in percent of real time, from 1 to 50. The default is 10.
    pub slew_percent: u32,
    /// What the clock does if the gap to wall time exceeds `alert`. The default is
    /// [`OnAlert::Hold`].
    pub on_alert: OnAlert,
    /// Whether some generators may follow a large forward jump while the process clock ignores it.
    ///
    /// This applies to generators with random bits and to leases in a state folder. An `hlc`
    /// generator follows the jump if an observed id confirms it. The default is `false`, but the
    /// process clock uses `true` unless you configure it.
    pub follow_forward: bool,
    /// The largest acceptable error of the system's clock, as the time service (such as NTP)
    /// measures it. Above this limit, the disciplined clock reports that the system's time is
    /// drifting. The default is 100 ms.
    pub ntp_offset: Duration,
    /// How often the clock asks the operating system what error the time service reports. The
    /// default is every 10 s.
    pub ntp_interval: Duration,
}

impl Default for DisciplineSettings {
    fn default() -> Self {
        Self {
            regression: Duration::from_secs(1),
            skew: Duration::from_secs(5),
            alert: Duration::from_secs(30),
            slew_percent: 10,
            on_alert: OnAlert::Hold,
            follow_forward: false,
            ntp_offset: Duration::from_millis(100),
            ntp_interval: Duration::from_secs(10),
        }
    }
}

impl DisciplineSettings {
    /// Checks the thresholds.
    ///
    /// # Errors
    /// Returns an error unless `regression <= skew <= alert` and `slew_percent` is between 1 and
    /// 50.
    pub fn check(&self) -> Result<(), ValueError> {
        let Self { regression, skew, alert, slew_percent: percent, .. } = *self;
        if !(1..=50).contains(&percent) {
            return Err(ValueError(Fault::SlewPercent(percent)));
        }
        if regression > skew || skew > alert {
            return Err(ValueError(Fault::Thresholds { regression, skew, alert }));
        }
        Ok(())
    }
}
