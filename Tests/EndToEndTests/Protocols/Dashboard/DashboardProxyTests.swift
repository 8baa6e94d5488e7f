import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The dashboard behind a reverse proxy.
    @Suite(.serialized) struct DashboardProxyTests {
        private static let nginx = "/usr/sbin/nginx"

        private func startNode(_ settings: String = "") throws -> NodeProcess {
            let node = try NodeProcess("\(settings)\n[dashboard]\nactions = true\n")
            for host in ["h1", "h2"] { try #require(try node.register(host).code == 0) }
            return node
        }

        @Test(
            .enabled(if: Browser.isInstalled && FileManager.default.isExecutableFile(atPath: nginx))
        )
        func `an operator reads and drains under nginx's path, as the guide configures it`() throws
        {
            let (node, folder, port) = (try startNode(), try TemporaryFolder(), try ReservedPort())
            let guide = try ManualPage("docs/guides/monitoring.md").text
            let location = try #require(guide.firstMatch(of: /location \/discovery[^}]*\}/)).0
            let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map {
                "\($0)_temp_path \(folder.path(of: $0));"
            }
            try folder.write(
                "nginx.conf",
                """
                daemon off; master_process off; pid \(folder.path(of: "pid"));
                events {}
                http {
                    access_log off; \(temporary.joined())
                    server {
                        listen \(port.address);
                        \(location.replacing("7172", with: "\(node.adminPort)"))
                    }
                }
                """)
            let nginx = try ChildProcess(
                Self.nginx, ["-c", folder.path(of: "nginx.conf"), "-e", "stderr"])
            defer { withExtendedLifetime(nginx) {} }
            #expect(eventually { FileManager.default.fileExists(atPath: folder.path(of: "pid")) })
            let browser = try Browser()
            try browser.open("http://\(port.address)/discovery/#/apps/demo.app?open=sh001+h1")
            let form = "document.querySelector('dl form')"
            #expect(try eventually { try browser.value("\(form) !== null") == "true" })
            _ = try browser.value("\(form).elements.reason.value = 'new disk'")
            _ = try browser.value("\(form).querySelector('button').click()")
            #expect(try eventually { try browser.text.contains("new disk, by 127.0.0.1, until") })
            #expect(try browser.takeLog() == [])
        }

        @Test(arguments: [
            ("localhost", "https://dash.example", "same-origin", 0),
            ("dash.example", "https://dash.example", "", 0),
            ("localhost", "https://evil.example", "cross-site", -403),
            ("localhost", "https://evil.dash.example", "same-site", -403),
            ("localhost", "https://evil.example", "", -403),
            ("evil.example", "http://evil.example", "", -403),
            ("evil.example:7172", "https://evil.example:7172", "", -403),
        ])
        func `a drain passes only from the dashboard's own origin`(
            host: String, origin: String, site: String, code: Int
        ) throws {
            let node = try startNode("httpServer.trusted_proxies = ['127.0.0.1']")
            let form = Form.key("h1", [("seconds", "60"), ("reason", "disk")])
            let reply = try HTTPClient(port: node.adminPort).exchange(
                "POST /ui/drain HTTP/1.1\r\nHost: \(host)\r\nOrigin: \(origin)\r\n"
                    + (site.isEmpty ? "" : "Sec-Fetch-Site: \(site)\r\n")
                    + "Content-Type: application/x-www-form-urlencoded\r\n"
                    + "Content-Length: \(form.utf8.count)\r\n\r\n\(form)")
            #expect(try reply.code == code)
        }
    }
}
