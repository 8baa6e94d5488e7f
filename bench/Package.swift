// swift-tools-version:6.3
import PackageDescription

let package = Package(
    name: "discovery-bench",
    products: [
        // Linked by nothing.
        .library(name: "bench-call-count", type: .dynamic, targets: ["BenchCallCount"])
    ],
    targets: [
        // The yardstick of every figure: evhttp, one callback, fixed bytes, nothing else.
        .executableTarget(
            name: "bench-baseline", path: "Baseline",
            linkerSettings: [.linkedLibrary("event_core"), .linkedLibrary("event_extra")]),
        // Counts allocations and system calls of the server that preloads it.
        .target(name: "BenchCallCount", path: "CallCount"),
        // fork with settings, CPU pinning, epoll: system calls of the load generator.
        .target(
            name: "BenchSupport", path: "Support",
            linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto"), .linkedLibrary("z")]),
        // Latency percentiles.
        .target(name: "BenchLatencies", path: "Latencies", swiftSettings: [.strictMemorySafety()]),
        .testTarget(name: "BenchTests", dependencies: ["BenchLatencies"], path: "Tests"),
        // The load generator and the side-by-side report.
        .executableTarget(
            name: "bench-load",
            dependencies: ["BenchLatencies", "BenchSupport"],
            path: "Load",
            swiftSettings: [
                .enableUpcomingFeature("ExistentialAny"),
                .enableUpcomingFeature("MemberImportVisibility"),
                .strictMemorySafety(),
            ]),
    ]
)
