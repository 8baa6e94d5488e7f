// The history: who has changed what, and when?

import { appLink, place, to } from "./address.js";
import { filter } from "./lists.js";
import { and, clock, h, mark, story } from "./parts.js";

/** @typedef {{time: number, kind: string, app: string, host: string, rule: string}} Event */

/** @type {(events: Event[], namesApps: boolean) => Element} */
const feed = (events, namesApps) =>
    events.length
        ? h("ul", { class: "feed" }, events.map((event) =>
            h("li", null, clock(event.time), mark(event.kind), h("p", null,
                namesApps && event.app && !event.rule && [appLink(event.app), " "],
                `${event.rule || event.host} `, h("span", { class: "quiet" }, story(event))))))
        : h("p", { class: "quiet" }, "The nodes remember no such event.");

/**
 * The latest events of one app, or of all apps.
 * @type {(events: Event[], app?: string) => Element}
 */
export const history = (events, app) =>
    h("section", { "data-key": "history" },
        h("h2", null, h("a", { href: to("/events", { app }) }, "History")), feed(events, !app));

/** @type {(data: {events: Event[], unheard: string[]}) => unknown[]} */
export function eventsPage({ events, unheard }) {
    const app = place.query.get("app");
    const kinds = ["registrations", "updates", "removals", "health", "drains", "rules"];
    return [
        h("h1", null, app ? `History of ${app}` : "History"),
        h("p", { class: "lead" }, "The latest events of all nodes. For the full list: ",
            h("code", null, "discovery events --since 1h"), ". ",
            unheard.length > 0 && h("span", { class: "warning" },
                `Events and authors of ${and(unheard)} may be missing.`)),
        filter("Kind", "kind", [["", "All"], ...kinds.map((kind) => [kind, kind])]),
        filter("Time", "since",
            [["", "Any time"], ["10m", "10 min"], ["1h", "1 h"], ["24h", "24 h"]]),
        h("section", null, feed(events, true)),
    ];
}
