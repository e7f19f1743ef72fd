#include "node/copied_disks/member_move.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace quorate::node {
namespace {

constexpr int kMoveTicksPerElectionTimeout = 10;
constexpr int kElectionTimeoutsPerUpdate = 5;

bool are_same_urls(std::string_view one, std::string_view other) {
  return std::ranges::is_permutation(split_items(one), split_items(other));
}

}  // namespace

MemberMove::MemberMove(const NodeAccess& node, NodeEvents& events, const group::Environment& environment)
    : RedirectingTransport(node, environment.transport),
      events_(events),
      timer_(environment.loop, Callback<>::to<&MemberMove::on_tick>(this)) {}

void MemberMove::stop() {
  timer_.cancel();
  if (updating_ != 0) {
    node_.member_sync().members().abandon(std::exchange(updating_, 0));
  }
}

// ---- finding the members --------------------------------------------------------------------------------

const cluster::ListedServer* MemberMove::line_of(NodeId member) const {
  const NodeOptions& options = node_.options();
  const std::string name = member == options.identity.self
                               ? options.start.name
                               : node_.member_sync().members().published_name(member).value_or("");
  return cluster::find_by_name(options.new_addresses, name);
}

cluster::ServerList MemberMove::possible_lines_of(NodeId member) const {
  if (const cluster::ListedServer* const line = line_of(member)) {
    return {*line};
  }
  cluster::ServerList lines = node_.options().new_addresses;
  for (const consensus::MemberUrls& other : node_.host().member_urls()) {
    if (const cluster::ListedServer* const taken = line_of(other.node)) {
      std::erase_if(lines, [taken](const cluster::ListedServer& line) { return line.name == taken->name; });
    }
  }
  return lines;
}

bool MemberMove::is_redirected(const consensus::MemberUrls& member) const {
  return !left_behind_ || left_behind_->contains({member.node, member.urls});
}

std::vector<std::string> MemberMove::candidates_for(std::string_view address) {
  const std::vector<consensus::MemberUrls> members = node_.host().member_urls();
  const auto member = std::ranges::find(members, address, group::address_of);
  if (member == members.end() || !is_redirected(*member)) {
    return {std::string(address)};
  }
  std::vector<std::string> candidates;
  for (const cluster::ListedServer& line : possible_lines_of(member->node)) {
    candidates.push_back(group::address_of({member->node, line.urls}));
  }
  return candidates;
}

std::vector<peer::MemberNames> MemberMove::listed_names() const {
  std::vector<peer::MemberNames> names;
  for (const consensus::MemberUrls& member : node_.host().member_urls()) {
    if (is_redirected(member)) {
      for (const cluster::ListedServer& line : possible_lines_of(member.node)) {
        names.push_back({member.node, line.name, line.urls});
      }
    }
  }
  return names;
}

// ---- storing the addresses ------------------------------------------------------------------------------

/// A member whose new address still belongs to another one waits. If all wait, they have swapped their addresses, and
/// one of them moves to a placeholder first.
std::optional<service::MemberChange> MemberMove::next_update() const {
  const std::vector<consensus::MemberUrls> members = node_.member_sync().members().urls();
  std::optional<service::MemberChange> makes_room;
  for (const consensus::MemberUrls& member : members) {
    const cluster::ListedServer* const line = line_of(member.node);
    if (line == nullptr || are_same_urls(line->urls, member.urls)) {
      continue;
    }
    const auto holder = std::ranges::find_if(members, [&](const consensus::MemberUrls& other) {
      return other.node != member.node && cluster::has_common_url(other.urls, line->urls);
    });
    if (holder == members.end()) {
      return service::MemberChange{
          .kind = service::MemberChange::Kind::update, .node = member.node, .urls = line->urls};
    }
    makes_room = {.kind = service::MemberChange::Kind::update,
                  .node = holder->node,
                  .urls = "http://" + hex(holder->node.value()) + ".invalid:1"};
  }
  return makes_room;
}

void MemberMove::on_tick(std::uint64_t) {
  const NodeContext& context = node_.context();
  timer_.arm(context.clock.now() + context.election_timeout / kMoveTicksPerElectionTimeout);
  service::ClusterMembers& members = node_.member_sync().members();
  if (updating_ != 0 || members.status().leader.is_none() || members.status().is_changing_members) {
    return;
  }
  if (std::optional<service::MemberChange> update = next_update()) {
    updating_ =
        members.change(std::move(*update), context.clock.now() + kElectionTimeoutsPerUpdate * context.election_timeout,
                       service::ResponseCallback::to<&MemberMove::on_updated>(this));
  } else {
    finish();
  }
}

/// The next tick repeats an update that has failed.
void MemberMove::on_updated(std::uint64_t, const service::Response& /*response*/) { updating_ = 0; }

void MemberMove::finish() {
  timer_.cancel();
  left_behind_.emplace();
  for (const consensus::MemberUrls& member : node_.host().member_urls()) {
    const bool is_listed = cluster::find_by_url(node_.options().new_addresses, member.urls) != nullptr;
    if (line_of(member.node) == nullptr && !is_listed) {
      left_behind_->emplace(member.node, member.urls);
    }
  }
  events_.on_moved();
}

}  // namespace quorate::node
