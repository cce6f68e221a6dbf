//! Finds the id in a link to a post.

use crate::number::is_digits;
use crate::words::looks_like_id;

/// A known site: its domains, the name of its id format, and the path segments that precede an id.
type Site = (&'static [&'static str], &'static str, &'static [&'static str]);

const SITES: [Site; 8] = [
    (&["x.com", "twitter.com"], "twitter", &["status", "statuses"]),
    (&["discord.com", "discordapp.com"], "discord", &[]),
    (&["instagram.com", "instagr.am"], "instagram", &["p", "reel", "reels", "tv"]),
    (&["tiktok.com", "douyin.com"], "tiktok", &["video", "photo"]),
    (&["youtube.com", "youtu.be"], "youtube", &["shorts", "embed", "live", "youtu.be"]),
    (&["linkedin.com"], "linkedin", &[]),
    (&["bsky.app"], "tid", &["post"]),
    (&["spotify.com"], "spotify", &["track", "album", "artist", "playlist", "episode", "show"]),
];

/// The length of an Instagram shortcode. In a link to a private post, a key follows the shortcode.
const SHORTCODE: usize = 11;

/// Returns the id in a URN such as `urn:li:share:…`, which names a post in LinkedIn's exports, and the
/// name of its format.
pub(crate) fn id_in_urn(urn: &str) -> Option<(&str, Option<&'static str>)> {
    let (kind, id) = urn.strip_prefix("urn:li:")?.split_once(':')?;
    let is_post = matches!(kind, "share" | "activity" | "ugcPost");
    (is_post && is_number(&id)).then_some((id, Some("linkedin")))
}

/// Returns the id in a link, and the name of its format if the site is known. A link to another
/// site must have exactly one part that looks like an id.
pub(crate) fn id_in(link: &str) -> Option<(&str, Option<&'static str>)> {
    let after_scheme = link.strip_prefix("https://").or(link.strip_prefix("http://"));
    let rest = after_scheme.unwrap_or(link).split('#').next()?;
    let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (host, _) = path.split_once('/')?;
    if link.contains(|part: char| part.is_whitespace() || ",;\"|".contains(part)) {
        return None; // a row or a list, which may have further ids
    }

    let is_host = |domain: &&str| {
        host.strip_suffix(domain).is_some_and(|before| before.is_empty() || before.ends_with('.'))
    };
    let Some(&(_, format, markers)) = SITES.iter().find(|site| site.0.iter().any(is_host)) else {
        if after_scheme.is_some()
            && let Some(id) = status_in(path)
        {
            return Some((id, is_number(&id).then_some("mastodon")));
        }

        let values = query.split('&').filter_map(|pair| Some(pair.split_once('=')?.1));
        let mut ids = path.split('/').skip(1).chain(values).filter(|part| looks_like_id(part));
        let id = ids.next()?;
        let is_only_id = ids.next().is_none();
        return (is_only_id && after_scheme.is_some()).then_some((id, None));
    };

    let marked = path.split('/').skip_while(|part| !markers.contains(part)).nth(1);
    let id = match format {
        "youtube" => marked.or(query.split('&').find_map(|pair| pair.strip_prefix("v="))),
        "tiktok" => {
            let comment = query.split('&').find_map(|pair| pair.strip_prefix("comment_id="));
            comment.filter(is_number).or(marked)
        }
        "instagram" => marked.map(|code| code.get(..SHORTCODE).unwrap_or(code)),
        "linkedin" => {
            path.rsplit(['/', '-', ':']).flat_map(|part| part.rsplit("%3A")).find(is_number)
        }
        // The ids of the server and the channel come first.
        "discord" => path.rsplit('/').find(is_number),
        _ => marked,
    };
    Some((id.filter(|id| !id.is_empty())?, Some(format)))
}

/// Returns the id of a post on a server of the Fediverse, where the user's name may look like an id.
fn status_in(path: &str) -> Option<&str> {
    let parts: Vec<_> = path.split('/').skip(1).collect();
    match *parts {
        ["users", _, "statuses", id, ..] | ["ap", "users", _, "statuses", id, ..] => {
            looks_like_id(id).then_some(id)
        }
        [user, id, ..] if user.starts_with('@') => is_number(&id).then_some(id),
        _ => None,
    }
}

fn is_number(part: &&str) -> bool {
    part.len() >= 17 && is_digits(part)
}
