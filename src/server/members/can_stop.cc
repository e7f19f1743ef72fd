#include "server/members/can_stop.h"

#include <functional>
#include <string>
#include <utility>

#include "base/text.h"
#include "node/health/file_findings.h"

namespace quorate::server {
namespace {

/// The node knows only its own files. `quorate member can-stop` adds those of the other members.
void check_stop_and_return(node::Node& node, NodeId member, std::function<void(const std::string&)> done) {
  const std::string blocker = health::find_restart_blocker(health::ClusterSummary({node.health().report()}), member);
  if (blocker.empty()) {
    node.check_stop(member, std::move(done));
  } else {
    done(blocker);
  }
}

}  // namespace

service::OperatorCall can_stop_call(node::Node& node) {
  const auto serve = [&node](const Buffer& request, const service::OperatorCall::Done& done) {
    for (const NodeId member : node.health().report().services.front().membership.all_nodes()) {
      if (hex(member.value()) == request.view()) {
        check_stop_and_return(node, member, done);
        return;
      }
    }
    done(fail(ErrorCode::invalid, "the queried node does not know this member", "see `quorate member list`"));
  };
  return {.needs_root = false, .serve = serve};
}

void serve_can_stop(node::Node& node, std::shared_ptr<rpc::HttpResponder> responder) {
  check_stop_and_return(node, node.identity().self, [responder = std::move(responder)](const std::string& blocker) {
    responder->respond({.status = blocker.empty() ? 200 : 503, .body = (blocker.empty() ? "ok" : blocker) + "\n"});
  });
}

}  // namespace quorate::server
