#include "server/members/demote_call.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/text.h"

namespace quorate::server {
namespace {

constexpr int kElectionTimeoutsToDemote = 4;

class Demoter {
 public:
  explicit Demoter(node::Node& node) : node_(node) {}
  ~Demoter() {
    if (done_) {
      node_.member_sync().members().abandon(ticket_);
    }
  }
  Demoter(const Demoter&) = delete;
  Demoter& operator=(const Demoter&) = delete;

  void serve(const Buffer& request, service::OperatorCall::Done done) {
    const NodeId member(parse_number<std::uint64_t>(request.view(), 16).value_or(0));
    if (member.is_none()) {
      done(fail(ErrorCode::invalid, "the request names no member"));
    } else if (done_) {
      done(fail(ErrorCode::busy, "another voter is being demoted"));
    } else {
      done_ = std::move(done);
      const node::NodeContext& context = node_.context();
      ticket_ = node_.member_sync().members().change(
          {.kind = service::MemberChange::Kind::demote, .node = member},
          context.clock.now() + kElectionTimeoutsToDemote * context.election_timeout,
          service::ResponseCallback::to<&Demoter::on_changed>(this));
    }
  }

 private:
  void on_changed(std::uint64_t, const service::Response& response) {
    std::exchange(done_, nullptr)(
        response.outcome == service::Outcome::ok
            ? Result<std::string>()
            : fail(ErrorCode::busy, "the other voters must be connected, and each service needs a leader"));
  }

  node::Node& node_;
  service::OperatorCall::Done done_;  ///< set while a change is in progress
  Ticket ticket_ = 0;
};

}  // namespace

service::OperatorCall demote_call(node::Node& node) {
  return {
      .serve = [demoter = std::make_shared<Demoter>(node)](const Buffer& request, service::OperatorCall::Done done) {
        demoter->serve(request, std::move(done));
      }};
}

}  // namespace quorate::server
