/// Unicode's simple case folding, derived from the case mappings of the standard library.
enum CaseFolding {
    /// The scalars that equal this one when case is ignored, itself included; some may repeat.
    static func cases(of scalar: Unicode.Scalar) -> [UInt32] {
        // The dotless i has I as its capital, but folds to it only in Turkish.
        guard scalar != "\u{131}" else { return [scalar.value] }
        let folded = folded(scalar)
        return [scalar.value, folded.value, upper(folded).value] + (variants[folded] ?? [])
    }

    /// The scalars that no mapping leads back to, such as the Kelvin sign, by their folded form.
    private static let variants: [Unicode.Scalar: [UInt32]] = {
        let singles: [UInt32] = [
            0xB5, 0x17F, 0x1C5, 0x1C8, 0x1CB, 0x1F2, 0x345, 0x3C2, 0x3D0, 0x3D1, 0x3D5, 0x3D6,
            0x3F0, 0x3F1, 0x3F4, 0x3F5, 0x1E9B, 0x1E9E, 0x1FBC, 0x1FBE, 0x1FCC, 0x1FFC, 0x2126,
            0x212A, 0x212B,
        ]
        let runs: [ClosedRange<UInt32>] = [
            0x1C80...0x1C88, 0x1F88...0x1F8F, 0x1F98...0x1F9F, 0x1FA8...0x1FAF,
        ]
        let scalars = (singles + runs.joined()).compactMap { Unicode.Scalar($0) }
        return Dictionary(grouping: scalars, by: folded).mapValues { $0.map(\.value) }
    }()

    private static func folded(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        single(upper(scalar).properties.lowercaseMapping) ?? scalar
    }

    private static func upper(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        single(scalar.properties.uppercaseMapping) ?? scalar
    }

    private static func single(_ text: String) -> Unicode.Scalar? {
        text.unicodeScalars.count == 1 ? text.unicodeScalars.first : nil
    }
}
