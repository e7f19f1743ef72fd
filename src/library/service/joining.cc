#include "library/service/joining.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "library/service/member_options.h"

namespace quorate::library {

Joining::Joining(const v1::Options& options, env::Loop& loop, const env::Clock& clock, env::Transport& transport,
                 Done<node::ClusterIdentity> done)
    : loop_(loop),
      clock_(clock),
      transport_(transport),
      self_(own_member(options)),
      as_founder_(options.join ? std::nullopt : std::optional(founder_identity(options))),
      election_timeout_(options.election_timeout),
      deadline_(clock.now() + options.timeout),
      done_(std::move(done)) {
  for (const v1::Member& member : options.members) {
    if (member.name != self_.name) {
      addresses_.push_back(member.address);
    }
  }
  ask(0);
}

void Joining::ask(std::uint64_t) {
  inquiry_ = std::make_unique<peer::Inquiry>(loop_, clock_, transport_, [this] { on_answers(); });
  inquiry_->join_as(urls_of(self_));
  inquiry_->ask(addresses_, election_timeout_);
}

/// A refusal is tried again too: it may come from a member that has not executed the removal of the old id yet.
void Joining::on_answers() {
  v1::Result<node::ClusterIdentity> identity = read_answers();
  if (identity || as_founder_ || clock_.now() >= deadline_) {
    done_(std::move(identity));
  } else {
    timer_.arm(clock_.now() + election_timeout_ / 10);
  }
}

v1::Result<node::ClusterIdentity> Joining::read_answers() const {
  const auto name_at = [](const std::vector<std::string>& urls) { return member_at(join(urls, ",")).name; };
  std::optional<node::ClusterIdentity> found;
  std::vector<std::string> reasons;
  for (const peer::Inquiry::Outcome& outcome : inquiry_->outcomes()) {
    const auto answer = group::members_answer_in(outcome.answer);
    if (!answer) {
      reasons.push_back(outcome.address + " " + (outcome.answer ? "is not understood" : outcome.answer.error().text));
      continue;
    }
    node::ClusterIdentity told = node::joined_identity(*answer, self_.name, name_at);
    if (answer->standing == group::Standing::not_listed) {
      return v1::Error{v1::ErrorCode::refused,
                       "member '" + self_.name +
                           "' has run before, and Options::directory is empty; if it has lost its data, call "
                           "Node::remove_member and Node::add_member, and open it with Options::join"};
    }
    if (answer->standing == group::Standing::no_data && !as_founder_) {
      return v1::Error{v1::ErrorCode::refused, "'" + self_.name + "' is a first member: Options::join must be false"};
    }
    if (answer->standing != group::Standing::member || told.self.is_none()) {
      reasons.push_back(outcome.address + " has no member '" + self_.name + "' at " + self_.address +
                        " (call Node::add_member)");
    } else if (found && (found->cluster != told.cluster || found->self != told.self)) {
      return v1::Error{v1::ErrorCode::not_done, "the members in Options::members disagree about this member's id"};
    } else {
      found = std::move(told);
    }
  }
  if (found || as_founder_) {
    return found ? std::move(*found) : *as_founder_;
  }
  return v1::Error{v1::ErrorCode::not_done, "no member has let this one join: " + join(reasons, "; ")};
}

}  // namespace quorate::library
