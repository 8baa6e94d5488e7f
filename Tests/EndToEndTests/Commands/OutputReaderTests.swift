import Foundation
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    struct OutputReaderTests {
        @Test func `the text has all that was written, without a wait`() throws {
            let (end, start) = try ChildProcess.makePipe()
            let reader = OutputReader(end)
            let writer = FileHandle(fileDescriptor: start, closeOnDealloc: true)
            var written = ""
            for number in 0..<200 {
                try writer.write(contentsOf: Data("\(number)\n".utf8))
                written += "\(number)\n"
                try #require(reader.text == written)
            }
            try writer.close()
            #expect(reader.waitForEnd(within: 10))
        }
    }
}
