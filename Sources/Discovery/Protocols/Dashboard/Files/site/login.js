// The login of an admin port that needs a token.

import { h } from "./parts.js";

/// The tab keeps the token over a reload. No other site can read it, or make the browser send it.
// One proxy may serve several clusters under different paths.
const key = `token ${location.pathname}`;
/** A frozen node closes no connection. */
const timeout = 15000;
let isNeeded = false, wasRefused = false;

export const needsLogin = () => isNeeded;
export const isLoggedIn = () => sessionStorage.getItem(key) !== null;

/// `fetch` with the token of the login, unless `token` is another.
export async function call(address, options = {}, token = "") {
    const sent = token || sessionStorage.getItem(key);
    const headers = sent ? { "Discovery-Token": sent } : {};
    const reply = await fetch(address,
        { ...options, headers, signal: AbortSignal.timeout(timeout) });
    // A reply to a request from before the login says nothing about the new token.
    if (reply.status === 401 && sent === sessionStorage.getItem(key)) {
        [isNeeded, wasRefused] = [true, wasRefused || sent !== null];
        sessionStorage.removeItem(key);
    }
    return reply;
}

export function logIn(form) {
    const token = form.elements.token.value.trim();
    // A header cannot hold other characters.
    wasRefused = isNeeded = !/^[ -~]+$/.test(token);
    if (!isNeeded) sessionStorage.setItem(key, token);
}

export function logOut() {
    sessionStorage.removeItem(key);
    [isNeeded, wasRefused] = [true, false];
}

export const loginPage = () => [
    h("h1", null, "Log in"),
    h("p", { class: "lead" }, "Give any valid token. You will see the apps that it may read."),
    h("form", { id: "login" },
        h("input", { type: "password", name: "token", required: "", "aria-label": "Token",
            autocomplete: "current-password" }),
        h("button", null, "Log in")),
    wasRefused && h("p", { class: "lead warning", role: "alert" }, "The node refuses this token."),
];
