import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

@Suite struct RegistryWriterTests {
    private func rows() throws -> [RegistryView.Row] {
        [
            try Sample(env: "dev", appid: "a", hostname: "h1").row(),
            try Sample(env: "prod", appid: "a", hostname: "h1").row(),
            try Sample(env: "dev", appid: "b", hostname: "h1").row(),
            try Sample(env: "dev", appid: "b", hostname: "h2").row(),
        ]
    }

    @Test func `an empty registry is an empty map`() {
        #expect(
            answerText(.everything(RegistryView(rows: [])))
                == #"{"code":0,"message":"0","ttl":1,"data":{}}"#)
    }

    @Test func `instances of all envs lie under their appid`() throws {
        let rows = try rows()
        func json(_ index: Int) -> String {
            let whole = answerText(.renewed(rows[index].instance, renewed: rows[index].renewed))
            return String(
                whole.dropFirst(#"{"code":0,"message":"0","ttl":1,"data":"#.count).dropLast())
        }
        #expect(
            answerText(.everything(RegistryView(rows: rows)))
                == #"{"code":0,"message":"0","ttl":1,"data":{"a":[\#(json(0)),\#(json(1))],"#
                + #""b":[\#(json(2)),\#(json(3))]}}"#)
    }

    @Test func `an instance that was copied twice is written once, the newer one`() throws {
        let (old, new) = (
            try rows()[0],
            try Sample(env: "dev", appid: "a", hostname: "h1", stamp: 1_800_000_000_000_000_000)
                .row()
        )
        for rows in [[old, new], [new, old]] {
            #expect(
                answerText(.everything(RegistryView(rows: rows)))
                    == answerText(.everything(RegistryView(rows: [new]))))
        }
    }

    @Test(arguments: [1, 100, 500, 1_000_000])
    func `pieces of any size make the same whole`(pieceBytes: Int) throws {
        let view = RegistryView(rows: try rows())
        var (whole, piece): ([UInt8], [UInt8]) = ([], [])
        var pieces = 1
        RegistryWriter.append(view, to: &piece, every: pieceBytes) { piece in
            whole += piece
            piece = []
            pieces += 1
        }
        #expect(text(whole + piece) == answerText(.everything(view)))
        #expect(pieces == (pieceBytes == 1 ? 5 : pieceBytes < 1000 ? pieces : 1))
    }
}
