#pragma once
// The first half of `quorate range recover`: asks all members directly, and recovers the groups that span all of them.
// cluster/recovery/survivors.h decides; this class only carries the calls. Blocking.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/recovery/survivors.h"
#include "range/client.h"
#include "service/operator_call.h"

namespace quorate::range_cli {

class Survivors {
 public:
  /// Surveys the members at the client's endpoints, and all that they know.
  explicit Survivors(const RangeClient& client);

  /// Empty if no member has responded.
  [[nodiscard]] const std::vector<cluster::Survey>& surveys() const { return surveys_; }
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& nodes) const {
    return cluster::surveyed_names(surveys_, nodes);
  }
  /// A client that logs in at this member, and calls only it.
  [[nodiscard]] RangeClient client_of(NodeId survivor) const { return client_at(endpoint_of(survivor)); }
  /// Sends an operator call that needs no leader.
  [[nodiscard]] Result<std::string> call(NodeId survivor, std::string_view name, std::string_view request) const;

  /// Takes the steps of the recovery, until each group has a leader on each survivor.
  [[nodiscard]] Status recover(const std::vector<NodeId>& survivors, const std::vector<NodeId>& lost);

 private:
  [[nodiscard]] const std::string& endpoint_of(NodeId survivor) const { return endpoints_.at(survivor); }
  [[nodiscard]] RangeClient client_at(const std::string& endpoint) const;
  [[nodiscard]] Result<std::string> call_at(const std::string& endpoint, std::string_view name,
                                            std::string_view request,
                                            std::string_view method = service::kInspectMethod) const;
  /// Appends to `surveys_`.
  void survey(const std::vector<std::string>& endpoints);
  /// Fails with ErrorCode::busy until the recovery is complete.
  [[nodiscard]] Status take_step(const std::vector<NodeId>& survivors, const std::vector<NodeId>& lost);

  const RangeClient& client_;
  std::vector<cluster::Survey> surveys_;
  std::map<NodeId, std::string> endpoints_;  ///< of each member that has ever responded
};

}  // namespace quorate::range_cli
