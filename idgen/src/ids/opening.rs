//! `Opening`: the one path from a scheme to the running generator of an `Ids` or an `AnyIds`.

use std::collections::BTreeSet;
use std::sync::Mutex;

use idgen_core::blueprint::{Inlined, Method};
use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::{AnyGenerator, BuildError, ErasedGenerator, Start};
use idgen_core::{IdScheme, Scheme};
use idgen_fork::IgnorePoison;
use idgen_lease::{Lease, LeaseError, PerProcess, Realm};

use super::backend::{Backend, Observer};
use super::setup;
use crate::factory::GeneratorFactory;
use crate::node_variable::with_assigned_node;
use crate::schemes::built_in;
use crate::warning::warn;
use crate::{OpenError, Recipe};

type Built = Result<AnyGenerator, BuildError>;

/// Everything that is needed to start a handle.
pub(super) struct Opening {
    pub(super) recipe: Recipe,
    pub(super) factory: GeneratorFactory,
    /// Without a lease, the ids rely on random bits or on a static node id.
    pub(super) lease: Option<Lease>,
    /// Whether the layout is compiled in, which prevents the handle from following a layout change.
    is_typed: bool,
}

impl Opening {
    pub(super) fn new(recipe: Recipe) -> Result<Self, BuildError> {
        Ok(Self {
            factory: GeneratorFactory::new(&recipe.scheme)?,
            recipe,
            lease: None,
            is_typed: false,
        })
    }

    pub(super) fn of<S: IdScheme>() -> Result<Self, OpenError> {
        let recipe = Recipe::of(Scheme::of::<S>());
        built_in()
            .filter(|entry| entry.scheme == recipe.scheme)
            .try_for_each(setup::require_generator)?;
        Ok(Self { factory: GeneratorFactory::of::<S>()?, recipe, lease: None, is_typed: true })
    }

    /// Like [`with_lease`](Self::with_lease), for a lease that the program has built itself.
    pub(super) fn with_callers_lease(self, lease: Lease) -> Self {
        let own = self.recipe.scheme;
        if lease.realm().has_same_ids(&Realm::of(own)) {
            return self.with_lease(with_assigned_node(lease));
        }

        // The lease's windows would not protect this scheme's ids.
        let why = format!(
            "the handle is for {}, but its lease is for {}, which has another layout, epoch or \
             tick; open the handle with its builder, which takes the scheme only once",
            own.name,
            lease.realm().scheme().name
        );
        self.with_lease(lease.refusing(&why))
    }

    pub(super) fn with_lease(self, lease: Lease) -> Self {
        let lease = if self.is_typed { lease } else { lease.succeeding(self.recipe.succession) };

        // Wait for the window to begin. Otherwise the first ids could be a whole drift ahead, and a
        // peer whose clock is behind would reject them.
        #[cfg(feature = "lamport")]
        let lease =
            lease.waiting_for_window(self.recipe.scheme.layout == idgen_lamport::Hlc::LAYOUT);
        Self { lease: Some(lease), ..self }
    }

    /// Refuses an epoch in the future. The generator would too, but by then the store would have
    /// recorded that epoch, and would refuse the corrected one.
    pub(super) fn check_epoch(&self) -> Result<(), BuildError> {
        if let Some(base) = self.recipe.scheme.timebase {
            base.tick_at(SystemClock.wall())?;
        }
        Ok(())
    }

    /// Returns the function that builds an `AnyIds` lease's generators, even after a layout change.
    pub(super) fn any_maker(self) -> impl Fn(&Scheme, &Settings) -> Built + Send + Sync {
        self.warn_of_layout();
        move |scheme, settings| self.build_for(scheme, settings)
    }

    /// Returns the function that builds an `Ids` lease's generators.
    pub(super) fn typed_maker<S: IdScheme>(
        self,
    ) -> impl Fn(&Settings) -> Result<Inlined<S>, BuildError> + Send + Sync {
        self.warn_of_layout();
        move |settings| self.build_typed(settings)
    }

    /// Builds the backend of a handle without a lease. `build` is one of the two methods below.
    pub(super) fn unleased<G: ErasedGenerator + From<AnyGenerator> + 'static>(
        &self,
        build: fn(&Self, &Settings) -> Result<G, BuildError>,
    ) -> Result<Backend<G>, LeaseError> {
        let max_wait = self.recipe.settings.max_wait;

        #[cfg(feature = "lamport")]
        if let Some(ids) = super::random_node::RandomNode::of(&self.recipe)? {
            let generator: Box<dyn ErasedGenerator> = Box::new(ids.clone());
            let generator = AnyGenerator::from(generator).into();
            return Ok(Backend::unleased(generator, max_wait, Observer::Hybrid(ids)));
        }

        self.warn_of_long_tick()?;
        let generator = build(self, &self.recipe.settings)?;
        self.warn_of_layout();
        Ok(Backend::unleased(generator, max_wait, Observer::Line))
    }

    pub(super) fn build(&self, settings: &Settings) -> Built {
        self.factory.generator(&self.recipe.completed(settings))
    }

    pub(super) fn build_typed<S: IdScheme>(
        &self,
        settings: &Settings,
    ) -> Result<Inlined<S>, BuildError> {
        // A program's own type can describe a built-in scheme whose node id is optional. Only the
        // catalog knows that of it.
        if Inlined::<S>::NEEDS_NODE && !self.factory.needs_lease() {
            return self.build(settings).map(Inlined::from);
        }
        Inlined::new(&self.recipe.completed(settings))
    }

    fn warn_of_layout(&self) {
        if let GeneratorFactory::Layout(blueprint) = &self.factory {
            for warning in blueprint.warnings() {
                if is_new(&warning) {
                    warn(&warning);
                }
            }
        }
    }

    /// Warns if building the generator will block for long. With a static node id, it waits for the
    /// next tick.
    fn warn_of_long_tick(&self) -> Result<(), BuildError> {
        let Recipe { scheme, settings, .. } = &self.recipe;
        let waits = self.factory.needs_lease() && settings.start == Start::Static;
        if let Some(tick) = scheme.timebase.map(|base| base.tick())
            && waits
            && tick > Lease::LONG_WAIT
        {
            self.recipe.check_settings()?;
            warn(&format!(
                "{}: waiting up to {tick:?} for the next tick, so that no id from an earlier process \
                 can repeat",
                scheme.name
            ));
        }
        Ok(())
    }

    /// Like `build`, but for the scheme of a lease, which may have followed a change of the layout.
    fn build_for(&self, scheme: &Scheme, settings: &Settings) -> Built {
        let own = &self.recipe.scheme;
        if (scheme.layout, scheme.timebase) == (own.layout, own.timebase) {
            return self.build(settings);
        }

        // A handle cannot switch to or from a layout with a payload: it keeps the data fields that
        // it was opened with, and a borrower fills in no random bits.
        let has_payload = |scheme| Method::of(scheme) == Ok(Method::WithPayload);
        if self.recipe.entry().is_some() || has_payload(own) || has_payload(scheme) {
            // The layout may still be the same one, if command-line flags named its fields
            // differently.
            if Realm::of(*own).has_same_ids(&Realm::of(*scheme)) {
                return self.build(settings);
            }
            return Err(BuildError::NoSetting { scheme: own.name, setting: "another layout" });
        }

        GeneratorFactory::new(scheme)?.generator(&self.recipe.completed(settings))
    }
}

/// Returns whether this process has not issued this warning before.
fn is_new(warning: &str) -> bool {
    static GIVEN: PerProcess<Mutex<BTreeSet<String>>> = PerProcess::new();
    GIVEN.here().lock().ignore_poison().insert(warning.into())
}
