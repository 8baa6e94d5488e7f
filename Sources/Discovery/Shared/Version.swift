/// The version that `discovery --version` and `/metrics` show.
package enum Version {
    package static let number = "1.6.0"
}
