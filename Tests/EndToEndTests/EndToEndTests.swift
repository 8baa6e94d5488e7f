import TestSupport
import Testing

/// The program itself, in a process of its own, over real sockets.
///
/// These tests tell "at once" from "late", so only a few run at a time: one of each suite directly
/// inside this one. Add a new suite to one of those below.
@Suite(.onOwnThread) struct EndToEndTests {
    /// Tests that keep a processor busy. No two of them may run together.
    @Suite(.serialized) struct UnderLoad {}
    /// Tests of one node that is mostly idle.
    @Suite(.serialized) struct OneNode {}
    /// Tests of several nodes that are mostly idle.
    @Suite(.serialized) struct Clusters {}
}

/// Tests of the program that mostly wait: for processes, leases and time-outs. The suites run at
/// the same time, and in most of them one test after the other.
@Suite(.onOwnThread, .sixAtATime) struct SideBySideTests {}
