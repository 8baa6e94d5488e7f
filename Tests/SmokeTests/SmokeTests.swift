import TestSupport
import Testing

/// Real processes for the main job, for two zones and for each protocol.
@Suite(.onOwnThread, .sixAtATime, .withBothEngines) struct SmokeTests {}
