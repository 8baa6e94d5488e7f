// Asks the node for the data of the page that the address names, and draws that page.
// Every address is relative, so a proxy can serve the dashboard under a path.

import { link, place, readAddress, to } from "./address.js";
import { appsPage } from "./apps.js";
import { appPage } from "./detail.js";
import { forgetRefusal, forgetToken, submitDrain } from "./drain.js";
import { eventsPage } from "./events.js";
import { call, isLoggedIn, logIn, loginPage, logOut, needsLogin } from "./login.js";
import { nodesPage } from "./nodes.js";
import { overviewPage } from "./overview.js";
import { duration, h, mark, update } from "./parts.js";

const pages = new Map([
    ["overview", overviewPage], ["apps", appsPage], ["nodes", nodesPage], ["events", eventsPage],
]);

/**
 * The pause after requests that began at `start`. It grows with the node's load, so that many open
 * dashboards do not fill the node's queue.
 * @type {(start: number, shortest: number) => number}
 */
const pause = (start, shortest) =>
    Math.min(20 * shortest, Math.max(shortest, 4 * (performance.now() - start)));

/** @type {(id: string) => HTMLElement} */
const find = (id) => document.getElementById(id);
const searchField = find("search").elements.q;

/**
 * What the node has sent for the present page. The times are those of `performance.now`.
 * @type {{data?: any, arrival?: number, refusal?: Refusal, hasFailed?: boolean,
 *     calls: {due?: number, consumers?: object, dependencies?: object}}}
 */
let shown = { calls: {} };

/** The node refuses the page to this token, or finds a mistake in the address. */
class Refusal extends Error {}

/** @type {(route: string, parameters: Object<string, string>) => Promise<any>} */
async function ask(route, parameters) {
    if (needsLogin()) throw new Error("not logged in");
    const response = await call(`ui/${route}?${new URLSearchParams(parameters)}`);
    if ([400, 403].includes(response.status)) throw new Refusal(await response.text());
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    return response.json();
}

/**
 * All nodes search their consumers for an app's calls, so these are refreshed less often.
 * @type {() => Promise<void>}
 */
async function refreshCalls() {
    const { data, calls } = shown;
    if (!data?.id || performance.now() < calls.due) return;
    calls.due = Infinity;
    const start = performance.now();
    for (const [report, parameter] of [["consumers", "appid"], ["dependencies", "of"]]) {
        const response = await ask("consumers", { env: data.env, [parameter]: data.id })
            .catch(() => ({}));
        calls[report] = response.data ?? calls[report];
        draw();
    }
    calls.due = performance.now() + pause(start, 10000);
}

/** @type {() => Promise<void>} */
async function refresh() {
    const asked = place;
    const parameters = { ...Object.fromEntries(asked.query), ...(asked.app && { app: asked.app }) };
    let news;
    try {
        const data = pages.has(asked.page) ? await ask(asked.page, parameters) : undefined;
        news = { data, arrival: performance.now() };
    } catch (error) {
        news = error instanceof Refusal ? { refusal: error } : { ...shown, hasFailed: true };
    }
    if (asked !== place) return;
    shown = { ...news, calls: shown.calls };
    draw();
    refreshCalls();
}

/** @type {(title: string, text?: string) => unknown[]} */
const notice = (title, text) => [
    h("h1", null, title),
    h("p", { class: "lead" }, text, " ", h("a", { class: "name", href: "#/" }, "Overview")),
];

/** @type {() => unknown[]} */
function content() {
    const { data, arrival, refusal, hasFailed, calls } = shown;
    if (needsLogin()) return loginPage();
    if (!pages.has(place.page)) return notice("There is no such page");
    if (refusal) return notice("The node refuses this page", `${refusal.message.trim()}.`);
    if (!data) {
        return [h("h1", { class: "quiet" },
            hasFailed ? "This node is busy or does not respond" : "Asking the node…")];
    }
    const age = performance.now() - arrival;
    return [
        hasFailed && h("p", { class: "stale", "data-key": "stale" }, mark("overdue"),
            `${data.node} is busy or does not respond. This page is ${duration(age)} old.`),
        data.id ? appPage(data, calls, age) : pages.get(place.page)(data),
    ];
}

/** @type {() => Element} */
function nodeLine() {
    const { data } = shown;
    return h("div", { id: "node" },
        data?.envs && h("nav", { class: "filter", "aria-label": "Env" }, h("small", null, "Env:"),
            [...new Set([...data.envs, data.env])].sort().map((env) =>
                h("a", { href: link({ env }), "aria-current": env === data.env && "true" }, env))),
        data && h("span", null, `Node ${data.node}`),
        isLoggedIn() && h("a", { id: "logout", href: "#/" }, "Log out"));
}

/** @type {() => void} */
function draw() {
    if (needsLogin()) {
        shown = { calls: {} };
        forgetToken();
    }
    update(find("page"), h("main", { id: "page", tabindex: -1 }, content()));
    document.title = `${find("page").querySelector("h1").textContent} · Discovery`;
    // The line keeps its envs while the next page loads.
    if (shown.data || shown.refusal || needsLogin()) update(find("node"), nodeLine());
}

/**
 * Refreshes the page when something has changed, and after some seconds in any case.
 * @type {() => Promise<never>}
 */
async function follow() {
    let start = performance.now();
    for (;;) {
        await new Promise((done) => setTimeout(done, pause(start, 1000)));
        if (document.hidden) {
            await new Promise((done) =>
                document.addEventListener("visibilitychange", done, { once: true }));
        }
        // The node holds this request. If the node does not respond, `refresh` notices that too.
        await ask("changes", { env: shown.data?.env ?? "", since: shown.data?.changes ?? "" })
            .catch(() => {});
        start = performance.now();
        await refresh().catch((error) => console.error(error));
    }
}

/** @type {() => void} */
function drawHeader() {
    for (const tab of find("pages").children) {
        tab.href = to(tab.dataset.path);
        if (tab.dataset.path === (place.page === "overview" ? "/" : `/${place.page}`))
            tab.setAttribute("aria-current", "page");
        else tab.removeAttribute("aria-current");
    }
    const label = place.app ? "Search these instances"
        : place.page === "events" ? "Search events" : "Search apps, hosts, addresses";
    searchField.placeholder = label;
    searchField.setAttribute("aria-label", label);
    if (document.activeElement !== searchField) searchField.value = place.query.get("q") ?? "";
}

/** @type {() => void} */
function open() {
    drawHeader();
    refresh();
    // Most responses come sooner. The others are announced.
    setTimeout(() => shown.data ?? draw(), 250);
}

addEventListener("hashchange", () => {
    const before = place;
    readAddress();
    if (before.query.get("env") !== place.query.get("env")) shown.calls = {};
    if (before.path !== place.path) {
        shown = { calls: {} };
        forgetRefusal();
        scrollTo(0, 0);
        if (document.activeElement !== searchField) find("page").focus({ preventScroll: true });
    }
    open();
});

let typing;
searchField.addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(() => {
        const search = { q: searchField.value.trim() };
        const isSearchable = ["apps", "events"].includes(place.page);
        location.replace(isSearchable ? link(search) : to("/apps", search));
    }, 250);
});

addEventListener("submit", async (event) => {
    const form = event.target;
    event.preventDefault();
    if (form.id === "login") logIn(form);
    else if (form.dataset.host) await submitDrain(form, shown.data);
    refresh();
});

addEventListener("click", (event) => {
    if (event.target.id !== "logout") return;
    logOut();
    draw();
});

addEventListener("keydown", (event) => {
    if (event.key === "Escape") searchField.blur();
    if (event.key !== "/" || event.ctrlKey || event.metaKey
        || document.activeElement.matches("input")) return;
    event.preventDefault();
    searchField.select();
});

open();
follow();
