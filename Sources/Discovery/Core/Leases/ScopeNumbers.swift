/// Gives each env, or each zone of an env, a small number, which is used again once it is gone.
struct ScopeNumbers {
    /// A vacant number has no name.
    private var names: [ArraySlice<UInt8>] = []
    private var vacant: [Int] = []
    /// Only looked up, never walked: its order differs from run to run.
    private var numbers: [ArraySlice<UInt8>: Int] = [:]

    /// Clients choose the names, and each check may have to look at all of them. With more names
    /// than any company has, the rest counts as one.
    static let countMax = 1_000

    mutating func number(of name: ArraySlice<UInt8>) -> Int {
        if let number = numbers[name] { return number }
        let name = numbers.count < Self.countMax ? name : []
        if let number = numbers[name] { return number }
        let number = vacant.popLast() ?? names.count
        if number == names.count { names.append(name) } else { names[number] = name }
        numbers[name] = number
        return number
    }

    func isRest(_ number: Int) -> Bool { names[number].isEmpty }

    mutating func free(_ number: Int) {
        numbers[exchange(&names[number], with: [])] = nil
        vacant.append(number)
    }
}
