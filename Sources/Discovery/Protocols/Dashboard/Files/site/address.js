// The address says what the page shows, so it can be sent to a colleague.

import { h } from "./parts.js";

/** @typedef {{path: string, page: string, app?: string, query: URLSearchParams}} Place */
/** @typedef {Object<string, string | null>} Changes */

/** @type {(text: string) => string} */
function decoded(text) {
    try {
        return decodeURIComponent(text);
    } catch {
        return text;
    }
}

/**
 * `#/apps/demo.hello?only=overdue` is the page `apps`, the app `demo.hello` and one parameter.
 * @type {() => Place}
 */
function read() {
    const [path, query] = (location.hash.slice(1) || "/").split("?");
    const [, page, app] = path.split("/");
    return { path, page: page || "overview", app: app && decoded(app),
        query: new URLSearchParams(query) };
}

/** @type {Place} */
export let place = read();

/** @type {() => void} */
export function readAddress() {
    place = read();
}

/**
 * The address of `from` with other parameters.
 * @type {(changes: Changes, from?: {path: string, query: URLSearchParams | string}) => string}
 */
export function link(changes, from = place) {
    const query = new URLSearchParams(from.query);
    for (const [name, value] of Object.entries(changes)) {
        if (value) query.set(name, value);
        else query.delete(name);
    }
    return `#${from.path}${query.size ? `?${query}` : ""}`;
}

/**
 * The address of another page, for the same env.
 * @type {(path: string, changes?: Changes) => string}
 */
export const to = (path, changes) =>
    link({ env: place.query.get("env"), ...changes }, { path, query: "" });

/** @type {(id: string, changes?: Changes) => string} */
export const toApp = (id, changes) => to(`/apps/${encodeURIComponent(id)}`, changes);

/**
 * A narrow page breaks a name after its dots.
 * @type {(name: string) => (string | Element)[][]}
 */
export const breakable = (name) => name.split(/(?<=[.@])/).map((part) => [part, h("wbr")]);

/** @type {(id: string) => Element} */
export const appLink = (id) => h("a", { class: "name", href: toApp(id) }, breakable(id));
