/// First in, first out. Amortised O(1). The space of removed elements is used again.
struct Queue<Element> {
    private var elements: [Element] = []
    private var head = 0

    var count: Int { elements.count - head }
    var isEmpty: Bool { head == elements.count }
    /// In order.
    var all: ArraySlice<Element> { elements[head...] }
    var first: Element? { isEmpty ? nil : elements[head] }

    mutating func append(_ element: Element) { elements.append(element) }

    /// Inserts the element in front of those at the end that come later.
    mutating func insert(_ element: Element, before comesLater: (Element) -> Bool) {
        var index = elements.count
        while index > head, comesLater(elements[index - 1]) { index -= 1 }
        elements.insert(element, at: index)
    }

    mutating func append(contentsOf more: [Element]) {
        if isEmpty { (elements, head) = (more, 0) } else { elements += more }
    }

    mutating func removeAll(where isObsolete: (Element) -> Bool) {
        elements.removeSubrange(..<head)
        head = 0
        elements.removeAll(where: isObsolete)
    }

    mutating func popFirst() -> Element? {
        guard !isEmpty else { return nil }
        defer {
            head += 1
            // Half of it is unused. Moving the rest costs no more than the pops already done.
            if head >= 32, head * 2 >= elements.count {
                elements.removeSubrange(..<head)
                head = 0
            }
        }
        return elements[head]
    }
}

extension Queue: Sendable where Element: Sendable {}
