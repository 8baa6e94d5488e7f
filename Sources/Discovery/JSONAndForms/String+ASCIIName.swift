extension String {
    /// Whether the text has nothing but letters and digits of ASCII, and these marks.
    package func isASCIIName(allowing marks: String) -> Bool {
        utf8.allSatisfy {
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0 | 0x20)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) || marks.utf8.contains($0)
        }
    }
}
