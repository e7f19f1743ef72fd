#include "node/member_group.h"

#include <algorithm>
#include <utility>

#include "node/node.h"

namespace quorate::node {
namespace {

constexpr std::uint8_t kPublishCommand = 1;
constexpr std::uint8_t kListCommand = 2;

}  // namespace

MemberGroup::MemberGroup(Node& node)
    : node_(node),
      parts_(node.options().service, kGroup, node.identity().self, node.options().host.mesh.instance.incarnation,
             node.environment().clock, node.environment().loop, node.environment().traces, *this),
      machine_(kGroup, node.environment().records, *this) {}

Status MemberGroup::open() {
  QUORATE_TRY(node_.start_group(*this, {.id = kGroup, .is_quiet = false, .members = this}, machine_, engine_));
  engine_.attach(node_.host().replica(kGroup));
  tell_version();
  return {};
}

health::ServiceReport MemberGroup::health() const { return {.quorum_sizes = parts_.config.quorum_sizes}; }

service::Ticket MemberGroup::change(service::MemberChange wanted, Instant deadline, service::AnswerTo to) {
  return has_started(parts_.self) ? engine_.change_members(std::move(wanted), deadline, to)
                                  : engine_.refuse(service::Outcome::catching_up, {}, to);
}

service::Ticket MemberGroup::confirm(Instant deadline, service::AnswerTo to) {
  return engine_.barrier_read(service::RequestEngine::ReadFrom::newest, deadline, to);
}

service::Ticket MemberGroup::publish(const service::PublishedMember& member, Instant deadline, service::AnswerTo to) {
  const ClusterIdentity& identity = node_.identity();
  const auto founders = identity.founded ? identity.member_urls() : std::vector<consensus::MemberUrls>();
  return engine_.write(kPublishCommand,
                       MemberTable::publication(parts_.self, parts_.replica->version(), member, founders), deadline, to,
                       /*while_behind=*/true);
}

service::Ticket MemberGroup::list_group(GroupId group, Instant deadline, service::AnswerTo to) {
  const consensus::CoreStatus now = status();
  if (!has_started(parts_.self) || now.is_changing_members || now.membership.is_joint()) {
    return engine_.refuse(service::Outcome::catching_up, {}, to);
  }
  return engine_.write(kListCommand, MemberTable::listing(group, now.membership), deadline, to);
}

std::uint64_t MemberGroup::decide(std::uint8_t kind, ByteView /*request*/) const {
  if (kind == kListCommand) {
    listing_until_ = parts_.clock.now() + parts_.config.election_timeout / 2;
  }
  return 0;
}

bool MemberGroup::may_list_more() const {
  return parts_.clock.now() < listing_until_ || machine_.applied() < status().last;
}

std::vector<consensus::MemberUrls> MemberGroup::urls() const {
  std::vector<consensus::MemberUrls> urls = parts_.replica->member_urls();
  std::erase_if(urls, [members = status().membership](const auto& one) { return !members.contains(one.node); });
  return urls;
}

bool MemberGroup::is_linked(NodeId member) const {
  return member == parts_.self || parts_.replica->linked_since(member).has_value();
}

std::optional<Version> MemberGroup::first_version_of(std::uint8_t kind, ByteView /*request*/) const {
  return kind == kPublishCommand || kind == kListCommand ? std::optional<Version>(0) : std::nullopt;
}

void MemberGroup::on_executed(const state::RequestOrigin& origin) {
  if (service::Request* request = engine_.on_applied(origin); request != nullptr) {
    engine_.complete(*request, {});
  }
  tell_version();
  changed_();
}

void MemberGroup::on_replaced() {
  engine_.on_state_replaced();
  tell_version();
  changed_();
}

void MemberGroup::tell_version() {
  if (parts_.replica == nullptr) {
    return;  // the log is being replayed
  }
  // A program may begin with a version, if none of its members can have an older one.
  const Version version = std::max(machine_.table().version(), node_.options().host.mesh.cluster_version);
  if (version > parts_.replica->version()) {
    node_.stop_with({ErrorCode::newer_format, "all members had version " + std::to_string(version) +
                                                  ", so the cluster has it now; start this node with that program"});
  } else {
    parts_.replica->set_cluster_version(version);
  }
}

}  // namespace quorate::node
