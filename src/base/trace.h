#pragma once
// Trace events as values: a name known at compile time and up to two numbers. `server` turns them into log lines and
// metrics. `sim` counts them to report trace points that no run reached.

#include <cstdint>
#include <string_view>

namespace quorate {

struct TraceEvent {
  std::string_view name;  ///< a string literal of the form "folder.event", such as "peer.refused"
  std::uint64_t a = 0;    ///< `a` and `b` are the event's numbers; each trace point defines their meaning
  std::uint64_t b = 0;
};

/// Receives trace events from the layers above the consensus cores. The cores emit their trace events as effects
/// instead.
class TraceSink {
 public:
  virtual ~TraceSink() = default;
  virtual void trace(const TraceEvent& event) = 0;
};

}  // namespace quorate
