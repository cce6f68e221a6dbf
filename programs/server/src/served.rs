//! A running generator, which fills requests without blocking a thread.

use std::borrow::Cow;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::generator::ErasedGenerator;
use idgen::lease::fleet::overlaps;
use idgen::lease::{ErrorKind, Event, Health, Idle, LeaseError, ReserveHealth, StoreError, Watch};
use idgen::{AnyIds, GenerateError, Name, Place, Recipe, Scheme, Stall};
use idgen_metrics::{Meter, Metrics};
use tokio::time::Instant;
use tracing::warn;

use crate::access::{Caller, Charge};
use crate::log::log_event;
use crate::names::renamed;
use crate::refusal::{Reason, Refusal};

/// Ids are generated and written in chunks of this many, so that a chunk fits in the processor's L1
/// cache.
const PIECE: usize = 1_024;

/// A generator that has started, with its metrics.
pub(crate) struct Served {
    /// The generator under the name that clients use. Its fleet may have changed the layout since.
    recipe: Recipe,
    ids: AnyIds,
    meter: Meter,
}

/// A request for ids that has passed the permission and limit checks.
pub(crate) struct Order<'a> {
    pub(crate) caller: &'a Caller,
    pub(crate) charge: Charge<'a>,
    pub(crate) served: &'a Served,
    /// The generator's handle, with the request's data.
    pub(crate) ids: Cow<'a, AnyIds>,
    pub(crate) count: usize,
    pub(crate) max_wait: Duration,
}

impl Served {
    /// Starts the generator that clients know by `name`. Blocks until it can generate an id.
    pub(crate) fn start(
        name: Name,
        recipe: Recipe,
        place: &Place,
        metrics: &Metrics,
        always_renew: bool,
    ) -> Result<Self, Refusal> {
        if recipe.scheme.has_ended(SystemClock.wall()) {
            let message = format!("the layout of {name} has ended; see `idgen schemes`");
            return Err(Reason::Retired.because(message));
        }

        let meter = metrics.meter(name.as_str(), &renamed(recipe, name).scheme);
        meter.set_leased_in(recipe.scheme.name);
        let watching = meter.clone();

        let lease = place
            .bare_lease(recipe)
            .when_idle(if always_renew { Idle::Renew } else { Idle::Rest })
            .watch(move |event: &Event| {
                watching.event(event);
                log_event(name.as_str(), event);
            });
        let ids = AnyIds::start_bare(recipe, lease).map_err(|error| failed_start(name, &error))?;
        if let Some(probe) = ids.lease_probe() {
            meter.attach(probe);
        }

        if recipe.needs_node() {
            // The lease has started, so a store that cannot list its namespaces is no reason to
            // fail.
            let is_built_in = |name: &str| idgen::find(name).is_some();
            let warnings = overlaps(place.records(), Some(recipe.scheme.name), &is_built_in);
            warnings
                .unwrap_or_default()
                .iter()
                .for_each(|[fact, advice]| warn!("{fact}; {advice}"));
        }

        Ok(Self { recipe: renamed(recipe, name), ids, meter })
    }

    /// The name, width and text form of the ids. No change of configuration alters these.
    pub(crate) const fn scheme(&self) -> &Scheme {
        &self.recipe.scheme
    }

    /// The recipe with the layout that the ids have now.
    pub(crate) fn present(&self) -> Recipe {
        let mut recipe = self.recipe;
        recipe.scheme = Scheme { name: recipe.scheme.name, ..*self.ids.scheme() };
        recipe.succession = self.ids.latest_succession().copied();
        recipe
    }

    /// The handle whose ids have these values in their data fields.
    pub(crate) fn ids_with(&self, values: &[(Name, u64)]) -> Result<Cow<'_, AnyIds>, Refusal> {
        values.iter().try_fold(Cow::Borrowed(&self.ids), |ids, (name, value)| {
            let ids = ids.with_field(name.as_str(), *value);
            ids.map(Cow::Owned).map_err(|error| Reason::BadRequest.because(error))
        })
    }

    pub(crate) fn health(&self) -> Health {
        self.ids.health()
    }

    pub(crate) fn reserve(&self) -> Option<ReserveHealth> {
        self.ids.reserve()
    }

    /// Whether a request would get ids. This check generates no id, so health probes do not cause
    /// an idle lease to renew its window.
    pub(crate) fn can_issue(&self) -> bool {
        self.ids.can_generate()
    }

    /// By how many seconds wall time is ahead of the time in ids.
    pub(crate) fn clock_gap(&self) -> f64 {
        (self.ids.clock_gap().seconds() * 1e3).round() / 1e3
    }

    /// Whether any request has asked for ids since the start.
    pub(crate) fn was_asked(&self) -> bool {
        let total = self.meter.snapshot().history.total();
        total.count + total.errors > 0
    }

    /// The refusal for a request that has stopped waiting.
    fn refusal(&self, error: GenerateError) -> Refusal {
        let name = self.scheme().name;
        let message = format!("{name} cannot issue ids right now");
        let cause = match (error, self.health().error()) {
            (GenerateError::LayoutEnded(ended), _) => {
                let stall = Stall::LayoutEnded { now: ended.now, last: ended.last };
                return Reason::Exhausted.because(format!("{name}: {stall}"));
            }
            (GenerateError::WindowEnded(_), Some(cause)) => {
                return Reason::Unavailable.because(message).caused_by(cause);
            }
            (GenerateError::WindowEnded(_), None) => {
                "the store did not grant a window in time".into()
            }
            (GenerateError::SequenceOverflow(_), _) => {
                "the layout's maximum rate is reached; ask for fewer ids, or raise block-bits"
                    .into()
            }
            _ => error.to_string(),
        };
        Reason::Unavailable.because(format!("{message}: {cause}"))
    }
}

impl<'a> Order<'a> {
    pub(crate) const fn scheme(&self) -> &'a Scheme {
        self.served.scheme()
    }

    /// Generates the ids, and passes them to `write` piece by piece. No piece is empty.
    pub(crate) async fn fill(self, mut write: impl FnMut(&[u128])) -> Result<(), Refusal> {
        let Self { ids, served: Served { meter, .. }, .. } = &self;

        // A request for one id needs no allocation.
        let mut single = [0];
        let mut piece = Vec::new();
        let words: &mut [u128] = if self.count == 1 {
            &mut single
        } else {
            piece.resize(self.count.min(PIECE), 0);
            &mut piece
        };

        let mut left = self.count;
        let mut first_stall = None;
        while left > 0 {
            let began = Instant::now();
            let piece = &mut words[..left.min(PIECE)];
            let made = match ids.try_fill_words(piece) {
                Ok(made) => made,
                Err(stall) => {
                    meter.stalled(&stall);
                    Box::pin(self.wait(*first_stall.get_or_insert(began), piece)).await?
                }
            };

            meter.issued(&words[..made], began.elapsed());
            write(&words[..made]);
            left -= made;
        }

        self.charge.served();
        Ok(())
    }

    /// Waits in the generator's queue, fills the front of `piece`, and returns the number of ids. All
    /// waits of a request share one `max_wait`.
    async fn wait(&self, first_stall: Instant, piece: &mut [u128]) -> Result<usize, Refusal> {
        let Self { ids, served: Served { meter, .. }, .. } = &self;
        let left = self.max_wait.saturating_sub(first_stall.elapsed());
        let max_wait = |stall| match stall {
            // The store is failing. Refuse at once, so that the client can try another replica.
            Stall::WindowEnded { .. } if ids.health().error().is_some() => Duration::ZERO,
            _ => left,
        };

        ids.fill_part_async(piece, max_wait).await.map_err(|error| {
            meter.failed();
            self.caller.refused(self.served.refusal(error))
        })
    }
}

/// The refusal for a generator that could not start. It is `Unavailable` if the start may succeed
/// later, or on another replica, even if an operator has to act first.
fn failed_start(name: Name, error: &LeaseError) -> Refusal {
    let is_foreign =
        matches!(error, LeaseError::Store(cause) if matches!(**cause, StoreError::Foreign { .. }));
    let is_temporary = error.kind() != ErrorKind::Invalid && !is_foreign;
    let reason = if is_temporary { Reason::Unavailable } else { Reason::Conflict };
    reason.because(format!("{name} cannot start")).caused_by(error).of_kind(error.kind())
}
