//! `AnyIds`: the handle for a scheme that is chosen at run time.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::Gap;
use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_core::hint::cold_path;
use idgen_core::succession::Succession;
use idgen_core::{FillError, GenerateError, ParseIdError, Scheme, Stall};
use idgen_lease::{Health, Lease, LeaseError, Leased, ReserveHealth};

use super::any_id::{AnyId, interned};
use super::repeatable::Repeatable;
use super::tasks::{Tasks, explained};
use super::{clock, installed, setup};
use crate::{OpenError, Place, Recipe};

/// Makes ids of a scheme that is chosen at run time. In all else it works as [`Ids`](crate::Ids)
/// does.
///
/// A scheme is given by its name, such as `snowflake`, `uuid-v7` or `yitter`. With the feature
/// `config`, it can also be the path of a configuration file.
///
/// If the fleet [changes its layout](idgen_lease::change), the handle follows without a restart. Each
/// id keeps the scheme that it was made with.
///
/// For plain integers instead of [`AnyId`]s, use the methods of [`ErasedGenerator`].
///
/// # Example
/// ```
/// # #[cfg(feature = "sonyflake")] {
/// # let folder = tempfile::tempdir()?;
/// # let store = folder.path().to_str().unwrap();
/// let ids = idgen::AnyIds::open("sonyflake", store)?; // a folder, or such as "redis://cache"
/// let id = ids.generate()?;
/// assert_eq!(ids.parse(&id.to_string())?, id);
/// assert_eq!(Some(id.parts().node), ids.node());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct AnyIds {
    engine: Engine,
    /// The scheme at the start.
    scheme: &'static Scheme,
}

#[derive(Clone)]
enum Engine {
    Leased(Leased<AnyGenerator>),
    Unleased { generator: Arc<AnyGenerator>, tasks: Arc<Tasks> },
}

impl AnyIds {
    /// Takes the node id from where the environment says, as [`Ids::from_env`](crate::Ids::from_env)
    /// does.
    ///
    /// # Errors
    /// If the scheme is unknown, a variable is wrong, or the store grants no node id.
    pub fn from_env(scheme: &str) -> Result<Self, OpenError> {
        Self::opened(setup::recipe(scheme)?, setup::lease_from_env)
    }

    /// [`from_env`](Self::from_env) without blocking, on any runtime. Dropping the future cancels
    /// the start.
    ///
    /// # Errors
    /// As for [`from_env`](Self::from_env).
    pub async fn from_env_async(scheme: &str) -> Result<Self, OpenError> {
        Self::open_recipe(setup::recipe(scheme)?, None).await
    }

    /// Takes the node id from this store: the address of a server, or [a folder](Place::at).
    ///
    /// # Errors
    /// If the scheme is unknown, the address is wrong, or the store grants no node id.
    pub fn open(scheme: &str, store: &str) -> Result<Self, OpenError> {
        Self::opened(setup::recipe(scheme)?, |recipe| setup::lease(recipe, Place::at(store)?))
    }

    /// [`open`](Self::open) without blocking, on any runtime. Dropping the future cancels the start.
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_async(scheme: &str, store: &str) -> Result<Self, OpenError> {
        let lease = |recipe| setup::lease(recipe, Place::at(store)?);
        Self::opened_async(setup::recipe(scheme)?, lease).await
    }

    /// [`open_async`](Self::open_async) for a recipe whose settings the caller has changed. Without
    /// a place, the environment decides, as in [`from_env`](Self::from_env).
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_recipe(recipe: Recipe, place: Option<Place>) -> Result<Self, OpenError> {
        Self::open_adjusted(recipe, place, |lease| lease).await
    }

    /// [`open_recipe`](Self::open_recipe), with a change to the lease before it starts.
    #[doc(hidden)]
    pub async fn open_adjusted(
        recipe: Recipe,
        place: Option<Place>,
        adjust: impl FnOnce(Lease) -> Lease,
    ) -> Result<Self, OpenError> {
        let lease = |recipe| match place {
            Some(place) => setup::lease(recipe, place).map(adjust),
            None => setup::lease_from_env(recipe).map(adjust),
        };
        Self::opened_async(recipe, lease).await
    }

    /// Makes the same ids in every run, as [`Ids::for_test`](crate::Ids::for_test) does.
    ///
    /// # Errors
    /// If the scheme is unknown.
    pub fn for_test(scheme: &str, seed: u64) -> Result<Self, OpenError> {
        Ok(Self::repeatable(setup::recipe(scheme)?.scheme, seed))
    }

    /// Starts with a lease that the caller has set up, for example with a namespace or a watch. The
    /// generator gets the lease's settings. If the recipe [needs no node id](Recipe::needs_node), the
    /// lease is not used.
    ///
    /// # Errors
    /// As for [`Lease::start`].
    pub fn start(recipe: Recipe, lease: Lease) -> Result<Self, LeaseError> {
        if !recipe.needs_node() {
            return Self::without_lease(recipe);
        }
        lease
            .succeeding(recipe.succession)
            .start_any(move |scheme, settings| recipe.build_for(scheme, settings))
            .map(Self::leased)
    }

    /// Starts without a store. If the scheme needs a node id, its ids are unique only if no other
    /// process has the recipe's node id, and the clock is never set back between two runs.
    ///
    /// # Errors
    /// [`LeaseError::Build`], as for [`Recipe::generator`].
    pub fn without_lease(recipe: Recipe) -> Result<Self, LeaseError> {
        Ok(Self::unleased(recipe.build(&recipe.settings)?, recipe.settings.max_wait))
    }

    /// Returns the next id. If none is available yet, waits for up to `max_wait`, by default 1 s.
    ///
    /// # Errors
    /// If there was no id within that time. The error says why.
    #[inline(always)]
    #[doc(alias = "next_id")]
    pub fn generate(&self) -> Result<AnyId, GenerateError> {
        match self.try_generate_word_now() {
            Some(word) => Ok(self.id(word)),
            None => self.wait_for_word().map(|word| self.id(word)),
        }
    }

    /// [`generate`](Self::generate) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub async fn generate_async(&self) -> Result<AnyId, GenerateError> {
        let mut word = [0];
        match &self.engine {
            Engine::Leased(leased) => word[0] = leased.generate_word_async().await?,
            Engine::Unleased { .. } => {
                self.fill_words_async(&mut word).await.map_err(|failed| failed.error)?;
            }
        }
        Ok(self.id(word[0]))
    }

    /// Returns `count` ids.
    ///
    /// # Errors
    /// If the generator had no id for `max_wait`.
    pub fn generate_batch(&self, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        self.fill_words(&mut words).map(|()| self.ids(&words))
    }

    /// [`generate_batch`](Self::generate_batch) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<AnyId>, FillError> {
        let mut words = vec![0; count];
        self.fill_words_async(&mut words).await.map(|()| self.ids(&words))
    }

    /// [`fill_words`](ErasedGenerator::fill_words) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_batch`](Self::generate_batch).
    pub async fn fill_words_async(&self, out: &mut [u128]) -> Result<(), FillError> {
        match &self.engine {
            Engine::Leased(leased) => leased.fill_words_async(out).await,
            Engine::Unleased { generator, tasks } => tasks.fill(generator, out).await,
        }
    }

    /// Fills the front of `out`, and returns the number of ids. If there are none, waits in turn.
    /// `max_wait` gives the limit for each stall, in place of the handle's own.
    #[doc(hidden)]
    pub async fn fill_part_async(
        &self,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        match &self.engine {
            Engine::Leased(leased) => leased.fill_part_async(out, max_wait).await,
            Engine::Unleased { generator, tasks } => {
                tasks.fill_part(generator, out, max_wait).await
            }
        }
    }

    /// Reads an id from the scheme's text form.
    ///
    /// # Errors
    /// If the text is not an id of the scheme.
    pub fn parse(&self, text: &str) -> Result<AnyId, ParseIdError> {
        let earlier = self.succession().and_then(|both| {
            let old = &both.predecessor();
            let word = old.scheme.parse(text).ok().filter(|&word| word <= old.last_id.into())?;
            Some(AnyId::new(word, interned(&old.scheme)))
        });
        let later = || self.scheme().parse(text).map(|word| AnyId::new(word, self.scheme()));
        earlier.map_or_else(later, Ok)
    }

    /// The scheme of the ids that are made now.
    #[must_use]
    #[inline]
    pub fn scheme(&self) -> &'static Scheme {
        let latest = self.succession().map(|both| *both.successor_ids().start());
        latest.map_or(self.scheme, |word| self.id(word).scheme())
    }

    /// The scheme of an id that this handle has made, given as a number.
    #[must_use]
    #[inline(always)]
    pub fn scheme_of(&self, word: u128) -> &'static Scheme {
        self.lease().and_then(|leased| leased.later_scheme(word)).unwrap_or(self.scheme)
    }

    /// The old and the new scheme, if the handle has followed a change of the fleet's layout.
    #[must_use]
    #[inline]
    pub fn succession(&self) -> Option<&Succession> {
        self.lease()?.succession()
    }

    /// The node id that this process has leased; `None` if it holds none at the moment, or needs
    /// none.
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        Some(self.lease()?.held()?.0.first())
    }

    /// Whether the store renews the lease, and ids have the right time.
    #[must_use]
    pub fn health(&self) -> Health {
        clock::health(self.lease().map(Leased::health).unwrap_or_default(), self.clock_gap())
    }

    /// Whether a call would get an id now. That can be so while [`health`](Self::health) is bad.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        match &self.engine {
            Engine::Leased(leased) => leased.can_generate(),
            Engine::Unleased { generator, .. } => {
                generator.windowed().is_none_or(|it| it.has_window())
            }
        }
    }

    /// How far wall time is from the time in new ids. It is zero if they have no time.
    #[must_use]
    pub fn clock_gap(&self) -> Gap {
        match &self.engine {
            Engine::Leased(leased) => clock::gap(leased),
            Engine::Unleased { generator, .. } => clock::gap(&**generator),
        }
    }

    /// The state of the reserve, as [`Ids::reserve`](crate::Ids::reserve) returns it.
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        self.lease()?.reserve()
    }

    /// Keeps the window renewed while no ids are made, also in a folder. A call that does not wait
    /// then finds an id after any pause, unless the store fails.
    pub fn never_rest(&self) {
        self.lease().inspect(|leased| leased.never_rest());
    }

    /// Gives back the node id, as [`Ids::close`](crate::Ids::close) does.
    pub fn close(&self) {
        self.lease().inspect(|leased| leased.close());
    }

    /// Makes this the process's `AnyIds`, as [`Ids::install`](crate::Ids::install) does.
    pub fn install(self) -> &'static Self {
        installed::install(&self)
    }

    /// The handle that was [installed](Self::install), if any.
    #[must_use]
    pub fn installed() -> Option<&'static Self> {
        installed::get()
    }

    /// The first attempt of `try_generate_word`. It wakes no lease, so call that method after `None`.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_generate_word_now(&self) -> Option<u128> {
        // One call serves both arms, so that the generator is inlined only once. A jump matters most
        // to snowflakes, which are the fastest ids and have a lease.
        let generator = match &self.engine {
            Engine::Leased(leased) => leased.generator(),
            Engine::Unleased { generator, .. } => {
                cold_path();
                generator
            }
        };
        generator.try_word()
    }

    pub(super) fn leased(leased: Leased<AnyGenerator>) -> Self {
        Self { scheme: interned(leased.scheme()), engine: Engine::Leased(leased) }
    }

    pub(super) fn unleased(generator: AnyGenerator, wait: Option<Duration>) -> Self {
        let scheme = interned(generator.scheme());
        let tasks = Tasks::new(scheme, wait).into();
        Self { engine: Engine::Unleased { generator: generator.into(), tasks }, scheme }
    }

    pub(super) fn repeatable(scheme: Scheme, seed: u64) -> Self {
        let generator: Box<dyn ErasedGenerator> = Box::new(Repeatable::new(scheme, seed));
        Self::unleased(generator.into(), None)
    }

    fn opened(
        recipe: Recipe,
        lease: impl FnOnce(Recipe) -> Result<Lease, OpenError>,
    ) -> Result<Self, OpenError> {
        if !recipe.needs_node() {
            return Ok(Self::without_lease(recipe)?);
        }
        recipe.check()?;
        Ok(Self::start(recipe, lease(recipe)?)?)
    }

    async fn opened_async(
        recipe: Recipe,
        lease: impl FnOnce(Recipe) -> Result<Lease, OpenError>,
    ) -> Result<Self, OpenError> {
        if !recipe.needs_node() {
            return Ok(Self::without_lease(recipe)?);
        }
        recipe.check()?;
        let started = lease(recipe)?
            .succeeding(recipe.succession)
            .start_any_async(move |scheme, settings| recipe.build_for(scheme, settings));
        Ok(Self::leased(started.await?))
    }

    #[cold]
    #[inline(never)]
    pub(super) fn wait_for_word(&self) -> Result<u128, GenerateError> {
        match &self.engine {
            Engine::Leased(leased) => leased.generate_word(),
            Engine::Unleased { generator, .. } => generator.generate_word().map_err(explained),
        }
    }

    #[inline(always)]
    fn lease(&self) -> Option<&Leased<AnyGenerator>> {
        match &self.engine {
            Engine::Leased(leased) => Some(leased),
            Engine::Unleased { .. } => None,
        }
    }

    #[inline(always)]
    fn id(&self, word: u128) -> AnyId {
        AnyId::new(word, self.scheme_of(word))
    }

    #[inline]
    fn ids(&self, words: &[u128]) -> Vec<AnyId> {
        words.iter().map(|&word| self.id(word)).collect()
    }
}

impl ErasedGenerator for AnyIds {
    #[inline]
    fn scheme(&self) -> &Scheme {
        self.scheme()
    }

    #[inline]
    fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        match &self.engine {
            Engine::Leased(leased) => leased.try_fill_words(out),
            Engine::Unleased { generator, .. } => generator.try_fill_words(out),
        }
    }

    #[inline]
    fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
        match &self.engine {
            Engine::Leased(leased) => leased.fill_words(out),
            Engine::Unleased { generator, .. } => generator.fill_words(out).map_err(|failed| {
                FillError::new(failed.filled, failed.asked, explained(failed.error))
            }),
        }
    }

    #[inline(always)]
    fn try_generate_word(&self) -> Result<u128, Stall> {
        match &self.engine {
            Engine::Leased(leased) => leased.try_generate_word(),
            Engine::Unleased { generator, .. } => generator.try_generate_word(),
        }
    }

    #[inline(always)]
    fn generate_word(&self) -> Result<u128, GenerateError> {
        // The result of a single attempt stays in registers. If the two arms shared a `Result` with
        // the large error, it would pass through memory, which costs half as much again as the id.
        match self.try_generate_word_now() {
            Some(word) => Ok(word),
            None => self.wait_for_word(),
        }
    }
}

impl installed::Handle for AnyIds {
    fn close(&self) {
        self.close();
    }
}

impl fmt::Debug for AnyIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("AnyIds");
        shown.field("scheme", &self.scheme.name).field("node", &self.node()).finish_non_exhaustive()
    }
}
