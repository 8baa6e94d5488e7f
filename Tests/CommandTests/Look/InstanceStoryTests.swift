import DiscoveryWire
import Testing

@testable import DiscoveryCommands

/// What `discovery why` says in words.
struct InstanceStoryTests {
    private func story(_ events: String, instance: String? = nil) throws -> InstanceStory {
        var story = API.Story()
        story.events = try JSONTree.read("[\(events)]".utf8.span, "the text").items.map {
            try API.Event(partial: $0.json)
        }
        if let instance { story.instances = [try API.Presence(partial: "{\(instance)}")] }
        return InstanceStory(story, hostname: "h1")
    }

    private let registered =
        #"{"time":1000000000,"kind":"registered","author":"10.0.0.9","node":"10.0.0.1:7171"}"#

    @Test func `a cancelled instance is gone because somebody cancelled it`() throws {
        let story = try story(
            registered + #",{"time":2000000000,"kind":"cancelled","author":"10.0.0.9"}"#)
        #expect(story.events.count == 2)
        #expect(story.line(story.events[0]).hasSuffix("registered by 10.0.0.9, at 10.0.0.1:7171"))
        let sentence = try #require(story.sentence)
        #expect(sentence.hasPrefix("h1 is gone because 10.0.0.9 deregistered it at 1970-01-01"))
    }

    @Test func `a line feed in a user's text begins no line`() throws {
        let story = try story(
            #"{"time":2000000000,"kind":"cancelled","author":"10.0.0.9","principal":"a\nb"}"#)
        #expect(story.sentence?.contains("because a?b (") == true)
    }

    @Test func `the principal that has cancelled an instance is named`() throws {
        let story = try story(
            #"{"time":2000000000,"kind":"cancelled","author":"10.0.0.9","principal":"shop"}"#)
        let sentence = try #require(story.sentence)
        #expect(sentence.hasPrefix("h1 is gone because shop (10.0.0.9) deregistered it at "))
    }

    @Test func `an evicted instance is gone for lack of a known heartbeat`() throws {
        let event = """
            {"time":1800000090000000000,"kind":"evicted","node":"10.0.0.2:7171",\
            "silent_milliseconds":90000}
            """
        let story = try story(event)
        #expect(
            story.line(story.events[0]).hasSuffix(
                "evicted: no known renewal for 90 s; the last one was sent to 10.0.0.2:7171"))
        #expect(story.sentence?.contains("know of no heartbeat since 2027-01-15") == true)
    }

    @Test(arguments: [
        (#""status":1,"state":"serving","silent_milliseconds":9"#, "h1 is serving."),
        (#""status":2,"drained":false,"silent_milliseconds":9"#, "it is marked as not ready"),
        (#""status":2,"drained":true,"silent_milliseconds":9"#, "a drain keeps it out"),
        (
            #""status":1,"overdue":true,"silent_milliseconds":70000"#,
            "know of no heartbeat in the last 70 s, and evict it soon"
        ),
        (#""status":1,"state":"serving","checks":[]"#, "h1 is serving. It is not checked."),
        (#""status":1,"liveness":"unknown""#, "no node can tell whether it is alive"),
    ])
    func `a registered instance is described as it is`(_ fields: String, _ words: String) throws {
        let story = try story(registered, instance: fields)
        #expect(try #require(story.sentence).contains(words))
    }

    @Test func `two programs with one hostname are suspected`() throws {
        let moved = #"{"time":2000000000,"kind":"moved"}"#
        let story = try story(
            "\(moved),\(moved)",
            instance: #""status":1"#)
        #expect(try #require(story.sentence).contains("perhaps two programs have this hostname"))
    }

    @Test func `of an unknown instance nothing is said`() throws {
        #expect(try story("").sentence == nil)
    }
}
