// The table of one app's instances.

import { breakable, link, place, to } from "./address.js";
import { drainForm } from "./drain.js";
import { filter, rest, stateFilter, table, troubles } from "./lists.js";
import { clock, duration, h, mark } from "./parts.js";

/** @typedef {{host: string, zone: string, state: string, liveness: string, marks: string[],
 *     shares: [string, number][], reasons: string[], version: string, addrs: string[],
 *     metadata: [string, string][], silence: number, registered: number, isPermanent: boolean,
 *     overdueAfter: number, health?: {state: string, reason: string, node: string, since: number},
 *     drain?: {reason: string, author: string, end: number}}} Instance */
/** @typedef {{id: string, env: string, hasActions: boolean, needsToken: boolean, total: number,
 *     counts: import("./lists.js").Counts, zones: [string, number][],
 *     instances: Instance[]}} App */

const livenessMeanings = {
    unknown: "no node can tell whether the instance is alive",
    unreachable: "it times out at every reachable node of its zone",
    failing: "a refused connection or an error response",
};

/** @type {(millionths: number) => string} */
function percent(millionths) {
    const value = millionths / 1e4;
    return `${Number(value < 1 ? value.toPrecision(2) : value.toFixed(1))} %`;
}

/**
 * The instance's share of the requests from each zone, and why it has none.
 * @type {(instance: Instance) => unknown[]}
 */
function share({ state, shares, reasons }) {
    const parts = shares.map(([zone, part]) => `${percent(part)} from ${zone}`);
    const isListed = ["serving", "unknown"].includes(state);
    const why = reasons.join("; ") || livenessMeanings[state]
        || (isListed && !parts.length && "the schedule gives its zone no share");
    return [parts.join(", ") || "none", why && h("small", { class: "reason" }, why)];
}

/** @type {(instance: Instance, dataAge: number) => unknown} */
function lastHeartbeat({ isPermanent, silence, overdueAfter }, dataAge) {
    if (isPermanent) return "permanent";
    const age = silence + dataAge;
    return [
        h("svg", { viewBox: "0 0 100 6", preserveAspectRatio: "none", "aria-hidden": "true" },
            h("rect", { width: 100, height: 6 }),
            h("rect", { class: age >= overdueAfter ? "late" : null, height: 6,
                width: Math.min(100, (100 * age) / (overdueAfter * 1.5)) })),
        duration(age),
    ];
}

/** @type {(word: string) => string} */
const quoted = (word) => (/^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** @type {(instance: Instance, app: App) => Element} */
function drainCommand({ host, zone, drain }, { id, env }) {
    const words = [id, host, "--env", env, "--zone", zone].map(quoted).join(" ");
    return h("code", null,
        drain ? `discovery undrain ${words}` : `discovery drain ${words} --for 1h --reason "…"`);
}

/** @type {(instance: Instance, app: App) => Element} */
function details(instance, app) {
    const { health, drain, liveness } = instance;
    const line = (title, content) => [h("dt", null, title), h("dd", null, content)];
    return h("dl", null,
        line("Zone", instance.zone),
        line("Addresses", instance.addrs.join(", ")),
        line("Metadata", instance.metadata.map((pair) => pair.join("=")).join(", ") || "none"),
        line("Registered", clock(instance.registered)),
        line("Liveness", [liveness, livenessMeanings[liveness]].filter(Boolean).join(": ")),
        health && line(health.state === "critical" ? "Failure" : "Warning",
            [`${health.reason}, seen by ${health.node} at `, clock(health.since)]),
        drain && line("Drained", [`${drain.reason}, by ${drain.author}, until `, clock(drain.end)]),
        line(drain ? "Undrain" : "Drain",
            app.hasActions ? drainForm(instance, app.needsToken) : drainCommand(instance, app)),
        line("History", h("a", { class: "name",
            href: to("/events", { app: app.id, q: instance.host }) }, "Show its events")));
}

/** @type {(instance: Instance, app: App, dataAge: number) => Element[]} */
function rows(instance, app, dataAge) {
    const key = `${instance.zone} ${instance.host}`;
    const isOpen = place.query.get("open") === key;
    const isBroken = instance.marks.includes("critical");
    const row = h("tr", { "data-key": key, class: isBroken ? "broken" : null },
        h("th", { scope: "row" },
            h("a", { href: link({ open: isOpen ? "" : key }), "aria-expanded": String(isOpen) },
                mark(instance.state), breakable(instance.host)),
            " ",
            h("small", null, instance.marks.filter((name) => troubles.includes(name)).join(", "))),
        h("td", null, share(instance)),
        h("td", { class: "minor" }, instance.zone),
        h("td", { class: "minor" }, instance.addrs[0]),
        h("td", { class: "minor" }, instance.version),
        h("td", { class: "lease wide" }, lastHeartbeat(instance, dataAge)));
    if (!isOpen) return [row];
    const cell = h("td", { colspan: 6 }, details(instance, app));
    return [row, h("tr", { "data-key": `${key} more` }, cell)];
}

/**
 * `dataAge`: how many milliseconds ago the node has sent the data.
 * @type {(app: App, dataAge: number) => Element}
 */
export const instances = (app, dataAge) =>
    h("div", { "data-key": "instances" },
        stateFilter(app.counts),
        (app.zones.length > 1 || place.query.has("zone")) && filter("Zone", "zone",
            [["", "All zones"], ...app.zones.map(([zone, count]) => [zone, zone, count])]),
        table("Instances",
            [["Instance"], ["Traffic"], ["Zone", "wide"], ["Address", "wide"], ["Version", "wide"],
                ["Last heartbeat", "lease wide"]],
            app.instances.flatMap((instance) => rows(instance, app, dataAge))),
        !app.total && h("p", { class: "lead" }, "No instance matches."),
        rest(app.total, app.instances.length));
