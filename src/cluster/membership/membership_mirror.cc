#include "cluster/membership/membership_mirror.h"

#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "net/peer/handshake.h"
#include "service/change_safety_checks.h"

namespace quorate::cluster {
namespace {

using consensus::CoreStatus;
using consensus::Membership;

constexpr int kComparisonsPerElectionTimeout = 5;
constexpr std::size_t kMirrorsAtFullRate = 64;
constexpr int kRequestElectionTimeouts = 3;  // the time limit for each ReadIndex and each membership change

bool is_same(const Membership& one, const Membership& other) {
  return one.voters == other.voters && one.learners == other.learners;
}

std::string text_of(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) {
    text += (text.empty() ? "" : ",") + hex(node.value());
  }
  return text.empty() ? "none" : text;
}

}  // namespace

MembershipMirror::MembershipMirror(node::NodeContext context, service::ClusterMembers& members,
                                   FollowingService follower, std::function<std::size_t()> mirrors)
    : context_(std::move(context)), members_(members), follower_(std::move(follower)), mirrors_(std::move(mirrors)) {
  compare_later();
}

MembershipMirror::~MembershipMirror() {
  if (confirming_ != 0) {
    members_.abandon(confirming_);
  }
  if (changing_ != 0) {
    follower_.service.abandon(changing_);
  }
}

void MembershipMirror::compare_later() {
  timer_.arm(context_.clock.now() + context_.election_timeout / kComparisonsPerElectionTimeout);
}

/// On a node with many groups, idle mirrors compare less often, and all at the same time. So their cost does not grow
/// with their number.
void MembershipMirror::compare_when_idle() {
  const auto slowdown = static_cast<Duration::rep>(1 + mirrors_() / kMirrorsAtFullRate);
  const Duration interval = slowdown * context_.election_timeout / kComparisonsPerElectionTimeout;
  const Instant now = context_.clock.now();
  timer_.arm(now + interval - (slowdown == 1 ? Duration() : (now - Instant()) % interval));
}

void MembershipMirror::compare(std::uint64_t) {
  const CoreStatus wanted = members_.status();
  const CoreStatus present = follower_.replica.status();
  const bool is_leader = wanted.role == consensus::Role::leader || present.role == consensus::Role::leader;
  if (!is_leader || service::follows(present.membership, wanted.membership.voters, wanted.membership.learners)) {
    compare_when_idle();
    return;
  }
  // Record this before the read round. During the round, the cluster may add a member and the other leader may mirror
  // that. If this node lags in the membership group, its request would then remove the new member for good.
  before_ = present.membership;
  confirming_ = members_.confirm(context_.clock.now() + kRequestElectionTimeouts * context_.election_timeout,
                                 service::ResponseCallback::to<&MembershipMirror::on_confirmed>(this));
}

void MembershipMirror::on_confirmed(std::uint64_t, const service::Response& response) {
  confirming_ = 0;
  const CoreStatus wanted = members_.status();
  if (response.outcome != service::Outcome::ok || wanted.is_changing_members || wanted.membership.is_joint()) {
    compare_later();
    return;
  }
  changing_ =
      follower_.service.change_members({.kind = service::MemberChange::Kind::follow,
                                        .voters = wanted.membership.voters,
                                        .learners = wanted.membership.learners,
                                        .expected = before_},
                                       context_.clock.now() + kRequestElectionTimeouts * context_.election_timeout,
                                       service::ResponseCallback::to<&MembershipMirror::on_changed>(this));
}

void MembershipMirror::on_changed(std::uint64_t, const service::Response& response) {
  changing_ = 0;
  const Membership now = follower_.replica.status().membership;
  if (response.outcome == service::Outcome::ok && !is_same(before_, now)) {
    context_.notify(
        {.message = "membership change applied to a service",
         .fields = {
             {"service", follower_.name}, {"voters", text_of(now.voters)}, {"learners", text_of(now.learners)}}});
  }
  compare_later();
}

}  // namespace quorate::cluster
