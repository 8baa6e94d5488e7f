// The tables, filters and counts of several pages.

import { link, place } from "./address.js";
import { badge, h, number } from "./parts.js";

/** @typedef {Object<string, number>} Counts How many instances have each state or fault. */

/** The states of an instance, the most urgent first. */
const states = ["failing", "unreachable", "drained", "evacuated", "excluded", "waiting", "unknown",
    "serving"];

/** What a person may want to look at. An instance may be overdue or have a warning in any state. */
export const troubles = [...states.slice(0, -1), "overdue", "warning"];

/** @type {(counts: Counts) => number} */
export const sum = (counts) => states.reduce((all, state) => all + counts[state], 0);

/** @type {(counts: Counts) => string} */
export const serving = (counts) => `${number(counts.serving)} of ${number(sum(counts))}`;

/** @type {(counts: Counts) => Element[]} */
export const exceptions = (counts) =>
    troubles.filter((state) => counts[state])
        .map((state) => badge(state, `${number(counts[state])} ${state}`));

/**
 * Each choice is a value of the parameter `name`, its text, and perhaps a count. `caption` says
 * what the counts count.
 * @type {(label: string, name: string, choices: [string, string, number?][], caption?: string)
 *     => Element}
 */
export const filter = (label, name, choices, caption) =>
    h("nav", { class: "filter", "aria-label": label }, caption && h("small", null, `${caption}:`),
        choices.map(([value, text, count]) =>
            h("a", { href: link({ [name]: value }), "data-key": value,
                "aria-current": (place.query.get(name) ?? "") === value ? "true" : null },
            text, count > 0 && [" ", h("b", null, number(count))])));

/**
 * Offers the states that have a count, the chosen state, and those of `always`.
 * @type {(caption: string, counts: Counts, always?: string[]) => Element | false}
 */
export function stateFilter(caption, counts, always = []) {
    const chosen = place.query.get("only");
    const offered = [...troubles, "serving"]
        .filter((state) => counts[state] || state === chosen || always.includes(state));
    return Boolean(chosen || offered.length > 1) && filter("State", "only",
        [["", "All"], ...offered.map((state) => [state, state, counts[state]])], caption);
}

/**
 * Each head is a text, and perhaps the class of its column.
 * @type {(label: string, heads: [string, string?][], rows: Element[]) => Element}
 */
export const table = (label, heads, rows) =>
    h("table", { "aria-label": label },
        h("thead", null, h("tr", null,
            heads.map(([text, kind]) => h("th", { scope: "col", class: kind }, text)))),
        h("tbody", null, rows));

/** @type {(total: number, shown: number) => Element | false} */
export const rest = (total, shown) =>
    total > shown
        && h("p", { class: "lead" }, `${number(total - shown)} more. Search to see them.`);
