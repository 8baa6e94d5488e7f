/// The zone and env of a node that is started without any setting. Commands use them too if no
/// others are given.
package enum DefaultZoneAndEnv {
    package static let zone = "local"
    package static let env = "dev"
}
