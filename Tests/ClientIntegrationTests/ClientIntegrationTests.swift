import TestSupport
import Testing

/// The Swift library against real nodes. These tests stand apart, so that the other tests with real
/// processes compile neither NIO nor BoringSSL.
@Suite(.onOwnThread, .sixAtATime) struct ClientIntegrationTests {}
