import DiscoveryWire
import Testing

@testable import DiscoveryCommands

struct PrintedEventsTests {
    @Test func `only the same change at the same time is a repeat`() throws {
        var printed = PrintedEvents()
        let events = [
            #"{"time":1,"kind":"critical","hostname":"a"}"#,
            #"{"time":1,"kind":"critical","hostname":"a","author":"ann"}"#,
            #"{"time":2,"kind":"critical","hostname":"a"}"#,
            #"{"time":1,"kind":"critical","hostname":"b"}"#,
        ]
        var areNew: [Bool] = []
        for text in events {
            areNew.append(printed.insert(try JSONTree.read(text.utf8.span, "the event")))
        }
        #expect(areNew == [true, false, true, true])
    }
}
