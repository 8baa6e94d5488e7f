internal import Glibc

/// The packets with data that a TCP connection has sent.
package struct PacketCounts: Equatable, Sendable {
    /// Includes the repeated packets.
    package var sent: UInt32 = 0
    package var repeated: UInt32 = 0

    func since(_ earlier: PacketCounts) -> PacketCounts {
        PacketCounts(sent: sent &- earlier.sent, repeated: repeated &- earlier.repeated)
    }
}

extension PacketCounts {
    /// All zero if the kernel does not tell. Makes a system call.
    init(of descriptor: Int32) {
        // Linux's `tcp_info` up to `tcpi_data_segs_out`, which glibc's declaration lacks.
        var words = [UInt32](repeating: 0, count: 40)
        var size = socklen_t(4 * words.count)
        _ = unsafe getsockopt(descriptor, SOL_TCP, TCP_INFO, &words, &size)
        self.init(sent: words[39], repeated: words[25])
    }
}
