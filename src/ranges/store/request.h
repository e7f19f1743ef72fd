#pragma once
// Requests to one range, and their replies. The same bytes go into the log and to other nodes.
//
// Each request names the version of the range for which it was made. It has no effect on any other version.
// Values. Layout: docs/internals/formats/ranges.md.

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
inline constexpr std::size_t kMaxWriteBytes = 8U << 20;   ///< keys and values of one request together
inline constexpr std::size_t kMaxReplyBytes = 64U << 20;  ///< keys and values of one reply together
inline constexpr std::size_t kMaxKeys = 65'536;           ///< in one request, which is executed without a pause

struct Pair {
  Buffer key{};
  Buffer value{};
  /// In a write: seconds until the key expires, from the leader's time. In a reply: the seconds left, rounded up.
  /// 0: it never expires.
  std::uint64_t ttl_s = 0;
};

// ---- reads. In an interval, `to` is not included; empty: the end of the range. `from` must be in the range.

/// Reply::pairs: the keys that exist, in the order of the request.
struct Get {
  std::vector<Buffer> keys{};
};
/// Reply::pairs. The interval is cut to the range. Fewer pairs than `limit` mean that it has no more.
struct Scan {
  Buffer from{};
  Buffer to{};
  std::uint32_t limit = 0;
  bool is_backward = false;  ///< from the last key down; then `to` must be in the range or its end, and `from` is cut
  bool keys_only = false;
};
/// Reply::checksum of the interval, cut to the range.
struct Checksum {
  Buffer from{};
  Buffer to{};
};
/// Reply::pairs: the next page of the range as it was at one moment, about 1 MiB. Reply::view continues it.
struct Dump {
  Buffer from{};           ///< the first key; only for the first page
  std::uint64_t view = 0;  ///< 0: the first page, which fixes the moment. Each number serves once; else mismatch
};

// ---- writes of clients. Each is atomic.

struct Put {
  std::vector<Pair> pairs{};
};
struct Erase {
  std::vector<Buffer> keys{};
};
/// The whole interval must be in the range.
struct EraseRange {
  Buffer from{};
  Buffer to{};
};
/// ReplyCode::done or mismatch. Reply::pairs has the former pair, if there was one.
struct CompareAndSwap {
  Pair pair{};
  std::optional<Buffer> expected{};  ///< nothing: the key must not exist
};

// ---- writes of the key space itself

/// Each key begins a new range; their ids count up from `first_id`. Reply::ranges has all parts. ReplyCode::busy during a
/// merge or a change of the members.
struct Split {
  std::vector<Buffer> keys{};  ///< ascending; inside the range, and not its first key. See also mvcc/keys.h
  RangeId first_id{};
  bool is_manual = false;
};
/// The result of a scan of the whole range. Erases the `expired` keys, unless they were written again.
/// ReplyCode::mismatch if another measurement was executed since the scan began. ReplyCode::busy between two Absorbs.
struct Measured {
  std::uint64_t size_bytes = 0;
  std::uint64_t changed_bytes = 0;  ///< RangeState::changed_bytes when the scan began
  std::int64_t next_expiry_s = 0;
  std::vector<Buffer> expired{};
  std::uint64_t estimated_bytes = 0;  ///< RangeState::size_bytes when the scan began
  std::uint64_t measurements = 0;     ///< RangeState::measurements when the scan began
};

/// One attempt to merge a source range into the target, its left neighbour (docs/internals/decisions/ranges.md).
/// A refused seal may raise the version of a reserved range. So Seal goes by `source_version` alone, and a range that
/// is reserved for this merge takes Reserve, Absorb and Release with any Request::version.
struct Merge {
  RangeId target{};
  std::uint64_t target_version = 0;
  RangeId source{};
  std::uint64_t source_version = 0;
  std::string source_start{};
  std::string source_end{};
  friend bool operator==(const Merge&, const Merge&) = default;
};
/// To the target: until this merge ends, it refuses splits and other merges (ReplyCode::busy).
struct Reserve {
  Merge merge{};
};
/// To the source. ReplyCode::done, also if repeated: it never changes again, and serves only Export. ReplyCode::mismatch:
/// this seal can never succeed. A source that has the right version, but is reserved or may have more than `max_bytes`,
/// raises its version for that.
struct Seal {
  Merge merge{};
  std::uint64_t max_bytes = 0;
};
/// A read of a sealed source. Reply::records: its records from `from` on, about 1 MiB. Reply::next continues it.
struct Export {
  Buffer from{};
};
/// To the reserved target: one page of an Export. ReplyCode::mismatch unless `from` is RangeState::absorbed_to. With the
/// last page the target gets the source's keys, and the greater of both versions plus one.
struct Absorb {
  Merge merge{};
  Buffer from{};
  Buffer records{};
  Buffer next{};  ///< empty: this is the last page
};
/// To the reserved target, after the seal was refused.
struct Release {
  Merge merge{};
};

/// The order is part of the format: add new operations at the end.
/// A transactional range refuses the reads and writes of raw clients, and a raw range refuses an mvcc::Operation.
using Operation = std::variant<Get, Scan, Checksum, Dump, Export, Put, Erase, EraseRange, CompareAndSwap, Split,
                               Measured, Reserve, Seal, Absorb, Release, mvcc::Operation>;

struct Request {
  RangeId range{};
  std::uint64_t version = 0;
  Operation operation{};

  /// False if it goes through the log.
  [[nodiscard]] bool is_read() const;
  /// The bytes of its keys and values.
  [[nodiscard]] std::size_t size_bytes() const;
  /// Null unless it is this operation of a transaction.
  template <class Kind>
  [[nodiscard]] const Kind* transactional() const {
    return std::get_if<Kind>(std::get_if<mvcc::Operation>(&operation));
  }
};

/// Nodes send the numbers to each other, so they never change. Except after `done` and `unknown`, the request has
/// changed no key and never will.
enum class ReplyCode : std::uint8_t {
  done = 0,
  mismatch = 1,       ///< the operation's own condition does not hold
  version_mismatch = 2,  ///< Reply::ranges has the range as it is, and the neighbours that this node knows
  key_not_in_range = 3,        ///< a key is not in the range; Reply::ranges has the range, Reply::next the key
  sealed = 4,         ///< the range is being merged into its neighbour
  busy = 5,           ///< try again later
  invalid = 6,        ///< Reply::reason names the field and the limit
  not_leader = 7,     ///< Reply::leader is the leader, as far as this node knows
  no_replica = 8,     ///< this node has no replica of the range
  unavailable = 9,    ///< no leader or no majority until the deadline, or the node stops; see Reply::reason
  unknown = 10,       ///< a write was proposed, but not executed here until the deadline: it may still take effect
};

/// As TiKV's RawChecksum: the XOR of the CRC-64/XZ of each key followed by its value.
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
  std::uint64_t view = 0;  ///< Dump: 0 if this page is the last one. `ranges` has the range at the dump's moment
  Buffer records{};
  Buffer next{};  ///< Export: empty if this page is the last one
  std::string reason{};
  std::shared_ptr<const mvcc::Reply> txn_reply{};  ///< may be null; read it with transactional()

  /// The reply to an mvcc::Operation. It is empty if the range had nothing to say but its verdict.
  [[nodiscard]] const mvcc::Reply& transactional() const;
  /// The bytes of its keys and values.
  [[nodiscard]] std::size_t size_bytes() const;
};

/// ReplyCode::mismatch if the operation has failed, else done.
[[nodiscard]] Reply reply_of(mvcc::Reply reply);

/// Fails if something is above its limit. The text names the field and the limit.
[[nodiscard]] Status validate(const Request& request);

[[nodiscard]] Buffer encode_request(const Request& request);
/// The results share the block of `bytes`. Nothing if the bytes are malformed.
[[nodiscard]] std::optional<Request> decode_request(const Buffer& bytes);
[[nodiscard]] Buffer encode_reply(const Reply& reply);
[[nodiscard]] std::optional<Reply> decode_reply(const Buffer& bytes);

}  // namespace quorate::ranges
