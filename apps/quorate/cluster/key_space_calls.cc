#include "cluster/key_space_calls.h"

#include <algorithm>
#include <utility>

#include "net/client/rpc_client.h"
#include "ranges/admin/messages.h"
#include "ranges/hosting/flags.h"
#include "service/operator_call.h"

namespace quorate {

std::vector<std::string> call_key_spaces(const ClusterClient& cluster, const std::vector<NodeResponse>& members,
                                         std::string_view method, std::string_view name) {
  const MembershipView* const view = best_view(members);
  if (view == nullptr || !view->health) {
    return {};
  }
  const auto source =
      std::ranges::find_if(members, [view](const NodeResponse& one) { return one.view && &*one.view == view; });
  std::vector<std::string> responses;
  for (const ranges::KeySpaceKind kind : ranges::kKeySpaceKinds) {
    if (std::ranges::count(view->health->services, ranges::service_name(kind), &health::ServiceReport::name) == 0) {
      continue;
    }
    const std::string request = service::encode_operator_request(ranges::call_name(kind, name), "");
    const Result<std::string> sent =
        client::call_node(source->endpoint, method, request, cluster.timeout_ms(), cluster.security());
    if (Result<std::string> response = sent ? service::decode_operator_response(*sent) : sent) {
      responses.push_back(std::move(*response));
    }
  }
  return responses;
}

}  // namespace quorate
