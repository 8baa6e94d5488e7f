/// Swift's static library refers to `hypotf`, and no code of the program calls it. With glibc's own
/// symbol, the program would need glibc 2.35, and would not start on RHEL 9 or Amazon Linux 2023.
@_cdecl("hypotf")
package func hypotenuse(_ x: Float, _ y: Float) -> Float {
    if x.isInfinite || y.isInfinite { return .infinity }
    return Float((Double(x) * Double(x) + Double(y) * Double(y)).squareRoot())
}
