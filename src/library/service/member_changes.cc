#include "library/service/member_changes.h"

#include <algorithm>
#include <utility>

#include "consensus/contract/membership_codec.h"
#include "library/service/member_options.h"
#include "service/members/plan.h"

namespace quorate::library {
namespace {

std::string why_not_changed(const service::Answer& answer) {
  using service::Outcome;
  switch (answer.outcome) {
    case Outcome::not_enough_started: return "too few of the members would have started";
    case Outcome::unhealthy_cluster: return "the cluster or a group would lack a reachable majority";
    case Outcome::member_is_needed: return std::string(answer.body.view());
    case Outcome::catching_up: return "this member has not caught up with the cluster";
    case Outcome::too_many_requests: return "too many calls wait";
    case Outcome::peer_url_exists:
    case Outcome::member_not_found: return "the members have changed meanwhile";
    default: return "no leader has answered";
  }
}

}  // namespace

MemberChanges::~MemberChanges() {
  for (const auto& [id, change] : changes_) {
    node_.surroundings().loop.cancel(change.timer);
  }
}

void MemberChanges::add(v1::Member member, Done<void> done, NodeId id) {
  if (const Status checked = check_member(member, "member"); !checked) {
    done(public_error(checked.error()));
    return;
  }
  begin({std::move(member), std::move(done), id});
}

void MemberChanges::remove(std::string name, Done<void> done) { begin({{std::move(name), ""}, std::move(done)}); }

void MemberChanges::check_stop(const std::string& name, Done<void> done) {
  const std::map<NodeId, v1::Member> members = committed_members();
  const auto found = std::ranges::find_if(members, [&name](const auto& one) { return one.second.name == name; });
  if (node_.is_stopping()) {
    done(v1::Error{v1::ErrorCode::stopped, "the node has stopped"});
  } else if (found == members.end()) {
    done(v1::Error{v1::ErrorCode::not_done, "this member knows no member '" + name + "'"});
  } else {
    stop_checks_.emplace(++last_id_, std::move(done));
    node_.check_stop(found->first, [this, id = last_id_](const std::string& objection) {
      if (auto check = stop_checks_.extract(id)) {
        check.mapped()(objection.empty() ? v1::Result<void>() : v1::Error{v1::ErrorCode::not_done, objection});
      }
    });
  }
}

void MemberChanges::begin(Change change) {
  if (node_.is_stopping()) {
    change.done(v1::Error{v1::ErrorCode::stopped, "the node has stopped"});
  } else if (changes_.size() >= kMostAtOnce) {
    change.done(v1::Error{v1::ErrorCode::not_done, std::to_string(kMostAtOnce) + " changes of the members wait"});
  } else {
    change.deadline = node_.surroundings().clock.now() + timeout_;
    changes_.emplace(++last_id_, std::move(change));
    attempt(last_id_);
  }
}

void MemberChanges::attempt(std::uint64_t id) {
  Change& change = changes_.at(id);
  change.timer = 0;
  const auto comes_first = [&own = change.member](const auto& earlier) {
    const v1::Member& other = earlier.second.member;
    return other.name == own.name || other.address.empty() != own.address.empty();  // a removal has no address
  };
  if (std::any_of(changes_.begin(), changes_.find(id), comes_first)) {
    try_again(id, "an earlier change of the members has not ended");
    return;
  }
  node_.roster().members().confirm(change.deadline, service::AnswerTo::to<&MemberChanges::on_confirmed>(this, id));
}

void MemberChanges::on_confirmed(std::uint64_t id, const service::Answer& answer) {
  if (!changes_.contains(id)) {
    return;
  }
  const service::ClusterMembers& members = node_.roster().members();
  if (answer.outcome != service::Outcome::ok) {
    try_again(id, why_not_changed(answer));
  } else if (!members.published_name(node_.identity().self)) {  // until then the table may lack the first members
    try_again(id, "the cluster does not know yet that this member runs");
  } else if (changes_.at(id).member.address.empty()) {
    try_to_remove(id);
  } else {
    try_to_add(id);
  }
}

std::map<NodeId, v1::Member> MemberChanges::committed_members() const {
  std::map<NodeId, v1::Member> members;
  for (const auto& [node, text] : node_.roster().members().stored_urls()) {
    if (const std::string urls = consensus::member_urls_from_text(node, text.view()).urls; !urls.empty()) {
      members.emplace(node, member_at(urls));
    }
  }
  return members;
}

void MemberChanges::try_to_add(std::uint64_t id) {
  const v1::Member& wanted = changes_.at(id).member;
  for (const auto& [node, member] : committed_members()) {
    if (member.name == wanted.name && member.address == wanted.address) {
      end(id, {});
      return;
    }
    if (member.name == wanted.name || member.address == wanted.address) {
      end(id, v1::Error{v1::ErrorCode::refused, "the cluster has the member '" + member.name + "' at " +
                                                    member.address + "; each needs its own name and address"});
      return;
    }
  }
  ask_leader(id, {.kind = service::MemberChange::Kind::add, .node = changes_.at(id).joining, .urls = urls_of(wanted)});
}

void MemberChanges::try_to_remove(std::uint64_t id) {
  Change& change = changes_.at(id);
  const std::map<NodeId, v1::Member> members = committed_members();
  for (const auto& [node, member] : members) {
    change.leaving = change.leaving.is_none() && member.name == change.member.name ? node : change.leaving;
  }
  if (!members.contains(change.leaving) && do_groups_need_former_members()) {
    change.may_have_happened = true;
    try_again(id, "a group still needs a removed member for its majority");
  } else if (!members.contains(change.leaving)) {
    end(id, {});
  } else if (members.size() == 1) {
    end(id, v1::Error{v1::ErrorCode::refused, "'" + change.member.name + "' is the last member"});
  } else {
    ask_leader(id, {.kind = service::MemberChange::Kind::remove, .node = change.leaving});
  }
}

bool MemberChanges::do_groups_need_former_members() const {
  const service::ClusterMembers& members = node_.roster().members();
  const consensus::Membership cluster = members.status().membership;
  const auto counts = [&](NodeId node) { return cluster.contains(node) && members.is_linked(node); };
  return std::ranges::any_of(node_.roster().following(), [&](const service::FollowingGroup& group) {
    return group.status.is_changing_members || group.status.membership.voters.empty() ||
           !(service::is_in_step(group.status, cluster) || service::has_quorum(group, counts));
  });
}

void MemberChanges::ask_leader(std::uint64_t id, service::MemberChange wanted) {
  Change& change = changes_.at(id);
  change.is_with_leader = true;
  node_.roster().members().change(std::move(wanted), change.deadline,
                                  service::AnswerTo::to<&MemberChanges::on_answer>(this, id));
}

void MemberChanges::on_answer(std::uint64_t id, const service::Answer& answer) {
  using service::Outcome;
  if (!changes_.contains(id)) {
    return;
  }
  changes_.at(id).is_with_leader = false;
  switch (answer.outcome) {
    case Outcome::ok: end(id, {}); return;
    case Outcome::too_many_members:
      end(id, v1::Error{v1::ErrorCode::refused,
                        "a cluster has at most " + std::to_string(consensus::kMaxMembers) + " members"});
      return;
    case Outcome::no_leader:
    case Outcome::catching_up:
    case Outcome::too_many_requests:
    case Outcome::peer_url_exists:
    case Outcome::member_not_found:
    case Outcome::not_enough_started:
    case Outcome::unhealthy_cluster:
    case Outcome::member_is_needed: break;
    default: changes_.at(id).may_have_happened = true;
  }
  try_again(id, why_not_changed(answer));
}

void MemberChanges::try_again(std::uint64_t id, const std::string& why) {
  Change& change = changes_.at(id);
  const node::Surroundings& around = node_.surroundings();
  const Instant next = around.clock.now() + node_.options().core.heartbeat_interval;
  if (next < change.deadline) {
    change.timer = around.loop.arm(next, Callback<>::to<&MemberChanges::attempt>(this, id));
    return;
  }
  end(id, v1::Error{change.may_have_happened ? v1::ErrorCode::unknown : v1::ErrorCode::not_done,
                    "the change of member '" + change.member.name + "' has not ended in time: " + why});
}

void MemberChanges::end(std::uint64_t id, v1::Result<void> result) {
  Change change = std::move(changes_.extract(id).mapped());
  node_.surroundings().loop.cancel(change.timer);
  change.done(std::move(result));
}

void MemberChanges::shut_down(bool is_removed) {
  for (auto& [id, done] : std::exchange(stop_checks_, {})) {
    done(v1::Error{v1::ErrorCode::stopped, "the node has stopped"});
  }
  while (!changes_.empty()) {
    const auto& [id, change] = *changes_.begin();
    const bool is_unknown = change.is_with_leader || change.may_have_happened;
    if (is_removed && change.member.address.empty() && change.member.name == node_.options().published.name) {
      end(id, {});
    } else {
      end(id, v1::Error{is_unknown ? v1::ErrorCode::unknown : v1::ErrorCode::stopped, "the node has stopped"});
    }
  }
}

}  // namespace quorate::library
