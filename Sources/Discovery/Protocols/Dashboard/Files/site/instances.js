// The table of one app's instances.

import { breakable, link, place } from "./address.js";
import { filter, rest, stateFilter, table, troubles } from "./lists.js";
import { panel } from "./panel.js";
import { duration, h, mark } from "./parts.js";

/** @typedef {{host: string, zone: string, state: string, marks: string[],
 *     shares: [string, number][], reasons: string[], version: string, addrs: string[],
 *     metadata: [string, string][], tags: string[], source?: string,
 *     checks: {name: string, state: string, output: string}[],
 *     silence: number, registered: number, isPermanent: boolean, overdueAfter: number,
 *     health?: {state: string, reason: string, node: string, since: number},
 *     drain?: import("./orders.js").Drain}} Instance */
/** @typedef {{id: string, env: string, hasActions?: boolean, needsToken: boolean, total: number,
 *     counts: import("./lists.js").Counts, zones: [string, number][],
 *     instances: Instance[]}} App */

/** @type {(millionths: number) => string} */
function percent(millionths) {
    const value = millionths / 1e4;
    return `${Number(value < 1 ? value.toPrecision(2) : value.toFixed(1))} %`;
}

/**
 * The instance's share of the requests from each zone, and why it has none.
 * @type {(instance: Instance) => unknown[]}
 */
function share({ shares, reasons }) {
    const parts = shares.map(([zone, part]) => `${percent(part)} from ${zone}`);
    return [parts.join(", ") || "none",
        reasons.length > 0 && h("small", { class: "reason" }, reasons.join("; "))];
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
        h("td", { class: "minor version" }, instance.version),
        h("td", { class: "lease wide" }, lastHeartbeat(instance, dataAge)));
    if (!isOpen) return [row];
    const cell = h("td", { colspan: 6 }, panel(instance, app));
    return [row, h("tr", { "data-key": `${key} more`, class: "panel" }, cell)];
}

/**
 * `dataAge`: how many milliseconds ago the node has sent the data.
 * @type {(app: App, dataAge: number) => Element}
 */
export const instances = (app, dataAge) =>
    h("div", { "data-key": "instances" },
        stateFilter("Instances", app.counts),
        (app.zones.length > 1 || place.query.has("zone")) && filter("Zone", "zone",
            [["", "All zones"], ...app.zones.map(([zone, count]) => [zone, zone, count])]),
        table("Instances",
            [["Instance"], ["Traffic"], ["Zone", "wide"], ["Address", "wide"], ["Version", "wide"],
                ["Last heartbeat", "lease wide"]],
            app.instances.flatMap((instance) => rows(instance, app, dataAge))),
        !app.total && h("p", { class: "lead" }, "No instance matches."),
        rest(app.total, app.instances.length));
