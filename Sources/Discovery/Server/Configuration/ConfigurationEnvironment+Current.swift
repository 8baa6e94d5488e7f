internal import Glibc

extension ConfigurationEnvironment {
    /// The variables this process was started with.
    static func current() -> ConfigurationEnvironment {
        var variables: [String: String] = [:]
        for variable in names {
            guard let value = unsafe getenv(variable) else { continue }
            variables[variable] = unsafe String(cString: value)
        }
        return ConfigurationEnvironment(variables)
    }
}
