internal import CLibevent
internal import Glibc
internal import Synchronization

/// Immutable bytes of a reply: made once, written to any number of connections without a copy.
///
/// A body may be put together from others. It refers to their bytes, so an answer about twenty
/// applications takes no more memory than the twenty answers about one.
package final class SharedBody: Sendable {
    private let pieces: [SharedBytes]
    package let count: Int
    private let readers = Atomic(0)

    package convenience init(_ contents: [UInt8], in memory: MemoryBudget? = nil) {
        self.init(contents[...], in: memory)
    }

    /// The bytes are charged to `memory` until they are freed. nil is for the few that never are.
    package init(_ contents: ArraySlice<UInt8>, in memory: MemoryBudget? = nil) {
        pieces = contents.isEmpty ? [] : [SharedBytes(contents, memory)]
        count = contents.count
    }

    package init(joining bodies: [SharedBody]) {
        pieces = bodies.flatMap(\.pieces)
        count = bodies.reduce(0) { $0 + $1.count }
    }

    /// The bytes that count for each connection that is being sent the body. A connection keeps the
    /// whole body alive until it has taken the last byte.
    var countPerReader: Int { count / max(1, readers.load(ordering: .relaxed)) }
    func countReader(_ difference: Int) { readers.wrappingAdd(difference, ordering: .relaxed) }

    /// Puts the addresses of the first pieces into `parts`, as long as there is room and they have
    /// at most `bytesMax` bytes together. Returns how many. They are valid while this body lives.
    func list(in parts: UnsafeMutableBufferPointer<iovec>, bytesMax: Int) -> Int {
        var (partCount, byteCount) = (0, 0)
        for piece in pieces {
            let size = min(piece.count, bytesMax - byteCount)
            if partCount == parts.count || size <= 0 { break }
            unsafe parts[partCount] = iovec(
                iov_base: UnsafeMutableRawPointer(mutating: piece.bytes.baseAddress), iov_len: size)
            partCount += 1
            byteCount += size
        }
        return partCount
    }

    /// Appends the bytes from `start` on to `buffer`, large pieces by reference: libevent retains
    /// `self` until they are sent. Returns the memory that the buffer itself takes for this, or nil
    /// if there is not enough.
    func append(to buffer: OpaquePointer, from start: Int) -> Int? {
        var skipped = start
        var ownCount = 0
        for piece in pieces {
            if skipped >= piece.count {
                skipped -= piece.count
                continue
            }
            let rest = unsafe UnsafeRawBufferPointer(rebasing: piece.bytes[skipped...])
            skipped = 0
            if rest.count < Self.referenceBytes {
                guard unsafe evbuffer_add(buffer, rest.baseAddress, rest.count) == 0 else {
                    return nil
                }
                ownCount += rest.count
                continue
            }
            ownCount += Self.referenceBytes
            let retained = unsafe Unmanaged.passRetained(self)
            let status = unsafe evbuffer_add_reference(
                buffer, rest.baseAddress, rest.count, bytesWritten, retained.toOpaque())
            if status == 0 { continue }
            // On failure libevent has not taken over this retain, so it will never release it.
            unsafe retained.release()
            return nil
        }
        return ownCount
    }

    /// Bytes that libevent 2.1.12 allocates for a reference (buffer.c, evbuffer_chain_new). Copying
    /// fewer than that is cheaper.
    private static let referenceBytes = 1_024
}

/// Sendable because `bytes` is never written after `init` and nothing hands out a mutable pointer.
@safe private final class SharedBytes: Sendable {
    nonisolated(unsafe) let bytes: UnsafeRawBufferPointer
    private let memory: MemoryBudget?
    var count: Int { unsafe bytes.count }

    /// Memory needed besides the bytes: this object, and the bookkeeping of their heap block.
    private static let overhead = 64

    init(_ contents: ArraySlice<UInt8>, _ memory: MemoryBudget?) {
        self.memory = memory
        memory?.charge(contents.count + Self.overhead)
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: contents.count, alignment: 1)
        unsafe copy.copyBytes(from: contents)
        unsafe bytes = UnsafeRawBufferPointer(copy)
    }

    deinit {
        memory?.charge(-(count + Self.overhead))
        unsafe bytes.deallocate()
    }
}

/// Called once per reference, on the loop thread, when its last byte is written or dropped.
private func bytesWritten(_: UnsafeRawPointer?, _: Int, _ context: UnsafeMutableRawPointer?) {
    guard let context = unsafe context else { preconditionFailure("bytes without their owner") }
    unsafe Unmanaged<SharedBody>.fromOpaque(context).release()
}
