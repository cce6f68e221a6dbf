//! Lists the steps that lead forward and back from the current phase.

use idgen_core::UnixTime;

use super::Migration;
use crate::engine::Step;
use crate::schema::{Order, Plan};
use crate::{Error, Phase, course, millis};

impl Migration {
    /// The next phase, and the steps that lead there.
    ///
    /// # Errors
    /// If there is no next phase.
    pub fn steps_on(&self) -> Result<(Phase, Vec<Step>), Error> {
        self.state.plan.check_intact()?;
        let to = self.next()?;
        Ok((to, self.plan_with_fence(to)?.steps_into(to)?.concat()))
    }

    /// Returns the statements that will fill or compare rows when the migration enters the next
    /// phase.
    ///
    /// The statements are only for display. The real work repeats them for many chunks of rows.
    /// Here they appear once for each column, with `?` in place of each value.
    ///
    /// # Errors
    /// If there is no next phase.
    pub fn work_on(&self) -> Result<Vec<Step>, Error> {
        course::work(&self.state.plan, self.next()?)
    }

    /// Returns the phase that a rollback would reach, and the rollback's steps.
    ///
    /// This is normally the previous phase. But if an advance to the next phase has begun and not
    /// finished, the rollback only undoes that advance, and ends in the current phase.
    ///
    /// # Errors
    /// If the migration cannot go back.
    pub fn steps_back(&self) -> Result<(Phase, Vec<Step>), Error> {
        let (from, to) = self.way_back()?;
        self.state.plan.check_intact_for_rollback(from)?;
        Ok((to, self.state.plan.steps_out_of(from)?))
    }

    pub(super) fn next(&self) -> Result<Phase, Error> {
        if let Some(to) = self.state.unfinished_rollback() {
            let name = self.state.plan.name.clone();
            return Err(Error::UnderWay { name, to, way: "roll back" });
        }
        let phase = self.state.phase;
        self.state.next().ok_or(Error::NoWay { way: "on", from: phase.name() })
    }

    /// Returns the phase that a rollback undoes, and the phase in which it ends.
    pub(super) fn way_back(&self) -> Result<(Phase, Phase), Error> {
        let from = match self.state.is_contracting() {
            true => {
                "old-writes-stopped, since dropping the old ids has begun; advance to finish it"
            }
            false => self.state.phase.name(),
        };
        self.state.way_back().ok_or(Error::NoWay { way: "back", from })
    }

    /// Returns the plan with its fence: the first tick that apps may use for new ids. The fence is
    /// chosen when the migration enters `expanded`. It lies in the future, and after every id that
    /// the backfill can assign.
    pub(super) fn plan_with_fence(&self, to: Phase) -> Result<Plan, Error> {
        let mut plan = self.state.plan.clone();
        if to != Phase::Expanded || plan.fence.is_some() {
            return Ok(plan);
        }

        let now = self.options.clock.wall();
        let used_until = plan.progress.used_until.map_or(now, UnixTime::from_millis);
        plan.fence = Some(plan.fence_at(now.max(used_until))?);

        // The backfill clamps each row's creation time to the range `believed`. Move the end of
        // that range up to now, so that rows created since the plan was made keep their real times.
        if let Order::Time { believed, .. } | Order::Id { believed, .. } = &mut plan.order {
            let (_, latest) = believed;
            *latest = millis::of_instant(now).max(*latest);
        }
        Ok(plan)
    }
}
