import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct EventSurveyTests {
    private func times(ofCrashesAt times: [TimeSpan]) -> [TimeSpan] {
        let events = times.map {
            Event(kind: .critical, key: key("a"), version: 1, time: .epoch + $0)
        }
        let query = EventQuery(app: key("a").app)
        return EventSurvey(request: RequestID(1), query: query, events: events).events.map {
            $0.time - WallTime.epoch
        }
    }

    /// The store has the event, and a peer sends the crash report again with its age.
    @Test func `a crash that a restarted node has learned again is one event`() {
        #expect(times(ofCrashesAt: [TimeSpan.millisecond, 0]).count == 1)
    }

    @Test func `a second crash of the same registration is an event of its own`() {
        #expect(times(ofCrashesAt: [TimeSpan.minute, 0]) == [0, TimeSpan.minute])
    }
}
