#include "cluster/membership/unlisted_members.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cluster/membership/auto_join.h"

namespace quorate::cluster {
namespace {

// In election timeouts.
constexpr int kTimeToAskOthers = 2;
constexpr int kTimeToRemove = 5;
constexpr int kTimeToSettle = 30;

}  // namespace

UnlistedMembers::UnlistedMembers(node::NodeContext context, std::function<ServerList()> read_list,
                                 const MemberSync& member_sync, env::Transport& transport)
    : context_(std::move(context)),
      read_list_(std::move(read_list)),
      member_sync_(member_sync),
      members_(member_sync.members()),
      transport_(transport) {
  refresh();
  tick_timer_.arm(context_.clock.now());
}

UnlistedMembers::~UnlistedMembers() {
  if (removing_ != 0) {
    members_.abandon(removing_);
  }
}

bool UnlistedMembers::contains(NodeId member) const { return does_list_count_ && may_contain(member); }

bool UnlistedMembers::may_contain(NodeId member) const { return std::ranges::count(unlisted_, member) > 0; }

group::JoinStatus UnlistedMembers::respond_to_job(std::string_view question) {
  const ServerList list = refresh(question);
  const consensus::CoreStatus cluster = members_.status();
  if (cluster.last.is_none()) {
    return group::JoinStatus::no_data;
  }
  const auto has_former_member = [&cluster](const service::FollowingGroup& group) {
    const auto is_member = [&cluster](NodeId node) { return cluster.membership.contains(node); };
    return group.status.is_changing_members || !std::ranges::all_of(group.status.membership.all_nodes(), is_member);
  };
  // A list with other servers is stale, and this node might still add them.
  const bool is_done = names_all_of(question, list) && unlisted_.empty() && !cluster.is_changing_members &&
                       std::ranges::none_of(member_sync_.following(), has_former_member);
  return is_done ? group::JoinStatus::member : group::JoinStatus::awaited;
}

std::vector<NodeId> UnlistedMembers::find_unlisted(const ServerList& list) const {
  std::vector<NodeId> unlisted;
  for (const consensus::MemberUrls& member : members_.urls()) {
    if (entry_of(member, members_, list) == nullptr) {
      unlisted.push_back(member.node);
    }
  }
  std::ranges::sort(unlisted, {},
                    [this](NodeId node) { return std::tuple(members_.is_linked(node), node == context_.self, node); });
  return unlisted;
}

bool UnlistedMembers::do_all_vote(const ServerList& list) const {
  const consensus::Membership membership = members_.status().membership;
  const auto is_listed_voter = [&](const consensus::MemberUrls& member) {
    return membership.is_voter(member.node) && entry_of(member, members_, list) != nullptr;
  };
  return std::cmp_greater_equal(std::ranges::count_if(members_.urls(), is_listed_voter), list.size());
}

ServerList UnlistedMembers::refresh(std::string_view question) {
  ServerList list = read_list_();
  const Instant now = context_.clock.now();
  if (std::string query = removal_query(list); query != list_query_) {
    list_query_ = std::move(query);
    list_counts_at_ = now + kTimeToSettle * context_.election_timeout;
  }
  if (question == list_query_) {
    list_counts_at_ = now;
  }
  does_list_count_ = now >= list_counts_at_;
  unlisted_ = find_unlisted(list);
  for (const consensus::MemberUrls& member : members_.urls()) {
    if (entry_of(member, members_, list) != nullptr) {
      once_listed_.insert(member.node);
    }
  }
  return list;
}

void UnlistedMembers::on_tick(std::uint64_t) {
  tick_timer_.arm(context_.clock.now() + context_.election_timeout);
  const ServerList list = refresh();
  if (!does_list_count_ && members_.status().role == consensus::Role::leader) {
    announce_removals();
  }
  const bool may_begin_removal = does_list_count_ && !unlisted_.empty() && !is_querying_ && removing_ == 0;
  if (may_begin_removal && members_.status().role == consensus::Role::leader && do_all_vote(list)) {
    ask_others_about(unlisted_.front(), list);
  }
}

void UnlistedMembers::announce_removals() {
  if (unlisted_.empty() || std::exchange(announced_query_, list_query_) == list_query_) {
    return;
  }
  const auto name_of = [this](NodeId member) { return members_.published_name(member).value_or(hex(member.value())); };
  context_.notify(
      {.severity = node::Severity::warning,
       .message = "members that are not in the members file will be removed",
       .fields = {{"members", join(unlisted_, ", ", name_of)},
                  {"after", std::to_string(kTimeToSettle) + " election timeouts without a change of the file"},
                  {"next", "if the file is incomplete, restore it now"}}});
}

void UnlistedMembers::ask_others_about(NodeId member, const ServerList& list) {
  std::vector<std::string> addresses;
  for (const consensus::MemberUrls& other : members_.urls()) {
    const ListedServer* const listed = entry_of(other, members_, list);
    // A stored address may belong to the cluster from which this disk was copied, unless its member is connected.
    if (other.node != context_.self && (listed != nullptr || members_.is_linked(other.node))) {
      addresses.push_back(group::address_of({other.node, listed != nullptr ? listed->urls : other.urls}));
    }
  }
  // A member that has never started has no name, so no server lists it. It has no data to lose either.
  removed_name_ = members_.published_name(member).value_or(hex(member.value()));
  is_querying_ = true;
  members_query_ = std::make_unique<peer::MembersQuery>(context_.loop, context_.clock, transport_,
                                                        [this, member] { on_responses(member); });
  members_query_->join_as(removed_name_);
  addresses.empty() ? on_responses(member)
                    : members_query_->send_query(addresses, kTimeToAskOthers * context_.election_timeout);
}

/// Only two servers are sure to list a new member: the member itself, and the server that added it. Both may be down.
bool UnlistedMembers::may_be_new(NodeId member) const {
  const std::vector<consensus::MemberUrls> members = members_.urls();
  const auto urls = std::ranges::find(members, member, &consensus::MemberUrls::node);
  if (once_listed_.contains(member) || urls == members.end()) {
    return false;
  }
  bool is_any_silent = false;
  for (const peer::MembersQuery::Outcome& outcome : members_query_->outcomes()) {
    if (!group::members_reply_in(outcome.response)) {
      is_any_silent = true;
    } else if (outcome.address == group::address_of(*urls)) {
      return false;
    }
  }
  return is_any_silent;
}

void UnlistedMembers::on_responses(NodeId member) {
  is_querying_ = false;
  const auto lists_it = [](const peer::MembersQuery::Outcome& outcome) {
    const std::optional<group::MembersReply> response = group::members_reply_in(outcome.response);
    return response && !response->listed_urls.empty();
  };
  if (std::ranges::any_of(members_query_->outcomes(), lists_it)) {
    return;
  }
  if (may_be_new(member)) {
    report_delay("a server that does not respond may have a newer members file");
    return;
  }
  if (refresh(); contains(member)) {
    removing_ = members_.change({.kind = service::MemberChange::Kind::remove, .node = member},
                                context_.clock.now() + kTimeToRemove * context_.election_timeout,
                                service::ResponseCallback::to<&UnlistedMembers::on_removed>(this));
  }
}

void UnlistedMembers::on_removed(std::uint64_t, const service::Response& response) {
  removing_ = 0;
  if (response.outcome == service::Outcome::ok) {
    context_.notify(
        {.message = "removed a member that is not in the members file", .fields = {{"member", removed_name_}}});
  } else if (response.outcome == service::Outcome::member_is_needed) {
    report_delay(std::string(response.body.view()));
  } else {
    report_delay("the remaining members must be connected, and form a quorum");
  }
}

void UnlistedMembers::report_delay(std::string why) {
  if (std::exchange(refused_name_, removed_name_) != removed_name_) {
    context_.notify({.severity = node::Severity::warning,
                     .message = "cannot remove a member that is not in the members file yet",
                     .fields = {{"member", removed_name_},
                                {"why", std::move(why)},
                                {"next", "the removal is retried; do not stop this member until then"}}});
  }
}

}  // namespace quorate::cluster
