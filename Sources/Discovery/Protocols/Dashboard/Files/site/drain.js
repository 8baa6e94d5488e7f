// The form with which an operator drains an instance, or ends its drain.

import { call, isLoggedIn } from "./login.js";
import { h } from "./parts.js";

const lengths = [[3600, "for an hour"], [28800, "for 8 hours"], [86400, "for a day"],
    [604800, "for a week"]];

/** Why the node has refused the last drain. */
let refusal = "";
/** The operator's token at a port without a login. A reload forgets it. */
let token = "";

/** @type {() => void} */
export function forgetRefusal() {
    refusal = "";
}

/** @type {() => void} */
export function forgetToken() {
    token = "";
}

/** @type {() => Element[]} */
const drainFields = () => [
    h("select", { name: "seconds", "aria-label": "For how long" },
        lengths.map(([value, text]) => h("option", { value }, text))),
    h("input", { name: "reason", required: "", maxlength: 60, placeholder: "because of …",
        "aria-label": "Reason" }),
    h("label", null, h("input", { type: "checkbox", name: "force", value: "true" }),
        " even if it is the app's last instance"),
];

/** @type {(instance: import("./instances.js").Instance, needsToken: boolean) => Element} */
export function drainForm({ host, zone, drain }, needsToken) {
    const hasToken = Boolean(token) || isLoggedIn();
    return h("form",
        { "data-key": drain ? "undrain" : "drain", "data-host": host, "data-zone": zone },
        !drain && drainFields(),
        needsToken && h("input", { type: "password", name: "token", autocomplete: "off",
            required: hasToken ? null : "", "aria-label": "Token",
            placeholder: hasToken ? "the same token" : "your token" }),
        h("button", null, drain ? "Undrain" : "Drain"),
        refusal && h("p", { class: "warning", role: "alert" }, refusal));
}

/** @type {(form: HTMLFormElement, app: {env: string, id: string}) => Promise<void>} */
export async function submitDrain(form, { env, id }) {
    const body = new URLSearchParams(new FormData(form));
    token = body.get("token")?.trim() || token;
    body.delete("token");
    const key = { env, appid: id, hostname: form.dataset.host, zone: form.dataset.zone };
    for (const [name, value] of Object.entries(key)) body.set(name, value);
    try {
        const response = await call(`ui/${form.dataset.key}`, { method: "POST", body }, token);
        const { code, message } = response.status === 401
            ? { code: -403, message: "The node refuses this token." } : await response.json();
        refusal = code ? message : "";
        if (code === -403) forgetToken();
    } catch {
        refusal = "The node does not respond.";
    }
}
