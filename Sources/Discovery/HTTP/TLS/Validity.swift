internal import CDiscoveryOpenSSL
internal import Glibc

/// When, and for what, all certificates of a chain are valid. Times are seconds since 1970.
package struct Validity: Sendable {
    package private(set) var start = Int.min
    package private(set) var end = Int.max
    private var endsWithIssuer = false
    /// The bits of `extendedKeyUsage`. A certificate without that extension has all.
    private var usages = UInt32.max

    /// False if the certificate's dates cannot be read.
    mutating func include(_ certificate: OpaquePointer, isIssuer: Bool) -> Bool {
        guard let start = unsafe Self.seconds(X509_get0_notBefore(certificate)),
            let end = unsafe Self.seconds(X509_get0_notAfter(certificate))
        else { return false }
        self.start = max(self.start, start)
        if end < self.end { (self.end, endsWithIssuer) = (end, isIssuer) }
        usages &= unsafe X509_get_extended_key_usage(certificate)
        return true
    }

    /// The validity of the CA in a PEM file that expires next, or else of the last one to have
    /// expired. Bundles often keep CAs that are long out of use.
    package static func ofNextCA(in path: String) -> Validity? {
        guard let file = unsafe BIO_new_file(path, "r") else { return nil }
        defer { unsafe BIO_free(file) }
        var all: [Validity] = []
        while let certificate = unsafe PEM_read_bio_X509_AUX(file, nil, nil, nil) {
            var validity = Validity()
            if unsafe validity.include(certificate, isIssuer: true) { all.append(validity) }
            unsafe X509_free(certificate)
        }
        all.sort { $0.end < $1.end }
        return all.first { $0.end >= time(nil) } ?? all.last
    }

    package var isForServers: Bool { usages & UInt32(XKU_SSL_SERVER | XKU_SGC | XKU_ANYEKU) != 0 }
    package var isForClients: Bool { usages & UInt32(XKU_SSL_CLIENT) != 0 }

    /// Why the other side would refuse the chain for its dates; nil if it is valid now.
    package var problem: String? {
        if end < time(nil) {
            return endsWithIssuer
                ? "an issuer in the certificate's chain has expired; replace or remove it"
                : "the certificate has expired; renew it"
        }
        return start > time(nil) ? "the certificate is not valid yet; check the clocks" : nil
    }

    private static func seconds(_ moment: UnsafePointer<ASN1_TIME>?) -> Int? {
        var (days, seconds): (Int32, Int32) = (0, 0)
        // Read first, so that a certificate that begins in this second is valid.
        let now = time(nil)
        guard unsafe ASN1_TIME_diff(&days, &seconds, nil, moment) == 1 else { return nil }
        return now + Int(days) * 86_400 + Int(seconds)
    }
}
