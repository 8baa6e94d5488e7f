// One app: is it well, who gets its requests, and who calls it?

import { to } from "./address.js";
import { calls } from "./calls.js";
import { consumers } from "./consumers.js";
import { history } from "./events.js";
import { instances } from "./instances.js";
import { exceptions, sum } from "./lists.js";
import { orders, subsets, traffic } from "./orders.js";
import { badge, h, many, number } from "./parts.js";

/** @typedef {import("./consumers.js").Report} Report */
/** @typedef {import("./instances.js").App & {isDown: boolean, isFailingOpen: boolean,
 *     traffic: object[], subsets: object, steering: import("./orders.js").Steering,
 *     events: import("./events.js").Event[]}} App */

const failingOpen =
    "Too few instances are known to be healthy, so unreachable instances stay listed.";

/** @type {(app: App) => unknown[]} */
const summary = ({ id, counts, isDown, isFailingOpen }) => [
    h("h1", null, id),
    h("p", { class: "lead" },
        isDown && badge("critical", "down"),
        `${many(counts.serving, "instance")} of ${number(sum(counts))} serving. `,
        exceptions(counts)),
    isFailingOpen
        && h("p", { class: "lead" }, badge("critical", "This app fails open"), failingOpen),
];

/** @type {(app: App) => Element} */
const requests = (app) =>
    h("section", { "data-key": "requests" }, h("h2", null, "Where requests go"),
        traffic(app.traffic, app.steering), subsets(app.subsets));

/**
 * @type {(app: App, reports: {consumers?: Report, dependencies?: Report}, dataAge: number)
 *     => unknown[]}
 */
export function appPage(app, reports, dataAge) {
    const hasInstances = sum(app.counts) > 0;
    return [
        h("div", { "data-key": "headline" },
            h("p", null, h("a", { class: "quiet", href: to("/apps") }, "Apps")),
            hasInstances ? summary(app) : h("h1", null, `No instance of ${app.id}`)),
        hasInstances && instances(app, dataAge),
        h("div", { class: "columns", "data-key": "columns" },
            hasInstances && requests(app),
            h("div", { "data-key": "callers" },
                calls(app.id, reports.consumers, reports.dependencies),
                reports.consumers && consumers(reports.consumers))),
        orders(app.steering),
        history(app.events, app.id),
    ];
}
