import Foundation
import Synchronization
import TestSupport

/// Stands in for the API server of Kubernetes. A page of a list has one slice.
final class APIServer {
    enum Fault: CaseIterable {
        case hangsUp, refusesToken, failsSecondPage, cutsList, repeatsPage, answersLikeAProxy
    }

    fileprivate struct State {
        var slices: [String: String] = [:]
        /// The lines since the last list. Nil ends a watch.
        var events: [String?] = []
        var fault: Fault?
        var token = "first"
        var requests: [String] = []
        var isEnded = false
        var isBusy = false
    }

    private final class Shared: Sendable { let state = Mutex(State()) }

    let port: UInt16
    private let shared = Shared()

    init() throws {
        let (listener, port) = try LoopbackSocket.listen()
        self.port = port
        Thread.detachNewThread { [shared] in
            var watch: TestSocket?
            while !shared.state.withLock({ $0.isEnded }) {
                while let open = watch, let line = shared.state.withLock({ $0.nextEvent() }) {
                    let text = line.map { $0 + "\n" } ?? ""
                    open.send("\(String(text.utf8.count, radix: 16))\r\n\(text)\r\n")
                    if line == nil { watch = nil }
                }
                var entry = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
                guard unsafe poll(&entry, 1, 5) == 1 else { continue }
                let client = TestSocket(accepted: LoopbackSocket.accept(listener))
                let request = String(decoding: client.receiveSome() ?? [], as: UTF8.self)
                let response = shared.state.withLock { $0.respond(to: request) }
                client.send(response)
                if !request.contains("/services?") {
                    watch = response.contains("chunked") ? client : nil
                }
            }
            close(listener)
        }
    }

    deinit { shared.state.withLock { $0.isEnded = true } }

    var requests: [String] { shared.state.withLock { $0.requests } }

    func put(_ name: String, _ pods: [String], app: String = "demo.app", ports: Int? = nil) {
        let text =
            ports.map { SliceText.slice(name, pods, app: app, ports: SliceText.ports($0)) }
            ?? SliceText.slice(name, pods, app: app)
        shared.state.withLock {
            $0.slices[name] = text
            $0.events.append(#"{"type":"MODIFIED","object":\#(text)}"#)
        }
    }

    /// Asks the next request for slices to come back in two seconds.
    func refuseOnce() { shared.state.withLock { $0.isBusy = true } }

    /// The event still has the endpoints.
    func delete(_ name: String) {
        shared.state.withLock {
            guard let text = $0.slices.removeValue(forKey: name) else { return }
            $0.events.append(#"{"type":"DELETED","object":\#(text)}"#)
        }
    }

    /// Lets the version of the watch expire, and answers with the fault from now on.
    func expire(then fault: Fault?) {
        let error = #"{"type":"ERROR","object":{"code":410,"message":"too old resource version"}}"#
        shared.state.withLock { ($0.fault, $0.events) = (fault, [error, nil]) }
    }

    /// Ends the watch without a bookmark.
    func endWatch() { shared.state.withLock { $0.events.append(nil) } }

    /// Ends the watch in order, and takes only this token from now on.
    func rotate(to token: String) {
        let bookmark = #"{"type":"BOOKMARK","object":{"metadata":{"resourceVersion":"99"}}}"#
        shared.state.withLock { ($0.token, $0.events) = (token, $0.events + [bookmark, nil]) }
    }
}

extension APIServer.State {
    fileprivate mutating func nextEvent() -> String?? {
        events.isEmpty ? .none : .some(events.removeFirst())
    }

    fileprivate mutating func respond(to request: String) -> String {
        func response(_ status: Int, _ body: String) -> String {
            "HTTP/1.1 \(status) X\r\nConnection: close\r\n"
                + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        }
        if request.contains("/services?") {
            let service = #"{"metadata":{"name":"db","namespace":"shop"},"spec":{}}"#
            let start = #"{"kind":"ServiceList","metadata":{"resourceVersion":"7"},"items":["#
            return response(200, start + service + "]}")
        }
        requests.append(request)
        if exchange(&isBusy, with: false) {
            return "HTTP/1.1 429 X\r\nConnection: close\r\nRetry-After: 2\r\n"
                + "Content-Length: 5\r\n\r\nbusy\n"
        }
        if fault == .hangsUp { return "" }
        if fault == .answersLikeAProxy { return response(200, "{}") }
        if fault == .refusesToken || !request.contains("Bearer \(token)\r") {
            return response(401, #"{"kind":"Status","message":"Unauthorized"}"#)
        }
        if request.contains("watch=1") {
            return "HTTP/1.1 200 OK\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
        }
        let after = request.firstMatch(of: /continue=(\w+)/).map { String($0.1) } ?? ""
        if after.isEmpty {
            events = []
        } else if fault == .failsSecondPage {
            return response(410, "")
        }
        let rest = slices.filter { $0.key > after || fault == .repeatsPage }.sorted(by: <)
        let metadata =
            #"{"resourceVersion":"7","continue":"\#(rest.count > 1 ? rest[0].key : "")"}"#
        let page =
            #"{"kind":"EndpointSliceList","metadata":\#(metadata),"#
            + #""items":[\#(rest.first?.value ?? "")]}"#
        return String(response(200, page).dropLast(fault == .cutsList ? 2 : 0))
    }
}
