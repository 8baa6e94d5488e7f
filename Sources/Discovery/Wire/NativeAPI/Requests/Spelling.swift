/// Finds the known name that a misspelled one was meant to be.
package enum Spelling {
    /// Keys longer than this are not compared: the work grows with the square.
    package static let bytesMax = 64

    /// The candidate with the fewest differing letters, unless it differs in more than a third,
    /// or in more than `distanceMax`.
    package static func nearest(
        to word: String, among candidates: [String], distanceMax: Int = .max
    ) -> String? {
        guard word.utf8.count <= bytesMax else { return nil }
        let word = word.lowercased()
        var best: (candidate: String, distance: Int)?
        for candidate in candidates.sorted() {
            let distance = distance(Array(word.utf8), Array(candidate.lowercased().utf8))
            if distance < best?.distance ?? Int.max { best = (candidate, distance) }
        }
        guard let best, best.distance <= min(word.utf8.count / 3, distanceMax) else { return nil }
        return best.candidate
    }

    /// How many insertions, deletions and replacements make one of the other.
    package static func distance(_ left: [UInt8], _ right: [UInt8]) -> Int {
        var above = Array(0...right.count)
        for (row, byte) in left.enumerated() {
            var current = [row + 1]
            for (column, other) in right.enumerated() {
                let replaced = above[column] + (byte == other ? 0 : 1)
                current.append(min(replaced, above[column + 1] + 1, current[column] + 1))
            }
            above = current
        }
        return above[right.count]
    }
}
