#include "library/service/member/joiner.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "library/service/member_options.h"

namespace quorate::library {

Joiner::Joiner(const v1::Options& options, env::Loop& loop, const env::Clock& clock, env::Transport& transport,
               Done<cluster::ClusterIdentity> done)
    : loop_(loop),
      clock_(clock),
      transport_(transport),
      self_(own_member(options)),
      as_initial_member_(options.join ? std::nullopt : std::optional(initial_member_identity(options))),
      election_timeout_(options.election_timeout),
      deadline_(clock.now() + options.timeout),
      done_(std::move(done)) {
  for (const v1::Member& member : options.members) {
    if (member.name != self_.name) {
      addresses_.push_back(member.address);
    }
  }
  send_query(0);
}

void Joiner::send_query(std::uint64_t) {
  members_query_ = std::make_unique<peer::MembersQuery>(loop_, clock_, transport_, [this] { on_responses(); });
  members_query_->join_as(urls_of(self_));
  members_query_->send_query(addresses_, election_timeout_);
}

/// Reports the result, or schedules another query. A joining node retries even after a refusal: if it replaces a member
/// of the same name, the refusing peer may not have applied that member's removal yet.
void Joiner::on_responses() {
  v1::Result<cluster::ClusterIdentity> identity = read_responses();
  if (identity || as_initial_member_ || clock_.now() >= deadline_) {
    done_(std::move(identity));
  } else {
    timer_.arm(clock_.now() + election_timeout_ / 10);
  }
}

v1::Result<cluster::ClusterIdentity> Joiner::read_responses() const {
  const auto name_at = [](const std::vector<std::string>& urls) { return member_at(join(urls, ",")).name; };
  std::optional<cluster::ClusterIdentity> found;
  std::vector<std::string> reasons;
  for (const peer::MembersQuery::Outcome& outcome : members_query_->outcomes()) {
    const auto response = group::members_reply_in(outcome.response);
    if (!response) {
      reasons.push_back(outcome.address + " " +
                        (outcome.response ? "sent an unreadable response" : outcome.response.error().text));
      continue;
    }
    cluster::ClusterIdentity reported = cluster::joined_identity(*response, self_.name, name_at);
    if (response->join_status == group::JoinStatus::not_listed) {
      return v1::Error{v1::ErrorCode::refused,
                       "member '" + self_.name +
                           "' has run before, and Options::directory is empty; if it has lost its data, call "
                           "Node::remove_member and Node::add_member, and open it with Options::join"};
    }
    if (response->join_status == group::JoinStatus::no_data && !as_initial_member_) {
      return v1::Error{v1::ErrorCode::refused,
                       "'" + self_.name + "' is an initial member: Options::join must be false"};
    }
    if (response->join_status != group::JoinStatus::member || reported.self.is_none()) {
      reasons.push_back(outcome.address + " has no member '" + self_.name + "' at " + self_.address +
                        " (call Node::add_member)");
    } else if (found && (found->cluster != reported.cluster || found->self != reported.self)) {
      return v1::Error{v1::ErrorCode::not_done, "the members in Options::members disagree about this member's id"};
    } else {
      found = std::move(reported);
    }
  }
  if (found || as_initial_member_) {
    return found ? *found : *as_initial_member_;
  }
  return v1::Error{v1::ErrorCode::not_done, "no member has accepted the join request: " + join(reasons, "; ")};
}

}  // namespace quorate::library
