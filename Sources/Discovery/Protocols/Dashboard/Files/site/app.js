import { consumers } from "./consumers.js";
import { call, isLoggedIn, logIn, loginPage, logOut, needsLogin } from "./login.js";
import { orders, subsets, traffic } from "./orders.js";
import { and, badge, clock, duration, h, many, mark, number, story, update } from "./parts.js";

/// The states of an instance, the most urgent first.
const states = ["failing", "unreachable", "drained", "evacuated", "excluded", "waiting", "unknown",
    "serving"];
/// What a person may want to look at. An instance may be overdue or have a warning in any state.
const troubles = [...states.slice(0, -1), "overdue", "warning"];
const find = (id) => document.getElementById(id);

// ---- The address says what the page shows, so it can be sent to a colleague.

/// `#/apps/demo.hello?only=overdue` is the page `apps`, the app `demo.hello` and one parameter.
function readAddress() {
    const [path, query] = (location.hash.slice(1) || "/").split("?");
    const [, page, app] = path.split("/");
    return { path, page: page || "overview", app: app && decodeURIComponent(app),
        query: new URLSearchParams(query) };
}

/// The address of `from` with other parameters.
function link(changes, from = place) {
    const query = new URLSearchParams(from.query);
    for (const [name, value] of Object.entries(changes)) {
        if (value) query.set(name, value);
        else query.delete(name);
    }
    return `#${from.path}${query.size ? `?${query}` : ""}`;
}

/// The address of another page, for the same env.
const to = (path, changes) =>
    link({ env: place.query.get("env"), ...changes }, { path, query: "" });

/// A narrow page breaks a name after its dots.
const breakable = (name) => name.split(/(?<=[.@])/).map((part) => [part, h("wbr")]);
const appLink = (id) =>
    h("a", { class: "name", href: to(`/apps/${encodeURIComponent(id)}`) }, breakable(id));

// ---- Parts of several pages.

const sum = (counts) => states.reduce((all, state) => all + counts[state], 0);
const exceptions = (counts) =>
    troubles.filter((state) => counts[state])
        .map((state) => badge(state, `${number(counts[state])} ${state}`));

const failingOpen =
    "Too few instances are known to be healthy, so unreachable instances stay listed. ";
const livenessMeanings = {
    unknown: "no node can tell whether the instance is alive",
    unreachable: "it times out at every reachable node of its zone",
    failing: "a refused connection or an error response",
};

const filter = (label, name, choices) =>
    h("nav", { class: "filter", "aria-label": label }, choices.map(([value, text]) =>
        h("a", { href: link({ [name]: value }),
            "aria-current": (place.query.get(name) ?? "") === value ? "true" : null }, text)));
const stateFilter = () =>
    filter("State", "only", [["", "All"], ...troubles.map((state) => [state, state])]);

const table = (label, heads, rows) =>
    h("table", { "aria-label": label },
        h("thead", null,
            h("tr", null,
            heads.map(([text, kind]) => h("th", { scope: "col", class: kind }, text)))),
        h("tbody", null, rows));

const feed = (events, withApp) =>
    events.length
        ? h("ul", { class: "feed" }, events.map((event) =>
            h("li", null, clock(event.time), mark(event.kind), h("p", null,
                withApp && event.app && !event.rule && [appLink(event.app), " "],
                `${event.rule || event.host} `,
                    h("span", { class: "quiet" }, story(event))))))
        : h("p", { class: "quiet" }, "The nodes remember no such event.");

const rest = (answer, shown) =>
    answer.total > shown
        && h("p", { class: "lead" }, `${number(answer.total - shown)} more. Search to see them.`);

// ---- Overview: is anything wrong, and what can I do?

function overview(answer) {
    const { counts } = answer, all = sum(counts);
    return [
        problems(answer.status) || headline(answer, all),
        answer.empty.total > 0 && h("p", { class: "lead" },
            "Apps that lost their last instance today or yesterday, ",
            "and are not read at this node: ",
            names(answer.empty)),
        h("div", { class: "facts" },
            fact(to("/apps"), number(answer.apps), answer.apps === 1 ? "app" : "apps"),
            fact(to("/apps"), number(counts.serving), "serving"),
            troubles.filter((state) => counts[state] || state === "failing").map((state) =>
                fact(to("/apps", { only: state }), number(counts[state]), [mark(state), state])),
            fact(to("/nodes"), number(answer.polls), "polls held at this node")),
        orders(answer.steering),
        answer.zones.length > 0 && h("section", null,
            h("h2", null, "Time since the last heartbeat"),
            h("p", { class: "lead" },
                "A program that has stopped moves to the right, ",
                "and is evicted at the end of its own lease."),
            answer.zones.map(pulse)),
        h("section", null, h("h2", null, h("a", { href: to("/events") }, "History")),
            feed(answer.events, true)),
    ];
}

const names = ({ names: first, total }) => [
    first.map((id, index) => [index > 0 && ", ", appLink(id)]),
    total > first.length
        && [" and ", h("a", { href: to("/apps") }, `${number(total - first.length)} more`)]];

/// The subject of a problem with an app is `ENV/APPID`.
function problemText({ kind, subject, text }) {
    if (!kind.startsWith("app_")) return text;
    const [env, ...id] = subject.split("/");
    const href = to(`/apps/${encodeURIComponent(id.join("/"))}`, { env });
    return [h("a", { class: "name", href }, breakable(subject)), text.slice(subject.length)];
}

/// The node's list of problems; nothing if it is empty.
function problems({ problems: all, more_problems: more }) {
    const shown = all.slice(0, 12), others = all.length + more - shown.length;
    return all.length > 0 && [
        h("h1", null, mark(all[0].severity), many(all.length + more, "problem")),
        h("ul", { class: "problems" }, shown.map((problem) =>
            h("li", { "data-key": `${problem.kind} ${problem.subject}` },
                badge(problem.severity, problem.severity), h("p", null, problemText(problem))))),
        others > 0 && h("p", { class: "lead" }, `${number(others)} more: `,
            h("code", null, "discovery status"))];
}

function headline(answer, all) {
    const { counts } = answer;
    if (!all) {
        return [h("h1", null, "Nothing is registered yet"),
            h("p", { class: "lead" }, "Register the first instance: ",
                h("code", null, "discovery register demo.hello --addr http://10.0.0.1:8080"))];
    }
    if (counts.critical) {
        return [h("h1", null, mark("critical"),
            `${many(counts.critical, "instance is", "instances are")} failing or unreachable`),
            h("p", { class: "lead" }, "Each of their apps still has a serving instance. ",
                h("a", { class: "name", href: to("/apps", { only: "critical" }) },
                    "Show their apps"))];
    }
    if (counts.overdue) {
        return [h("h1", null, `${many(counts.overdue, "instance")} missed heartbeats`),
            h("p", { class: "lead" }, "They are evicted at the end of their leases.")];
    }
    return [h("h1", null, "No problems"),
        h("p", { class: "lead" }, `${many(all, "instance")} in ${answer.env}.`)];
}

const fact = (href, value, text) => h("a", { href }, h("b", null, value), text);

function pulse({ name, ages }) {
    const top = Math.max(...ages), width = 100 / ages.length;
    const late = Math.round((ages.length - 1) * 2 / 3);
    const silent = ages.slice(late).reduce((all, count) => all + count, 0);
    return h("div", { class: "zone", "data-key": name },
        h("p", null, h("b", null, name), " ",
            h("small", null, silent ? `${number(silent)} overdue` : "all renew")),
        h("svg", { class: "pulse", role: "img", viewBox: "0 0 100 40", preserveAspectRatio: "none",
            "aria-label": `${name}: ${many(silent, "instance")} overdue` },
        ages.map((count, n) => {
            const height = count && Math.max(1.5, (count / top) * 39);
            const [x, kind] = [n * width + 0.1, n < late ? null : "late"];
            return h("rect", { class: kind, x, width: width - 0.2, y: 40 - height, height });
        })),
        h("p", { class: "scale", "aria-hidden": "true" },
            ["just now", "⅓ of the lease", "overdue", "expired"].map((text) =>
                h("span", null, text))));
}

// ---- Apps

const conditions = { down: ["critical", "down"], failing_open: ["critical", "fails open"],
    empty: ["cancelled", "no instance"] };

function apps(answer) {
    return [
        h("h1", null, many(answer.total, "app")),
        stateFilter(),
        answer.apps.length > 0 && table("Apps",
            [["App"], ["Serving", "n"], ["Problems"], ["Zones", "wide"], ["Versions", "wide"]],
            answer.apps.map((app) => h("tr", { "data-key": app.id },
                h("th", { scope: "row" }, appLink(app.id),
                    app.found.length > 0 && h("small", null, " ", app.found.join(", "))),
                h("td", { class: "n" },
                    `${number(app.counts.serving)} of ${number(sum(app.counts))}`),
                h("td", null, conditions[app.condition] && badge(...conditions[app.condition]),
                    exceptions(app.counts)),
                h("td", { class: "wide" },
                    app.zones.map(([zone, count]) => `${zone} ${number(count)}`).join(", ")),
                h("td", { class: "wide" },
                    app.versions.map(([version]) => version || "none").join(", "))))),
        !answer.apps.length && h("p", { class: "lead" },
            place.query.size ? "No app matches." : "Nothing is registered yet."),
        rest(answer, answer.apps.length),
    ];
}

// ---- One app: is it well, who gets its requests, who calls it?

function app(answer) {
    const all = sum(answer.counts),
        back = h("p", null, h("a", { class: "quiet", href: to("/apps") }, "Apps"));
    if (!all) {
        return [back, h("h1", null, `No instance of ${answer.id}`),
            consumers(callers?.report, appLink), orders(answer.steering), history(answer)];
    }
    return [
        back, h("h1", null, answer.id),
        h("p", { class: "lead" },
            !answer.counts.serving && !answer.isFailingOpen && badge("critical", "down"),
            `${many(answer.counts.serving, "instance")} of ${number(all)} serving. `,
            exceptions(answer.counts)),
        answer.isFailingOpen
            && h("p", { class: "lead" }, badge("critical", "This app fails open"), failingOpen),
        h("div", { class: "columns" },
            h("section", null, h("h2", null, "Where requests go"),
                answer.traffic.map((row) => traffic(row, answer.steering)),
                subsets(answer.subsets)),
            consumers(callers?.report, appLink)),
        orders(answer.steering),
        h("section", null, h("h2", null, "Instances"), stateFilter(),
            filter("Zone", "zone",
                [["", "All zones"], ...answer.zones.map(([zone]) => [zone, zone])]),
            table("Instances",
                [["Instance"], ["Traffic"], ["Zone", "wide"], ["Address", "wide"],
                    ["Version", "wide"], ["Last renewal", "lease wide"]],
                answer.instances.flatMap((one) => instance(answer, one))),
            rest(answer, answer.instances.length)),
        history(answer),
    ];
}

const history = ({ id, events: latest }) =>
    h("section", null, h("h2", null, h("a", { href: to("/events", { app: id }) }, "History")),
        feed(latest));

const percent = (millionths) => `${Number((millionths / 1e4).toPrecision(3))} %`;

/// The instance's share of the requests from each zone, and why it has none.
function share({ state, shares, reasons }) {
    const parts = shares.map(([zone, part]) => `${percent(part)} from ${zone}`);
    const isListed = ["serving", "unknown"].includes(state);
    const why = reasons.join("; ") || livenessMeanings[state]
        || (isListed && !parts.length && "the schedule gives its zone no share");
    return [parts.join(", ") || "none", why && h("small", { class: "reason" }, why)];
}

const shell = (word) => (/^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/// Why the node refused the last drain.
let refusal;
/// The operator's token. Only this page's memory has it, so a reload forgets it.
let token = "";

/// Drains the instance, or ends its drain.
const drainForm = (one) =>
    h("form", { "data-key": one.drain ? "undrain" : "drain", "data-host": one.host,
        "data-zone": one.zone },
        !one.drain && [
            h("select", { name: "seconds", "aria-label": "For how long" },
                [[3600, "for an hour"], [28800, "for 8 hours"], [86400, "for a day"],
                    [604800, "for a week"]].map(([value, text]) =>
                    h("option", { value }, text))),
            h("input", { name: "reason", required: "", maxlength: 60, placeholder: "because of …",
                "aria-label": "Reason" }),
            h("label", null, h("input", { type: "checkbox", name: "force", value: "true" }),
                " even if it is the app's last instance"),
        ],
        answer.needsToken && h("input", { type: "password", name: "token", autocomplete: "off",
            required: token || isLoggedIn() ? null : "", "aria-label": "Token",
            placeholder: token || isLoggedIn() ? "the same token" : "your token" }),
        h("button", null, one.drain ? "Undrain" : "Drain"),
        refusal && h("p", { class: "warning", role: "alert" }, refusal));

async function drain(form) {
    const body = new URLSearchParams(new FormData(form));
    token = body.get("token")?.trim() || token;
    body.delete("token");
    for (const [name, value] of Object.entries({ env: answer.env, appid: answer.id,
        hostname: form.dataset.host, zone: form.dataset.zone })) body.set(name, value);
    try {
        const reply = await call(`/ui/${form.dataset.key}`, { method: "POST", body }, token);
        const { code, message } = reply.status === 401
            ? { code: -403, message: "The node refuses this token." } : await reply.json();
        refusal = code ? message : undefined;
        if (code === -403) token = "";
    } catch {
        refusal = "The node does not answer.";
    }
    await look();
}

function instance({ id, hasActions }, one) {
    const key = `${one.zone} ${one.host}`, isOpen = place.query.get("open") === key;
    const silence = one.silence + age(), isLate = silence >= one.overdueAfter;
    const row = h("tr", { "data-key": key },
        h("th", { scope: "row" },
            h("a", { href: link({ open: isOpen ? "" : key }), "aria-expanded": String(isOpen) },
            mark(one.state), breakable(one.host)), " ",
            h("small", null, one.marks.filter((name) => troubles.includes(name)).join(", "))),
        h("td", null, share(one)), h("td", { class: "wide" }, one.zone),
        h("td", { class: "wide" }, one.addrs[0]), h("td", { class: "wide" }, one.version),
        one.isPermanent ? h("td", { class: "wide" }, "permanent")
        : h("td", { class: "lease wide" },
            h("svg", { viewBox: "0 0 100 6", preserveAspectRatio: "none", "aria-hidden": "true" },
                h("rect", { width: 100, height: 6 }),
                h("rect", { class: isLate ? "late" : null, height: 6,
                    width: Math.min(100, (100 * silence) / (one.overdueAfter * 1.5)) })),
            duration(silence)));
    if (!isOpen) return [row];
    const name = `${shell(id)} ${shell(one.host)} --env ${shell(answer.env)}`;
    const exactly = `${name} --zone ${shell(one.zone)}`;
    const line = (title, content) => [h("dt", null, title), h("dd", null, content)];
    return [row, h("tr", { "data-key": `${key} more` }, h("td", { colspan: 6 }, h("dl", null,
        line("Zone", one.zone),
        line("Addresses", one.addrs.join(", ")),
        line("Metadata", one.metadata.map((pair) => pair.join("=")).join(", ") || "none"),
        line("Registered", clock(one.registered)),
        line("Liveness", [one.liveness, livenessMeanings[one.liveness]].filter(Boolean).join(": ")),
        one.health && line(one.health.state === "critical" ? "Failure" : "Warning",
            [`${one.health.reason}, seen by ${one.health.node} at `, clock(one.health.since)]),
        one.drain && line("Drained", [`${one.drain.reason}, by ${one.drain.author}, until `,
            clock(one.drain.end)]),
        one.drain ? line("Undrain", hasActions ? drainForm(one)
            : h("code", null, `discovery undrain ${exactly}`))
        : line("Drain", hasActions ? drainForm(one)
            : h("code", null, `discovery drain ${exactly} --for 1h --reason "…"`)),
        line("History", h("code", null, `discovery why ${name}`)))))];
}

// ---- Nodes: does this one reach the others, and are they in sync?

function lag(node, isOwn) {
    if (isOwn) return "";
    if (node.writes_queued === undefined) return "via another node";
    return node.writes_queued
        ? `${duration(node.lag_milliseconds)}, ${many(node.writes_queued, "write")}` : "none";
}

function nodes(answer) {
    const all = answer.status.nodes, lost = all.filter((node) => !node.reachable);
    const title = all.length === 1 ? "This node is alone"
        : `${many(all.length, "node")}, ${lost.length || "none"} unreachable`;
    return [
        h("h1", null, lost.length > 0 && mark("critical"), title),
        h("p", { class: "lead" },
            `${answer.node} in ${answer.zone} holds ${many(answer.instances, "instance")}. `,
            answer.drains > 0 && `${many(answer.drains, "instance")} drained. `,
            answer.unsaved > 0 && `Its store is ${many(answer.unsaved, "record")} behind. `,
            all.length > 1 && ["The table is this node's view. ",
                h("code", null, "discovery status"), " asks all nodes."]),
        table("Nodes",
            [["Node"], ["Zone", "wide"], ["Version"], ["Reached"], ["Lag", "n"],
                ["Instances that differ", "n wide"]],
            all.map((node, index) => h("tr", { "data-key": node.address },
                h("th", { scope: "row" }, breakable(node.name ?? "not registered"),
                    h("small", { class: "reason address" }, node.address)),
                h("td", { class: "wide" }, node.zone),
                h("td", null, node.bilibili ? "bilibili" : node.version),
                h("td", null, index === 0 ? "this node"
                    : node.reachable ? badge("up", "yes") : badge("critical", "no")),
                h("td", { class: "n" }, lag(node, index === 0)),
                h("td", { class: "n wide" },
                    index > 0 && (node.divergent?.toLocaleString("en") ?? "not compared yet"))))),
    ];
}

// ---- Events

function events(answer) {
    return [
        h("h1", null, place.query.get("app") ? `History of ${place.query.get("app")}` : "History"),
        h("p", { class: "lead" }, "The latest events of all nodes. For the full list: ",
            h("code", null, "discovery events --since 1h"), ". ",
            answer.unheard.length > 0 && h("span", { class: "warning" },
                `Events and authors of ${and(answer.unheard)} may be missing.`)),
        filter("Kind", "kind", [["", "All"], ...["registrations", "updates", "removals", "health",
            "drains", "rules"].map((kind) => [kind, kind])]),
        filter("Time", "since", [["", "Any time"], ["10m", "10 min"],
            ["1h", "1 h"], ["24h", "24 h"]]),
        h("section", null, feed(answer.events, true)),
    ];
}

// ---- Asking the node, and drawing its answer.

const pages = { overview, apps, nodes, events };
const field = find("search").elements.q;
let place, answer, arrived, failedSince;
/// The consumers of the app on the page, and when the nodes were asked for them.
let callers;

/// How old the answer is, milliseconds.
const age = () => performance.now() - arrived;

async function ask(page, query) {
    if (needsLogin()) throw new Error("not logged in");
    const reply = await call(`/ui/${page}?${query}`);
    if (!reply.ok) throw new Error(`HTTP ${reply.status}`);
    return reply.json();
}

/// All nodes search their consumers for this, so it is asked less often than the rest.
async function lookForConsumers() {
    if (!place.app || !answer || performance.now() - callers?.asked < 10000) return;
    const asked = callers = { ...callers, asked: performance.now() };
    const query = new URLSearchParams({ env: answer.env, appid: place.app });
    asked.report = (await ask("consumers", query).catch(() => ({}))).data ?? asked.report;
    draw();
}

async function look() {
    const asked = place, query = new URLSearchParams(asked.query);
    if (asked.app) query.set("app", asked.app);
    try {
        const next = pages[asked.page] && await ask(asked.page, query);
        if (asked !== place) return;
        [answer, arrived, failedSince] = [next, performance.now(), undefined];
    } catch {
        failedSince ??= performance.now();
    }
    draw();
    lookForConsumers();
}

function content() {
    if (needsLogin()) return loginPage();
    if (!pages[place.page]) return [h("h1", null, "There is no such page"),
        h("p", { class: "lead" }, h("a", { class: "name", href: "#/" }, "Overview"))];
    if (!answer) return [h("h1", { class: "quiet" },
        failedSince === undefined ? "Asking the node…" : "This node does not answer")];
    return (place.app ? app : pages[place.page])(answer);
}

function draw() {
    if (needsLogin()) {
        answer = callers = failedSince = undefined;
        token = "";
        find("node").replaceChildren();
    }
    const isStale = failedSince !== undefined && answer;
    update(find("page"), h("main", { id: "page", tabindex: -1 },
        isStale && h("p", { class: "stale" }, mark("overdue"),
            `${answer.node} does not answer. This is what it said ${duration(age())} ago.`),
        content()));
    document.title = `${find("page").querySelector("h1").textContent} · Discovery`;
    if (!answer) return;
    update(find("node"), h("p", { id: "node" }, answer.node, answer.envs.map((env) =>
        [" · ", h("a", { href: link({ env }),
            "aria-current": env === answer.env ? "true" : null }, env)]),
    isLoggedIn() && [" · ", h("a", { id: "logout", href: "#/" }, "Log out")]));
}

/// Asks again when something has changed, and after some seconds in any case.
async function follow() {
    for (;;) {
        // A second between two answers is often enough for people.
        await new Promise((done) => setTimeout(done, 1000));
        if (document.hidden) await new Promise((done) =>
            document.addEventListener("visibilitychange", done, { once: true }));
        // The node holds this until something changes. If it does not answer, `look` notices too.
        const seen = new URLSearchParams({ env: answer?.env ?? "", since: answer?.changes ?? "" });
        await ask("changes", seen).catch(() => {});
        await look();
    }
}

function go() {
    const before = place;
    place = readAddress();
    if (before?.path !== place.path || before.query.get("env") !== place.query.get("env"))
        callers = undefined;
    if (before?.path !== place.path) {
        answer = refusal = undefined;
        scrollTo(0, 0);
        if (before && document.activeElement !== field) find("page").focus();
    }
    for (const page of find("pages").children) {
        page.href = to(page.dataset.path);
        if (page.dataset.path === (place.page === "overview" ? "/" : `/${place.page}`))
            page.setAttribute("aria-current", "page");
        else page.removeAttribute("aria-current");
    }
    const what = place.app ? "Search these instances" : place.page === "events" ? "Search events"
        : "Search apps, hosts, addresses";
    field.placeholder = what;
    field.setAttribute("aria-label", what);
    if (document.activeElement !== field) field.value = place.query.get("q") ?? "";
    look();
    // Most answers come sooner. The others are announced.
    setTimeout(() => answer ?? draw(), 250);
}

let typing;
field.addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(() => {
        const from = ["apps", "events"].includes(place.page) ? place : { path: "/apps", query: "" };
        location.replace(link({ q: field.value.trim() }, from));
    }, 250);
});
addEventListener("submit", (event) => {
    event.preventDefault();
    if (event.target.dataset.host) drain(event.target);
    if (event.target.id !== "login") return;
    logIn(event.target);
    look();
});
addEventListener("click", (event) => {
    if (event.target.id !== "logout") return;
    logOut();
    draw();
});
addEventListener("keydown", (event) => {
    if (event.key === "Escape") field.blur();
    if (event.key !== "/" || event.ctrlKey || event.metaKey
        || document.activeElement.matches("input")) return;
    event.preventDefault();
    field.select();
});
addEventListener("hashchange", go);
go();
follow();
