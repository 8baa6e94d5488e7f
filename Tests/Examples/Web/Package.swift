// swift-tools-version:6.3
import PackageDescription

// A package of its own, as a user's is: it shows that the libraries build for others.
// It listens on port 8080, and calls /count of the app stock. To run it beside a trial node:
//     DISCOVERY_NODES=127.0.0.1:7171 DEPLOY_ENV=dev ZONE=local swift run
let package = Package(
    name: "web-example",
    platforms: [.macOS(.v26)],
    dependencies: [
        // A program elsewhere writes `.package(url: …, branch: "main")`.
        .package(name: "discovery", path: "../../.."),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1"),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: [
        .executableTarget(
            name: "WebExample",
            dependencies: [
                .product(name: "DiscoveryClient", package: "discovery"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            path: "Sources"),
        .testTarget(
            name: "WebExampleTests",
            dependencies: [
                "WebExample",
                .product(name: "DiscoveryTesting", package: "discovery"),
                .product(name: "HummingbirdTesting", package: "hummingbird"),
            ],
            path: "Tests"),
    ]
)
