// The overview: is anything wrong, and where?

import { appLink, link, place, to, toApp } from "./address.js";
import { appTable } from "./apps.js";
import { history } from "./events.js";
import { exceptions, serving, sum, table, troubles } from "./lists.js";
import { orders } from "./orders.js";
import { badge, h, many, mark, number } from "./parts.js";

/** @typedef {import("./lists.js").Counts} Counts */
/** @typedef {import("./nodes.js").Member} Member */
/** @typedef {{kind: string, subject: string, severity: string, cause: string, remedy: string,
 *     ends: string, begin_timestamp?: number, app?: {env: string, appid: string}}} Problem */
/** @typedef {{name: string, counts?: Counts, ages?: number[]}} Zone */
/** @typedef {{env: string, showsAllApps: boolean, apps: number, counts: Counts, zones: Zone[],
 *     status: {nodes: Member[], problems: Problem[], more_problems: number},
 *     troubled: {apps: import("./apps.js").AppRow[], total: number},
 *     empty: {names: string[], total: number}, steering: import("./orders.js").Steering,
 *     events: import("./events.js").Event[]}} Overview */

const problemsMax = 6;

/** The page of the app takes the place of the command that these problems recommend. */
const explainedByApp = ["app_down", "app_degraded"];

/** @type {(problem: Problem) => unknown[]} */
const problemText = ({ kind, app, cause, remedy, ends, begin_timestamp: begin }) => [
    app ? h("a", { class: "name", href: toApp(app.appid, { env: app.env }) }, cause) : cause,
    !explainedByApp.includes(kind) && `: ${remedy}`,
    h("small", { class: "reason" }, begin && `Since ${new Date(begin / 1e6).toLocaleString()}. `,
        `It ends when ${ends}.`),
];

/** @type {(status: Overview["status"]) => unknown[]} */
function problems({ problems: all, more_problems: omitted }) {
    const shown = place.query.has("problems") ? all : all.slice(0, problemsMax);
    const more = `${number(all.length + omitted - shown.length)} more`;
    return [
        h("h1", null, mark(all[0].severity), many(all.length + omitted, "problem")),
        h("ul", { class: "problems" }, shown.map((problem) =>
            h("li", { "data-key": `${problem.kind} ${problem.subject}` },
                badge(problem.severity, problem.severity), h("p", null, problemText(problem))))),
        all.length + omitted > shown.length && h("p", { class: "lead" }, shown === all ? more
            : h("a", { class: "name", href: link({ problems: "all" }) }, more)),
    ];
}

/** @type {(data: Overview) => unknown[]} */
function headline({ counts, env, showsAllApps }) {
    const lead = (...content) => h("p", { class: "lead" }, content);
    if (!sum(counts) && !showsAllApps) {
        return [h("h1", null, "No instances"), lead(`Your token may read no instance in ${env}.`)];
    }
    if (!sum(counts)) {
        return [h("h1", null, "Nothing is registered yet"), lead("Register the first instance: ",
            h("code", null, "discovery register demo.hello --addr http://10.0.0.1:8080"))];
    }
    if (counts.critical) {
        const instances = many(counts.critical, "instance is", "instances are");
        return [h("h1", null, mark("critical"), `${instances} failing or unreachable`),
            lead("Each app still has a serving instance.")];
    }
    if (counts.overdue) {
        return [h("h1", null, `${many(counts.overdue, "instance")} missed heartbeats`),
            lead("An instance is evicted at the end of its lease.")];
    }
    return [h("h1", null, "No problems"), lead(`${many(sum(counts), "instance")} in ${env}.`)];
}

/** @type {(nodes: Member[]) => string} */
const reachable = (nodes) => `${nodes.filter((node) => node.reachable).length} of ${nodes.length}`;

/** @type {(count: number) => string} */
const noun = (count) => (count === 1 ? "instance" : "instances");

/** @type {(href: string, value: string, text: unknown) => Element} */
const fact = (href, value, text) => h("a", { href }, h("b", null, value), text);

/** @type {(data: Overview) => Element} */
const facts = ({ status, apps, counts }) =>
    h("div", { class: "facts", "data-key": "facts" },
        fact(to("/nodes"), reachable(status.nodes), "nodes reachable"),
        fact(to("/apps"), number(apps), apps === 1 ? "app" : "apps"),
        fact(to("/apps"), number(counts.serving), `serving ${noun(counts.serving)}`),
        troubles.filter((state) => counts[state]).map((state) =>
            fact(to("/apps", { only: state }), number(counts[state]),
                [mark(state), state === "warning" ? `${noun(counts[state])} with a warning`
                    : `${state} ${noun(counts[state])}`])));

/** @type {(zone: Zone, all: Member[]) => Element} */
function zoneRow({ name, counts }, all) {
    const nodes = all.filter((node) => node.zone === name);
    const lost = nodes.filter((node) => !node.reachable);
    return h("tr", { "data-key": name, class: lost.length ? "broken" : null },
        h("th", { scope: "row", class: "name" }, name),
        h("td", { class: "n" }, nodes.length ? reachable(nodes) : "none"),
        h("td", { class: "n" }, counts ? serving(counts) : "none"),
        h("td", null,
            lost.length > 0 && badge("critical", `${many(lost.length, "node")} unreachable`),
            counts && exceptions(counts)));
}

/** @type {(data: Overview) => Element} */
function zoneTable({ zones, status }) {
    const all = new Map([...status.nodes.map(({ zone }) => [zone, { name: zone }]),
        ...zones.map((zone) => [zone.name, zone])]);
    return h("section", { "data-key": "zones" }, h("h2", null, "Zones"),
        table("Zones",
            [["Zone"], ["Nodes reachable", "n"], ["Instances serving", "n"], ["Other states"]],
            [...all.keys()].sort().map((name) => zoneRow(all.get(name), status.nodes))));
}

/** @type {(troubled: Overview["troubled"]) => Element} */
const troubledApps = ({ apps, total }) =>
    h("section", { "data-key": "troubled" }, h("h2", null, "Apps in trouble"), appTable(apps),
        total > apps.length && h("p", { class: "lead" },
            h("a", { class: "name", href: to("/apps") }, `${number(total - apps.length)} more`)));

/** @type {(empty: Overview["empty"]) => Element} */
const retiredApps = ({ names, total }) =>
    h("p", { class: "lead", "data-key": "retired" },
        "These apps have lately lost their last instance, and nobody reads them at this node: ",
        names.map((id, index) => [index > 0 && ", ", appLink(id)]),
        total > names.length && ` and ${number(total - names.length)} more`);

/** @type {(zone: Zone) => Element} */
function pulse({ name, ages }) {
    const top = Math.max(...ages);
    const width = 100 / ages.length;
    const firstLate = Math.round((ages.length - 1) * 2 / 3);
    const overdue = ages.slice(firstLate).reduce((all, count) => all + count, 0);
    const bars = ages.map((count, index) => {
        const height = count && Math.max(1.5, (count / top) * 39);
        return h("rect", { class: index < firstLate ? null : "late", x: index * width + 0.1,
            y: 40 - height, width: width - 0.2, height });
    });
    return h("div", { class: "zone", "data-key": name },
        h("p", null, h("b", null, name), " ",
            h("small", null, overdue ? `${number(overdue)} overdue` : "no heartbeat is overdue")),
        h("svg", { class: "pulse", role: "img", viewBox: "0 0 100 40", preserveAspectRatio: "none",
            "aria-label": `${name}: ${many(overdue, "instance")} overdue` }, bars),
        h("p", { class: "scale", "aria-hidden": "true" },
            ["just now", "⅓ of the lease", "overdue", "expired"]
                .map((text) => h("span", null, text))));
}

/** @type {(data: Overview) => unknown[]} */
export function overviewPage(data) {
    const renewing = data.zones.filter((zone) => zone.ages.length);
    return [
        h("div", { "data-key": "headline" },
            data.status.problems.length ? problems(data.status) : headline(data)),
        facts(data),
        data.troubled.total > 0 && troubledApps(data.troubled),
        data.empty.total > 0 && retiredApps(data.empty),
        zoneTable(data),
        orders(data.steering),
        history(data.events),
        renewing.length > 0 && h("section", { "data-key": "heartbeats" },
            h("h2", null, "Time since the last heartbeat"),
            h("div", { class: "charts" }, renewing.map(pulse))),
    ];
}
