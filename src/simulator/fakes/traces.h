#pragma once
// A trace sink for unit tests: it counts the trace points by name.

#include <map>
#include <string>

#include "base/trace.h"

namespace quorate::fakes {

class TestTraces final : public TraceSink {
 public:
  void trace(const TraceEvent& event) override { ++counts[std::string(event.name)]; }

  std::map<std::string, int> counts;
};

}  // namespace quorate::fakes
