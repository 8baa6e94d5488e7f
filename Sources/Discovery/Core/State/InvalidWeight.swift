extension InstanceContent {
    private static let weightKey = Array("weight".utf8)

    /// The text of a weight that clients will replace by `Balancing.weightUsual`; nil if the weight
    /// is valid, empty or missing. Allocates nothing then, because every registration comes here.
    package var invalidWeight: [UInt8]? {
        let span = packed.span
        var reader = self.reader
        for _ in 0..<2 { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) {
            let (key, value) = (reader.field(of: span).range, reader.field(of: span).range)
            guard Self.weightKey.holdsSame(as: span.extracting(key)) else { continue }
            let isValid = value.isEmpty || Balancing.validWeight(span.extracting(value)) != nil
            return isValid ? nil : Array(packed[value])
        }
        return nil
    }
}
