//! Reports how many node ids each token has borrowed, and why its borrowers are refused.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::survey::{Share, Survey};
use crate::advice::Advice;
use crate::refusal::Refusal;
use crate::service::Service;

/// The tokens that may borrow. There are none if the server does not lend.
#[derive(Debug)]
pub(crate) struct Accounts(Vec<Account>);

#[derive(Debug)]
struct Account {
    token: String,
    shares: Vec<Share>,
    /// The number of refusals for each error code, since this replica started.
    refused: Vec<(&'static str, u64)>,
    problem: Option<Refusal>,
}

impl Accounts {
    pub(crate) fn collect(service: &Service, survey: &Survey) -> Self {
        let config = service.config();
        let shares = || survey.namespaces.iter().flat_map(|records| &records.shares);
        let accounts = config.borrowing().map(|(caller, right)| Account {
            token: caller.name.clone(),
            shares: shares().filter(|share| share.token == caller.name).cloned().collect(),
            refused: right.refusals.counts(),
            problem: right.refusals.problem(Instant::now()),
        });
        Self(accounts.collect())
    }

    /// The tokens whose borrowers are refused.
    pub(super) fn refused(&self) -> Vec<String> {
        let refused = self.0.iter().filter(|account| account.problem.is_some());
        refused.map(|account| account.token.clone()).collect()
    }

    /// Why the first of those tokens is refused.
    pub(super) fn first_problem(&self, advice: &Advice) -> Option<String> {
        self.0.iter().find_map(|account| account.problem(advice))
    }

    /// The tokens that have more than 80% of their cap, each as a label such as `shop in snowflake`.
    pub(super) fn near_cap(&self) -> Vec<String> {
        let near = self.shares().filter(|share| share.lent as f64 > 0.8 * share.cap as f64);
        near.map(|share| format!("{} in {}", share.token, share.namespace)).collect()
    }

    pub(super) fn describe(&self, advice: &Advice) -> Value {
        let share = |share: &Share| {
            let namespace = share.namespace.as_str();
            json!({ "namespace": namespace, "lent": share.lent, "cap": share.cap })
        };
        let accounts = self.0.iter().map(|account| {
            json!({
                "token": account.token,
                "namespaces": account.shares.iter().map(share).collect::<Value>(),
                "refused": account.refused.iter().map(|(_, count)| count).sum::<u64>(),
                "problem": account.problem(advice),
            })
        });
        accounts.collect()
    }

    fn shares(&self) -> impl Iterator<Item = &Share> {
        self.0.iter().flat_map(|account| &account.shares)
    }

    fn encode_gauge(
        &self,
        out: &mut DescriptorEncoder<'_>,
        name: &str,
        help: &str,
        value: fn(&Share) -> u64,
    ) -> fmt::Result {
        let mut family = out.encode_descriptor(name, help, None, MetricType::Gauge)?;
        self.shares().try_for_each(|share| {
            let labels = [("token", share.token.as_str()), ("generator", share.namespace.as_str())];
            ConstGauge::new(value(share) as f64).encode(family.encode_family(&labels)?)
        })
    }
}

impl Account {
    fn problem(&self, advice: &Advice) -> Option<String> {
        Some(self.problem.clone()?.told(advice.shows_store).message)
    }
}

impl Collector for Accounts {
    fn encode(&self, mut out: DescriptorEncoder<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return Ok(());
        }

        let help = "Node ids that count against a token's cap.";
        self.encode_gauge(&mut out, "idgen_lent_node_ids", help, |share| share.lent)?;
        let help = "Maximum number of node ids that a token may borrow.";
        self.encode_gauge(&mut out, "idgen_lent_node_ids_limit", help, |share| share.cap)?;

        let help = "A token's requests for windows that were refused.";
        let mut family =
            out.encode_descriptor("idgen_lending_refusals", help, None, MetricType::Counter)?;
        for Account { token, refused, .. } in &self.0 {
            for &(code, count) in refused {
                let labels = [("token", token.as_str()), ("code", code)];
                ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
