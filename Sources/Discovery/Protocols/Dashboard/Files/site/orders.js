import { and, clock, h, many } from "./parts.js";

/** @typedef {{kind: string, name: string, callers?: string, shares?: Object<string, number>,
 *     spill_over?: number, zone?: string, evacuated?: number, spared_apps?: number,
 *     by?: string, percents?: Object<string, number>, excluded?: number, exempt?: boolean,
 *     warm_up_seconds?: number, reason: string, author?: string, end_timestamp?: number}} Order */
/** @typedef {{env: string, appid: string, zone: string, hostname: string, reason: string,
 *     author?: string, end_timestamp: number}} Drain */
/** @typedef {{orders: Order[], drains: Drain[], spilling: string[], warnings?: string[],
 *     maintenances?: {machine: string, zone: string, excluded: number}[]}} Steering */

/** @type {(order: Order) => string} */
function effect(order) {
    if (order.shares) return Object.entries(order.shares).map((pair) => pair.join("=")).join(", ");
    if ("spill_over" in order) return order.spill_over ? `below ${order.spill_over} %` : "off";
    if ("warm_up_seconds" in order) {
        return order.warm_up_seconds ? `over ${many(order.warm_up_seconds, "second")}` : "off";
    }
    if (order.percents) {
        const parts = Object.entries(order.percents)
            .map(([value, percent]) => `${percent} % to ${order.by} ${value}`);
        if (order.excluded) parts.push(`${many(order.excluded, "instance")} out`);
        if (order.exempt) parts.push("but the app has no other instance");
        return parts.join(", ");
    }
    return `${many(order.evacuated, "instance")} out`
        + (order.spared_apps ? `, ${many(order.spared_apps, "app")} exempt` : "");
}

/** @type {(name: string, does: string, order: Order | Drain) => Element} */
const row = (name, does, { reason, author, end_timestamp: end }) =>
    h("tr", { "data-key": name },
        h("th", { scope: "row" }, name), h("td", null, does), h("td", null, reason),
        h("td", { "data-label": author && "by" }, author),
        h("td", { "data-label": "ends" }, end ? clock(end / 1e6) : "when somebody clears it"));

/**
 * The drains and traffic rules in force, as `discovery rules` has them; nothing if there are none.
 * @type {(steering: Steering) => Element | false}
 */
export function orders({ orders: all, drains, spilling, maintenances = [], warnings = [] }) {
    const rows = [
        ...drains.map((drain) =>
            row(`drain of ${drain.env}/${drain.appid} ${drain.hostname} in ${drain.zone}`,
                "1 instance out", drain)),
        ...maintenances.map((entry) => row(`maintenance of ${entry.machine} in ${entry.zone}`,
            `${many(entry.excluded, "instance")} out`, entry)),
        ...all.map((order) => row(order.name, effect(order), order)),
    ];
    return rows.length + warnings.length > 0 && h("section", { "data-key": "rules" },
        h("h2", null, "Traffic rules and drains"),
        warnings.map((text) => h("p", { class: "warning" }, text)),
        spilling.length > 0
            && h("p", { class: "lead" }, `Requests spill over from ${and(spilling)}.`),
        rows.length > 0 && h("table", { class: "rules", "aria-label": "Traffic rules" },
            h("thead", null, h("tr", null, ["Rule", "Effect", "Reason", "By", "Ends"].map(
                (text) => h("th", { scope: "col" }, text)))),
            h("tbody", null, rows)));
}

/** @type {(from: string, to: [string, number][], isRuled: boolean, all: Steering) => string[]} */
function causes(from, to, isRuled, { orders: all, spilling }) {
    // An evacuation moves requests only out of a zone that these callers would use otherwise.
    const evacuations = all.filter((order) => order.evacuated
        && !to.some(([zone]) => zone === order.zone) && (order.zone === from || all.some(
            (rule) => rule.callers === from && rule.shares[order.zone] > 0)))
        .map((order) => `the ${order.name}`);
    if (!isRuled) return evacuations;
    const isOrdered = all.some((order) => order.callers === from);
    const spills = to.some(([zone]) => spilling.includes(zone));
    const rule = isOrdered ? ["an operator's schedule"] : spills ? [] : ["a scheduler file"];
    return [...rule, ...(spills ? ["a spill-over"] : []), ...evacuations];
}

/** style.css has so many colours for the segments of a bar. */
const colourCount = 4;

/**
 * One bar for the requests from a zone. `shares`: in thousandths, one for each of `names`, so that
 * a name has the same colour in all bars.
 * @type {(from: string, shares: number[], names: string[], why?: string) => Element}
 */
function bar(from, shares, names, why) {
    let start = 0;
    const segments = shares.map((share, index) => {
        start += share;
        return { x: (start - share) / 10, width: share / 10, colour: `part-${index % colourCount}`,
            text: `${share / 10} % to ${names[index]}` };
    }).filter(({ width }) => width > 0);
    const words = and(segments.map(({ text }) => text));
    return h("div", { class: "zone" },
        h("p", { class: "legend" }, h("span", null, "From ", h("b", null, from), ": "),
            segments.map(({ colour, text }) => h("span", { class: colour }, text)),
            !words && "nowhere", why && h("small", null, `by ${why}`)),
        words && h("svg", { class: "traffic", role: "img", viewBox: "0 0 100 14", height: 14,
            preserveAspectRatio: "none", "aria-label": `Callers in ${from}: ${words}` },
        segments.map(({ colour, x, width }) =>
            h("rect", { class: colour, x, width, height: 14 }))));
}

/**
 * The share of each zone in the requests from each zone.
 * @type {(rows: {from: string, to: [string, number][], bySchedule: boolean}[], steering: Steering)
 *     => Element[]}
 */
export function traffic(rows, steering) {
    const names = [...new Set(rows.flatMap(({ to }) => to.map(([zone]) => zone)))].sort();
    return rows.map(({ from, to, bySchedule }) =>
        bar(from, names.map((name) => new Map(to).get(name) ?? 0), names,
            and(causes(from, to, bySchedule, steering))));
}

/**
 * The share of each version in the requests from each zone; nothing for an app with one version.
 * Zones with equal shares have one bar.
 * @type {(all: {by: string, values: string[], rows: {from: string, shares: number[]}[]})
 *     => Element | false}
 */
export function subsets({ by, values, rows }) {
    const names = values.map((value) => (value ? `${by} ${value}` : `no ${by}`));
    const isUniform = new Set(rows.map(({ shares }) => shares.join())).size === 1;
    const bars = isUniform ? [{ ...rows[0], from: and(rows.map(({ from }) => from)) }] : rows;
    return values.length > 1 && h("div", { "data-key": "subsets" }, h("h3", null, `By ${by}`),
        bars.map(({ from, shares }) => bar(from, shares, names)));
}
