#include "zookeeper/service/config_node.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "consensus/quorum/weights.h"
#include "env/address.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

constexpr Duration kCompareInterval = std::chrono::milliseconds(300);
/// Used instead of kCompareInterval at startup, while /zookeeper/config is still incomplete.
constexpr Duration kFirstInterval = std::chrono::milliseconds(20);
/// After this time, clients are served even if /zookeeper/config is incomplete. A hung member must not lock them out.
constexpr Duration kLongestWait = std::chrono::seconds(3);
constexpr Duration kConfigWriteTimeout = std::chrono::seconds(2);

/// True if `own` is a wildcard address with the same port as `known`. In that case `known` should be kept,
/// because it is more specific: a client may have set it with `reconfig`.
bool has_same_port(std::string_view known, std::string_view own) {
  return env::is_wildcard(env::host_of(own)) && env::port_of(known) == env::port_of(own);
}

}  // namespace

void ConfigNode::start() {
  if (!config_.client_address.empty()) {
    compare_after(kFirstInterval);
  }
}

void ConfigNode::check() {
  if (!admits_clients_ && timer_.is_armed()) {
    compare_after({});
  }
}

bool ConfigNode::must_client_wait() {
  if (!admits_clients_ && !waited_since_) {
    admits_clients_ = is_complete();
    waited_since_ = context_.clock.now();
    check();
  }
  return !admits_clients_;
}

Ensemble ConfigNode::written() const {
  const tree::NodeTable& nodes = store_.tree().nodes();
  return Ensemble::parse(nodes.data(nodes.find(tree::kConfigPath)).value_or(ByteView()));
}

bool ConfigNode::needs_addresses(const Ensemble& ensemble) const {
  return config_.announces_client_address ||
         !std::ranges::all_of(ensemble.servers, &std::string::empty, &EnsembleServer::clients);
}

bool ConfigNode::is_complete() const {
  const consensus::Membership members = context_.replica->status().membership;
  const Ensemble present = written();
  if (members.all_nodes() == std::vector{context_.self} && present.servers.empty() && !config_.lists_single_server) {
    return true;
  }
  const auto is_missing = [&](const consensus::MemberUrls& member) {
    const auto line = std::ranges::find(present.servers, member_address(member.urls), &EnsembleServer::address);
    const bool runs = member.node == context_.self || context_.replica->linked_since(member.node).has_value();
    if (!members.contains(member.node)) {
      return false;
    }
    if (line == present.servers.end()) {
      return true;
    }
    return runs && line->clients.empty() && needs_addresses(present);
  };
  return members.contains(context_.self) && std::ranges::none_of(context_.replica->member_urls(), is_missing);
}

std::optional<Ensemble> ConfigNode::correct(const Ensemble& present) const {
  const consensus::CoreStatus status = context_.replica->status();
  const std::vector<NodeId> members = status.membership.all_nodes();
  if (status.is_changing_members || status.membership.is_joint() || !status.membership.contains(context_.self)) {
    return std::nullopt;
  }
  const bool is_standalone = members.size() == 1 && present.servers.empty();
  if (is_standalone && !config_.lists_single_server) {
    return std::nullopt;
  }
  std::vector<EnsembleMember> wanted;
  std::string own;
  for (const consensus::MemberUrls& member : context_.replica->member_urls()) {
    if (status.membership.contains(member.node)) {
      const std::string address = member_address(member.urls);
      if (std::ranges::count(wanted, address, &EnsembleMember::address) != 0) {
        // Two members share an address: a lost member is about to be removed, and its replacement has already joined.
        return std::nullopt;
      }
      wanted.push_back({address, status.membership.is_voter(member.node),
                        config_.find_server_id ? config_.find_server_id(member.node, address) : std::nullopt});
      if (const auto* const weight = quorum::find_weight(status.membership.weights, member.node)) {
        wanted.back().group = weight->group;
        wanted.back().weight = weight->weight;
      }
      own = member.node == context_.self ? address : own;
    }
  }
  Ensemble next{present.servers, store_.zxid()};
  if (context_.leadership.is_leader()) {
    if (wanted.size() != members.size()) {
      return std::nullopt;  // some member's peer address is not known yet
    }
    next.servers = keep_known(present, wanted);
    for (EnsembleServer& server : next.servers) {
      const auto known = config_.client_addresses.find(server.address);
      if (server.clients.empty() && known != config_.client_addresses.end()) {
        server.clients = known->second;
      }
      // Use zoo.cfg's election port only for a new server, because `reconfig` may have changed an existing server's
      // port after the file was read.
      const auto port = config_.election_ports.find(server.address);
      if (port != config_.election_ports.end() &&
          std::ranges::count(present.servers, server.address, &EnsembleServer::address) == 0) {
        server.second_port = port->second;
      }
    }
  }
  const auto line = std::ranges::find(next.servers, own, &EnsembleServer::address);
  if (line != next.servers.end() && needs_addresses(next) && !has_same_port(line->clients, config_.client_address)) {
    line->clients = config_.client_address;
  }
  return next.servers == present.servers ? std::nullopt : std::optional(std::move(next));
}

void ConfigNode::compare(std::uint64_t) {
  const auto is_wait_over = [&] { return is_complete() || context_.clock.now() - *waited_since_ >= kLongestWait; };
  if (!admits_clients_ && waited_since_ && is_wait_over()) {
    admits_clients_ = true;
    on_complete_();
  }
  const bool has_leader = context_.leadership.has_leader();
  const std::optional<Ensemble> next = has_leader ? correct(written()) : std::nullopt;
  if (!next) {
    compare_after(has_leader && !admits_clients_ && !is_complete() ? kFirstInterval : kCompareInterval);
    return;
  }
  const tree::NodeIndex node = store_.tree().nodes().find(tree::kConfigPath);
  tree::JuteWriter body;
  body.string(tree::kConfigPath);
  body.buffer(next->text());
  body.int32(store_.tree().nodes().history(node).version);
  static_cast<void>(engine_.write(std::to_underlying(tree::CommandKind::tool),
                                  encode(tree::ToolCommand{std::to_underlying(tree::Operation::set_data), body.view()}),
                                  context_.clock.now() + kConfigWriteTimeout,
                                  service::ResponseCallback::to<&ConfigNode::on_written>(this)));
}

void ConfigNode::on_written(std::uint64_t, const service::Response& /*response*/) {
  if (!context_.is_stopped) {
    compare_after(admits_clients_ ? kCompareInterval : kFirstInterval);
  }
}

}  // namespace quorate::zookeeper
