import { appLink } from "./address.js";
import { and, clock, h, many } from "./parts.js";

/** @typedef {{all_apps: boolean, caller: string, host: string, address: string, protocol: string,
 *     principal: string, last_read: number, env: string, appid: string}} Consumer */
/** @typedef {{consumers: Consumer[], complete: boolean, truncated: boolean, unheard: string[],
 *     watched_since: number}} Report */

const groupsMax = 12;

/** @type {(protocol: string) => string} */
const protocolName = (protocol) => (protocol === "bilibili" ? "native API" : protocol);

/**
 * The consumers of one calling app, or else of one host, are one line. The latest is first.
 * @type {(all: Consumer[]) => Consumer[][]}
 */
function grouped(all) {
    const groups = new Map();
    for (const one of all) {
        const machine = one.caller ? "" : one.host || one.address;
        const key = [one.all_apps, one.caller, machine].join("\n");
        if (!groups.has(key)) groups.set(key, []);
        groups.get(key).push(one);
    }
    return [...groups.values()];
}

/** @type {(group: Consumer[]) => Element} */
function line(group) {
    const [first] = group;
    const details = [
        group.length > 1 ? many(group.length, "client") : first.address,
        ...new Set(group.flatMap((one) => [protocolName(one.protocol), one.principal])),
        first.all_apps && "reads all apps",
    ].filter((text) => text && (first.caller || first.host || text !== first.address));
    return h("li", null,
        h("p", null, first.caller ? appLink(first.caller) : first.host || first.address, " ",
            h("small", null, details.join(", "))),
        clock(first.last_read / 1e6));
}

/** @type {(report: Report) => Element | false} */
const caveats = (report) =>
    !report.complete && h("p", null, h("small", null,
        "The nodes know the reads since ", clock(report.watched_since / 1e6), ". ",
        report.truncated && "A limit has left consumers out. ",
        report.unheard.length > 0 && `No answer from ${and(report.unheard)}.`));

/**
 * Who has read an app at any node, with the time of the last read. The node names the clients only
 * to operators and to the app's team.
 * @type {(report: Report) => Element}
 */
export function consumers(report) {
    const groups = grouped(report.consumers.filter((one) => one.address || one.host));
    return h("section", { "data-key": "consumers", class: "consumers" },
        groups.length > 0 && h("h2", null, "Consumers ", h("small", null, "and their last read")),
        h("ul", { class: "callers" }, groups.slice(0, groupsMax).map(line)),
        groups.length > groupsMax && h("p", { class: "quiet" },
            `${groups.length - groupsMax} more: `, h("code", null, "discovery consumers")),
        caveats(report));
}
