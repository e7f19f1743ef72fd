#pragma once
// Counts the hits of each trace point. For speed, it is keyed by the address of the name, which is a string literal.
//
// Owned by the node; runs on the loop.

#include <cstdint>
#include <map>
#include <string_view>
#include <unordered_map>

#include "base/trace.h"

namespace quorate::server {

class TraceCounts {
 public:
  void count(const TraceEvent& event) {
    Point& point = by_address_[event.name.data()];
    point.name = event.name;
    ++point.count;
  }

  [[nodiscard]] std::map<std::string_view, std::uint64_t> by_name() const {
    std::map<std::string_view, std::uint64_t> counts;
    for (const auto& [address, point] : by_address_) {
      counts[point.name] += point.count;  // equal literals may have different addresses
    }
    return counts;
  }

 private:
  struct Point {
    std::string_view name;
    std::uint64_t count = 0;
  };

  std::unordered_map<const char*, Point> by_address_;
};

}  // namespace quorate::server
