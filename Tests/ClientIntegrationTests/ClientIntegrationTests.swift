import TestSupport
import Testing

/// The Swift library against real nodes. These tests stand apart, so that the other tests with real
/// processes compile neither the library nor its packages.
@Suite(.onOwnThread, .sixAtATime) struct ClientIntegrationTests {}
