//! Decides what a server is to the fleet, from a diagnosis and from what the operator has said.
//!
//! **Invariant:** a server never becomes the fleet's store while the original is known to accept the
//! fleet's writes. Both would grant the same node ids, so the fleet must move instead.
//!
//! **Invariant:** a store gets the identity of a copy only if the server, the original or the operator
//! has said that it is not the original.

use idgen_lease::fleet::{Fleet, Records};
use idgen_lease::moving::Arrival;
use idgen_lease::{Remedy, StoreError};
use idgen_range::Error;

use super::diagnosis::{Diagnosis, Event, Standing};
use super::original::{Inactivity, Original};
use crate::RemoteStore;

/// What a server is to the fleet that its address names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The store for which the address was printed.
    Same,
    /// It replaces that store. If that one still grants node ids, ids repeat.
    MovedHere,
    /// A copy whose ids never meet the fleet's. It gets an identity of its own.
    NewFleet,
}

/// What the operator has said about the server.
#[derive(Clone, Debug, Default)]
pub struct Claims {
    /// What the address at which the fleet has used its store so far leads to.
    pub original: Option<Original>,
    /// That address has always led to this very server.
    pub same_server: bool,
    /// The old server never accepts this fleet's writes again.
    pub moved_here: bool,
    /// The store is a copy whose ids never mix with the fleet's.
    pub new_fleet: bool,
    /// The store is not the original under a second name.
    pub not_original: bool,
}

/// A fact that only the operator knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// Does the server replace the fleet's store, or is it a copy for other ids?
    Purpose,
    /// Is the store a copy for other ids, which a refresh has overwritten?
    Refreshed,
    /// Where has the fleet used its store so far?
    OriginalAddress,
    /// Has the address led to another server before?
    SameServer,
    /// Can the old server ever accept the fleet's writes again?
    OldServerGone,
    /// Is the store certainly not the original?
    NotOriginal,
}

/// What to do next.
#[derive(Clone, Debug)]
pub enum Step {
    /// Add the answer to the [`Claims`], and decide again.
    Ask(Question),
    /// Recover the store in this role.
    Recover(Role),
    /// Move the fleet here from this server, which still accepts its writes.
    Move(Box<RemoteStore>),
    /// Finish the move from this server, which is sealed already.
    FinishMove(Box<RemoteStore>),
}

impl Diagnosis {
    /// Decides what to do with the store.
    ///
    /// # Errors
    /// If the evidence contradicts a claim, or the address is only outdated.
    pub fn decide(&self, claims: &Claims) -> Result<Step, Error> {
        let Some(server) = &self.server else { return Ok(Step::Recover(Role::Same)) };

        let step = match self.standing {
            _ if claims.new_fleet => self.decide_for_copy(server, claims),
            Standing::Overwritten => Ok(Step::Ask(Question::Refreshed)),
            Standing::OutdatedAddress => outdated_address(server),
            Standing::KnownPlace | Standing::FormerPlace | Standing::NewPlace => {
                self.decide_for_fleet(server, claims)
            }
        };
        step.map_err(Error::unavailable)
    }

    /// Decides for a server that is to be the fleet's store.
    fn decide_for_fleet(&self, server: &RemoteStore, claims: &Claims) -> Result<Step, StoreError> {
        let is_new_place = self.standing != Standing::KnownPlace;
        let is_declared = claims.same_server || claims.moved_here;

        let question = match &claims.original {
            Some(Original::Writable(original)) if self.is_exchanged_with(server, original)? => {
                return Err(exchanged_addresses(original));
            }
            Some(Original::Writable(original)) if is_declared => {
                let why = "is another server, and still accepts this fleet's writes, so ids would \
                    repeat; omit --moved-here and --same-server, so that the fleet can move";
                return Err(Remedy::Redeploy.error(&original.client.place(), why));
            }
            Some(Original::Writable(original)) => {
                return Ok(Step::Move(Box::new(original.clone())));
            }
            Some(Original::Sealed(source, Arrival::Pending)) => {
                return Ok(Step::FinishMove(Box::new(source.clone())));
            }
            Some(Original::Inactive { server: other, state, is_current_place: false }) => {
                return Err(wrong_original(other, *state));
            }
            None if is_new_place && is_declared => Some(Question::OriginalAddress),
            None if is_new_place => Some(Question::Purpose),
            _ if is_declared => None,
            // A seal shows that the fleet has moved to this place, but not what has happened since.
            None | Some(Original::Sealed(..)) => {
                self.may_have_changed_server.then_some(Question::SameServer)
            }
            // Any copy leads to itself.
            Some(Original::ThisStore { is_current_place: false, .. }) => Some(Question::SameServer),
            Some(Original::ThisStore { .. }) => {
                let has_changed = self.event != Event::Unseen || self.may_have_changed_server;
                (has_changed && !self.is_same_server).then_some(Question::SameServer)
            }
            Some(Original::Inactive { .. } | Original::Unknown) => Some(Question::OldServerGone),
        };
        if let Some(question) = question {
            return Ok(Step::Ask(question));
        }

        let is_elsewhere = is_new_place || server.client.is_at_printed_place() == Some(false);
        let has_moved = is_elsewhere || claims.moved_here;
        Ok(Step::Recover(if has_moved { Role::MovedHere } else { Role::Same }))
    }

    /// Returns whether `server` looks like the fleet's store, and `original` like a copy of it.
    fn is_exchanged_with(
        &self,
        server: &RemoteStore,
        original: &RemoteStore,
    ) -> Result<bool, StoreError> {
        let is_in_place = self.standing == Standing::KnownPlace && !self.may_have_changed_server;
        Ok(is_in_place
            && server.client.is_current_place(&original.client)? != Some(true)
            && looks_like_copy(original)?)
    }

    /// Decides for a store that is to get an identity of its own.
    fn decide_for_copy(&self, server: &RemoteStore, claims: &Claims) -> Result<Step, StoreError> {
        let fleet = server.client.fleet()?;
        check_can_be_copy(server, &fleet)?;

        // A second run changes no identity, and completes one that was interrupted.
        let is_repeated = fleet.id == Some(server.client.id_of_copy());
        if self.standing == Standing::OutdatedAddress && !is_repeated {
            return outdated_address(server);
        }

        let is_other_store = match &claims.original {
            Some(Original::ThisStore { .. } | Original::Sealed(_, Arrival::Complete)) => {
                let why = "is the original itself, and a new identity would lock its fleet out; \
                    pass --store with the address of the copy";
                return Err(Remedy::Redeploy.error(&server.client.place(), why));
            }
            Some(Original::Writable(original)) if looks_like_copy(original)? => {
                return Err(exchanged_addresses(original));
            }
            Some(Original::Writable(_)) => true,
            // A read-only server may be a standby of this very store.
            _ => false,
        };

        let is_safe = self.is_proven_copy || is_other_store || is_repeated || claims.not_original;
        Ok(if is_safe { Step::Recover(Role::NewFleet) } else { Step::Ask(Question::NotOriginal) })
    }
}

/// Fails if the store, whose record is `fleet`, is the one that its address was printed for, or has
/// never belonged to a fleet.
pub(super) fn check_can_be_copy(server: &RemoteStore, fleet: &Fleet) -> Result<(), StoreError> {
    let client = &server.client;
    let can_be_copy = match fleet.id {
        Some(id) if id == client.id_of_copy() => true,
        Some(id) => server.fleet_id() != Some(id) || client.is_at_printed_place() != Some(true),
        None => server.fleet_id().is_none() && client.doubt_about_place()?.is_some(),
    };
    if can_be_copy {
        return Ok(());
    }

    let why = "is not a copy of another fleet's store; correct the address, or for a new fleet, run \
        `idgen store setup` without fleet= and place=";
    Err(Remedy::Redeploy.error(&client.place(), why))
}

fn looks_like_copy(server: &RemoteStore) -> Result<bool, StoreError> {
    Ok(server.client.has_loaded_dump()? || server.client.doubt_about_place()?.is_some())
}

/// The error for a supposed original that looks like a copy.
fn exchanged_addresses(original: &RemoteStore) -> StoreError {
    let why = "looks like a copy itself, so the two addresses may be exchanged; pass --store with the \
        address of the copy, and --from with the one that the fleet's processes use";
    Remedy::Redeploy.error(&original.client.place(), why)
}

/// The error for a mistyped or outdated address, which would look like an original that is gone.
fn wrong_original(other: &RemoteStore, state: Inactivity) -> StoreError {
    let why = format!(
        "{}, and the fleet has never used that address, or has left it; pass --from with the hosts \
         and the database of the address that was printed last; if the fleet's processes reached the \
         old server only through a name that now leads here, pass --from unknown",
        state.fact()
    );
    Remedy::Redeploy.error(&other.client.place(), why)
}

fn outdated_address(server: &RemoteStore) -> Result<Step, StoreError> {
    let why = format!(
        "has had another identity since this address was printed, and needs no recovery; if this \
         is the right store, deploy its current address: {}",
        server.address_to_deploy()?
    );
    Err(Remedy::Redeploy.error(&server.client.place(), why))
}
