#include "server/members/can_stop.h"

#include <string>
#include <utility>

#include "base/text.h"

namespace quorate::server {

service::OperatorCall can_stop_call(node::Node& node) {
  const auto serve = [&node](const Buffer& request, const service::OperatorCall::Done& done) {
    for (const NodeId member : node.health().report().services.front().membership.all_nodes()) {
      if (hex(member.value()) == request.view()) {
        node.check_stop(member, done);
        return;
      }
    }
    done(fail(ErrorCode::invalid, "the queried node does not know this member", "see `quorate member list`"));
  };
  return {.needs_root = false, .serve = serve};
}

void serve_can_stop(node::Node& node, std::shared_ptr<rpc::HttpResponder> responder) {
  node.check_stop(node.identity().self, [responder = std::move(responder)](const std::string& blocker) {
    responder->respond({.status = blocker.empty() ? 200 : 503, .body = (blocker.empty() ? "ok" : blocker) + "\n"});
  });
}

}  // namespace quorate::server
