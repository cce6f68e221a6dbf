#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

use jiff::tz::TimeZone;

use super::*;

fn times(zone: &str, rules: Rules) -> Times {
    let zone = Some(zone.to_owned()).filter(|zone| !zone.is_empty());
    Times::new(Rules { zone, ..rules }, UnixTime::from_seconds(1_704_187_800))
}

/// Formats the parsed time, or else the error message and its advice.
fn shown(times: &Times, text: &str) -> String {
    times
        .parse(text)
        .map_or_else(|why| format!("{}; {}", why.message, why.advice), |time| time.to_string())
}

#[test]
fn model_what_jiff_writes_is_read_back() {
    let patterns = [
        "%Y-%m-%dT%H:%M:%S%.f%:z",
        "%Y-%m-%dT%H:%M:%S%.f%:z[%Q]",
        "%Y-%m-%d %H:%M:%S%.f %z %Z",
        "%Y%m%dT%H%M%S%.f%z",
        "%Y/%m/%d %H:%M:%S%.f",
        "%a, %d %b %Y %H:%M:%S%.f %z",
        "%a %b %e %H:%M:%S%.f %Z %Y",
        "%A, %B %-d, %Y at %-I:%M:%S%.f %p",
        "%d/%b/%Y:%H:%M:%S%.f %z",
        "%a %b %d %Y %H:%M:%S%.f GMT%z (some zone)",
        "%d.%m.%Y %H.%M.%S%.f %Q",
        "%H:%M:%S%.f %d-%m-%Y",
    ];
    for name in ["Europe/Berlin", "America/Chicago", "Asia/Kolkata", "UTC"] {
        let zone = TimeZone::get(name).unwrap();
        let reader = |hour| {
            let rules =
                Rules { format: Format::DayFirst, repeated_hour: Some(hour), ..Rules::default() };
            times(name, rules)
        };
        let readers = [RepeatedHour::Earlier, RepeatedHour::Later].map(reader);

        let scattered = (0..150_i64).map(|i| i * 7_919_993_567 % 4_000_000_000);
        let changes = zone.following(Timestamp::from_second(1_700_000_000).unwrap()).take(2);
        let near = changes.flat_map(|change| {
            [-3_601, -3_600, -1, 0, 3_599, 3_600]
                .map(|apart| change.timestamp().as_second() + apart)
        });

        for seconds in scattered.chain(near) {
            let time =
                Timestamp::new(seconds, [0, 123_000_000, 1][usize::try_from(seconds % 3).unwrap()])
                    .unwrap();
            let zoned = time.to_zoned_datetime(zone.clone());
            let earlier = zone.to_ambiguous_timestamp(zoned.datetime()).earlier().unwrap();
            for pattern in patterns {
                let text = zoned.strftime(pattern).to_string();
                let read = readers[usize::from(earlier != time)].parse(&text);
                assert_eq!(read.unwrap().as_nanos(), time.as_nanosecond(), "{text}");
            }
        }
    }
}

#[test]
fn usual_spellings_need_no_flag() {
    let times = times("", Rules::default());
    for text in [
        "Tue, 02 Jan 2024 09:30:00 GMT",
        "Tuesday, 02-Jan-24 09:30:00 GMT",
        "2024-01-02 10:30 CET",
        "2024-01-02 09:30:00 +0000 UTC",
        "2024-01-02T09:30Z[Europe/Berlin]",
        "2024-01-02T10:30[!Europe/Berlin]",
        "January 2nd, 2024 4:30\u{202f}a.m. EST",
        "2024年1月2日 18:30 JST",
        "1704187800",
        "1704187800000.0",
        "now",
    ] {
        assert_eq!(shown(&times, text), "2024-01-02T09:30:00Z", "{text}");
    }
    for text in ["13/01/2024", "1/13/24", "20240113", "13 Jan 2024", "2024-01-13 UTC"] {
        assert_eq!(shown(&times, text), "2024-01-13T00:00:00Z", "{text}");
    }
}

#[test]
fn a_text_with_two_meanings_names_both() {
    let times = times("Europe/Berlin", Rules::default());
    for (text, part) in [
        ("01/02/2024", "may be 2024-02-01 or 2024-01-02; choose with --time-format"),
        ("13.01.24", "may be 2024-01-13 or 2013-01-24"),
        ("2024-10-27 02:30", "02:30:00+02:00 or 2024-10-27T02:30:00+01:00; choose with --repeated"),
        ("2024-03-31 02:30", "skipped"),
        ("2024-01-02 09:30 CST", "has the zone CST, but Europe/Berlin has CET"),
        ("2024-01-02T09:30+02:00[Europe/Berlin]", "its zone has +01:00"),
        ("45293.5", "days it is 2024-01-02T12:00:00Z"),
        ("Mon, 02 Jan 2024", "a day of the week that does not match"),
        ("2024-01-02 -05:00", "is not a time"),
        ("2024-02-30", "no valid date"),
        ("2024-01-02 13:30 PM", "is not a time"),
    ] {
        assert!(shown(&times, text).contains(part), "{}", shown(&times, text));
    }
}

#[test]
fn an_abbreviation_without_a_zone_names_its_offsets() {
    let error = shown(&times("", Rules::default()), "2024-01-02 09:30 CST");
    assert!(error.contains("may be -06:00 or +08:00"), "{error}");
}

#[test]
fn the_rules_settle_the_meaning() {
    let unit = |unit| Rules { unit: Some(unit), ..Rules::default() };
    let format = |format| Rules { format, ..Rules::default() };
    for (zone, rules, text) in [
        ("", unit(Unit::Dotnet), "638397846000000000"),
        ("+01:00", unit(Unit::Dotnet), "638397882000000000"),
        ("Asia/Tokyo", unit(Unit::Filetime), "133486614000000000"),
        ("UTC", unit(Unit::Excel), "45293,3958333333"),
        ("UTC", format(Format::MonthFirst), "1/2/24 9:30"),
        ("UTC", format(Format::Pattern("%y%j %Hh%M".into())), "24002 09h30"),
        ("Asia/Shanghai", Rules::default(), "2024-01-02 17:30 CST"),
        ("UTC", Rules::default(), "20240102093000"),
    ] {
        assert_eq!(shown(&times(zone, rules), text), "2024-01-02T09:30:00Z", "{text}");
    }
    assert_eq!(shown(&times("Asia/Tokyo", Rules::default()), "today"), "2024-01-01T15:00:00Z");
}

#[test]
fn an_offset_from_utc_has_the_everyday_sign() {
    for (zone, utc) in [
        ("UTC+8", "01:00"),
        ("gmt+08", "01:00"),
        ("Utc-3:30", "12:30"),
        ("Etc/GMT+8", "17:00"),
        ("XYZ+8", "17:00"),
    ] {
        let expected = format!("2026-06-01T{utc}:00Z");
        assert_eq!(shown(&times(zone, Rules::default()), "2026-06-01 09:00"), expected, "{zone}");
        assert_eq!(
            shown(&times("", Rules::default()), &format!("2026-06-01T09:00[{zone}]")),
            expected,
            "[{zone}]"
        );
    }
}
