// Shows the alerts. One outage raises several of them, and gets one card.

import { element, note, show } from "./dom.js";

/** An alert names this many of its subjects. */
const MAX_SUBJECTS = 6;

/** The alerts of an outage. The first one that fires is the cause, and the others follow from it. */
const OUTAGE = [
  "IdgenStoreUnreadable", "IdgenLeaseFailing", "IdgenNotReady", "IdgenSequenceFailing",
  "IdgenGenerationFailing", "IdgenRequestsFailing", "IdgenStarting", "IdgenReserveInUse",
  "IdgenRateLow",
];

/** The alerts that get a card, each with the alerts that follow from it as `effects`. */
export function cards({ alerts, sequences }) {
  const firing = OUTAGE.flatMap((name) => alerts.filter((alert) => alert.name === name));
  // A stopped or exhausted sequence needs an operator even after the store is back.
  const needsOperator = sequences.some(({ state }) => ["stopped", "exhausted"].includes(state));
  const [cause, ...later] = firing[0]?.severity === "critical" ? firing : [];
  const effects = later.filter(({ name }) => name !== "IdgenSequenceFailing" || !needsOperator);
  return alerts
    .filter((alert) => !effects.includes(alert))
    .map((alert) => ({ ...alert, effects: alert === cause ? effects : [] }));
}

export function showAlerts(status) {
  show("alerts", ...cards(status).map(card));
}

function card(alert) {
  const effects = alert.effects.map((effect) => element("li", "", headline(effect)));
  return element(
    "article", `alert ${alert.severity}`,
    element("h2", "", `${alert.severity.toUpperCase()} · ${headline(alert)}`),
    element("p", "", alert.advice),
    alert.detail && note(alert.detail),
    effects.length ? element("ul", "note", ...effects) : null,
  );
}

function headline({ summary, subjects }) {
  const named = subjects.slice(0, MAX_SUBJECTS);
  if (subjects.length > MAX_SUBJECTS) named.push(`${subjects.length - MAX_SUBJECTS} more`);
  return named.length ? `${summary} (${named.join(", ")})` : summary;
}
