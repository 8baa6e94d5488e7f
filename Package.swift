// swift-tools-version:6.3
import PackageDescription

// MARK: The program

/// The APIs of a node, each a folder of Sources/Discovery/Protocols.
let protocols: [Target] = [
    api("NativeAPI", uses: ["CDiscoveryOpenAPI"], exclude: ["Files"]),
    api("Consul", uses: ["DiscoveryFilter"]),
    api("Dashboard", uses: ["CDiscoveryDashboard", "DiscoveryNativeAPI"], exclude: ["Files"]),
    api("DNS", uses: ["DiscoveryConsul"]),
    api("Envoy"),
    api("Eureka", uses: ["CDiscoveryExpat"]),
    api("PrometheusTargets"),
]

// A target's name must be unique among all packages of a dependent, and SwiftPM has no alias for a
// C target. So the names of C targets begin with CDiscovery.
let program: [Target] = [
    // libevent_extra holds evhttp; the module map adds event_core. Never link plain `event` too: on
    // Debian it is a second copy of the same library.
    .systemLibrary(
        name: "CLibevent", pkgConfig: "libevent_extra", providers: [.apt(["libevent-dev"])]),
    .systemLibrary(
        name: "CDiscoverySQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    // TLS, and hashes of tokens.
    .systemLibrary(
        name: "CDiscoveryOpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(name: "CDiscoveryZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    // Asks the name servers directly. Swift's module for glibc lacks resolv.h.
    .target(name: "CDiscoveryResolver"),
    // Signal handlers, which cannot be written in Swift.
    .target(name: "CDiscoveryCrash"),
    // An allocator and a comparison for evhttp, which cannot be written in Swift either.
    .target(name: "CDiscoveryEvhttp", dependencies: ["CLibevent"]),
    // HTTP/2, for gRPC.
    .systemLibrary(
        name: "CDiscoveryNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
    // Reads the XML of Eureka's clients. XMLCoder would bring all of Foundation.
    .systemLibrary(
        name: "CDiscoveryExpat", pkgConfig: "expat", providers: [.apt(["libexpat1-dev"])]),
    // The library's HTTP without its trait. `pkgConfig` would link it with the trait too.
    .systemLibrary(name: "CDiscoveryCurl"),
    .systemLibrary(name: "CDiscoveryTime"),
    // TOML, with the headers of toml++ (libtomlplusplus-dev).
    .target(name: "CDiscoveryTOML"),
    // The pages of the dashboard and the OpenAPI file, as bytes of the program.
    .target(
        name: "CDiscoveryDashboard", path: "Sources/Discovery/Protocols/Dashboard/Files",
        exclude: ["site"]),
    .target(
        name: "CDiscoveryOpenAPI", path: "Sources/Discovery/Protocols/NativeAPI/Files",
        exclude: ["openapi.json"]),

    // docs/internals/architecture.md describes these modules.
    module("Model", exclude: ["Balancing/README.md"], settings: .simulated),
    module("JSONAndForms", uses: ["DiscoveryModel"], settings: .simulated),
    module(
        "ClientRules", uses: ["DiscoveryModel", "DiscoveryJSONAndForms"], exclude: ["README.md"]),
    module(
        "Core", uses: ["DiscoveryModel"],
        exclude: [
            "README.md", "Cluster/README.md", "ConsulAndEureka/README.md", "Events/README.md",
            "Health/README.md", "Leases/README.md", "Node/README.md", "Persistence/README.md",
            "Registry/README.md", "State/README.md", "Traffic/README.md", "Watch/README.md",
        ], settings: .simulated),
    module("BilibiliNodes", uses: ["DiscoveryCore"]),
    module(
        "Wire", uses: ["DiscoveryCore", "DiscoveryBilibiliNodes", "DiscoveryJSONAndForms"],
        exclude: ["NodeFormats/FORMAT.md", "NodeFormats/README.md"], settings: .simulated),
    module("Filter"),
    module("CommandLine", uses: ["DiscoveryPlatform", "DiscoveryWire"]),
    module("Store", uses: ["CDiscoverySQLite", "DiscoveryCore", "DiscoveryWire"]),
    module(
        "HTTP",
        uses: [
            "CLibevent", "CDiscoveryEvhttp", "CDiscoveryNghttp2", "CDiscoveryOpenSSL",
            "CDiscoveryResolver", "CDiscoveryZlib",
        ],
        exclude: ["README.md"]),
    module(
        "Platform", uses: ["DiscoveryCore", "DiscoveryWire", "DiscoveryHTTP", "CDiscoveryTime"]),
    module(
        "ProtocolKit",
        uses: ["DiscoveryCore", "DiscoveryWire", "DiscoveryHTTP", "DiscoveryPlatform"]),
    module(
        "Server",
        uses: [
            "DiscoveryCore", "DiscoveryBilibiliNodes", "DiscoveryWire", "DiscoveryHTTP",
            "DiscoveryProtocolKit", "DiscoveryPlatform", "DiscoveryStore", "CDiscoveryCrash",
            "CDiscoveryOpenSSL", "CDiscoveryTOML",
        ] + protocols.map { .byName(name: $0.name) },
        exclude: ["README.md"]),
    module(
        "Commands",
        uses: [
            "DiscoveryPlatform", "DiscoveryCore", "DiscoveryWire", "DiscoveryHTTP",
            "DiscoveryStore",
            "DiscoveryCommandLine", "DiscoveryProtocolKit", "DiscoveryConsul", "DiscoveryEureka",
            "DiscoveryClientRules",
        ],
        exclude: ["README.md", "Sidecars/Forward/README.md"]),
    .executableTarget(
        name: "Discovery",
        dependencies: [
            "DiscoveryCommands", "DiscoveryServer", "DiscoveryPlatform", "DiscoveryWire",
            "DiscoveryCommandLine",
        ],
        path: "Sources/Discovery/Program", swiftSettings: .strict),
]

// MARK: The libraries

let libraries: [Target] = [
    module(
        "Client",
        uses: [
            "DiscoveryModel", "DiscoveryJSONAndForms", "DiscoveryClientRules", "CDiscoveryCurl",
            .asyncHTTPClient, .nio("NIOCore"), .nio("NIOHTTP1"), .logging, .serviceLifecycle,
        ]),
    module("Testing", uses: ["DiscoveryClient", "DiscoveryCore", "DiscoveryWire", .logging]),
]

// MARK: Tests

let testSupport: [Target] = [
    .target(
        name: "TestSupport",
        dependencies: [
            "DiscoveryCore", "CLibevent", "CDiscoveryNghttp2", "CDiscoveryOpenSSL",
            "CDiscoveryZlib",
        ],
        path: "Tests/Support/TestSupport", swiftSettings: .strict),
    .target(
        name: "ProcessSupport",
        dependencies: ["TestSupport", "CDiscoveryOpenSSL", "DiscoveryPlatform"],
        path: "Tests/Support/ProcessSupport", swiftSettings: .strict),
    .target(
        name: "Simulator",
        dependencies: [
            "DiscoveryCore", "DiscoveryBilibiliNodes", "DiscoveryWire", "CDiscoveryZlib",
        ],
        path: "Tests/Simulation/Simulator", exclude: ["README.md", "FAULTS.md", "EXCUSES.md"],
        swiftSettings: .simulated),
    .executableTarget(
        name: "simulate", dependencies: ["Simulator", "DiscoveryCommandLine"],
        path: "Tests/Simulation/Simulate", swiftSettings: .strict),
    // A node with one more protocol: the example of docs/internals/protocols.md.
    .executableTarget(
        name: "example-node", dependencies: ["DiscoveryServer", "DiscoveryCommandLine"],
        path: "Tests/Examples/Protocol", swiftSettings: .strict),
    // The programs of docs/guides/swift.md, compiled as a user would. Without a use of NIOSSL in
    // every choice of targets, SwiftPM would fetch its package even when the trait is off.
    .executableTarget(
        name: "client-example",
        dependencies: ["DiscoveryClient", .logging, .serviceLifecycle, .nioSSL],
        path: "Tests/Examples/Client"),
]

/// What a plain `swift test` runs.
let unitTests: [Target] = [
    test("CoreTests", of: ["DiscoveryCore"], exclude: words(of: "DISCOVERY_OTHER_SUITES") ?? []),
    test("BilibiliNodesTests", of: ["DiscoveryBilibiliNodes"]),
    test("WireTests", of: ["DiscoveryWire", "DiscoveryClientRules", "Simulator"]),
    test("FilterTests", of: ["DiscoveryFilter"]),
    test("HTTPTests", of: ["DiscoveryHTTP"]),
    test("ServerTests", of: ["DiscoveryServer"], exclude: ["Fixtures"]),
    test("CommandTests", of: ["Discovery"]),
    test("ClientTests", of: ["DiscoveryClient", "DiscoveryTesting"]),
    test("SimulationTests", in: "Tests/Simulation", of: ["Simulator"]),
    test("TidyTests", of: []),
]

/// Targets that are built only on request. `swift test` runs all tests at once, and real nodes
/// would then miss their deadlines.
let onRequest: [Target] = [
    test("SmokeTests", of: ["Discovery", "ProcessSupport"]),
    test("EndToEndTests", of: ["Discovery", "example-node", "ProcessSupport"]),
    test(
        "ClientIntegrationTests",
        of: ["Discovery", "DiscoveryClient", "client-example", "ProcessSupport", .nioSSL]),
    // libFuzzer brings the `main` of this program, so only Tests/Scripts/fuzz.sh can build it.
    .executableTarget(
        name: "fuzz-files", dependencies: ["DiscoveryServer"], path: "Tests/Fuzz",
        linkerSettings: [.unsafeFlags(["-Xlinker", "--defsym=fuzz_files_main=main"])]),
]

// SwiftPM compiles every test target, even to run one test. So Tests/tests.mk names the wanted
// targets in DISCOVERY_TARGETS, and Core's unwanted files in DISCOVERY_OTHER_SUITES.
let requested: [Target]? = words(of: "DISCOVERY_TARGETS").map { names in
    (unitTests + onRequest).filter { names.contains($0.name) }
}

// MARK: The package

let package = Package(
    name: "discovery",
    // The library; the server runs on Linux.
    platforms: [.macOS(.v26)],
    products: [
        .executable(name: "discovery", targets: ["Discovery"]),
        .library(name: "DiscoveryClient", targets: ["DiscoveryClient"]),
        .library(name: "DiscoveryTesting", targets: ["DiscoveryTesting"]),
    ],
    traits: [
        .trait(name: "Integrations", description: "AsyncHTTPClient, swift-log, ServiceLifecycle"),
        .trait(name: "OptimisedCore", description: "Faster simulations in this package's tests"),
        .trait(name: "WholeCore", description: "With OptimisedCore, for this package's CI"),
        .default(enabledTraits: ["Integrations"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.36.0"),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: program + protocols + libraries + testSupport + (requested ?? unitTests),
    cxxLanguageStandard: .cxx17
)

// MARK: Building blocks

/// SwiftPM warns of each file that is neither a source nor excluded, and has no wildcard.
func module(
    _ folder: String, uses: [Target.Dependency] = [], exclude: [String] = [],
    settings: [SwiftSetting] = .strict
) -> Target {
    .target(
        name: "Discovery\(folder)", dependencies: uses, path: "Sources/Discovery/\(folder)",
        exclude: exclude, swiftSettings: settings)
}

func api(_ folder: String, uses: [Target.Dependency] = [], exclude: [String] = []) -> Target {
    .target(
        name: "Discovery\(folder)",
        dependencies: [
            "DiscoveryProtocolKit", "DiscoveryCore", "DiscoveryHTTP", "DiscoveryPlatform",
            "DiscoveryWire",
        ] + uses,
        path: "Sources/Discovery/Protocols/\(folder)", exclude: exclude, swiftSettings: .strict)
}

func words(of variable: String) -> [String]? {
    Context.environment[variable]?.split(separator: " ").map(String.init)
}

/// Fixtures are excluded, because tests read them from the checkout.
func test(
    _ name: String, in folder: String = "Tests", of tested: [Target.Dependency],
    exclude: [String] = []
) -> Target {
    .testTarget(
        name: name, dependencies: tested + ["TestSupport"], path: "\(folder)/\(name)",
        exclude: exclude, swiftSettings: .strict)
}

extension [SwiftSetting] {
    static let strict: Self = [
        // `any` marks every existential, so dynamic dispatch is visible.
        .enableUpcomingFeature("ExistentialAny"),
        // A file may only use what it imports itself.
        .enableUpcomingFeature("MemberImportVisibility"),
        // `public import` marks what leaks into an interface.
        .enableUpcomingFeature("InternalImportsByDefault"),
        // Every unsafe expression is marked `unsafe`; DiscoveryCore has none.
        .strictMemorySafety(),
    ]

    /// For the modules that whole clusters run on in tests. Unoptimised, these modules would take
    /// most of the time of all rounds. Assertions stay on.
    static let simulated: Self =
        strict + [
            .unsafeFlags(["-O", "-assert-config", "Debug"], .when(traits: ["OptimisedCore"])),
            // A whole module suits a single build, but is compiled anew after each edit.
            .unsafeFlags(
                ["-whole-module-optimization", "-disable-batch-mode", "-num-threads", "2"],
                .when(traits: ["WholeCore"])),
        ]
}

extension Target.Dependency {
    static let logging = integration("Logging", of: "swift-log")
    static let asyncHTTPClient = integration("AsyncHTTPClient", of: "async-http-client")
    static let nioSSL = integration("NIOSSL", of: "swift-nio-ssl")
    static let serviceLifecycle = integration("ServiceLifecycle", of: "swift-service-lifecycle")

    static func nio(_ name: String) -> Self { integration(name, of: "swift-nio") }

    static func integration(_ name: String, of package: String) -> Self {
        product(name: name, package: package, condition: .when(traits: ["Integrations"]))
    }
}
