#include "node/member_group.h"

#include <algorithm>
#include <utility>

#include "node/node.h"

namespace quorate::node {
namespace {

constexpr std::uint8_t kPublishCommand = 1;
constexpr std::uint8_t kListCommand = 2;
constexpr std::uint8_t kPlacementCommand = 3;

}  // namespace

MemberGroup::MemberGroup(Node& node)
    : node_(node),
      context_(node.options().service, kGroup, node.identity().self, node.incarnation(), node.environment().clock,
               node.environment().loop, node.environment().traces, *this),
      state_machine_(kGroup, node.environment().records, *this) {}

Status MemberGroup::open() {
  QUORATE_TRY(node_.start_group(*this, {.id = kGroup, .is_quiet = false, .members = this}, state_machine_, engine_));
  engine_.attach(node_.host().replica(kGroup));
  report_version();
  return {};
}

health::ServiceReport MemberGroup::health() const { return {.quorum_sizes = context_.config.quorum_sizes}; }

Ticket MemberGroup::change(service::MemberChange wanted, Instant deadline, service::ResponseCallback to) {
  return has_started(context_.self) ? engine_.change_members(std::move(wanted), deadline, to)
                                    : engine_.refuse(service::Outcome::catching_up, {}, to);
}

Ticket MemberGroup::confirm(Instant deadline, service::ResponseCallback to) {
  return engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, deadline, to);
}

Ticket MemberGroup::publish(const service::PublishedMember& member, Instant deadline, service::ResponseCallback to) {
  const cluster::ClusterIdentity& identity = node_.identity();
  const auto initial_members = identity.bootstrapped ? identity.member_urls() : std::vector<consensus::MemberUrls>();
  const Version allowed = context_.config.allowed_version(context_.replica->version());
  return engine_.write(kPublishCommand,
                       cluster::MemberTable::publication(context_.self, allowed, member, initial_members), deadline, to,
                       /*while_behind=*/true);
}

Ticket MemberGroup::list_group(GroupId group, Instant deadline, service::ResponseCallback to) {
  const consensus::CoreStatus now = status();
  if (!has_started(context_.self) || now.is_changing_members || now.membership.is_joint()) {
    return engine_.refuse(service::Outcome::catching_up, {}, to);
  }
  return engine_.write(kListCommand, cluster::MemberTable::listing(group, now.membership), deadline, to);
}

Ticket MemberGroup::change_placement(Buffer command, Instant deadline, service::ResponseCallback to) {
  return engine_.write(kPlacementCommand, std::move(command), deadline, to);
}

std::uint64_t MemberGroup::decide(std::uint8_t kind, ByteView /*request*/) const {
  if (kind == kListCommand || kind == kPlacementCommand) {
    listing_until_ = context_.clock.now() + context_.config.election_timeout / 2;
  }
  return 0;
}

bool MemberGroup::may_list_more() const {
  return context_.clock.now() < listing_until_ || state_machine_.applied() < status().last;
}

std::vector<consensus::MemberUrls> MemberGroup::urls() const {
  std::vector<consensus::MemberUrls> urls = context_.replica->member_urls();
  std::erase_if(urls, [members = status().membership](const auto& one) { return !members.contains(one.node); });
  return urls;
}

bool MemberGroup::is_linked(NodeId member) const {
  return member == context_.self || context_.replica->linked_since(member).has_value();
}

std::optional<Version> MemberGroup::first_version_of(std::uint8_t kind, ByteView /*request*/) const {
  const bool is_known = kind == kPublishCommand || kind == kListCommand || kind == kPlacementCommand;
  return is_known ? std::optional<Version>(0) : std::nullopt;
}

void MemberGroup::on_command_applied(const group::RequestOrigin& origin) {
  if (service::Request* request = engine_.on_applied(origin); request != nullptr) {
    engine_.complete(*request, {});
  }
  report_version();
  changed_();
}

void MemberGroup::on_replaced() {
  engine_.on_state_replaced();
  report_version();
  changed_();
}

void MemberGroup::report_version() {
  if (context_.replica == nullptr) {
    return;  // the log is being replayed
  }
  const Version version = state_machine_.table().version();
  if (version > context_.replica->version()) {
    node_.stop_with({ErrorCode::newer_format, "all members had version " + std::to_string(version) +
                                                  ", so the cluster has it now; start this node with that program"});
  } else {
    context_.replica->set_cluster_version(version);
  }
}

}  // namespace quorate::node
