import { and, clock, h, many } from "./parts.js";

/** @typedef {{kind: string, name: string, callers?: string, shares?: Object<string, number>,
 *     spill_over?: number, zone?: string, evacuated?: number, spared_apps?: number,
 *     by?: string, percents?: Object<string, number>, excluded?: number, exempt?: boolean,
 *     warm_up_seconds?: number, reason: string, author: string, end_timestamp?: number}} Order */
/** @typedef {{orders: Order[], spilling: string[], warnings?: string[]}} Steering */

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

/**
 * The traffic rules in force, and the warnings about them; nothing if there are none.
 * @type {(steering: Steering) => Element | false}
 */
export const orders = ({ orders: all, spilling, warnings = [] }) =>
    all.length + warnings.length > 0 && h("section", { "data-key": "rules" },
        h("h2", null, "Traffic rules"),
        warnings.map((text) => h("p", { class: "warning" }, text)),
        spilling.length > 0
            && h("p", { class: "lead" }, `Requests spill over from ${and(spilling)}.`),
        all.length > 0 && h("table", { class: "rules", "aria-label": "Traffic rules" },
            h("thead", null, h("tr", null, ["Rule", "Effect", "Reason", "By", "Ends"].map(
                (text) => h("th", { scope: "col" }, text)))),
            h("tbody", null, all.map((order) => h("tr", { "data-key": order.name },
                h("th", { scope: "row" }, order.name), h("td", null, effect(order)),
                h("td", null, order.reason), h("td", { "data-label": "by" }, order.author),
                h("td", { "data-label": "ends" },
                    order.end_timestamp ? clock(order.end_timestamp / 1e6)
                        : "when somebody clears it"))))));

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

/**
 * Where the requests from one zone go. If several zones get them, each has a band of its share.
 * @type {(row: {from: string, to: [string, number][], bySchedule: boolean}, steering: Steering)
 *     => Element}
 */
export function traffic({ from, to, bySchedule }, steering) {
    let start = 0;
    const bands = to.map(([zone, share]) => {
        const [x, width] = [start / 10, share / 10];
        start += share;
        return [h("path",
            { class: zone === from ? null : "away", d: `M${x} 0h${width}v22h${-width}z` },
            h("title", null, `${zone}: ${width} %`))];
    });
    const words = to.map(([zone, share]) => `${share / 10} % to ${zone}`);
    const why = causes(from, to, bySchedule, steering);
    return h("div", { class: "zone" },
        h("p", null, "From ", h("b", null, from), ": ", and(words) || "nowhere",
            why.length > 0 && h("small", null, ` by ${and(why)}`)),
        to.length > 1 && h("svg", { class: "traffic", role: "img", viewBox: "0 0 100 22",
            height: 22, preserveAspectRatio: "none",
            "aria-label": `Callers in ${from}: ${and(words)}` }, bands));
}

/** style.css has so many colours for the values of a split. */
const colourCount = 4;

/** @type {(index: number) => string} */
const colour = (index) => `subset-${index % colourCount}`;

/** @type {(from: string, shares: number[], names: string[]) => Element} */
function subsetBar(from, shares, names) {
    let start = 0;
    const bands = shares.map((share, index) => {
        const x = start / 10;
        start += share;
        return h("rect", { class: colour(index), x, width: share / 10, height: 22 },
            h("title", null, `${names[index]}: ${share / 10} %`));
    });
    const words = shares.map((share, index) => `${share / 10} % to ${names[index]}`);
    return h("div", { class: "zone", "data-key": `split ${from}` },
        h("p", { class: "legend" }, h("span", null, "From ", h("b", null, from), ": "),
            words.map((text, index) => h("span", { class: colour(index) }, text))),
        h("svg", { class: "traffic", viewBox: "0 0 100 22", height: 22,
            preserveAspectRatio: "none", "aria-hidden": "true" }, bands));
}

/**
 * The share of each version in the requests from each zone; nothing for an app with one version.
 * Zones with equal shares have one bar.
 * @type {(all: {by: string, values: string[], rows: {from: string, shares: number[]}[]})
 *     => Element[] | false}
 */
export function subsets({ by, values, rows }) {
    const names = values.map((value) => (value ? `${by} ${value}` : `no ${by}`));
    const isUniform = new Set(rows.map(({ shares }) => shares.join())).size === 1;
    const bars = isUniform ? [{ ...rows[0], from: and(rows.map(({ from }) => from)) }] : rows;
    return values.length > 1 && bars.map(({ from, shares }) => subsetBar(from, shares, names));
}
