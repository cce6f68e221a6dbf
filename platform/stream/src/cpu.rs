//! Decides which optional CPU instructions this process uses.
//!
//! The environment variable `IDGEN_CPU_MASK` lists features that the process must not use, with
//! commas between them: `IDGEN_CPU_MASK=avx2,vaes`. The word `all` masks every feature, and unknown
//! words mask nothing. The variable is read once, at the first use. Tests use it to run the code
//! for older processors.
//!
//! Do not fork while another thread is in `std::env::set_var`. The standard library's lock on the
//! environment would stay held in the child, and reading the variable would hang there.
//!
//! Invariant: [`Feature::is_used`] is true only if the processor has the feature. The unsafe code
//! of this crate relies on that.

use std::sync::atomic::{AtomicU8, Ordering};

/// A bit for each feature in use, plus [`DETECTED`]. All threads compute the same value and publish
/// no other data with it, so relaxed ordering is enough.
static USED: AtomicU8 = AtomicU8::new(0);

/// Set after detection, so that [`USED`] is not 0 even if no feature is in use.
const DETECTED: u8 = 1 << 7;

/// A group of instructions that not every processor has.
///
/// # Example
/// ```
/// use idgen_stream::cpu::Feature;
///
/// assert!(!(Feature::Avx2.is_used() && Feature::Neon.is_used()));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Feature {
    /// Byte shuffles on x86-64.
    Ssse3,
    /// Vectors of 32 bytes on x86-64.
    Avx2,
    /// A round of AES on one block, on x86-64 and aarch64.
    Aes,
    /// A round of AES on two blocks, on x86-64.
    Vaes,
    /// Vectors of 16 bytes on aarch64.
    Neon,
}

impl Feature {
    /// All features.
    pub const ALL: &[Self] = &[Self::Ssse3, Self::Avx2, Self::Aes, Self::Vaes, Self::Neon];

    /// The feature's name in `IDGEN_CPU_MASK`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ssse3 => "ssse3",
            Self::Avx2 => "avx2",
            Self::Aes => "aes",
            Self::Vaes => "vaes",
            Self::Neon => "neon",
        }
    }

    /// Whether the processor has the feature, and `IDGEN_CPU_MASK` does not mask it.
    #[must_use]
    #[inline(always)]
    pub fn is_used(self) -> bool {
        let used = USED.load(Ordering::Relaxed);
        used & self.bit() != 0 || (used == 0 && detect() & self.bit() != 0)
    }

    #[inline(always)]
    const fn bit(self) -> u8 {
        1 << self as u8
    }

    /// Whether the processor has the feature, whatever the mask says.
    #[inline]
    pub(crate) fn is_present(self) -> bool {
        match self {
            #[cfg(target_arch = "x86_64")]
            Self::Ssse3 => is_x86_feature_detected!("ssse3"),
            #[cfg(target_arch = "x86_64")]
            Self::Avx2 => is_x86_feature_detected!("avx2"),
            #[cfg(target_arch = "x86_64")]
            Self::Aes => is_x86_feature_detected!("aes"),
            #[cfg(target_arch = "x86_64")]
            Self::Vaes => is_x86_feature_detected!("vaes"),
            #[cfg(target_arch = "aarch64")]
            Self::Aes => std::arch::is_aarch64_feature_detected!("aes"),
            #[cfg(target_arch = "aarch64")]
            Self::Neon => std::arch::is_aarch64_feature_detected!("neon"),
            _ => false,
        }
    }

    fn is_masked_by(self, mask: &str) -> bool {
        let mut words = mask.split(',').map(str::trim);
        words.any(|word| word.eq_ignore_ascii_case(self.name()) || word.eq_ignore_ascii_case("all"))
    }
}

/// Runs `work`, compiled for AVX2 (32-byte vectors) if this process uses AVX2, and compiled as
/// usual otherwise. Only code that the compiler inlines into `work` can use the wider vectors.
#[inline]
pub fn with_wide_vectors(work: impl FnOnce()) {
    #[cfg(target_arch = "x86_64")]
    #[expect(unsafe_code, reason = "not every processor has these instructions")]
    if Feature::Avx2.is_used() {
        #[target_feature(enable = "avx2")]
        fn with_avx2(work: impl FnOnce()) {
            work();
        }
        // SAFETY: `is_used` is true only if the processor has AVX2.
        return unsafe { with_avx2(work) };
    }
    work();
}

#[cold]
fn detect() -> u8 {
    let mask = std::env::var("IDGEN_CPU_MASK").unwrap_or_default();
    let is_usable = |feature: &&Feature| feature.is_present() && !feature.is_masked_by(&mask);
    let usable = Feature::ALL.iter().filter(is_usable);
    let used = usable.fold(DETECTED, |bits, feature| bits | feature.bit());
    USED.store(used, Ordering::Relaxed);
    used
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mask_names_whole_features() {
        let masked = |mask| -> Vec<_> {
            Feature::ALL.iter().copied().filter(|feature| feature.is_masked_by(mask)).collect()
        };
        assert_eq!(masked(""), []);
        assert_eq!(masked("vaes"), [Feature::Vaes]);
        assert_eq!(masked("AES, avx2,mmx"), [Feature::Avx2, Feature::Aes]);
        assert_eq!(masked("all"), Feature::ALL);
    }

    /// A process reads its mask only once, so each mask needs a new process.
    #[test]
    #[cfg(all(target_arch = "x86_64", not(miri)))] // an emulated program cannot start itself
    fn tests_pass_under_masks() {
        for mask in ["avx2,vaes", "all"] {
            let output = std::process::Command::new(std::env::current_exe().unwrap())
                .args(["--skip", "under_masks"])
                .env("IDGEN_CPU_MASK", mask)
                .output()
                .unwrap();
            let report = String::from_utf8_lossy(&output.stdout);
            assert!(output.status.success() && !report.contains(" 0 passed"), "{mask}: {report}");
        }
    }

    #[test]
    fn the_environment_masks_features() {
        let mask = std::env::var("IDGEN_CPU_MASK").unwrap_or_default();
        for feature in Feature::ALL {
            assert_eq!(feature.is_used(), feature.is_present() && !feature.is_masked_by(&mask));
        }
    }
}
