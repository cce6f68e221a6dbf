// Polls the server's status, and connects the page's controls.

import { cards } from "./alerts.js";
import { get, request, stored, token } from "./api.js";
import { showBorrowers } from "./borrowers.js";
import { badge, byId, markHiddenRows, show } from "./dom.js";
import { clockTime } from "./format.js";
import { showIds } from "./ids.js";
import { offerFormats, startInspector } from "./inspector.js";
import { showMembers } from "./members.js";
import { showOverview } from "./overview.js";
import { showTables, stateBadge } from "./tables.js";

const POLL_MILLIS = 2_000;
/** A hidden tab polls only to keep the number of alerts in its title current. */
const HIDDEN_POLL_MILLIS = 30_000;

let status = null;
let timer = null;
let isPaused = false;
/** Counts the polls, so that a poll can tell that a later poll or a pause has replaced it. */
let polls = 0;

async function poll() {
  clearTimeout(timer);
  const current = ++polls;
  if (isPaused) return;
  const answer = await get("v1/status").catch((error) => error);
  if (current !== polls) return;
  const hasFailed = answer instanceof Error;
  const isRefused = hasFailed && [401, 403].includes(answer.status);
  if (!hasFailed) status = answer;
  byId("login").hidden = !isRefused;
  byId("pause").hidden = isRefused;
  byId("offline").hidden = !hasFailed || isRefused;
  byId("board").hidden = isRefused || !status;
  byId("board").classList.toggle("stale", hasFailed);
  if (isRefused) return askForToken(answer);
  timer = setTimeout(poll, document.hidden ? HIDDEN_POLL_MILLIS : POLL_MILLIS);
  if (hasFailed) showOffline(answer);
  else showStatus();
}

function showStatus() {
  const urgent = cards(status).filter(({ severity }) => severity !== "info").length;
  document.title = `${urgent ? `(${urgent}) ` : ""}idgen: ${status.state}`;
  const calm = status.alerts.length ? null : badge("no alerts", "quiet");
  show("state", stateBadge(status.state), " ", calm);
  show("updated", `${location.host}, as of ${clockTime(Date.now() / 1_000)}`);
  show("version", `idgen ${status.version}`);
  const parts = [showOverview, showTables, showBorrowers, showMembers, showIds, offerFormats];
  for (const part of parts) part(status);
  markHiddenRows();
}

function showOffline(error) {
  document.title = "(!) idgen: unreachable";
  show("state", stateBadge("unreachable"));
  show("offline", `The figures are out of date: ${error.message}. This page keeps trying.`);
}

function askForToken(error) {
  document.title = "idgen: token needed";
  show("state");
  show("refusal", token.get() || error.status === 403 ? error.message : null);
  byId("token").focus();
}

/** A link cannot send the token, so this fetches the metrics and opens a copy of them. */
async function openMetrics(event) {
  if (!token.get()) return;
  event.preventDefault();
  const text = await request("metrics").then((response) => response.text(), String);
  location.assign(URL.createObjectURL(new Blob([text], { type: "text/plain;charset=utf-8" })));
}

function startThemeMenu() {
  const theme = stored("localStorage", "idgen-theme");
  document.documentElement.dataset.theme = byId("theme").value = theme.get();
  byId("theme").addEventListener("change", ({ target }) => {
    theme.set(target.value);
    document.documentElement.dataset.theme = target.value;
  });
}

byId("login").addEventListener("submit", (event) => {
  event.preventDefault();
  token.set(byId("token").value.trim());
  event.target.reset();
  poll();
});
byId("pause").addEventListener("click", () => {
  isPaused = !isPaused;
  show("pause", isPaused ? "Resume" : "Pause");
  if (isPaused) {
    document.title = "idgen: paused";
    show("state", badge("updates paused", "warning"));
  }
  poll();
});
byId("metrics").addEventListener("click", openMetrics);
byId("source").addEventListener("change", () => showOverview(status));
byId("generator").addEventListener("change", () => {
  showIds(status);
  markHiddenRows();
});
document.addEventListener("visibilitychange", poll);
document.addEventListener("scroll", markHiddenRows, { capture: true });
window.addEventListener("resize", markHiddenRows);

startThemeMenu();
startInspector();
poll();
