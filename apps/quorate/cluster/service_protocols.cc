#include "cluster/service_protocols.h"

#include <algorithm>

#include "codec/json_value.h"
#include "consensus/protocols/protocols.h"
#include "net/client/rpc_client.h"
#include "server/metrics/load_report.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

ServiceProtocols protocols_in_load_report(const std::string& report) {
  ServiceProtocols found;
  const json::Value load = json::parse(report).value_or(json::Value());
  for (const json::Value service : load["services"].elements()) {
    found[service["name"].string().value_or("")] = service["protocol"].string().value_or("");
  }
  return found;
}

}  // namespace

ServiceProtocols fetch_protocols(const ClusterClient& cluster, const std::vector<NodeResponse>& members) {
  const MembershipView* const view = best_view(members);
  if (view == nullptr) {
    return {};
  }
  if (!view->needs_leader()) {
    // The register has no load report, and only one protocol has no log.
    const auto without_log = std::ranges::find(protocols::all(), false, &consensus::Protocol::keeps_log);
    return {{view->health->services.front().name, std::string((*without_log)->name())}};
  }
  const auto source =
      std::ranges::find_if(members, [view](const NodeResponse& one) { return one.view && &*one.view == view; });
  const Result<std::string> sent = client::call_node(source->endpoint, service::kInspectMethod,
                                                     service::encode_operator_request(server::kLoadCall, ""),
                                                     cluster.timeout_ms(), cluster.security());
  const Result<std::string> report = sent ? service::decode_operator_response(*sent) : sent;
  return report ? protocols_in_load_report(*report) : ServiceProtocols();
}

}  // namespace quorate
