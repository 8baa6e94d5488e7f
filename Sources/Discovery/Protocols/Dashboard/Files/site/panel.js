// The details of one instance, below its row.

import { to } from "./address.js";
import { drainForm } from "./drain.js";
import { badge, clock, h } from "./parts.js";

/** @typedef {import("./instances.js").Instance} Instance */
/** @typedef {import("./instances.js").App} App */

/** @type {(word: string) => string} */
const quoted = (word) => (/^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** @type {(instance: Instance, app: App) => Element} */
function drainCommand({ host, zone, drain }, { id, env }) {
    const words = [id, host, "--env", env, "--zone", zone].map(quoted).join(" ");
    return h("code", null,
        drain ? `discovery undrain ${words}` : `discovery drain ${words} --for 1h --reason "…"`);
}

/** @type {(label: string, rows: unknown[][]) => Element | false} */
const pairs = (label, rows) =>
    rows.length > 0 && h("table", { class: "pairs", "aria-label": label },
        h("tbody", null, rows.map(([name, value]) =>
            h("tr", null, h("th", { scope: "row" }, name), h("td", null, value)))));

/** @type {(instance: Instance, app: App) => Element} */
export function panel(instance, app) {
    const { health, drain, tags, source } = instance;
    const line = (title, content) => [h("dt", null, title), h("dd", null, content)];
    const checks = instance.checks.map(({ name, state, output }) =>
        [name, [badge(state, state), output && h("small", { class: "reason" }, output)]]);
    return h("dl", null,
        line("State", [instance.state, instance.reasons.join("; ")].filter(Boolean).join(": ")),
        health && line(health.state === "critical" ? "Failure" : "Warning",
            [`${health.reason}, seen by ${health.node} at `, clock(health.since)]),
        drain && line("Drained", [drain.reason, drain.author && `, by ${drain.author}`, ", until ",
            clock(drain.end_timestamp / 1e6)]),
        line("Checks", pairs("Checks", checks) || "not checked"),
        line("Zone", instance.zone),
        line("Addresses", instance.addrs.join(", ")),
        tags.length > 0 && line("Tags", tags.map((tag) => [h("span", { class: "tag" }, tag), " "])),
        line("Metadata", pairs("Metadata", instance.metadata) || "none"),
        source && line("Source", source),
        line("Registered", clock(instance.registered)),
        line(drain ? "Undrain" : "Drain",
            app.hasActions ? drainForm(instance, app.needsToken) : drainCommand(instance, app)),
        line("History", h("a", { class: "name",
            href: to("/events", { app: app.id, q: instance.host }) }, "Show its events")));
}
