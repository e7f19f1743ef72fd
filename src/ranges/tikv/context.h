#pragma once
// What TiKV's calls need from their node, and what they share.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "ranges/service/key_space.h"
#include "ranges/tikv/byte_count.h"
#include "ranges/transactions/transactions.h"

namespace quorate::tikv {

/// The functions are those of ranges::KeySpace and ranges::Transactions. Tests have ranges of their own.
class Ranges {
 public:
  virtual ~Ranges() = default;

  virtual ranges::Ticket submit(ranges::Request request, Instant deadline, ranges::ReplyTo to, Duration lock_wait) = 0;
  virtual ranges::Ticket route(ranges::Request request, Instant deadline, ranges::ReplyTo to) = 0;
  virtual ranges::Ticket split(ranges::SplitOrder order, Instant deadline, Callback<const Status&> to) = 0;
  virtual void abandon(ranges::Ticket ticket) = 0;

  [[nodiscard]] virtual const ranges::Directory& directory() const = 0;
  [[nodiscard]] virtual ranges::RangeView view_of(const ranges::RangeEntry& entry) const = 0;
  [[nodiscard]] virtual std::optional<ranges::RangeView> locate(ByteView key) const = 0;
  [[nodiscard]] virtual std::vector<ranges::NodeView> nodes() const = 0;

  // ---- only in a transactional key space
  virtual ranges::Ticket timestamps(std::uint32_t count, Instant deadline, ranges::TimestampTo to) = 0;
  virtual ranges::Ticket raise_safe_point(ranges::mvcc::Timestamp at, Instant deadline, ranges::TimestampTo to) = 0;
  virtual ranges::Ticket hold(std::string name, ranges::mvcc::Timestamp at, Duration ttl, Instant deadline,
                              ranges::TimestampTo to) = 0;
  [[nodiscard]] virtual const ranges::TransactionState& transaction_state() const = 0;
  [[nodiscard]] virtual NodeId timestamp_leader() const = 0;
};

/// Owned by the Api. It outlives the Api's other parts.
struct Context {
  Ranges& ranges;
  env::Loop& loop;
  const env::Clock& clock;
  ClusterId cluster;
  NodeId self;
  ranges::KeySpaceKind kind;
  ByteCount requests{};  ///< counts the messages of commands
  UnreadAnswers answers{};
  bool is_stopping = false;
};

inline constexpr std::string_view kStopping = "quorate: this node stops";
inline constexpr std::string_view kNotRead = "quorate: the client has not read its earlier answers";

}  // namespace quorate::tikv
