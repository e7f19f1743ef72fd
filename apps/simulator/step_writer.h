#pragma once
// Encodes the steps of a playground run as JSON, each as a diff from the previous one. page/runs/run.js reads them.
//
// A StepWriter is used for one response only.

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "codec/json.h"
#include "simulator/play/playground.h"

namespace quorate {

class StepWriter {
 public:
  explicit StepWriter(const play::Playground& playground) : playground_(playground) {}

  /// Encodes the playground's latest step. The first call encodes the whole state.
  [[nodiscard]] std::string describe(std::uint64_t number_of_step);

 private:
  /// If `value` differs from the previous value for this `place` and `name`, adds it to `object` and returns true.
  bool add_if_new(json::Object& object, const std::string& name, std::string value, const std::string& place = "");
  void add_node(json::Object& nodes, NodeId node);
  void add_flights(json::Object& object);

  const play::Playground& playground_;
  std::map<std::string, std::string> last_;
  std::map<NodeId, LogIndex> commits_;
  std::set<std::uint64_t> flights_;
};

}  // namespace quorate
