/// A filter after its check: names are resolved, and literals have the type of their field.
indirect enum Expression: Sendable {
    case and([Expression])
    case or([Expression])
    case not(Expression)
    /// The negation applies to each element that `PathStep.each` yields, so it is no `not`.
    case comparison(Path, Predicate, isNegated: Bool)
    case quantified(Quantifier, Path, body: Expression)
    /// A term within a loop whose variables it does not use. The result stands until the scope that
    /// the term does use is bound anew.
    case invariant(Expression, scope: Int, slot: Int)
}

enum Quantifier: Sendable {
    case any, all
}

/// The way to a value. Scope 0 is the whole value; scope n is the element of the nth loop inward.
struct Path: Sendable {
    var scope: Int
    /// Whether the path is the key or index of the scope's element.
    var isKey = false
    var steps: [PathStep] = []
}

enum PathStep: Sendable, Equatable {
    case field(String)
    case key(MapKey)
    case index(Int)
    /// Every element of a list, of which one must pass: `Checks.Status == passing`.
    case each
}

enum Predicate: Sendable {
    case equals(Literal)
    case hasElement(Literal)
    case hasKey(MapKey)
    case hasSubstring(Needle)
    case matches(Pattern)
    case isEmpty
    case isNil

    /// The result for a key or an index that is missing.
    var holdsForMissing: Bool {
        switch self {
        case .isEmpty, .isNil: true
        case .equals, .hasElement, .hasKey, .hasSubstring, .matches: false
        }
    }
}

/// A key that is found by its bytes. A dictionary alone also finds canonical equivalents.
struct MapKey: Sendable, Equatable {
    private let bytes: [UInt8]
    private let text: String

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        text = String(decoding: bytes, as: UTF8.self)
    }

    func value(in map: [String: FilterValue]) -> FilterValue? {
        guard let index = map.index(forKey: text), map.keys[index].utf8.elementsEqual(bytes) else {
            return nil
        }
        return map.values[index]
    }
}
