//! Lets a program migrate its own database in a few calls.

use super::Migration;
use crate::session::Session;
use crate::survey::{Wish, survey};
use crate::{Error, Evidence, Options, Phase};

impl Migration {
    /// Plans a migration and begins it, as `idgen migrate start` does.
    ///
    /// # Errors
    /// As for [`survey`](crate::plan::survey) and [`begin`](Self::begin).
    ///
    /// # Example
    /// ```
    /// # use idgen_core::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
    /// # enum Snowflake {}
    /// # impl IdScheme for Snowflake {
    /// #     type Word = u64;
    /// #     const NAME: &'static str = "snowflake";
    /// #     const LAYOUT: Layout = Layout::new(64, &[
    /// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
    /// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
    /// #     const TIMEBASE: Option<Timebase> =
    /// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
    /// #     const TEXT: Form = Form::Decimal;
    /// # }
    /// use idgen_migrate::plan::Wish;
    /// use idgen_migrate::session::Session;
    /// use idgen_migrate::{Migration, Options, Phase};
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let folder = tempfile::tempdir()?;
    /// # let file = folder.path().join("shop.db");
    /// # std::fs::File::create_new(&file)?;
    /// # let address = format!("sqlite:{}", file.display());
    /// # let tables = "CREATE TABLE customers (id TEXT NOT NULL PRIMARY KEY, name TEXT)";
    /// # Session::connect(&address).await?.run(tables).await?;
    /// let wish = Wish::of::<Snowflake>("customers")?;
    /// let mut migration = Migration::start(&address, &wish, Options::default()).await?;
    /// migration.advance_to(Phase::Expanded).await?;
    ///
    /// let mut session = Session::connect(&address).await?;
    /// session.run("INSERT INTO customers (id, name) VALUES ('d9428888', 'Ada')").await?;
    /// assert_eq!(session.number("SELECT count(id_new) FROM customers", &[]).await?, 1);
    /// # Ok(())
    /// # }
    /// ```
    pub async fn start(address: &str, wish: &Wish, options: Options) -> Result<Self, Error> {
        let mut session = Session::connect_own(address).await?;
        let plan = survey(&mut session, wish, &*options.clock).await?;
        drop(session);
        Self::begin(address, &plan, options).await
    }

    /// Advances until the migration has reached `phase`, unless it is already there or beyond.
    /// Returns the record of each phase change.
    ///
    /// # Errors
    /// As for [`advance`](Self::advance). After an error, the migration stays in the last phase
    /// that it entered. Call this method again to continue from there.
    pub async fn advance_to(&mut self, phase: Phase) -> Result<Vec<Evidence>, Error> {
        let mut entered = Vec::new();
        // A plan may skip `phase`: stop before it then. If the plan ends earlier, `advance` reports
        // that.
        while self.phase() < phase && self.state.next().is_none_or(|next| next <= phase) {
            entered.push(self.advance().await?);
        }
        Ok(entered)
    }
}
