#include "cluster/membership/auto_join.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "cluster/discovery/forcing_order.h"
#include "net/peer/handshake.h"
#include "node/context/service.h"

namespace quorate::cluster {
namespace {

using consensus::MemberUrls;
using group::JoinStatus;
using service::MemberChange;

// The following durations are multiples of the election timeout.
constexpr int kTimeToChange = 5;
constexpr int kTimeToConnect = 3;  // a running member reconnects within this time
// A server without data has this long to accept the member id offered to it and connect; then the member is replaced.
// It must exceed the time that such a server waits before it accepts an id (bootstrap.h).
constexpr int kTimeToTakeId = 15;
constexpr int kTimeBetweenTicks = 5;

bool is_empty(const consensus::CoreStatus& group) { return group.last.is_none() && group.leader.is_none(); }

}  // namespace

const ListedServer* entry_of(const MemberUrls& member, const service::ClusterMembers& members, const ServerList& list) {
  const ListedServer* const named = find_by_name(list, members.published_name(member.node).value_or(""));
  return named != nullptr ? named : find_by_url(list, member.urls);
}

AutoJoin::AutoJoin(node::NodeContext context, AutoJoinConfig config, const MemberSync& member_sync, group::Host& host,
                   env::Transport& transport)
    : context_(std::move(context)),
      config_(std::move(config)),
      member_sync_(member_sync),
      members_(member_sync.members()),
      host_(host),
      transport_(transport),
      compare_at_(after(kTimeBetweenTicks)) {
  tick_timer_.arm(after(1));
}

AutoJoin::~AutoJoin() {
  if (changing_ != 0) {
    members_.abandon(changing_);
  }
}

Instant AutoJoin::after(int election_timeouts) const {
  return context_.clock.now() + election_timeouts * context_.election_timeout;
}

// ---- empty servers ------------------------------------------------------------------------------------------

group::JoinResponse AutoJoin::consider(std::string_view question) {
  if (std::optional<group::JoinResponse> response = respond_to_leader_query(question, host_)) {
    return *std::move(response);
  }
  if (is_name(question)) {
    return {.join_status = has_no_data() ? JoinStatus::no_data : JoinStatus::unknown,
            .listed_urls = urls_of(config_.read_list(), question)};
  }
  return {.join_status = join_status_of(question),
          .listed_urls =
              config_.is_authoritative ? hex(id_of(ForcingOrder{node::kFirstGroup}, config_.recovery_id, host_)) : ""};
}

bool AutoJoin::has_no_data() const {
  const consensus::CoreStatus status = members_.status();
  return is_empty(status) && !status.membership.all_nodes().empty() &&
         std::ranges::all_of(member_sync_.following(), is_empty, &service::FollowingGroup::status);
}

JoinStatus AutoJoin::join_status_of(std::string_view urls) {
  if (has_no_data()) {
    return JoinStatus::no_data;
  }
  const consensus::CoreStatus status = members_.status();
  const std::vector<MemberUrls> members = members_.urls();
  const auto known = std::ranges::find_if(members, [urls](const auto& one) { return has_common_url(one.urls, urls); });
  const bool has_not_started = known != members.end() && !members_.published_name(known->node);
  // Do not give the joining server its id before its addition is committed. A new leader may drop the addition, and the
  // other members would then refuse that id as a removed one.
  const bool is_addition_uncommitted = has_not_started && status.is_changing_members &&
                                       !status.membership.is_voter(known->node) &&
                                       !members_.stored_urls().contains(known->node);
  if (is_addition_uncommitted) {
    return JoinStatus::awaited;
  }
  const ServerList list = config_.read_list();
  const ListedServer* const server = find_by_url(list, urls);
  // Do not offer the member's old id if this node has ever been linked to that member, because it would then refuse the
  // new data directory. The member may have run even though the leader never saw it.
  if (has_not_started && (server == nullptr || !host_.has_known_incarnation(known->node))) {
    if (server != nullptr && status.role == consensus::Role::leader && !status.membership.is_voter(known->node)) {
      consider_replacing(known->node, {server->name, std::string(urls), server->votes}, kTimeToTakeId);
    }
    return JoinStatus::member;
  }
  if (server == nullptr) {
    return JoinStatus::not_listed;
  }
  compare_at_ = after(kTimeBetweenTicks);
  if (changing_ != 0 || corrects_own_address()) {
    return JoinStatus::awaited;
  }
  const ListedServer* const owner = known == members.end() ? nullptr : entry_of(*known, members_, list);
  // The requester's address is stored for an existing member, but the list now gives that member another address.
  if (owner != nullptr && owner != server) {
    if (config_.list_decides_addresses) {
      correct_address(known->node, *owner);
    }
    return JoinStatus::awaited;
  }
  if (status.role != consensus::Role::leader && !has_not_started) {
    return JoinStatus::awaited;
  }
  const ListedServer requester{server->name, std::string(urls), server->votes};
  if (const NodeId lost = known != members.end() ? known->node : predecessor_of(*server, list); !lost.is_none()) {
    consider_replacing(lost, requester, kTimeToConnect);
  } else {
    change(
        {.kind = requester.votes ? MemberChange::Kind::add : MemberChange::Kind::add_learner, .urls = requester.urls},
        requester.name + " joins the cluster");
  }
  return JoinStatus::awaited;
}

/// Returns the member that `server` would replace: the one with the same name. Failing that, it can be a member that
/// has never started (and so has no name) and never will, because no list entry has its address.
NodeId AutoJoin::predecessor_of(const ListedServer& server, const ServerList& list) const {
  NodeId nameless;
  for (const MemberUrls& member : members_.urls()) {
    const std::optional<std::string> name = members_.published_name(member.node);
    if (name == server.name) {
      return member.node;
    }
    const bool is_unlisted = !name && config_.list_decides_addresses && find_by_url(list, member.urls) == nullptr;
    if (is_unlisted && !members_.is_linked(member.node)) {
      nameless = member.node;
    }
  }
  return nameless;
}

std::vector<peer::MemberNames> AutoJoin::listed_names() const {
  const ServerList list = config_.read_list();
  std::vector<peer::MemberNames> names;
  std::set<const ListedServer*> taken{find_by_url(list, config_.own_urls)};
  std::vector<NodeId> nameless;
  for (const MemberUrls& member : members_.urls()) {
    if (const ListedServer* const server = entry_of(member, members_, list)) {
      names.push_back({member.node, server->name, server->urls});
      taken.insert(server);
    } else if (member.node != context_.self && !members_.published_name(member.node)) {
      nameless.push_back(member.node);
    }
  }
  for (const ListedServer& server : list) {
    // After a crash, a member's name may exist only in log entries that cannot be applied until a leader is elected.
    // Any unmatched list entry may then belong to that member.
    if (!taken.contains(&server)) {
      for (const NodeId member : nameless) {
        names.push_back({member, server.name, server.urls});
      }
    }
    names.push_back({NodeId(), server.name, server.urls});
  }
  return names;
}

/// Replaces a disconnected member whose server claims to have lost its data. The join request alone proves nothing,
/// because any host can send one with that server's URLs. So this first queries the server at its listed address.
void AutoJoin::consider_replacing(NodeId member, const ListedServer& server, int timeout) {
  if (members_.is_linked(member)) {
    replaceable_at_.erase({member, timeout});
    return;
  }
  const Instant replaceable = replaceable_at_.emplace(std::pair(member, timeout), after(timeout)).first->second;
  const std::string listed = urls_of(config_.read_list(), server.name);
  if (is_querying_ || context_.clock.now() < replaceable || listed.empty()) {
    return;
  }
  is_querying_ = true;
  members_query_ = std::make_unique<peer::MembersQuery>(context_.loop, context_.clock, transport_,
                                                        [this, member, server] { on_server_reported(member, server); });
  members_query_->join_as(config_.own_urls);
  members_query_->send_query({group::address_of({member, listed})}, kTimeToConnect * context_.election_timeout);
}

void AutoJoin::on_server_reported(NodeId member, const ListedServer& server) {
  is_querying_ = false;
  const Result<Buffer>& bytes = members_query_->outcomes().front().response;
  const std::optional<group::MembersReply> response = group::members_reply_in(bytes);
  const bool has_lost_data = response && response->join_status == JoinStatus::no_data;
  if (has_lost_data && changing_ == 0 && !members_.is_linked(member)) {
    change({.kind = MemberChange::Kind::replace, .urls = server.urls, .replaced = member},
           server.name +
               (host_.has_known_incarnation(member) || members_.published_name(member) ? " has lost its data"
                                                                                       : " has not started") +
               ", and is replaced by a new member");
  }
}

void AutoJoin::change(MemberChange wanted, std::string what) {
  changed_ = std::move(what);
  changing_ = members_.change(std::move(wanted), after(kTimeToChange),
                              service::ResponseCallback::to<&AutoJoin::on_changed>(this));
}

/// Called when a membership change has completed. A failure is only reported, because the server that asked to join
/// will ask again. It may be temporary: a newly started member counts toward the quorum check only after a few seconds.
void AutoJoin::on_changed(std::uint64_t, const service::Response& response) {
  changing_ = 0;
  if (response.outcome == service::Outcome::ok) {
    std::erase_if(replaceable_at_,
                  [now = members_.status().membership](const auto& one) { return !now.contains(one.first.first); });
    context_.notify({.message = "membership changed to match " + list_name_, .fields = {{"change", changed_}}});
  } else if (std::exchange(refused_, changed_) != changed_) {
    context_.notify({.severity = node::Severity::warning,
                     .message = "cannot change the membership to match " + list_name_ + " yet",
                     .fields = {{"change", changed_},
                                {"next",
                                 "the change is retried, and needs a majority of each service; if a server is "
                                 "permanently lost, remove it first: " +
                                     config_.member_command + " remove NAME"}}});
  }
}

// ---- addresses ----------------------------------------------------------------------------------------------

void AutoJoin::on_tick(std::uint64_t) {
  tick_timer_.arm(after(kTimeBetweenTicks));
  if (!has_compared_ && !members_.status().leader.is_none() && changing_ == 0) {
    has_compared_ = compare();
  }
}

/// If this server is the only member, updates its stored peer address from the server list, and returns true if it
/// did. A lone member works with a wrong address, but joining servers need the right one.
bool AutoJoin::corrects_own_address() {
  const std::vector<MemberUrls> members = members_.urls();
  if (members.size() != 1 || members.front().node != context_.self) {
    return false;
  }
  if (is_wildcard(config_.own_urls) || has_common_url(members.front().urls, config_.own_urls)) {
    return false;
  }
  change({.kind = MemberChange::Kind::update, .node = context_.self, .urls = config_.own_urls},
         "this server now has the address from " + list_name_);
  return true;
}

/// Updates the other members' addresses to match `list`. This server's own entry is skipped, because it may be only a
/// listen address. The other servers correct this server's address from their own lists.
bool AutoJoin::corrects_other_address(const ServerList& list) {
  const std::vector<MemberUrls> members = members_.urls();
  bool must_wait = false;
  for (const MemberUrls& member : members) {
    const ListedServer* const server = entry_of(member, members_, list);
    if (member.node == context_.self || server == nullptr || has_common_url(server->urls, member.urls)) {
      continue;
    }
    // The new address may still belong to another member, for example if two servers swap addresses. In that case this
    // server first moves to a placeholder address, which frees its old one.
    const bool is_taken =
        std::ranges::any_of(members, [server](const auto& one) { return has_common_url(one.urls, server->urls); });
    const ListedServer next{server->name, is_taken ? "http://" + server->name + ".invalid:1" : server->urls};
    if (next.urls != member.urls) {
      correct_address(member.node, next);
      return true;
    }
    must_wait = true;
  }
  return must_wait;
}

void AutoJoin::correct_address(NodeId member, const ListedServer& server) {
  change({.kind = MemberChange::Kind::update, .node = member, .urls = server.urls},
         server.name + " has the address " + server.urls + " now");
}

bool AutoJoin::compare() {
  const ServerList list = config_.read_list();
  if (corrects_own_address() || (config_.list_decides_addresses && corrects_other_address(list))) {
    return false;
  }
  if (context_.clock.now() < compare_at_) {
    return false;
  }
  if (config_.is_authoritative) {
    return true;  // such a list needs no operator to resolve a difference
  }
  std::set<std::string> present;
  for (const MemberUrls& member : members_.urls()) {
    if (const ListedServer* const server = entry_of(member, members_, list)) {
      present.insert(server->name);
      continue;
    }
    context_.notify({.severity = node::Severity::warning,
                     .message = "a server of the cluster is not in zoo.cfg, and remains a member",
                     .fields = {{"server", member.urls},
                                {"next", "add its line, or remove it: " + config_.member_command + " remove " +
                                             hex(member.node.value())}}});
  }
  std::string missing;
  for (const ListedServer& server : list) {
    if (!present.contains(server.name)) {
      missing += (missing.empty() ? "" : ", ") + server.name;
    }
  }
  if (!missing.empty()) {
    context_.notify({.severity = node::Severity::warning,
                     .message = "servers of zoo.cfg are not in the cluster yet",
                     .fields = {{"servers", missing},
                                {"next",
                                 "start each of them with the same server.N lines and its myid. Only a server without "
                                 "data joins. If one has data, find out first whether this cluster lacks it"}}});
  }
  return true;
}

// ---- mistaken bootstrap -------------------------------------------------------------------------------------

/// A server that finds no other servers at its first start bootstraps a new cluster. The others may later refuse its
/// links, because they already have data or another cluster id. If its own log is still empty after a timeout, it
/// restarts the bootstrap. A server that knows a leader does not: it may be receiving a snapshot, while another new
/// member does not know it yet.
void AutoJoin::on_peer_rejected() {
  if (!rejection_timer_.is_armed() && members_.status().last.is_none()) {
    rejection_timer_.arm(after(kTimeToConnect));
  }
}

void AutoJoin::on_rejected_for_long(std::uint64_t) {
  if (is_empty(members_.status())) {
    config_.restart_bootstrap();
  }
}

}  // namespace quorate::cluster
