// Elements, numbers and words that all pages share.

const drawn = new Set(["svg", "g", "rect", "path", "text", "title"]);

/// Makes an element. What comes from the registry becomes text, never markup.
export function h(tag, attributes, ...children) {
    const element = drawn.has(tag)
        ? document.createElementNS("http://www.w3.org/2000/svg", tag)
        : document.createElement(tag);
    for (const [name, value] of Object.entries(attributes ?? {}))
        if (value !== undefined && value !== null && value !== false) element.setAttribute(name,
            value);
    for (const child of children.flat(Infinity))
        if (child !== undefined && child !== null && child !== false
            && child !== "") element.append(child);
    return element;
}

/// Changes `old` until it looks like `next`. What is the same stays, and with it the focus, the
/// selection and the scroll position.
export function update(old, next) {
    for (const { name } of [...old.attributes])
        if (!next.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of next.attributes)
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    const wanted = [...next.childNodes];
    const keys = new Set(wanted.map((child) => child.dataset?.key));
    // Otherwise everything behind a row that has vanished would be made again.
    for (const child of [...old.children]) if (!keys.has(child.dataset.key)) child.remove();
    wanted.forEach((child, place) => {
        const present = old.childNodes[place];
        const isSame = present && present.nodeName === child.nodeName
            && present.dataset?.key === child.dataset?.key;
        if (!isSame) old.insertBefore(child, present ?? null);
        else if (child.nodeType === Node.TEXT_NODE) {
            if (present.data !== child.data) present.data = child.data;
        } else update(present, child);
    });
    while (old.childNodes.length > wanted.length) old.lastChild.remove();
}

export const number = (n) => n.toLocaleString("en");
export const many = (n, word, words = `${word}s`) => `${number(n)} ${n === 1 ? word : words}`;
export const and = (words) =>
    [words.slice(0, -1).join(", "), words.at(-1)].filter(Boolean).join(" and ");

export function duration(milliseconds) {
    const seconds = Math.max(0, Math.round(milliseconds / 1000));
    if (seconds < 120) return `${seconds} s`;
    if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
    return seconds < 172800 ? `${Math.floor(seconds / 3600)} h`
        : `${Math.floor(seconds / 86400)} d`;
}

export function clock(time) {
    const date = new Date(time), isToday = date.toDateString() === new Date().toDateString();
    return h("time", { datetime: date.toISOString(), title: date.toLocaleString() },
        !isToday && `${date.toLocaleDateString()} `, date.toTimeString().slice(0, 8));
}

/// Each state and each event has a shape, so that colour is never needed to tell them apart.
const shapes = {
    up: "M6 2a4 4 0 1 1 0 8a4 4 0 1 1 0-8",
    critical: "M3 1.5l3 3 3-3 1.5 1.5-3 3 3 3-1.5 1.5-3-3-3 3-1.5-1.5 3-3-3-3z",
    overdue: "M6 1l5.5 10h-11z",
    drained: "M2 2h3v8h-3zM7 2h3v8h-3z",
    waiting: "M6 2a4 4 0 1 1 0 8a4 4 0 1 1 0-8M6 3.6a2.4 2.4 0 1 0 0 4.8a2.4 2.4 0 1 0 0-4.8",
    registered: "M5 2h2v3h3v2h-3v3h-2v-3h-3v-2h3z",
    cancelled: "M2 5h8v2h-8z",
    changed: "M6 1l5 5-5 5-5-5z",
    evacuated: "M1 4.5h5v-3l5 4.5-5 4.5v-3h-5z",
    excluded: "M8 1h2.5l-6.5 10h-2.5z",
};
Object.assign(shapes, {
    evicted: shapes.overdue, refused: shapes.overdue, moved: shapes.changed,
    undrained: shapes.up, drain_ended: shapes.up, recovered: shapes.up,
    warning: "M5 1h2v6.5h-2zM5 9h2v2h-2z", passing: shapes.up,
    serving: shapes.up, failing: shapes.critical, unreachable: shapes.critical,
    unknown: shapes.overdue, exempted: shapes.overdue,
    rule_cleared: shapes.up, rule_expired: shapes.up,
});

export const mark = (name) =>
    h("svg", { class: `mark ${name}`, viewBox: "0 0 12 12", "aria-hidden": "true" },
        h("path", { d: shapes[name] ?? shapes.changed }));
export const badge = (state, text) => h("span", { class: `badge ${state}` }, mark(state), text);

/// What an event says after the name of its instance.
export function story(event) {
    const who = event.principal ? `${event.principal} (${event.author})` : event.author;
    const by = who ? ` by ${who}` : "", detail = event.text ? `: ${event.text}` : "";
    switch (event.kind) {
    case "registered": return `registered${by}`;
    case "moved": return `registered again with other addresses${by}${detail}`;
    case "changed": return `changed${by}${detail}`;
    case "cancelled": return `deregistered${by}${detail}`;
    case "evicted": return `evicted: no known renewal for ${duration(event.silence)}`;
    case "drained": return `drained${by}: ${event.text}`;
    case "undrained": return `back in traffic${by}`;
    case "drain_ended": return "back in traffic: the drain expired";
    case "refused": return `refused a registration${by}: ${event.text}`;
    case "critical": return `out of traffic: ${event.text}`;
    case "recovered": return "no longer critical: its client renewed or registered";
    case "warning": return `warning: ${event.text}`;
    case "passing": return "its checks pass";
    case "rule_set": return `set${by}${detail}`;
    case "rule_cleared": return `cleared${by}${detail}`;
    case "rule_expired": return "expired";
    case "exempted": return `suspended: ${event.app} has no other instance that takes traffic`;
    case "exemption_ended": return `holds again for ${event.app}`;
    default: return event.kind;
    }
}
