/// How the admin port is protected: the keys of `[admin]` besides `listen`.
struct AdminSettings: Sendable, Equatable {
    /// Whether the port is served over TLS, with the certificate of `[tls]`.
    var usesTLS = false
    /// Whether callers need a token; see `AdminLogin`.
    var needsToken = false

    init() {}

    init(
        reading reader: inout SettingReader, tls: TLSSettings, admission: NodeAdmission,
        auth: AuthSettings
    ) {
        usesTLS = reader.boolean("admin.tls", default: usesTLS)
        needsToken = reader.boolean("admin.auth", default: needsToken)
        if usesTLS, tls.listen == nil {
            reader.reject(
                "admin.tls", found: "true",
                allowed: "false without tls.listen: the admin port takes the certificate of [tls]")
        }
        if needsToken, !admission.hasToken, auth.mode == .off {
            reader.reject(
                "admin.auth", found: "true",
                allowed: "false while there is neither a cluster.token nor an ACL file in use: "
                    + "nobody could log in")
        }
    }
}
