//! Lists the id formats of other systems. This crate decodes these ids, but does not generate them.
//! Their test values are in `tests/guess`.

mod hashids;
mod numbers;
mod random;
mod sqids;
mod timed;

use std::time::Duration;

use idgen_128::Ulid;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Scheme, Timebase, UnixTime};

use crate::format::Format;
use crate::habits::within;
use crate::presets::{SIGNED, millis, tick};
use crate::spelling::Spelling;

/// The layout of a TSID. The low 22 bits count as random here, because each installation divides
/// them between node and counter in its own way.
const TSID: Layout = Layout::new(64, &[tick(42), Field::new(Kind::Random, 22)]);

/// Only the time bits of TikTok's ids are known.
const TIKTOK: Layout = Layout::new(64, &[tick(32), Field::new(Kind::Data, 32)]);

/// In the ids of public videos, bits 12 to 21 usually hold a small number.
const TIKTOK_APPARENT: Layout = Layout::new(
    64,
    &[
        tick(32),
        Field::new(Kind::Data, 10),
        Field::new(Kind::Node, 10),
        Field::new(Kind::Sequence, 12),
    ],
);

pub(crate) static FOREIGN: &[Format] = &[
    Format::decoded_by("objectid", timed::object_id).weight(30.0).since(2009).described(
        "MongoDB ObjectId: seconds, a random value per process, a counter",
        "the npm package bson, src/objectid.ts",
    ),
    Format::decoded_by("unix-time", timed::unix_time).weight(20.0).since(2001).described(
        "Unix time in seconds, milliseconds, microseconds or nanoseconds",
        "POSIX, seconds since the epoch",
    ),
    Format::decoded_by("nanoid", random::nano_id)
        .weight(10.0)
        .described("NanoID: 21 random characters", "the npm package nanoid"),
    Format::decoded_by("stripe", random::stripe).weight(10.0).described(
        "Stripe: the kind of object, then 14 to 24 random characters",
        "gist.github.com/fnky/76f533366f75cf75802c8052b577e2a5, an unofficial list",
    ),
    Format::decoded_by("youtube", random::youtube).weight(20.0).described(
        "a YouTube video: 64 bits in base 64",
        "no specification; the pattern by which programs recognise its links",
    ),
    Format::decoded_by("cuid", timed::cuid).weight(5.0).since(2012).described(
        "CUID: milliseconds, counter, fingerprint, random characters",
        "the npm package cuid",
    ),
    Format::decoded_by("cuid2", random::cuid2).weight(3.0).described(
        "CUID2: 24 random characters, the first a letter",
        "the npm package @paralleldrive/cuid2",
    ),
    Format::decoded_by("ksuid", timed::ksuid)
        .weight(4.0)
        .since(2017)
        .described("KSUID: seconds and 128 random bits", "the npm package ksuid"),
    Format::decoded_by("firebase", timed::firebase).weight(4.0).since(2012).described(
        "Firebase push id: milliseconds and 72 random bits",
        "Firebase's function generatePushID",
    ),
    // Only the time bits of LinkedIn's ids are documented. In the ids of public posts, the low bits
    // look like a node and a sequence.
    Format::of(millis("linkedin", SIGNED, 0))
        .weight(10.0)
        .since(2010)
        .nodes(&[within(96..=159, 0.7)])
        .sequences(&[within(0..=0, 0.7), within(1..=3, 0.25)])
        .described(
            "a LinkedIn post or comment: a snowflake since 1970",
            "github.com/Ollie-Boyd/Linkedin-post-timestamp-extractor, unofficial",
        ),
    Format::of(Scheme {
        timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_secs(1))),
        ..millis("tiktok", TIKTOK, 0)
    })
    .weight(30.0)
    .since(2016)
    .apparent(&TIKTOK_APPARENT)
    .nodes(&[within(0..=0, 0.06), within(0..=31, 0.25), within(0..=127, 0.1)])
    .described(
        "TikTok and Douyin: Unix seconds in the top 32 bits",
        "github.com/obsidianforensics/unfurl, parse_tiktok.py, unofficial",
    ),
    Format::decoded_by("tid", timed::tid).weight(4.0).since(2022).described(
        "AT Protocol TID (Bluesky): microseconds and a clock id",
        "the npm package @atproto/common-web, tid.js",
    ),
    Format::decoded_by("xid", timed::xid)
        .weight(3.0)
        .since(2015)
        .described("XID: seconds, machine, process, counter", "github.com/rs/xid"),
    Format::decoded_by("spotify", random::spotify).weight(8.0).described(
        "Spotify: 128 bits in base 62",
        "github.com/librespot-org/librespot, spotify_id.rs",
    ),
    Format::decoded_by("shortuuid", random::short_uuid).weight(3.0).described(
        "ShortUUID: a UUID in base 57 or 58",
        "the PyPI package shortuuid; the npm package short-uuid",
    ),
    Format::decoded_by("base64url", random::base64_uuid)
        .weight(3.0)
        .described("a UUID in base 64, with either alphabet", "RFC 4648, sections 4 and 5"),
    Format::of(Scheme { text: Form::Base32, ..millis("tsid", TSID, 1_577_836_800_000) })
        .weight(2.0)
        .copied()
        .spelled(&[(Spelling::Form(Form::Decimal), 2.0)])
        .described(
            "TSID: milliseconds since 2020, and 22 bits of node and counter",
            "the PyPI package tsidpy",
        ),
    Format::decoded_by("sqids", sqids::decode)
        .described("Sqids: numbers, if the alphabet is the default one", "the npm package sqids"),
    Format::decoded_by("hashids", hashids::decode).described(
        "Hashids: numbers, if the alphabet is the default one, without a salt",
        "the npm package hashids",
    ),
    Format::decoded_by("scru128", timed::scru128).weight(0.5).since(2021).described(
        "SCRU128: milliseconds, two counters, 32 random bits",
        "the npm package scru128",
    ),
    Format::of(Scheme { text: Form::Base62, ..millis("timeflake", Ulid::LAYOUT, 0) })
        .weight(0.5)
        .since(2020)
        .described("Timeflake: milliseconds and 80 random bits", "the PyPI package timeflake"),
];
