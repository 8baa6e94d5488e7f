// A picture of the apps that call an app, and of the apps that it calls.

import { toApp } from "./address.js";
import { h, many } from "./parts.js";

/** @typedef {import("./consumers.js").Report} Report */
/** @typedef {{text: string, href?: string}} Box */

const boxesMax = 7;
/** In pixels, as in style.css. */
const rowHeight = 40;

/**
 * A box for each app, the most frequent first, and then a box for `others` unless that is empty.
 * @type {(apps: {id: string, env?: string}[], others: string | false) => Box[]}
 */
function boxes(apps, others) {
    const all = new Map();
    for (const { id, env } of apps) {
        const href = toApp(id, env && { env });
        all.set(href, { text: id, href, count: (all.get(href)?.count ?? 0) + 1 });
    }
    const sorted = [...all.values()].sort((one, other) =>
        other.count - one.count || one.text.localeCompare(other.text, "en", { numeric: true }));
    const more = sorted.length > boxesMax && many(sorted.length - boxesMax, "more app");
    const remarks = [more, others].filter(Boolean).map((text) => ({ text }));
    return [...sorted.slice(0, boxesMax), ...remarks];
}

/** @type {(report: Report) => Box[]} */
function callers({ consumers }) {
    const named = consumers.filter((one) => one.caller && !one.all_apps);
    const others = consumers.length - named.length;
    return boxes(named.map((one) => ({ id: one.caller })),
        others > 0 && many(others, named.length ? "other client" : "client"));
}

/** @type {(report: Report) => Box[]} */
function callees({ consumers }) {
    const named = consumers.filter((one) => !one.all_apps && one.appid !== "infra.discovery");
    return boxes(named.map(({ appid, env }) => ({ id: appid, env })),
        consumers.some((one) => one.all_apps) && "reads all apps");
}

/** @type {(label: string, all: Box[], none: string) => Element} */
const column = (label, all, none) =>
    h("ul", { "aria-label": label },
        all.map(({ text, href }) => h("li", { "data-key": href ?? text, title: text },
            href ? h("a", { href }, text) : h("span", null, text))),
        !all.length && h("li", { class: "quiet" }, none));

/**
 * Arrows between the app in the middle and each box of one side.
 * @type {(count: number, isIncoming: boolean) => Element}
 */
function arrows(count, isIncoming) {
    const height = Math.max(count, 1) * rowHeight;
    const paths = Array.from({ length: count }, (_, index) => {
        const ends = [(index + 0.5) * rowHeight, height / 2];
        const [from, to] = isIncoming ? ends : ends.reverse();
        return h("path", { d: `M0 ${from}C18 ${from} 14 ${to} 32 ${to}h7m-5 -4l5 4l-5 4` });
    });
    return h("svg", { viewBox: `0 0 40 ${height}`, height, preserveAspectRatio: "none",
        "aria-hidden": "true" }, paths);
}

/**
 * A report is undefined until the nodes have responded.
 * @type {(id: string, consumers?: Report, dependencies?: Report) => Element}
 */
export function calls(id, consumers, dependencies) {
    const left = consumers ? callers(consumers) : [];
    const right = dependencies ? callees(dependencies) : [];
    return h("section", { "data-key": "calls" },
        h("h2", null, "Calls ", h("small", null, "by the lookups of the last day")),
        h("div", { class: "calls" },
            column("Callers", left, consumers ? "no caller seen" : "…"),
            arrows(left.length, true),
            h("b", { title: id }, id),
            arrows(right.length, false),
            column("Calls", right, dependencies ? "no lookup seen" : "…")));
}
