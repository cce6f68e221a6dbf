//! Reads from a request's headers whether it comes from a web page.
//!
//! Browsers send `Sec-Fetch-Site` only over HTTPS and to localhost. Elsewhere they send `Origin`
//! with a POST, and `Referer` unless the page forbids it. A GET without all three looks like any
//! client's, so only tokens keep it out.

use std::net::IpAddr;

use axum::http::HeaderMap;

use crate::access::Provenance;
use crate::arguments::Arguments;

/// The headers that matter here. A value that is not text is empty, and so matches no name.
#[derive(Default)]
struct Seen<'a> {
    host: Option<&'a str>,
    forwarded_host: Option<&'a str>,
    fetch_site: Option<&'a str>,
    origin: Option<&'a str>,
    referer: Option<&'a str>,
    fetch_mode: Option<&'a str>,
    language: Option<&'a str>,
    agent: Option<&'a str>,
}

pub(super) fn of(headers: &HeaderMap, arguments: &Arguments) -> Provenance {
    let seen = Seen::read(headers);
    let hosts = &arguments.allowed_hosts;
    let is_listed = |name: &str| hosts.iter().any(|host| name_of(host).eq_ignore_ascii_case(name));
    let is_unknown = seen.host.map(name_of).is_some_and(|name| !is_own(name) && !is_listed(name));

    // The first matching arm wins, so the sources that are refused come first, and the most trusted
    // one comes last.
    match seen.fetch_site {
        Some("cross-site") => Provenance::OtherSite,
        Some("same-site") => Provenance::OtherOrigin,
        None if seen.names_other_origin(hosts) => Provenance::OtherOrigin,
        _ if is_unknown && !hosts.is_empty() => Provenance::RefusedHost,
        // Suspect DNS rebinding only on loopback. A server on a public address cannot know all the
        // names under which clients legitimately reach it.
        _ if is_unknown
            && seen.is_from_browser()
            && arguments.listen.ip().to_canonical().is_loopback() =>
        {
            Provenance::UnknownHost
        }
        _ => Provenance::Direct,
    }
}

impl<'a> Seen<'a> {
    fn read(headers: &'a HeaderMap) -> Self {
        let mut seen = Self::default();
        for (name, value) in headers {
            let place = match name.as_str() {
                "host" => &mut seen.host,
                "x-forwarded-host" => &mut seen.forwarded_host,
                "sec-fetch-site" => &mut seen.fetch_site,
                "origin" => &mut seen.origin,
                "referer" => &mut seen.referer,
                "sec-fetch-mode" => &mut seen.fetch_mode,
                "accept-language" => &mut seen.language,
                "user-agent" => &mut seen.agent,
                _ => continue,
            };
            *place = Some(value.to_str().unwrap_or_default());
        }
        seen
    }

    /// Returns whether the request seems to come from a browser.
    ///
    /// A page can hide `Referer`, and in some browsers change `User-Agent`, so `Accept-Language`
    /// counts as a sign too. Node's `fetch` also sends that header. It is recognised by sending
    /// `Sec-Fetch-Mode` without `Sec-Fetch-Site`, which a page cannot imitate.
    fn is_from_browser(&self) -> bool {
        self.fetch_site.or(self.origin).or(self.referer).is_some()
            || self.language.is_some() && self.fetch_mode.is_none()
            || self.agent.is_some_and(|agent| {
                agent.starts_with("Mozilla/") && !agent.contains("PowerShell/")
            })
    }

    /// Returns whether `Origin` or `Referer` names a host other than the request's own host and
    /// those of `--allow-host`.
    fn names_other_origin(&self, hosts: &[String]) -> bool {
        let Some(page) = self.origin.or(self.referer) else { return false };
        // A sandboxed page has the origin `null`.
        let Some((_, rest)) = page.split_once("://") else { return true };
        let page = rest.split_once('/').map_or(rest, |(host, _)| host);

        let own = [self.host, self.forwarded_host].into_iter().flatten();
        !own.chain(hosts.iter().map(String::as_str)).any(|host| host.eq_ignore_ascii_case(page))
    }
}

/// A host without its port, its brackets and its final dot.
fn name_of(host: &str) -> &str {
    match host.strip_prefix('[') {
        Some(rest) => rest.split_once(']').map_or(host, |(address, _)| address),
        None => host.split_once(':').map_or(host, |(name, _)| name).trim_end_matches('.'),
    }
}

/// Whether this is an IP address or a `localhost` name, which an attacker's DNS cannot redirect.
fn is_own(name: &str) -> bool {
    let last_label = || name.rsplit_once('.').map_or(name, |(_, label)| label);
    // The first comparison only saves time.
    name == "127.0.0.1"
        || last_label().eq_ignore_ascii_case("localhost")
        || name.parse::<IpAddr>().is_ok()
}
