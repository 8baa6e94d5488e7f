import DiscoveryProtocolKit
import DiscoveryWire
import Foundation
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore
@testable import DiscoveryEureka

/// Release 2.0 has written the stored forms with Foundation's encoder.
@Suite struct StoredFormTests {
    private func stored(_ value: some JSONCodable) -> String {
        String(decoding: InstanceContent.Entry("k", json: value).value, as: UTF8.self)
    }

    private func read<Value: JSONCodable>(_ type: Value.Type, _ text: String) throws -> Value? {
        try Sample(metadata: [("k", text)]).instance().content.decoded(type, for: "k")
    }

    @Test func `texts and keys are escaped and sorted as in 2.0`() throws {
        let seed = Seed("WIRE_FUZZ_SEED")
        var random = seed.generator
        let scalars =
            (0..<0x80).compactMap(Unicode.Scalar.init) + "é\u{2028}\u{FFFF}😀".unicodeScalars
        func text() -> String {
            String(String.UnicodeScalarView(scalars.shuffled(using: &random).prefix(6)))
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        for _ in 0..<100 {
            let map = Dictionary((0..<8).map { _ in (text(), text()) }) { $1 }
            let expected = String(decoding: try encoder.encode(map), as: UTF8.self)
            #expect(stored(map).utf8.elementsEqual(expected.utf8), "\(seed)")
            #expect(try read([String: String].self, expected) == map, "\(seed)")
        }
    }

    @Test func `each record keeps all its fields, and their order`() throws {
        func expectSame(_ type: (some JSONCodable).Type, _ text: String) throws {
            #expect(try read(type, text).map(stored) == text)
        }
        try expectSame(
            ConsulRecord.self,
            #"{"address":"a","addsWeight":true,"enableTagOverride":true,"id":"i","#
                + #""isAddressImplied":true,"isConnectNative":true,"lacksMeta":true,"#
                + #""locality":{"Region":"r","Zone":"z"},"metaWeight":"w","node":{"address":"b","#
                + #""id":"j","isExternal":true,"meta":{"k":"v"},"name":"n","#
                + #""taggedAddresses":{"lan":"c"}},"port":80,"#
                + #""ports":[{"isDefault":true,"name":"http","port":80}],"sentAddress":"s","#
                + #""taggedAddresses":{"wan":{"Address":"d","Port":81}},"warningWeight":2}"#)
        try expectSame(ConsulRecord.self, #"{"address":"a","id":"i","port":0}"#)
        try expectSame(
            [ConsulCheck].self, #"[{"id":"a"},{"id":"b","name":"n","notes":"o","removeAfter":1}]"#)
        try expectSame(
            [String: ConsulCheck.Report].self,
            #"{"a":{"output":"o","paidUntil":1,"status":"warning"}}"#)
        try expectSame(
            [FixedCheck].self,
            #"[{"id":"a","isOfMachine":true,"name":"n","notes":"","output":"o","#
                + #""status":"passing"}]"#
        )
        try expectSame(
            EurekaRecord.self,
            #"{"countryId":1,"dataCenter":"Amazon","dataCenterMetadata":{"k":"v"},"hostName":"h","#
                + #""ipAddr":"i","leaseSeconds":90,"port":{"isEnabled":true,"number":80},"#
                + #""renewalSeconds":30,"securePort":{"isEnabled":false,"number":443},"texts":{}}"#)
    }

    @Test(arguments: ["{}", "[", #"{"address":"a","id":"i","port":65536}"#])
    func `a form that a client has spoilt counts as absent`(text: String) throws {
        #expect(try read(ConsulRecord.self, text) == nil)
    }
}
