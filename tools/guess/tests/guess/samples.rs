//! Simulates the ids of real systems, without using the crate's layouts, alphabets or estimates.

use idgen_testkit::SplitMix64;

use crate::NOW_MILLIS;

const BASE36: &str = "0123456789abcdefghijklmnopqrstuvwxyz";
const BASE62: &str = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const BASE64: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const CROCKFORD: &str = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const FIREBASE: &str = "-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz";
const SPOTIFY: &str = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const BASE57: &str = "23456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
const TID: &str = "234567abcdefghijklmnopqrstuvwxyz";

/// A simulated source of ids, as a tuple of:
///
/// - a label, whose first word is the name of the id format,
/// - the year in which the source began to make ids,
/// - a function that makes an id for a time in Unix milliseconds.
pub(crate) type System = (&'static str, u128, fn(&mut Random, u128) -> String);

pub(crate) const PUBLIC: &[System] = &[
    ("twitter", 2016, |r, ms| {
        let sequence = if ms > year(2023) { r.below(500) } else { r.small_number() };
        snowflake(ms - 1_288_834_974_657, 320 + r.below(64), sequence)
    }),
    ("twitter 2011 to 2014", 2023, |r, ms| {
        let ms = ms - (year(2023) - year(2011));
        snowflake(ms - 1_288_834_974_657, 32 + r.below(8), r.small_number() / 2)
    }),
    ("discord", 2016, |r, ms| {
        let worker = if r.below(10) == 0 { r.below(31) } else { r.below(3) };
        let process = if r.below(10) == 0 { r.below(31) } else { r.small_number() };
        let limit = if r.below(2) == 0 { 31 } else { 200 };
        snowflake(ms - 1_420_070_400_000, worker << 5 | process, r.below(limit))
    }),
    ("instagram", 2012, |r, ms| instagram(r, ms).to_string()),
    ("instagram link", 2016, |r, ms| digits(instagram(r, ms), BASE64, 11)),
    ("mastodon", 2018, |r, ms| (ms << 16 | r.bits(16)).to_string()),
    ("linkedin", 2015, |r, ms| snowflake(ms, 96 + r.below(64), r.small_number() / 2)),
    ("instagram with user", 2013, |r, ms| format!("{}_{}", instagram(r, ms), r.bits(33))),
    ("tiktok", 2018, |r, ms| {
        let low = r.small_number() << 14 | r.below(14) << 8 | r.below(48);
        ((ms / 1_000) << 32 | (ms % 1_000) << 22 | low).to_string()
    }),
    ("tiktok of one region", 2018, |r, ms| {
        let low = r.small_number() << 14 | 13 << 8 | [1, 2, 5, 6][r.below(4) as usize];
        ((ms / 1_000) << 32 | (ms % 1_000) << 22 | low).to_string()
    }),
    ("tiktok with random low bits", 2018, |r, ms| ((ms / 1_000) << 32 | r.bits(32)).to_string()),
    ("base64url", 2012, |r, _| {
        let word = versioned(r.bits(128), 4);
        digits(word >> 2, BASE64, 21) + &digits((word & 3) << 4, BASE64, 1)
    }),
    ("youtube", 2006, |r, _| digits(r.bits(64) << 2, BASE64, 11)),
    ("spotify", 2009, |r, _| digits(versioned(r.bits(128), 4), SPOTIFY, 22)),
    ("stripe", 2012, |r, ms| match ms % 2 {
        0 => format!("cus_{}", r.text(BASE62, 14)),
        _ => format!("pi_{}", r.text(BASE62, 24)),
    }),
    ("tid", 2023, |r, ms| digits((ms * 1_000 + r.below(1_000)) << 10 | r.bits(5), TID, 13)),
    ("objectid", 2010, |r, ms| format!("{:08x}{:016x}", ms / 1_000, r.bits(64))),
    ("firebase", 2014, |r, ms| digits(ms << 72 | r.bits(72), FIREBASE, 20)),
    ("unix-time s", 2005, |_, ms| (ms / 1_000).to_string()),
    ("unix-time ms", 2005, |_, ms| ms.to_string()),
    ("uuid-v1", 2000, |r, ms| uuid(version_1(r, ms))),
    ("uuid-v4", 2000, |r, _| uuid(versioned(r.bits(128), 4))),
    ("uuid-v4 hex", 2000, |r, _| format!("{:032x}", versioned(r.bits(128), 4))),
    ("uuid-v5", 2005, |r, _| uuid(versioned(r.bits(128), 5))),
    ("uuid-v7", 2022, |r, ms| uuid(versioned(ms << 80 | r.bits(80), 7))),
    ("uuid-v1 from MySQL", 2018, |r, ms| {
        let hex = format!("{:032X}", version_1(r, ms));
        [&hex[12..16], &hex[8..12], &hex[..8], &hex[16..]].concat()
    }),
    ("uuid-v7 from .NET", 2022, |r, ms| dotnet(versioned(ms << 80 | r.bits(80), 7))),
    ("uuid-v4 from .NET", 2002, |r, _| dotnet(versioned(r.bits(128), 4))),
    ("ulid", 2017, |r, ms| digits(ms << 80 | r.bits(80), CROCKFORD, 26)),
    ("nanoid", 2018, |r, _| r.text(BASE64, 21)),
    ("cuid", 2013, |r, ms| {
        format!("c{}{}{}", digits(ms, BASE36, 8), digits(r.bits(9), BASE36, 4), r.text(BASE36, 12))
    }),
    ("cuid2", 2023, |r, _| r.text(&BASE36[10..], 1) + &r.text(BASE36, 23)),
    ("ksuid", 2018, |r, ms| {
        // A KSUID is a count of seconds followed by 128 random bits, written as 27 digits in
        // base 62. It does not fit a `u128`, so build it in two parts. Choose the first 12 digits
        // so that the 128 bits are near the middle of their range. The other 15 digits can then be
        // random without changing the seconds.
        let per_second = u128::MAX / 62_u128.pow(15);
        let high = (ms / 1_000 - 1_400_000_000) * per_second + per_second / 2;
        digits(high, BASE62, 12) + &r.text(BASE62, 15)
    }),
    ("xid", 2016, |r, ms| digits((ms / 1_000) << 68 | r.bits(64) << 4, &BASE36[..32], 20)),
    ("shortuuid", 2012, |r, _| digits(versioned(r.bits(128), 4), BASE57, 22)),
    ("tsid", 2021, |r, ms| digits((ms - 1_577_836_800_000) << 22 | r.bits(22), CROCKFORD, 13)),
    ("scru128", 2022, |r, ms| digits(ms << 80 | r.bits(80), BASE36, 25)),
    ("timeflake", 2021, |r, ms| digits(ms << 80 | r.bits(80), BASE62, 22)),
];

/// Id formats that companies use internally. Most are simulated with four nodes.
pub(crate) const PRIVATE: &[System] = &[
    ("snowflake", 2026, |r, ms| snowflake(ms - 1_577_836_800_000, r.node(), r.small_number())),
    ("unix-snowflake", 2015, |r, ms| snowflake(ms, r.node(), r.small_number())),
    ("sonyflake", 2016, |r, ms| {
        let machine = r.node() * 9_973;
        (((ms - 1_409_529_600_000) / 10) << 24 | r.small_number() << 16 | machine).to_string()
    }),
    ("yitter", 2022, |r, ms| {
        ((ms - 1_582_136_402_000) << 12 | r.node() << 6 | (5 + r.small_number())).to_string()
    }),
    ("leaf", 2018, |r, ms| snowflake(ms - 1_288_834_974_657, r.node(), r.below(100))),
    ("pgedge", 2024, |r, ms| snowflake(ms - 1_672_531_200_000, r.node(), r.small_number())),
    ("edb", 2022, |r, ms| snowflake(ms - 1_475_798_400_000, r.node(), r.small_number())),
    ("hutool with node 0", 2017, |r, ms| {
        snowflake(ms - 1_288_834_974_657, 0, r.small_number() / 2)
    }),
    ("hutool", 2017, |r, ms| snowflake(ms - 1_288_834_974_657, r.node(), r.small_number())),
    ("mybatis-plus", 2017, |r, ms| {
        snowflake(ms - 1_288_834_974_657, r.bits(10), 1 + r.below(2) + r.small_number() / 3)
    }),
    ("shardingsphere", 2018, |r, ms| {
        snowflake(ms - 1_477_958_400_000, 0, r.below(2) + r.small_number() / 3)
    }),
    ("seata", 2022, |r, ms| {
        (r.bits(10) << 53 | (ms - 1_588_435_200_000) << 12 | r.bits(12)).to_string()
    }),
];

/// Systems that the crate does not know. Their first word names no format.
pub(crate) const UNKNOWN: &[System] = &[
    ("unknown: 41:10:12 from 2019, four nodes", 2020, |r, ms| {
        snowflake(ms - 1_546_300_800_000, r.node() - 1, r.small_number())
    }),
    ("unknown: 41:10:12 from 2012, any node", 2013, |r, ms| {
        snowflake(ms - 1_325_376_000_000, r.bits(10), r.small_number())
    }),
    ("unknown: 40 bits from 2017, 23 random bits", 2018, |r, ms| {
        ((ms - 1_498_867_200_000) << 23 | r.bits(23)).to_string()
    }),
    ("unknown: sonyflake from 2021", 2022, |r, ms| {
        let machine = r.node() * 9_973;
        (((ms - 1_609_459_200_000) / 10) << 24 | r.small_number() << 16 | machine).to_string()
    }),
    ("unknown: seconds from 2018, 5:16", 2019, |r, ms| {
        ((ms / 1_000 - 1_514_764_800) << 21 | r.node() << 16 | r.small_number()).to_string()
    }),
];

/// Makes samples from a seed.
pub(crate) struct Random(SplitMix64);

impl Random {
    pub(crate) const fn new(seed: u64) -> Self {
        Self(SplitMix64::new(seed))
    }

    /// Returns a random time between the start of the year `since` and now, in Unix milliseconds.
    pub(crate) fn time(&mut self, since: u128) -> u128 {
        year(since) + self.below(u128::from(NOW_MILLIS) - year(since))
    }

    /// Makes `count` ids of one `System`, at random times within a random period. The period can be
    /// as short as a second, or last until now.
    pub(crate) fn set(&mut self, system: &System, count: usize) -> Vec<String> {
        self.dated_set(system, count).into_iter().map(|(id, _)| id).collect()
    }

    /// Like `set`, with the time of each id.
    pub(crate) fn dated_set(&mut self, system: &System, count: usize) -> Vec<(String, u128)> {
        let (_, since, make) = system;
        let start = self.time(*since);
        let period = (1 << (10 + self.below(30))).min(u128::from(NOW_MILLIS) - start);
        let times: Vec<_> = (0..count).map(|_| start + self.below(period)).collect();
        times.into_iter().map(|time| (make(self, time), time)).collect()
    }

    fn next(&mut self) -> u128 {
        self.0.next_u64().into()
    }

    pub(crate) fn bits(&mut self, count: u32) -> u128 {
        (self.next() << 64 | self.next()) >> (128 - count)
    }

    pub(crate) fn below(&mut self, limit: u128) -> u128 {
        self.next() % limit
    }

    /// 0 half of the time, 1 a quarter of the time, and so on.
    fn small_number(&mut self) -> u128 {
        self.next().trailing_zeros().min(31).into()
    }

    fn node(&mut self) -> u128 {
        1 + self.below(4)
    }

    fn text(&mut self, alphabet: &str, length: usize) -> String {
        (0..length).map(|_| digits(self.next(), alphabet, 1)).collect()
    }
}

/// The start of a year, to within a day.
fn year(year: u128) -> u128 {
    (year - 1970) * 31_557_600_000
}

fn digits(mut number: u128, alphabet: &str, length: usize) -> String {
    let (mut text, base) = (String::new(), alphabet.len() as u128);
    for _ in 0..length {
        text.insert(0, alphabet.as_bytes()[usize::try_from(number % base).unwrap()].into());
        number /= base;
    }
    text
}

fn snowflake(tick: u128, node: u128, sequence: u128) -> String {
    (tick << 22 | node << 12 | sequence).to_string()
}

fn instagram(random: &mut Random, ms: u128) -> u128 {
    (ms - 1_314_220_021_721) << 23 | random.bits(23)
}

fn versioned(word: u128, version: u128) -> u128 {
    word & !(0xf << 76 | 3 << 62) | version << 76 | 2 << 62
}

fn version_1(random: &mut Random, ms: u128) -> u128 {
    let time = (ms + 12_219_292_800_000) * 10_000 + random.below(10_000);
    versioned(time << 96 | (time >> 32 & 0xffff) << 80 | (time >> 48) << 64 | random.bits(64), 1)
}

fn uuid(word: u128) -> String {
    let hex = format!("{word:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

fn dotnet(word: u128) -> String {
    let mut bytes = word.to_be_bytes();
    [0..4, 4..6, 6..8].into_iter().for_each(|group| bytes[group].reverse());
    uuid(u128::from_be_bytes(bytes))
}
