// swift-tools-version:6.2
import PackageDescription

/// The Makefile sets the variable. A warning of a newer compiler must not stop the build of a
/// program that depends on this package.
let warnings: [SwiftSetting] =
    Context.environment["DISCOVERY_STRICT"] == "1" ? [.treatAllWarnings(as: .error)] : []

let strict: [SwiftSetting] =
    [
        // `any` marks every existential, so dynamic dispatch is visible.
        .enableUpcomingFeature("ExistentialAny"),
        // A file may only use what it imports itself.
        .enableUpcomingFeature("MemberImportVisibility"),
        // `public import` marks what leaks into an interface.
        .enableUpcomingFeature("InternalImportsByDefault"),
        // Every unsafe expression is marked `unsafe`; DiscoveryCore has none.
        .strictMemorySafety(),
    ] + warnings

/// For what the simulator runs, which without optimisation takes most of the time of all tests.
/// Assertions stay on. The Makefile sets the variable.
let simulated: [SwiftSetting] =
    Context.environment["DISCOVERY_FAST_SIMULATOR"] == "1"
    ? strict + [.unsafeFlags(["-O", "-assert-config", "Debug"], .when(configuration: .debug))]
    : strict

/// The APIs of a node, each a folder of Sources/Discovery/Protocols.
let protocols: [Target] = [
    api("Bilibili", uses: ["OpenAPIFile"], exclude: ["Files"]),
    api("Consul", uses: ["DiscoveryFilter"]),
    api("Dashboard", uses: ["DashboardFiles", "DiscoveryBilibili"], exclude: ["Files"]),
    api("DNS", uses: ["DiscoveryConsul"]),
    api("Envoy"),
    api("Eureka", uses: ["CExpat"]),
    api("Prometheus"),
]

func api(_ folder: String, uses: [Target.Dependency] = [], exclude: [String] = []) -> Target {
    .target(
        name: "Discovery\(folder)",
        dependencies: [
            "DiscoveryProtocolKit", "DiscoveryCore", "DiscoveryHTTP", "DiscoveryShared",
            "DiscoveryWire",
        ] + uses,
        path: "Sources/Discovery/Protocols/\(folder)", exclude: exclude, swiftSettings: strict)
}

let programDependencies: [Package.Dependency] = [
    // Commands, flags, --help and shell completions.
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    // Log lines with levels and fields.
    .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
]

let package = Package(
    name: "discovery",
    // The library; the server runs on Linux.
    platforms: [.macOS(.v26)],
    products: [
        .executable(name: "discovery", targets: ["Discovery"]),
        .library(name: "DiscoveryClient", targets: ["DiscoveryClient"]),
        .library(name: "DiscoveryTesting", targets: ["DiscoveryTesting"]),
    ],
    dependencies: programDependencies + [
        // The network of the client library; the server links none of it.
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        // Only in tests: the certificates that a client trusts.
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.36.0"),
        // Only in an example.
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1"),
        // The client library is a service of the program that uses it.
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: [
        // libevent_extra holds evhttp; the module map adds event_core. Never link plain `event`
        // too: on Debian it is a second copy of the same library.
        .systemLibrary(
            name: "CLibevent", pkgConfig: "libevent_extra", providers: [.apt(["libevent-dev"])]),

        .target(name: "DiscoveryModel", path: "Sources/Discovery/Model", swiftSettings: simulated),
        .target(
            name: "DiscoveryText", dependencies: ["DiscoveryModel"],
            path: "Sources/Discovery/Text", swiftSettings: simulated),
        // The domain: pure and deterministic.
        .target(
            name: "DiscoveryCore", dependencies: ["DiscoveryModel"],
            path: "Sources/Discovery/Core", swiftSettings: simulated),
        // Go nodes (bilibili/discovery) in the words of Core: pure too.
        .target(
            name: "DiscoveryGoNodes", dependencies: ["DiscoveryCore"],
            path: "Sources/Discovery/GoNodes", swiftSettings: strict),
        // Bytes <-> values of Core and GoNodes.
        .target(
            name: "DiscoveryWire",
            dependencies: ["DiscoveryCore", "DiscoveryGoNodes", "DiscoveryText"],
            path: "Sources/Discovery/Wire", swiftSettings: simulated),
        // The language of Consul's `?filter=`: pure, no imports.
        .target(name: "DiscoveryFilter", path: "Sources/Discovery/Filter", swiftSettings: strict),
        // SQLite. Only DiscoveryStore may import it.
        .systemLibrary(
            name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        // What a node keeps on disk between two starts.
        .target(
            name: "DiscoveryStore", dependencies: ["CSQLite", "DiscoveryCore", "DiscoveryWire"],
            path: "Sources/Discovery/Store", swiftSettings: strict),
        // TLS, and hashes of tokens.
        .systemLibrary(
            name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        // HTTP/2, for gRPC.
        .systemLibrary(
            name: "CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
        // Reads the XML of Eureka's clients. XMLCoder would bring all of Foundation.
        .systemLibrary(name: "CExpat", pkgConfig: "expat", providers: [.apt(["libexpat1-dev"])]),
        // HTTP over libevent: the only target that may import CLibevent. Knows no registry word.
        .target(
            name: "DiscoveryHTTP", dependencies: ["CLibevent", "CNghttp2", "COpenSSL", "CZlib"],
            path: "Sources/Discovery/HTTP", swiftSettings: strict),
        // TOML, with the headers of toml++ (libtomlplusplus-dev).
        .target(name: "CTOML"),
        // What both a node and the commands need: the machine, addresses, times, aliases.
        .target(
            name: "DiscoveryShared",
            dependencies: ["DiscoveryCore", "DiscoveryWire", "DiscoveryHTTP"],
            path: "Sources/Discovery/Shared", swiftSettings: strict),
        // What a protocol is made of: routes, encoders and response bodies.
        .target(
            name: "DiscoveryProtocolKit",
            dependencies: ["DiscoveryCore", "DiscoveryWire", "DiscoveryHTTP", "DiscoveryShared"],
            path: "Sources/Discovery/ProtocolKit", swiftSettings: strict),
        // The pages of the dashboard, as bytes of the program.
        .target(
            name: "DashboardFiles", path: "Sources/Discovery/Protocols/Dashboard/Files",
            exclude: ["site"]),
        // The OpenAPI file of the native API, as bytes of the program.
        .target(
            name: "OpenAPIFile", path: "Sources/Discovery/Protocols/Bilibili/Files",
            exclude: ["openapi.json"]),
        // A node: configuration, the gateway, the serial queue, log and metrics.
        .target(
            name: "DiscoveryServer",
            dependencies: [
                "DiscoveryCore", "DiscoveryGoNodes", "DiscoveryWire", "DiscoveryHTTP",
                "DiscoveryProtocolKit", "DiscoveryShared", "DiscoveryStore", "COpenSSL", "CTOML",
                .product(name: "Logging", package: "swift-log"),
            ] + protocols.map { .target(name: $0.name) },
            path: "Sources/Discovery/Server", swiftSettings: strict),
        // The commands that call nodes or work on their files. They know nothing of the server.
        .target(
            name: "DiscoveryCommands",
            dependencies: [
                "DiscoveryShared", "DiscoveryCore", "DiscoveryWire", "DiscoveryHTTP",
                "DiscoveryStore",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Sources/Discovery/Commands", swiftSettings: strict),
        // The program: those commands, and the ones that need the server.
        .executableTarget(
            name: "Discovery",
            dependencies: [
                "DiscoveryCommands", "DiscoveryServer", "DiscoveryShared",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Sources/Discovery/Program", swiftSettings: strict),

        // The SDK for Swift programs. Takes from Core how requests are shared out, from Wire JSON.
        .target(
            name: "DiscoveryClient",
            dependencies: [
                "DiscoveryModel", "DiscoveryText",
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            path: "Sources/Discovery/Client", swiftSettings: strict),
        // A registry in the process, for the tests of programs that use the SDK.
        .target(
            name: "DiscoveryTesting",
            dependencies: [
                "DiscoveryClient", "DiscoveryCore", "DiscoveryWire",
                .product(name: "Logging", package: "swift-log"),
            ],
            path: "Sources/Discovery/Testing", swiftSettings: strict),

        // Whole clusters of Core's nodes in one thread, with network and clients, from a seed.
        .target(
            name: "Simulator",
            dependencies: ["DiscoveryCore", "DiscoveryGoNodes", "DiscoveryWire"],
            path: "Tests/Simulation/Simulator", exclude: ["README.md"], swiftSettings: simulated),
        .executableTarget(
            name: "simulate",
            dependencies: [
                "Simulator", .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Tests/Simulation/Simulate", swiftSettings: strict),

        // What several test targets need.
        .target(
            name: "TestSupport", dependencies: ["DiscoveryCore", "CNghttp2", "COpenSSL", "CZlib"],
            path: "Tests/Support/TestSupport", swiftSettings: strict),
        .target(
            name: "ProcessSupport", dependencies: ["TestSupport", "COpenSSL", "DiscoveryShared"],
            path: "Tests/Support/ProcessSupport", swiftSettings: strict),
        .testTarget(
            name: "SmokeTests", dependencies: ["Discovery", "ProcessSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "CoreTests", dependencies: ["DiscoveryCore", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "FilterTests", dependencies: ["DiscoveryFilter", "DiscoveryCore", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "GoNodesTests",
            dependencies: ["DiscoveryCore", "DiscoveryGoNodes", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "WireTests",
            dependencies: [
                "DiscoveryWire", "DiscoveryCore", "DiscoveryGoNodes", "Simulator", "TestSupport",
            ],
            swiftSettings: strict),
        .testTarget(
            name: "HTTPTests",
            dependencies: ["DiscoveryHTTP", "DiscoveryCore", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "ClusterTests", dependencies: ["Simulator", "DiscoveryCore", "TestSupport"],
            swiftSettings: strict),
        // Fixtures are read from where they are: no bundle.
        .testTarget(
            name: "ServerTests",
            dependencies: [
                "DiscoveryServer", "DiscoveryShared", "DiscoveryStore", "DiscoveryProtocolKit",
                "TestSupport",
            ] + protocols.map { .target(name: $0.name) },
            exclude: ["Fixtures"], swiftSettings: strict),
        .testTarget(
            name: "CommandTests",
            dependencies: [
                "Discovery", "DiscoveryCommands", "DiscoveryServer", "DiscoveryShared",
                "DiscoveryProtocolKit", "TestSupport",
            ],
            swiftSettings: strict),
        // The program itself, over real sockets.
        .testTarget(
            name: "EndToEndTests",
            dependencies: [
                "Discovery", "ProcessSupport", "DiscoveryServer", "TestSupport",
                "DiscoveryCore", "DiscoveryHTTP", "DiscoveryWire", "DiscoveryStore",
                "DiscoveryCommands", "DiscoveryShared", "DiscoveryProtocolKit",
            ],
            exclude: ["Fixtures"], swiftSettings: strict),
        .testTarget(
            name: "ClientIntegrationTests",
            dependencies: [
                "Discovery", "DiscoveryClient", "ProcessSupport",
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: strict),
        .testTarget(
            name: "ClientTests",
            dependencies: [
                "DiscoveryClient", "DiscoveryTesting", "TestSupport",
                .product(name: "Logging", package: "swift-log"),
            ], swiftSettings: strict),
        // A node with one more protocol: the example of docs/internals/protocols.md.
        .executableTarget(
            name: "example-node",
            dependencies: [
                "DiscoveryServer", "DiscoveryProtocolKit", "DiscoveryCore", "DiscoveryHTTP",
                "DiscoveryWire", .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Tests/Examples/Protocol", swiftSettings: strict),
        // The programs of docs/guides/swift.md, compiled as a user would.
        .executableTarget(
            name: "client-example",
            dependencies: [
                "DiscoveryClient", .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            path: "Tests/Examples/Client", swiftSettings: warnings),
        .executableTarget(
            name: "hummingbird-example",
            dependencies: [
                "DiscoveryClient", .product(name: "Hummingbird", package: "hummingbird"),
            ],
            path: "Tests/Examples/Web/Sources", swiftSettings: warnings),

        // The reference pages, against the code.
        .testTarget(
            name: "DocumentationTests",
            dependencies: [
                "Discovery", "DiscoveryCommands", "DiscoveryServer", "DiscoveryShared",
                "DiscoveryProtocolKit", "DiscoveryHTTP", "DiscoveryWire", "DiscoveryGoNodes",
                "DiscoveryCore", "TestSupport",
            ] + protocols.map { .target(name: $0.name) }, swiftSettings: strict),
        // The repository's own rules, as tests.
        .testTarget(name: "TidyTests", dependencies: ["TestSupport"], swiftSettings: strict),
    ],
    cxxLanguageStandard: .cxx17
)

package.targets += protocols

// libFuzzer brings the `main` of this program, so only Tests/Scripts/fuzz.sh can build it.
if Context.environment["DISCOVERY_FUZZ"] == "1" {
    package.targets.append(
        .executableTarget(
            name: "fuzz-files",
            dependencies: [
                "DiscoveryServer", "DiscoveryShared", "DiscoveryCore", "DiscoveryWire",
                "DiscoveryFilter", "DiscoveryEnvoy", "DiscoveryHTTP",
            ],
            path: "Tests/Fuzz", swiftSettings: warnings,
            linkerSettings: [.unsafeFlags(["-Xlinker", "--defsym=fuzz_files_main=main"])]))
}

// `make run` builds a node to try out, and nothing else. It fetches 2 packages instead of 25, and
// optimises only the modules that the native API needs.
if Context.environment["DISCOVERY_TRIAL"] == "1" {
    package.products = [package.products[0]]
    package.dependencies = programDependencies
    package.targets.removeAll {
        $0.isTest || $0.path?.hasPrefix("Tests/") == true
            || ["DiscoveryClient", "DiscoveryTesting"].contains($0.name)
    }
    let foreign = protocols.map(\.name).filter { $0 != "DiscoveryBilibili" }
    let plain = foreign + ["DiscoveryCommands", "DiscoveryFilter", "DiscoveryGoNodes"]
    for target in package.targets where plain.contains(target.name) {
        target.swiftSettings?.append(.unsafeFlags(["-Onone"]))
    }
}
