import Foundation
import TestSupport

@testable import ProcessSupport

/// A real Chromium without a window, driven by chromedriver.
final class Browser {
    private let driver: ChildProcess
    private let client: HTTPClient
    private let session: String
    /// The browser leaves files behind.
    private let folder: TemporaryFolder

    private static let program = "/usr/bin/chromedriver"
    static var isInstalled: Bool { FileManager.default.isExecutableFile(atPath: program) }

    /// `width`: that of a phone, in pixels; nil for a desktop.
    init(width: Int? = nil) throws {
        folder = try TemporaryFolder()
        // chromedriver needs one port for both IPv6 and IPv4, where other tests use many.
        let reserved = try ReservedPort()
        defer { withExtendedLifetime(reserved) {} }
        driver = try ChildProcess(
            Browser.program, ["--port=\(reserved.number)"],
            environment: ["PATH": "/usr/bin:/bin", "HOME": folder.path, "TMPDIR": folder.path])
        let port = driver.output.wait(within: 20) { lines -> UInt16? in
            for line in lines where line.contains("started successfully on port ") {
                return UInt16(line.filter(\.isNumber))
            }
            return nil
        }
        guard let port else { throw Failure("chromedriver does not start: \(driver.output.text)") }
        client = try HTTPClient(port: port)
        var options: [String: Any] = [
            "binary": "/usr/bin/chromium",
            "args": ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"],
        ]
        if let width {
            options["mobileEmulation"] = ["deviceMetrics": ["width": width, "height": 800]]
        }
        let wanted: [String: Any] = [
            "browserName": "chrome", "goog:chromeOptions": options,
            "goog:loggingPrefs": ["browser": "ALL"],
        ]
        let answer = try Browser.post(
            "/session", ["capabilities": ["alwaysMatch": wanted]], client, within: 60)
        session = try answer["sessionId"].string
    }

    deinit {
        do {
            _ = try client.exchange(Browser.head("DELETE", "/session/\(session)") + "\r\n")
        } catch {
            // The browser has ended already.
        }
    }

    func open(_ address: String) throws { _ = try post("url", ["url": address]) }

    /// The value of an expression in the page, as text.
    func value(_ expression: String) throws -> String {
        let script = "return String(\(expression))"
        return try post("execute/sync", ["script": script, "args": [String]()]).string
    }

    /// What a person reads on the page.
    var text: String { get throws { try value("document.body.innerText") } }

    /// Everything in the console since the last call: errors, and what the browser has refused.
    func takeLog() throws -> [String] {
        let entries = try post("se/log", ["type": "browser"])
        return try entries.list.map { try $0["message"].string }
    }

    private func post(_ command: String, _ body: [String: Any]) throws -> JSON {
        try Browser.post("/session/\(session)/\(command)", body, client, within: 30)
    }

    /// chromedriver answers only if it is called by its address.
    private static func head(_ method: String, _ path: String) -> String {
        "\(method) \(path) HTTP/1.1\r\nHost: 127.0.0.1\r\n"
    }

    private static func post(
        _ path: String, _ body: [String: Any], _ client: HTTPClient, within seconds: Double
    ) throws -> JSON {
        let text = try JSONSerialization.data(withJSONObject: body)
        try client.send(
            head("POST", path) + "Content-Length: \(text.count)\r\n\r\n"
                + String(decoding: text, as: UTF8.self))
        let reply = try client.reply(within: seconds)
        guard reply.status == 200 else { throw Failure(reply.text) }
        return try reply.json["value"]
    }
}
