import Testing

@testable import DiscoveryWire

@Suite struct JSONOutlineTests {
    @Test(arguments: [
        (#"{"ab":1,"a":{"a":2},"b":3}"#, #"{"a":2}"#), (#" { "b" : ["a:"] , "a" :4}"#, "4"),
        (#"{"b":{"a":1}}"#, nil), (#"{"b":"\",\"a\":1"}"#, nil), (#"["a",1]"#, nil), ("{}", nil),
        (#"{"a""#, nil), ("", nil),
    ])
    func `a member is found only in the object itself`(text: String, value: String?) {
        let text = bytes(text)
        let found = JSONOutline.value(of: "a", inObjectAt: 0, of: text.span)
        #expect(found.map { Array(text[$0]) } == value.map { bytes($0) })
    }
}
