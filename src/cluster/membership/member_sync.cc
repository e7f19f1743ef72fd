#include "cluster/membership/member_sync.h"

#include <algorithm>
#include <utility>

#include "service/change_safety_checks.h"

namespace quorate::cluster {
namespace {

constexpr int kTicksPerElectionTimeout = 20;
constexpr int kElectionTimeoutsBetweenNotices = 5;

}  // namespace

void MemberSync::add(FollowingService service) {
  followers_.push_back(std::make_unique<MembershipMirror>(context_, *members_, std::move(service),
                                                          [this] { return followers_.size(); }));
}

void MemberSync::remove(GroupId group) {
  std::erase_if(followers_, [group](const auto& one) { return one->follower().group == group; });
}

service::PublishedMembers MemberSync::published() const {
  return members_ == nullptr ? service::PublishedMembers() : members_->published();
}

void MemberSync::start(std::function<void()> joined) {
  lacks_votes_ = members_ != nullptr && !had_votes_at_start();
  is_new_ = lacks_votes_ && !members_->status().membership.is_voter(context_.self);
  if (is_new_) {
    joined_ = std::move(joined);
  } else {
    joined();
  }
  if (lacks_votes_) {
    next_notice_ = context_.clock.now() + kElectionTimeoutsBetweenNotices * context_.election_timeout;
    on_tick(0);
  }
}

void MemberSync::close() {
  timer_.cancel();
  followers_.clear();
}

std::vector<service::FollowingGroup> MemberSync::following() const {
  std::vector<service::FollowingGroup> groups;
  for (const auto& one : followers_) {
    groups.push_back({one->follower().replica.status(), one->follower().quorum_sizes});
  }
  return groups;
}

bool MemberSync::is_observer() const {
  const std::vector<consensus::MemberUrls> urls = members_->urls();
  const auto own = std::ranges::find(urls, context_.self, &consensus::MemberUrls::node);
  return own != urls.end() && !own->will_vote && !members_->status().membership.is_voter(context_.self);
}

/// True if this member is already a voter in every group in which it should be one. Groups with weights are exempt,
/// because their number of voters is fixed. Also true for a member that was removed from the cluster but is still a
/// voter in the groups that mirror the cluster's membership.
bool MemberSync::had_votes_at_start() const {
  const bool is_voter = members_->status().membership.is_voter(context_.self);
  const auto has_vote = [&](const service::FollowingGroup& group) {
    const consensus::Membership& own = group.status.membership;
    return own.is_voter(context_.self) ? !own.is_joint() || !is_voter : is_voter && !own.weights.empty();
  };
  return is_observer() || (followers_.empty() ? is_voter : std::ranges::all_of(following(), has_vote));
}

std::optional<std::string> MemberSync::missing_vote() const {
  if (is_observer()) {
    return std::nullopt;
  }
  const consensus::CoreStatus cluster = members_->status();
  if (!cluster.has_committed_vote(context_.self)) {
    return "the cluster has not promoted it to voter yet";
  }
  const auto is_gone = [&](NodeId voter) { return !cluster.membership.contains(voter) && !members_->is_linked(voter); };
  for (const auto& one : followers_) {
    const consensus::CoreStatus group = one->follower().replica.status();
    const bool votes =
        group.has_committed_vote(context_.self) && std::ranges::none_of(group.membership.voters, is_gone);
    if (!votes && !service::is_in_step(group, cluster.membership)) {
      return "the service " + one->follower().name +
             (group.leader.is_none() ? " has no leader" : " has not promoted it to voter yet");
    }
  }
  return std::nullopt;
}

void MemberSync::on_tick(std::uint64_t) {
  const std::optional<std::string> missing = missing_vote();
  if (!missing) {
    lacks_votes_ = false;
    if (joined_) {
      std::exchange(joined_, {})();
    }
    return;
  }
  const Instant now = context_.clock.now();
  if (now >= next_notice_) {
    next_notice_ = now + kElectionTimeoutsBetweenNotices * context_.election_timeout;
    context_.notify({.severity = node::Severity::warning,
                     .message = "this member will serve once it is a voter in all services",
                     .fields = {{"why", *missing}, {"next", "until then do not stop or replace another member"}}});
  }
  timer_.arm(now + context_.election_timeout / kTicksPerElectionTimeout);
}

}  // namespace quorate::cluster
