#pragma once
// Describes the steps of a playground as JSON, each as its difference from the one before. page/runs/run.js reads them.
//
// Owned by one answer to the page.

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "codec/json.h"
#include "testing/play/playground.h"

namespace quorate {

class StepWriter {
 public:
  explicit StepWriter(const play::Playground& playground) : playground_(playground) {}

  /// The playground's last step. The first call describes the whole state.
  [[nodiscard]] std::string describe(std::uint64_t number_of_step);

 private:
  /// True if `value` differs from the last one at this place.
  bool add_if_new(json::Object& object, const std::string& name, std::string value, const std::string& place = "");
  void add_node(json::Object& nodes, NodeId node);
  void add_flights(json::Object& object);

  const play::Playground& playground_;
  std::map<std::string, std::string> last_;
  std::map<NodeId, LogIndex> commits_;
  std::set<std::uint64_t> flights_;
};

}  // namespace quorate
