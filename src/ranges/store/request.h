#pragma once
// Requests to one range, and their replies. The same bytes go into the log and to other nodes.
//
// Each request names the version of the range for which it was made. It has no effect on any other version.
// Plain value types. Layout: docs/internals/formats/ranges.md.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "ranges/mvcc/operations.h"
#include "ranges/mvcc/reply.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

inline constexpr std::size_t kMaxKeyBytes = 8U << 10;
inline constexpr std::size_t kMaxWriteBytes = 8U << 20;  ///< keys and values of one request together
/// Keys and values of one reply to a read together. A larger result must be read in slices: see ReadOptions.
inline constexpr std::size_t kMaxUnslicedBytes = 16U << 20;
/// The maximum number of keys per request. It is limited because a request is applied without yielding.
inline constexpr std::size_t kMaxKeys = 65'536;

struct Pair {
  Buffer key{};
  Buffer value{};
  /// In a write: seconds until the key expires, from the leader's time. In a reply: the seconds left, rounded up.
  /// 0: it never expires.
  std::uint64_t ttl_s = 0;
};

// ---- reads. In an interval, `to` is exclusive, and empty means the end of the range. `from` must be in the range.

/// Reads the keys. Reply::pairs has the existing ones with their values, in the order of the request.
struct Get {
  std::vector<Buffer> keys{};
};
/// Returns the interval's pairs in Reply::pairs. The interval is clamped to the range. Fewer than `limit` pairs means
/// that the interval is exhausted.
struct Scan {
  Buffer from{};
  Buffer to{};
  std::uint32_t limit = 0;
  /// If true, scans in reverse: `to` must then be in the range or equal its end, and `from` is clamped to its start.
  bool is_backward = false;
  bool keys_only = false;
};
/// Computes a checksum of the pairs in a key interval, and returns it in Reply::checksum. The interval is clamped to
/// the range.
struct Checksum {
  Buffer from{};
  Buffer to{};
};
/// Returns the next page (about 1 MiB) of a point-in-time view of the range in Reply::pairs. To get the following page,
/// send another Dump with the id in Reply::view.
struct Dump {
  Buffer from{};           ///< the key to start at; used only for the first page
  std::uint64_t view = 0;  ///< the previous Reply::view, or 0 to start; reusing an id gives ReplyCode::mismatch
};

// ---- writes of clients. Each is atomic.

struct Put {
  std::vector<Pair> pairs{};
};
struct Erase {
  std::vector<Buffer> keys{};
};
/// Erases the keys in [from, to). That interval must lie within the bounds of the range that gets the request.
struct EraseRange {
  Buffer from{};
  Buffer to{};
};
/// Writes `pair` if the current value equals `expected`, and otherwise fails with ReplyCode::mismatch. In both cases
/// Reply::pairs has the previous pair, if there was one.
struct CompareAndSwap {
  Pair pair{};
  std::optional<Buffer> expected{};  ///< if unset, the key must not exist
};

// ---- internal writes

/// Splits the range at `keys`. The new ranges get consecutive ids from `first_id`. Reply::ranges lists all the parts.
/// Fails with ReplyCode::busy during a merge or a membership change.
struct Split {
  std::vector<Buffer> keys{};  ///< ascending; inside the range, and not its first key. See also mvcc/key_encoding.h
  RangeId first_id{};
  bool is_manual = false;
};
/// A write that records the size found by scanning the range, and erases the `expired` keys unless they were rewritten.
/// Fails with ReplyCode::mismatch if another measurement was applied since the scan began, and with ReplyCode::busy
/// while a merge has copied only part of its data into the range.
struct Measured {
  std::uint64_t size_bytes = 0;
  std::uint64_t changed_bytes = 0;  ///< RangeState::changed_bytes when the scan began
  std::int64_t next_expiry_s = 0;
  std::vector<Buffer> expired{};
  std::uint64_t estimated_bytes = 0;  ///< RangeState::size_bytes when the scan began
  std::uint64_t measurements = 0;     ///< RangeState::measurements when the scan began
};

/// One attempt to merge a source range into the target, its left neighbour (docs/internals/design/ranges.md#ranges).
/// Merge commands relax the usual check of Request::version. Seal checks only `source_version`. A target that is
/// reserved for this merge accepts Reserve, Absorb and Release with any version, because its version may rise
/// meanwhile: that happens when it refuses the Seal of another merge.
struct Merge {
  RangeId target{};
  std::uint64_t target_version = 0;
  RangeId source{};
  std::uint64_t source_version = 0;
  std::string source_start{};
  std::string source_end{};
  friend bool operator==(const Merge&, const Merge&) = default;
};
/// Reserves the target range for a merge. Until this merge ends, the target rejects splits and other merges with
/// ReplyCode::busy.
struct Reserve {
  Merge merge{};
};
/// Freezes the source range of a merge. After ReplyCode::done (also returned on a retry), the source never changes
/// again and serves only Export. ReplyCode::mismatch means that this seal can never succeed. If the source refuses
/// because it is reserved for another merge or may exceed `max_bytes`, it increments its version, so that a delayed
/// duplicate of the seal fails too. With `done`, the key space puts the source's history into Reply::records, as an
/// encoded node::HeldHistory.
struct Seal {
  Merge merge{};
  std::uint64_t max_bytes = 0;
};
/// Reads a page (about 1 MiB) of a sealed source range into Reply::records, starting at `from`. Reply::next is the
/// `from` of the next page.
struct Export {
  Buffer from{};
};
/// During a merge, adds one page of the source range's data to the target range. Fails with ReplyCode::mismatch unless
/// `from` equals RangeState::absorbed_to.
/// With the last page the target takes over the source's interval, and its version becomes the greater of both versions
/// plus one.
struct Absorb {
  Merge merge{};
  Buffer from{};
  Buffer records{};
  Buffer next{};  ///< empty: this is the last page
};
/// Aborts a merge by cancelling the reservation of its target range. Sent after the source range has refused the Seal.
struct Release {
  Merge merge{};
};

/// The operation of a request. The order of the alternatives is part of the wire format: add new ones at the end.
/// A transactional range refuses the reads and writes of raw clients, and a raw range refuses an mvcc::Operation.
using Operation = std::variant<Get, Scan, Checksum, Dump, Export, Put, Erase, EraseRange, CompareAndSwap, Split,
                               Measured, Reserve, Seal, Absorb, Release, mvcc::Operation>;

/// Which replica may serve a get or a scan.
enum class ReadFrom : std::uint8_t {
  leader,
  any_replica,  ///< a replica read: a follower serves it after a ReadIndex round
  /// A stale read: the replica serves it from its applied state. Transactions::submit() makes it a replica read if that
  /// could change the result.
  applied_state,
};

/// How the node that receives a get or a scan from a client serves it. Not encoded.
struct ReadOptions {
  ReadFrom from = ReadFrom::leader;
  /// If true, the reply has no data. Instead Reply::view and the following number are two cursors over the same result,
  /// for KeySpace::read_slice(). The keys of a Get are then in ascending order and without duplicates.
  bool is_sliced = false;
  /// A larger reply is dropped; see Reply::needed_bytes. At most kMaxUnslicedBytes.
  std::size_t max_reply_bytes = kMaxUnslicedBytes;
};

struct Request {
  RangeId range{};
  std::uint64_t version = 0;
  Operation operation{};
  ReadOptions read{};

  /// True for a read; false for a write, which goes through the log.
  [[nodiscard]] bool is_read() const;
  /// True for a client's write that stores values. False for deletions, locks, commits, rollbacks and internal writes.
  [[nodiscard]] bool adds_data() const;
  /// The total size of the request's keys and values.
  [[nodiscard]] std::size_t size_bytes() const;
  /// The transactional operation of type `Kind`, or null if the request is anything else.
  template <class Kind>
  [[nodiscard]] const Kind* transactional() const {
    return std::get_if<Kind>(std::get_if<mvcc::Operation>(&operation));
  }
};

/// The outcome of a request. Any code other than `done` and `unknown` guarantees that the request has changed no key
/// and never will. The numbers are sent between nodes and must not change.
enum class ReplyCode : std::uint8_t {
  done = 0,
  mismatch = 1,          ///< a precondition of the operation, such as an expected value, does not hold
  version_mismatch = 2,  ///< Reply::ranges has the current descriptor and those of known neighbours
  key_not_in_range = 3,  ///< a key is not in the range; Reply::ranges has the range, Reply::next the key
  sealed = 4,            ///< the range is being merged into its neighbour
  busy = 5,              ///< try again later
  invalid = 6,           ///< Reply::reason names the field and the limit
  not_leader = 7,        ///< Reply::leader is the leader, as far as this node knows
  no_replica = 8,        ///< this node has no replica of the range
  unavailable = 9,       ///< no leader or quorum before the deadline, or the node is stopping; see Reply::reason
  unknown = 10,          ///< a write was proposed, but not applied here before the deadline; it may still take effect
  no_space = 11,         ///< no majority of the range's voters has disk space for the write
};

/// A checksum like TiKV's RawChecksum: CRC-64/XZ(key + value), XORed over all pairs.
struct Digest {
  std::uint64_t crc = 0;
  std::uint64_t pairs = 0;
  std::uint64_t bytes = 0;
};

struct Reply {
  ReplyCode code = ReplyCode::done;
  std::vector<Pair> pairs{};
  std::vector<Descriptor> ranges{};
  NodeId leader{};
  Digest checksum{};
  /// For a Dump: the view id with which to request the next page, or 0 after the last page. `ranges` has the descriptor
  /// as of the dump's view. A sliced read uses it in the same way.
  std::uint64_t view = 0;
  Buffer records{};
  Buffer next{};  ///< for an Export: the first key of the next page; empty after the last page
  std::string reason{};
  std::shared_ptr<const mvcc::Reply> txn_reply{};  ///< may be null; read it with transactional()
  bool needs_slices = false;  ///< with ReplyCode::invalid: the result exceeds kMaxUnslicedBytes. Not encoded
  /// With ReplyCode::busy: the ReadOptions::max_reply_bytes for the next attempt. Not encoded.
  std::size_t needed_bytes = 0;
  bool exceeds_budget = false;  ///< with ReplyCode::invalid: a larger budget may help. Not encoded

  /// The reply to an mvcc::Operation. Empty if the reply consists only of its code.
  [[nodiscard]] const mvcc::Reply& transactional() const;
  /// The bytes of its keys and values.
  [[nodiscard]] std::size_t size_bytes() const;
};

/// Wraps an MVCC reply. The code is ReplyCode::mismatch if the operation has failed, and otherwise done.
[[nodiscard]] Reply reply_of(mvcc::Reply reply);

/// Fails if a field exceeds its limit. The text names the field and the limit.
[[nodiscard]] Status validate(const Request& request);

[[nodiscard]] Buffer encode_request(const Request& request);
/// Decodes a request; nullopt if it is malformed. The result's buffers share the memory of `bytes`.
[[nodiscard]] std::optional<Request> decode_request(const Buffer& bytes);
[[nodiscard]] Buffer encode_reply(const Reply& reply);
[[nodiscard]] std::optional<Reply> decode_reply(const Buffer& bytes);

}  // namespace quorate::ranges
