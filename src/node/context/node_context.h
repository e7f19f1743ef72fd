#pragma once
// The environment of a node's I/O-free components. The server and the simulator each provide one.

#include <cstdint>
#include <functional>
#include <source_location>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "env/clock.h"
#include "env/loop.h"

namespace quorate::node {

enum class Severity : std::uint8_t { info, warning, error };

/// A log message for the operator.
struct Notice {
  enum class Topic : std::uint8_t { other, leadership, snapshot };

  Severity severity = Severity::info;
  std::string_view message;
  std::vector<std::pair<std::string_view, std::string>> fields{};  ///< "next" says what the operator should do
  bool is_server_advice = false;                                   ///< applies to the field "do"; see health::Finding
  Topic topic = Topic::other;
  std::source_location where = std::source_location::current();
};

using Notify = std::function<void(const Notice&)>;

/// The clock and the loop must outlive every component that holds a copy of this context.
struct NodeContext {
  NodeId self;
  Duration election_timeout;  ///< all other timeouts are derived from this one
  const env::Clock& clock;
  env::Loop& loop;
  Notify notify;
};

}  // namespace quorate::node
