// swift-tools-version:6.3
import PackageDescription

let package = Package(
    name: "discovery-bench",
    products: [
        // Linked by nothing.
        .library(name: "bench-call-count", type: .dynamic, targets: ["BenchCallCount"])
    ],
    dependencies: [
        // Latency percentiles.
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0")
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
        // The load generator and the side-by-side report.
        .executableTarget(
            name: "bench-load",
            dependencies: [
                "BenchSupport", .product(name: "Histogram", package: "hdrhistogram-swift"),
            ],
            path: "Load",
            swiftSettings: [
                .enableUpcomingFeature("ExistentialAny"),
                .enableUpcomingFeature("MemberImportVisibility"),
                .strictMemorySafety(),
            ]),
    ]
)
