import { orders, traffic } from "./orders.js";
import { and, badge, clock, duration, h, many, mark, number, story, update } from "./parts.js";

/// The states that a person may want to look at, the worst first.
const troubles = ["critical", "overdue", "warning", "drained", "waiting"];
const states = [...troubles, "up"];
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

const appLink = (id) =>
    h("a", { class: "name", href: to(`/apps/${encodeURIComponent(id)}`) }, id);

// ---- Parts of several pages.

const sum = (counts) => states.reduce((all, state) => all + counts[state], 0);
const exceptions = (counts) =>
    troubles.filter((state) => counts[state])
        .map((state) => badge(state, `${number(counts[state])} ${state}`));

const liveness = (app) =>
    app.liveness.map(([name, count]) => `${number(count)} ${name}`).join(", ");
const failingOpen = "Too few instances are known to be healthy, so unreachable ones stay listed. ";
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
                withApp && [appLink(event.app), " "], `${event.host} `,
                    h("span", { class: "quiet" }, story(event))))))
        : h("p", { class: "quiet" }, "Nothing has happened since this node started.");

const rest = (answer, shown) =>
    answer.total > shown
        && h("p", { class: "lead" }, `${number(answer.total - shown)} more. Search to see them.`);

// ---- Overview: is anything wrong, and what can I do?

function overview(answer) {
    const { counts } = answer, all = sum(counts);
    return [
        headline(answer, all),
        h("div", { class: "facts" },
            fact(to("/apps"), number(answer.apps), answer.apps === 1 ? "app" : "apps"),
            fact(to("/apps"), number(counts.up), "instances up"),
            troubles.map((state) =>
                fact(to("/apps", { only: state }), number(counts[state]), [mark(state), state])),
            fact(to("/nodes"), number(answer.polls), "polls held at this node")),
        orders(answer.steering),
        h("section", null, h("h2", null, "Time since the last renewal"),
            h("p", { class: "lead" },
                "A program that has stopped moves to the right, ",
                `and is evicted after ${duration(answer.lease)}.`),
            answer.zones.map((zone) => pulse(answer, zone))),
        h("section", null, h("h2", null, h("a", { href: to("/events") }, "What happened")),
            feed(answer.events, true)),
    ];
}

function headline(answer, all) {
    const { counts, lost } = answer;
    if (!all) {
        return [h("h1", null, "Nothing is registered yet"),
            h("p", { class: "lead" }, "Register the first instance: ",
                h("code", null, "discovery register demo.hello --addr http://10.0.0.1:8080"))];
    }
    if (answer.failingOpenTotal) {
        return [h("h1", null, mark("critical"),
            `${many(answer.failingOpenTotal, "app fails", "apps fail")} open`),
            h("p", { class: "lead" }, failingOpen, "Is a rack or a link down? ",
                answer.failingOpen.map((id) => [appLink(id), " "]))];
    }
    if (answer.isKeeping) {
        return [h("h1", null, mark("overdue"),
            `${many(answer.overdue, "instance")} stopped renewing at the same time`),
            h("p", { class: "lead" },
                "The registry suspects the network, so it keeps their records. ",
                "Is a rack or a link down? ",
                h("a", { class: "name", href: to("/apps", { only: "overdue" }) },
                    "Show their apps"))];
    }
    if (lost.length) {
        return [h("h1", null, mark("overdue"), `This node does not reach ${and(lost)}`),
            h("p", { class: "lead" },
                "Consumers of each node still get answers. ",
                "Changes are sent as soon as the node is reachable.")];
    }
    if (counts.critical) {
        return [h("h1", null, mark("critical"), many(counts.critical, "critical instance")),
            h("p", { class: "lead" }, "They are failing or unreachable, and take no traffic. ",
                h("a", { class: "name", href: to("/apps", { only: "critical" }) },
                    "Show their apps"))];
    }
    if (counts.overdue) {
        return [h("h1", null, `${many(counts.overdue, "instance")} missed renewals`),
            h("p", { class: "lead" }, 
                `They are evicted after ${duration(answer.lease)} without a renewal.`)];
    }
    return [h("h1", null, "Everything renews"),
        h("p", { class: "lead" }, `${many(all, "instance")} in ${answer.env}.`)];
}

const fact = (href, value, text) => h("a", { href }, h("b", null, value), text);

function pulse({ lease, overdueAfter }, { name, ages }) {
    const top = Math.max(...ages), width = 100 / ages.length;
    const late = Math.round((ages.length - 1) * overdueAfter / lease);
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
            [0, 1 / 3, 2 / 3, 1].map((part) => h("span", null, duration(lease * part),
                part === 1 && " and more"))));
}

// ---- Apps

function apps(answer) {
    return [
        h("h1", null, many(answer.total, "app")),
        stateFilter(),
        answer.apps.length > 0 && table("Apps",
            [["App"], ["Instances", "n"], ["Problems"], ["Liveness", "wide"], ["Zones", "wide"],
                ["Versions", "wide"]],
            answer.apps.map((app) => h("tr", { "data-key": app.id },
                h("th", { scope: "row" }, appLink(app.id),
                    app.found.length > 0 && h("small", null, " ", app.found.join(", "))),
                h("td", { class: "n" }, number(sum(app.counts))),
                h("td", null, app.isFailingOpen && badge("critical", "fails open"),
                    exceptions(app.counts)),
                h("td", { class: "wide" }, liveness(app)),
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
            h("p", { class: "lead" }, "What the nodes remember of it: ",
                h("code", null, `discovery why ${shell(answer.id)} --env ${shell(answer.env)}`)),
            h("section", null, feed(answer.events))];
    }
    return [
        back, h("h1", null, answer.id),
        h("p", { class: "lead" }, `${many(answer.counts.up, "instance")} of ${number(all)} up. `,
            exceptions(answer.counts)),
        h("p", { class: "lead" }, `Liveness: ${liveness(answer)}. `,
            answer.isFailingOpen && [badge("critical", "This app fails open"), failingOpen]),
        h("div", { class: "columns" },
            h("section", null, h("h2", null, "Where requests go"),
                answer.traffic.map((row) => traffic(row, answer.steering))),
            h("section", null,
                h("h2", null, "Consumers ", h("small", null, "polls at this node")),
                answer.callers.length
                    ? h("ul", { class: "callers" }, answer.callers.map(([id, count]) =>
                        h("li", null,
                            id ? appLink(id)
                            : h("span", { class: "quiet" }, "other hosts"),
                            number(count))))
                    : h("p", { class: "quiet" }, "Nobody at the moment."))),
        orders(answer.steering),
        h("section", null, h("h2", null, "Instances"), stateFilter(),
            filter("Zone", "zone",
                [["", "All zones"], ...answer.zones.map(([zone]) => [zone, zone])]),
            table("Instances",
                [["Instance"], ["Zone"], ["Liveness", "wide"], ["Address", "wide"],
                    ["Version", "wide"], ["Last renewal", "lease"]],
                answer.instances.flatMap((one) => instance(answer, one))),
            rest(answer, answer.instances.length)),
        h("section", null, h("h2", null, "What happened"), feed(answer.events)),
    ];
}

const shell = (word) => (/^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/// Why the node refused the last drain.
let refusal;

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
                " even if it is the last one"),
        ],
        h("button", null, one.drain ? "Put it back" : "Take it out"),
        refusal && h("p", { class: "warning", role: "alert" }, refusal));

async function drain(form) {
    const body = new URLSearchParams(new FormData(form));
    for (const [name, value] of Object.entries({ env: answer.env, appid: answer.id,
        hostname: form.dataset.host, zone: form.dataset.zone })) body.set(name, value);
    try {
        const reply = await fetch(`/ui/${form.dataset.key}`, { method: "POST", body });
        const { code, message } = await reply.json();
        refusal = code ? message : undefined;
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
            mark(one.state), one.host), one.state !== "up" && h("small", null, ` ${one.state}`)),
        h("td", null, one.zone), h("td", { class: "wide" }, one.liveness),
        h("td", { class: "wide" }, one.addrs[0]), h("td", { class: "wide" }, one.version),
        one.isPermanent ? h("td", null, "permanent") : h("td", { class: "lease" },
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
        line("Addresses", one.addrs.join(", ")),
        line("Metadata", one.metadata.map((pair) => pair.join("=")).join(", ") || "none"),
        line("Registered", clock(one.registered)),
        line("Liveness", [one.liveness, livenessMeanings[one.liveness]].filter(Boolean).join(": ")),
        one.health && line(one.health.state === "critical" ? "Critical" : "Warning",
            [`${one.health.reason}, seen by ${one.health.node} at `, clock(one.health.since)]),
        one.evacuation && line("Evacuated", `by the ${one.evacuation}`),
        one.drain && line("Drained", [`${one.drain.reason}, by ${one.drain.author}, until `,
            clock(one.drain.end)]),
        one.drain ? line("Put it back", hasActions ? drainForm(one)
            : h("code", null, `discovery undrain ${exactly}`))
        : line("Take it out", hasActions ? drainForm(one)
            : h("code", null, `discovery drain ${exactly} --for 1h --reason "…"`)),
        line("Its story", h("code", null, `discovery why ${name}`)))))];
}

// ---- Nodes: does this one reach the others, and are they in sync?

function nodes(answer) {
    const bad = answer.peers.filter((peer) => !peer.isReachable),
        differing = answer.peers.filter((peer) => peer.divergent);
    const title = !answer.peers.length ? "This node is alone"
        : bad.length ? `This node does not reach ${and(bad.map((peer) => peer.address))}`
        : differing.length
            ? `Out of sync with ${and(differing.map((peer) => peer.address))} when last compared`
        : answer.peers.some((peer) => peer.divergent === null) ? "This node reaches all others"
            : "All nodes are in sync";
    return [
        h("h1", null, (bad.length > 0 || differing.length > 0) && mark("overdue"), title),
        h("p", { class: "lead" },
            `${answer.node} in ${answer.zone} holds ${many(answer.instances, "instance")}. `,
            answer.drains > 0 && `${many(answer.drains, "instance")} drained. `,
            answer.unsaved > 0 && `Its store is ${many(answer.unsaved, "record")} behind. `,
            answer.peers.length > 0
                && "Below is what it knows of the others. They have this page too."),
        answer.peers.length > 0 && table("Nodes",
            [["Node"], ["Zone"], ["Reached"], ["Writes behind", "n"],
                ["Instances that differ", "n"], ["Kind", "wide"]],
            answer.peers.map((peer) => h("tr", { "data-key": peer.address },
                h("th", { scope: "row", class: "name" }, peer.address), h("td", null, peer.zone),
                h("td", null, peer.isReachable ? badge("up", "yes") : badge("overdue", "no")),
                h("td", { class: "n" },
                    peer.isTarget
                    ? (peer.queue ? `${number(peer.queue)}, ${duration(peer.lag)}` : "0")
                    : "via another node"),
                h("td", { class: "n" },
                    peer.divergent === null ? "not compared yet" : number(peer.divergent)),
                h("td", { class: "wide" }, peer.isGo ? "bilibili/discovery" : "this program")))),
    ];
}

// ---- Events

function events(answer) {
    return [
        h("h1", null, "What happened"),
        h("p", { class: "lead" },
            "The latest events that this node remembers. ",
            "For the history of an instance on all nodes: ",
            h("code", null, "discovery why APPID HOSTNAME")),
        h("section", null, feed(answer.events, true)),
    ];
}

// ---- Asking the node, and drawing its answer.

const pages = { overview, apps, nodes, events };
const field = find("search").elements.q;
let place, answer, arrived, failedSince;

/// How old the answer is, milliseconds.
const age = () => performance.now() - arrived;

async function ask(page, query) {
    const reply = await fetch(`/ui/${page}?${query}`);
    if (!reply.ok) throw new Error(`HTTP ${reply.status}`);
    return reply.json();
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
}

function content() {
    if (!pages[place.page]) return [h("h1", null, "There is no such page"),
        h("p", { class: "lead" }, h("a", { class: "name", href: "#/" }, "Overview"))];
    if (!answer) return [h("h1", { class: "quiet" },
        failedSince === undefined ? "Asking the node…" : "This node does not answer")];
    return (place.app ? app : pages[place.page])(answer);
}

function draw() {
    const isStale = failedSince !== undefined && answer;
    update(find("page"), h("main", { id: "page", tabindex: -1 },
        isStale && h("p", { class: "stale" }, mark("overdue"),
            `${answer.node} does not answer. This is what it said ${duration(age())} ago.`),
        content()));
    document.title = `${find("page").querySelector("h1").textContent} · Discovery`;
    if (!answer) return;
    update(find("node"), h("p", { id: "node" }, answer.node, answer.envs.map((env) =>
        [" · ", h("a", { href: link({ env }),
            "aria-current": env === answer.env ? "true" : null }, env)])));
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
});
addEventListener("keydown", (event) => {
    if (event.key === "Escape") field.blur();
    if (event.key !== "/" || event.ctrlKey || event.metaKey
        || document.activeElement === field) return;
    event.preventDefault();
    field.select();
});
addEventListener("hashchange", go);
go();
follow();
