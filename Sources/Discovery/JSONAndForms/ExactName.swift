/// A name that is compared as bytes, as nodes do. Two values of `String` are equal if they look
/// alike, such as "é" in one scalar and in two, and a node keeps such names apart.
package struct ExactName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let description: String

    package static func == (one: Self, other: Self) -> Bool {
        one.description.utf8.elementsEqual(other.description.utf8)
    }

    package static func < (one: Self, other: Self) -> Bool {
        one.description.utf8.lexicographicallyPrecedes(other.description.utf8)
    }
}

extension String {
    package var exact: ExactName { ExactName(description: self) }
}
