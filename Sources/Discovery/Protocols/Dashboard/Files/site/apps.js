// The list of apps: which apps need a person?

import { appLink, place } from "./address.js";
import { exceptions, rest, serving, stateFilter, table } from "./lists.js";
import { badge, h, many, number } from "./parts.js";

/** @typedef {import("./lists.js").Counts} Counts */
/** @typedef {{id: string, counts: Counts, condition: string, cause: string, isSplit: boolean,
 *     zones: [string, number][], versions: [string, number][], found: string[]}} AppRow */

const conditions = { down: "down", failing_open: "fails open" };

/** @type {(app: AppRow) => Element} */
const row = (app) =>
    h("tr", { "data-key": app.id, class: conditions[app.condition] ? "broken" : null },
        h("th", { scope: "row" }, appLink(app.id),
            app.isSplit && [" ", h("span", { class: "tag" }, "split")],
            app.found.length > 0 && h("small", null, " ", app.found.join(", "))),
        h("td", { class: "n" }, serving(app.counts)),
        h("td", null,
            conditions[app.condition] && badge("critical", conditions[app.condition]),
            exceptions(app.counts), app.cause && h("small", { class: "reason" }, app.cause)),
        h("td", { class: "wide" },
            [...app.zones].sort().map(([zone, count]) => `${number(count)} in ${zone}`).join(", ")),
        h("td", { class: "wide" }, app.versions.map(([version]) => version || "none").join(", ")));

/** @type {(apps: AppRow[]) => Element} */
export const appTable = (apps) =>
    table("Apps",
        [["App"], ["Instances serving", "n"], ["Other instances"], ["All instances", "wide"],
            ["Versions", "wide"]],
        apps.map(row));

/** @type {(data: {total: number, filters: Counts, apps: AppRow[], showsAllApps: boolean})
 *     => unknown[]} */
export function appsPage({ total, filters, apps, showsAllApps }) {
    const isFiltered = place.query.has("q") || place.query.has("only");
    const none = isFiltered || !showsAllApps ? "No app matches." : "Nothing is registered yet.";
    return [
        h("h1", null, many(total, "app")),
        stateFilter("Apps, by the states of their instances", filters, ["overdue"]),
        apps.length ? appTable(apps) : h("p", { class: "lead" }, none),
        rest(total, apps.length),
    ];
}
