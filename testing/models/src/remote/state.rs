//! The state of the `Remote` model, and the key that lets the checker merge equivalent states.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use idgen_core::{UnixTime, Window};
use idgen_lease::remote::{Acquisition, Holding, Incarnation, Record, Update};

use super::rule::{MARGINS, REALM};

/// What a client knows.
#[derive(Clone, Debug, Default)]
pub(super) enum Client {
    /// The client neither holds the node id nor asks for it.
    #[default]
    Idle,
    /// The client has asked for the node id, and is waiting for the answer. It remembers the
    /// store's [`Incarnation`] (a period without lost writes), which it read before asking.
    Taking(Incarnation, Acquisition),
    /// The client has the node id, as far as it knows.
    Holding(Arc<Holding>),
}

impl Client {
    /// The stamp and high-water mark that the client's unanswered request would write, if any.
    pub(super) fn asked(&self) -> Option<(u64, u64)> {
        match self {
            Self::Idle => None,
            Self::Taking(_, acquisition) => Some((acquisition.stamp, acquisition.mark)),
            Self::Holding(holding) => {
                let mut next = Holding::clone(holding);
                next.granted().map(|_| next.stay().read)
            }
        }
    }

    /// Stamp and high-water mark of the record with which the client began to hold the node id.
    fn first(&self) -> Option<(u64, u64)> {
        let Self::Holding(holding) = self else { return None };
        Some((holding.stay().read.0, holding.release(0).write.1))
    }
}

/// A conditional write.
#[derive(Clone, Debug)]
pub(super) enum Request {
    Take(Acquisition),
    Write(Update),
}

/// The state of the store and both clients at one step of the model.
#[derive(Clone, Debug)]
pub struct State {
    /// True time, in ticks.
    pub(super) now: u64,
    /// The server that answers.
    pub(super) server: u64,
    pub(super) incarnation: Incarnation,
    pub(super) record: Option<Record>,
    /// Whether the record was written in an earlier incarnation of the store. Only the model
    /// without `Part::EveryWindow` needs this flag; in all others it stays `false`.
    pub(super) is_old: bool,
    pub(super) clients: [Client; 2],
    /// Whether the store has carried out the last request of each client.
    pub(super) is_done: [bool; 2],
    /// A delayed request that has not reached the store yet. Its sender has stopped waiting for it.
    pub(super) late: Option<Request>,
    /// The one tick that the model checks for duplicates, and the client that got it in a window.
    pub(super) watched: Option<(u64, usize)>,
    /// Whether the watched tick was granted again.
    pub(super) is_twice: bool,
    /// The counter behind `draw`. The model uses its values in place of random numbers, so no two
    /// of them are equal.
    drawn: u64,
}

/// A sentinel that stands in `watched` instead of a client's index. It means that the client that
/// was granted the watched tick no longer runs. That client may have made ids in this tick, so
/// granting the tick again counts as a duplicate.
const GONE: usize = 2;

/// Builds the store's record of the node id. The protocol compares only the stamp and the
/// high-water mark, so the other fields get fixed values.
pub(super) const fn record(stamp: u64, mark: u64) -> Record {
    Record { stamp, mark, term: 0, written: UnixTime::EPOCH }
}

impl State {
    /// A store that was never used.
    pub(super) fn new() -> Self {
        let server = 1;
        Self {
            now: 0,
            server,
            incarnation: Incarnation {
                token: server,
                server: server.to_string(),
                first_seen: None,
            },
            record: None,
            is_old: false,
            clients: [Client::Idle, Client::Idle],
            is_done: [false; 2],
            late: None,
            watched: None,
            is_twice: false,
            drawn: server,
        }
    }

    /// Draws a random number.
    pub(super) const fn draw(&mut self) -> u64 {
        self.drawn += 1;
        self.drawn
    }

    /// A client knows that it has the node id.
    pub(super) fn hold(&mut self, client: usize) {
        if let Client::Taking(incarnation, acquisition) = &self.clients[client] {
            let holding = Holding::new(REALM, MARGINS, incarnation.clone(), acquisition);
            self.clients[client] = Client::Holding(Arc::new(holding));
            self.is_done[client] = false;
        }
    }

    /// Marks a client's request as carried out if the record matches what the client asked for.
    pub(super) fn note_done(&mut self) {
        let record = self.record.map(|record| (record.stamp, record.mark));
        for (client, is_done) in self.clients.iter().zip(&mut self.is_done) {
            *is_done |= client.asked().is_some_and(|asked| Some(asked) == record);
        }
    }

    /// A client gets the answer to its request.
    pub(super) fn learn(&mut self, client: usize, watched: Option<u64>) {
        match &mut self.clients[client] {
            Client::Idle => {}
            Client::Taking(..) => self.hold(client),
            Client::Holding(holding) => {
                if let Some(window) = Arc::make_mut(holding).granted() {
                    self.grant(client, window, watched);
                }
            }
        }
    }

    /// A client knows that it was granted a window.
    pub(super) fn grant(&mut self, client: usize, window: Window, watched: Option<u64>) {
        self.is_done[client] = false;
        match self.watched {
            // Only another client can repeat the watched tick. If its owner is granted the tick
            // again, the owner's generator refuses the window, because it begins before the
            // previous window ends.
            Some((tick, owner)) => {
                self.is_twice |= owner != client && (window.start()..window.end()).contains(&tick);
            }
            None => self.watched = watched.map(|tick| (tick, client)),
        }
    }

    /// Returns the checker's choices when `client` learns that it was granted a window. The checker
    /// can pick any tick of that window to watch for duplicates, or `None` to pick no tick now.
    pub(super) fn watchable(
        &self,
        client: usize,
    ) -> impl Iterator<Item = Option<u64>> + Clone + use<> {
        let window = match &self.clients[client] {
            Client::Holding(holding) if self.watched.is_none() => Holding::clone(holding).granted(),
            _ => None,
        };
        let ticks = window.map_or(0..0, |window| window.start()..window.end());
        std::iter::once(None).chain(ticks.map(Some))
    }

    /// Returns the versions of the record that a failover to a replica could bring back. Each is a
    /// pair of stamp and high-water mark.
    pub(super) fn replicas(&self) -> impl Iterator<Item = (u64, u64)> {
        let clients = self.clients.iter().zip(self.is_done);
        clients.flat_map(|(client, is_done)| {
            let asked = client.asked().filter(|_| is_done);
            client.first().into_iter().chain(asked)
        })
    }

    /// A client ends, or finds that it has lost the node id.
    pub(super) fn leave(&mut self, client: usize) {
        self.clients[client] = Client::Idle;
        self.is_done[client] = false;
        let gone = |(tick, owner)| (tick, if owner == client { GONE } else { owner });
        self.watched = self.watched.map(gone);
    }

    /// Ends a client that holds the node id, and returns the request that gives back its unused
    /// ticks. The client has issued only ticks below `reached`.
    pub(super) fn release(&mut self, client: usize, reached: u64) -> Option<Request> {
        let Client::Holding(holding) = &self.clients[client] else { return None };
        let request = Request::Write(holding.release(reached));
        let is_issued = |&(tick, owner): &(u64, usize)| owner != client || tick < reached;
        self.watched = self.watched.filter(is_issued);
        self.leave(client);
        Some(request)
    }

    /// Sets the record's stamp to 0 if no client or delayed request knows that stamp.
    ///
    /// No request can match an unknown stamp, so its value makes no difference. Clearing it lets
    /// the checker merge states that differ only in that value.
    pub(super) fn clear_unknown_stamp(&mut self) {
        let mut known = Key::default();
        self.clients.iter().for_each(|client| known.add_client(client));
        self.late.iter().for_each(|request| known.add_request(request));
        let is_known = |record: &Record| known.stamps.contains(&record.stamp);
        if let Some(record) = self.record.as_mut().filter(|record| !is_known(record)) {
            record.stamp = 0;
        }
    }

    /// Encodes everything that later steps depend on. The two clients are interchangeable, so this
    /// encodes both orders and takes the smaller key. States that differ only by swapping the
    /// clients then count as one.
    fn key(&self) -> Vec<u64> {
        self.key_from([0, 1]).min(self.key_from([1, 0]))
    }

    /// The key of this state, with the clients in the given order.
    fn key_from(&self, order: [usize; 2]) -> Vec<u64> {
        let mut key = Key::default();
        let (tick, owner) = self.watched.unwrap_or((u64::MAX, GONE));
        let owner = order.iter().position(|client| *client == owner).unwrap_or(GONE);
        let [first, second] = order.map(|client| self.is_done[client]);
        let flags = [self.is_old, self.is_twice, first, second];
        let flags = flags.into_iter().fold(0, |flags, flag| flags << 1 | u64::from(flag));
        let seen = self.incarnation.first_seen.map_or(i128::MAX, |seen| seen.as_nanos());
        key.numbers.extend([self.now, tick, owner as u64, flags, seen as u64]);
        key.add_token(self.server);
        key.add_token(self.incarnation.token);
        key.add_record(self.record.map(|record| (record.stamp, record.mark)));
        order.iter().for_each(|client| key.add_client(&self.clients[*client]));
        self.late.iter().for_each(|request| key.add_request(request));
        key.numbers
    }
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for State {}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}

/// A state encoded as a list of numbers, for comparing and hashing.
///
/// The protocol only ever compares its random numbers (tokens and stamps) for equality, so their
/// actual values do not matter. The key therefore numbers them in order of first appearance: both
/// 7, 4, 7 and 2, 9, 2 become 0, 1, 0. States that differ only in these values get the same key.
#[derive(Default)]
struct Key {
    numbers: Vec<u64>,
    tokens: Vec<u64>,
    stamps: Vec<u64>,
}

impl Key {
    fn add_token(&mut self, token: u64) {
        self.numbers.push(place(&mut self.tokens, token));
    }

    fn add_record(&mut self, record: Option<(u64, u64)>) {
        let Some((stamp, mark)) = record else { return self.numbers.push(u64::MAX) };
        let has_holder = u64::from(stamp > 0);
        let stamp = place(&mut self.stamps, stamp);
        self.numbers.extend([has_holder, stamp, mark]);
    }

    fn add_client(&mut self, client: &Client) {
        match client {
            Client::Idle => self.numbers.push(0),
            Client::Taking(_, acquisition) => self.add_acquisition(acquisition),
            Client::Holding(holding) => {
                let known = holding.stay();
                self.numbers.extend([2, holding.begins()]);
                self.add_token(known.incarnation);
                self.add_record(Some(known.read));
                self.add_record(client.first());
                self.add_record(client.asked());
            }
        }
    }

    fn add_request(&mut self, request: &Request) {
        match request {
            Request::Take(acquisition) => self.add_acquisition(acquisition),
            Request::Write(update) => {
                self.numbers.extend([3, update.not_before.as_nanos() as u64]);
                self.add_token(update.incarnation);
                self.add_record(Some(update.read));
                self.add_record(Some(update.write));
            }
        }
    }

    fn add_acquisition(&mut self, acquisition: &Acquisition) {
        self.numbers.push(1);
        self.add_token(acquisition.incarnation);
        let read = acquisition.overlapping.first();
        self.add_record(read.map(|(_, record)| (record.stamp, record.mark)));
        self.add_record(Some((acquisition.stamp, acquisition.mark)));
    }
}

/// Returns the index of `number` in `known`, and appends the number first if it is not there yet.
fn place(known: &mut Vec<u64>, number: u64) -> u64 {
    let found = known.iter().position(|other| *other == number);
    let place = found.unwrap_or_else(|| {
        known.push(number);
        known.len() - 1
    });
    place as u64
}
