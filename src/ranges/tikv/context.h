#pragma once
// What TiKV's calls need from their node, and what they share.

#include <optional>
#include <string_view>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "ranges/service/key_space.h"
#include "ranges/tikv/byte_count.h"

namespace quorate::tikv {

/// The functions are those of ranges::KeySpace. Tests have ranges of their own.
class Ranges {
 public:
  virtual ~Ranges() = default;

  virtual ranges::Ticket submit(ranges::Request request, Instant deadline, ranges::ReplyTo to) = 0;
  virtual ranges::Ticket split(ranges::SplitOrder order, Instant deadline, Callback<const Status&> to) = 0;
  virtual void abandon(ranges::Ticket ticket) = 0;

  [[nodiscard]] virtual const ranges::Directory& directory() const = 0;
  [[nodiscard]] virtual ranges::RangeView view_of(const ranges::RangeEntry& entry) const = 0;
  [[nodiscard]] virtual std::optional<ranges::RangeView> locate(ByteView key) const = 0;
  [[nodiscard]] virtual std::vector<ranges::NodeView> nodes() const = 0;
};

/// Owned by the Api. It outlives the Api's other parts.
struct Context {
  Ranges& ranges;
  env::Loop& loop;
  const env::Clock& clock;
  ClusterId cluster;
  NodeId self;
  ByteCount requests{};  ///< counts the messages of raw commands
  UnreadAnswers answers{};
  bool is_stopping = false;
};

inline constexpr std::string_view kStopping = "quorate: this node stops";
inline constexpr std::string_view kNotRead = "quorate: the client has not read its earlier answers";

}  // namespace quorate::tikv
