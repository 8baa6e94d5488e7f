// The nodes: does this node reach the others, and are they in sync?

import { breakable } from "./address.js";
import { table } from "./lists.js";
import { badge, duration, h, many, mark, number } from "./parts.js";

/** @typedef {{name?: string, address: string, zone: string, version: string, reachable: boolean,
 *     bilibili: boolean, writes_queued?: number, lag_milliseconds?: number, divergent?: number,
 *     open_address?: string}} Member */

/** @type {(peer: Member) => string} */
function lag(peer) {
    if (peer.writes_queued === undefined) return "via another node";
    return peer.writes_queued
        ? `${duration(peer.lag_milliseconds)}, ${many(peer.writes_queued, "write")}` : "none";
}

/** @type {(peer: Member) => string} */
function differences(peer) {
    if (!peer.reachable) return "unknown";
    return peer.divergent === undefined ? "not compared yet" : number(peer.divergent);
}

/** @type {(node: Member, index: number) => Element} */
const row = (node, index) =>
    h("tr", { "data-key": node.address, class: node.reachable ? null : "broken" },
        h("th", { scope: "row" }, breakable(node.name ?? "not registered"),
            h("small", { class: "reason address" }, node.open_address ?? node.address),
            h("small", { class: "reason narrow" }, node.zone)),
        h("td", { class: "wide" }, node.zone),
        h("td", null, node.bilibili ? "bilibili" : node.version),
        h("td", null, index === 0 ? "this node"
            : node.reachable ? badge("up", "yes") : badge("critical", "no")),
        h("td", { class: "n" }, index > 0 && lag(node)),
        h("td", { class: "n wide" }, index > 0 && differences(node)));

/**
 * The totals are only for a token that may read all apps.
 * @type {(data: {status: {nodes: Member[]}, node: string, zone: string,
 *     totals?: {instances: number, polls: number, drains: number, unsaved: number}}) => unknown[]}
 */
export function nodesPage(data) {
    const { totals, status: { nodes: all } } = data;
    const lost = all.filter((node) => !node.reachable);
    const title = all.length === 1 ? "This node is alone"
        : `${many(all.length, "node")}, ${lost.length || "none"} unreachable`;
    return [
        h("h1", null, lost.length > 0 && mark("critical"), title),
        h("p", { class: "lead" },
            totals && `${data.node} in ${data.zone} holds `
                + `${many(totals.instances, "instance")} and ${many(totals.polls, "long poll")}. `,
            totals?.drains > 0 && `${many(totals.drains, "instance")} drained. `,
            totals?.unsaved > 0 && `Its store is ${many(totals.unsaved, "record")} behind. `,
            all.length > 1 && ["The table is this node's view. ",
                h("code", null, "discovery status"), " asks all nodes."]),
        table("Nodes",
            [["Node"], ["Zone", "wide"], ["Version"], ["Reached"], ["Lag", "n"],
                ["Instances that differ", "n wide"]],
            all.map(row)),
    ];
}
