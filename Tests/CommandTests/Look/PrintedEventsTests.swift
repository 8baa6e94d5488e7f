import DiscoveryCore
import DiscoveryWire
import Testing

@testable import DiscoveryCommands

struct PrintedEventsTests {
    private func page(_ events: [String], gap: Bool = false, more: Bool = false) throws
        -> API.EventPage
    {
        var page = API.EventPage()
        (page.events, page.hasGap, page.hasMore) = (
            try events.map(API.Event.init(partial:)), gap, more
        )
        return page
    }

    @Test func `only the same change at the same time is a repeat`() throws {
        var printed = PrintedEvents()
        let events = [
            #"{"time":1,"kind":"critical","hostname":"a"}"#,
            #"{"time":1,"kind":"critical","hostname":"a","author":"ann"}"#,
            #"{"time":2,"kind":"critical","hostname":"a"}"#,
            #"{"time":1,"kind":"critical","hostname":"b"}"#,
        ]
        let taken = printed.take([try page(events)])
        #expect(taken.map { "\($0.hostname)\($0.time.nanoseconds)" } == ["a1", "b1", "a2"])
    }

    @Test func `an equal event is skipped only while the node gives past events`() throws {
        var printed = PrintedEvents()
        let events = [#"{"time":1,"kind":"registered","hostname":"a"}"#]
        let pages = try [
            page(events), page(events, gap: true, more: true), page(events), page(events),
        ]
        let counts = pages.map { printed.take([$0]).count }
        #expect(counts == [1, 0, 0, 1])
    }

    @Test func `only events that no node remembers are forgotten`() throws {
        var printed = PrintedEvents()
        func page(at times: some Sequence<Int>, gap: Bool = false) -> API.EventPage {
            var page = API.EventPage()
            page.hasGap = gap
            page.events = times.map { time in
                var event = API.Event()
                event.time = WallTime(Int64(time))
                return event
            }
            return page
        }
        for first in stride(from: 0, to: 2 * Event.countMax, by: 1_000) {
            _ = printed.take([page(at: first..<first + 1_000)])
        }
        let again = printed.take([page(at: [0, Event.countMax], gap: true)])
        #expect(again.map { $0.time.nanoseconds } == [0])
    }
}
