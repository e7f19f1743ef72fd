#pragma once
// Messages between the services of one group's nodes: writes for the leader, its refusals, and queries that only the
// leader can serve. One message holds the urgent items of a loop iteration for one node, and one the others.
//
// Invariants:
//   1. A message names the incarnations of both sides, and has a sequence number that is unique for that pair. So the
//      receiver can refuse a duplicate message, or one meant for another incarnation.
//   2. Decoding never reads past the end of the message.
//   3. Items of later versions have the same shape, so that a reader skips those that it does not know.
// Format, to the byte: docs/internals/formats/service_message.md. Pure functions, used on the loop.

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::service {

struct MessageHead {
  Incarnation from;  ///< the sender's incarnation
  Incarnation to;    ///< the receiver's incarnation; none in a hello message, which has no requests
  std::uint64_t sequence = 0;
};

enum class ItemKind : std::uint8_t {
  propose = 1,          ///< to the leader: append this write
  refuse = 2,           ///< from the leader: the write was not appended, and never will be
  query = 3,            ///< to the leader: a renewal, a TTL query, or a membership change
  response = 4,         ///< the response to a query
  propose_in_term = 5,  ///< to the leader: append this write, but only as the leader of `term`
  /// The first item of a hello message, or of the reply to one. It announces that the sender understands every ItemKind
  /// up to and including `hello`.
  hello = 6,
};

enum class Refusal : std::uint8_t { not_leader = 1, busy = 2 };
enum class QueryKind : std::uint8_t { renew = 1, time_to_live = 2, member_change = 3 };

/// One item. `kind` decides which fields are used.
struct Item {
  ItemKind kind = ItemKind::propose;
  std::uint8_t detail = 0;  ///< depending on `kind`: the command's kind, the Refusal or the QueryKind; else 0
  bool is_unknown = false;  ///< the kind, the detail or a critical field comes from a later version: ignore the item
  std::uint64_t unknown_field = 0;  ///< the number of the unknown critical field; 0 if there is none
  std::uint64_t number = 0;         ///< the request's number on the node that received it from the client
  std::uint64_t attempt = 0;        ///< number of the forwarding attempt
  Term term;                        ///< only for propose_in_term
  ByteView bytes;                   ///< request or response; empty for refuse
};

inline constexpr std::size_t kMaxItemHead = 2 + 4 * codec::kMaxVarintBytes;

/// True if the item may overtake forwarded writes: it is short, and is a hello, a refusal, a response or a lease query.
/// A message holds either only such items or none.
[[nodiscard]] bool is_urgent(const Item& item);

void write_head(codec::Writer& writer, const MessageHead& head);
void write_item(codec::Writer& writer, const Item& item);

/// Reads a message's header. Returns false if the bytes are not a message of a known version.
[[nodiscard]] bool read_head(codec::Reader& reader, MessageHead& head);
/// Reads the next item. Returns false if the bytes are malformed. An item of an unknown kind is not an error, and
/// reading can continue after it.
[[nodiscard]] bool read_item(codec::Reader& reader, Item& item);

/// Filters duplicate messages from one incarnation of a sender. Each sequence number is accepted at most once, and may
/// arrive out of order within a window of 64.
class SequenceWindow {
 public:
  /// True for a new number. False for a duplicate, and for a number older than the window.
  [[nodiscard]] bool accept(std::uint64_t sequence);

 private:
  std::uint64_t highest_ = 0;
  std::uint64_t seen_ = 0;  ///< bit i: highest_ - i was seen
};

}  // namespace quorate::service
