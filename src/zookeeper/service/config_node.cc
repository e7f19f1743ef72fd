#include "zookeeper/service/config_node.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "consensus/quorum/weights.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"

namespace quorate::service {
namespace {

constexpr Duration kCompareInterval = std::chrono::milliseconds(300);
constexpr Duration kPatience = std::chrono::seconds(2);

/// A client may have given a server's address to `reconfig`, and that says more than "on all interfaces".
bool has_same_port(std::string_view known, std::string_view own) {
  constexpr std::string_view kEverywhere = "0.0.0.0";
  return own.starts_with(kEverywhere) && known.ends_with(own.substr(kEverywhere.size()));
}

}  // namespace

void ConfigNode::start() {
  if (!config_.client_address.empty()) {
    timer_ = parts_.loop.arm(parts_.clock.now() + kCompareInterval, Callback<>::to<&ConfigNode::compare>(this));
  }
}

void ConfigNode::shut_down() { parts_.loop.cancel(std::exchange(timer_, 0)); }

std::optional<Ensemble> ConfigNode::correct(const Ensemble& present) const {
  const consensus::CoreStatus status = parts_.replica->status();
  const std::vector<NodeId> members = status.membership.all_nodes();
  if (status.is_changing_members || status.membership.is_joint() || !status.membership.contains(parts_.self) ||
      (members.size() == 1 && present.servers.empty() && !config_.lists_single_server)) {
    return std::nullopt;
  }
  std::vector<EnsembleMember> wanted;
  std::string own;
  for (const consensus::MemberUrls& member : parts_.replica->member_urls()) {
    if (status.membership.contains(member.node)) {
      const std::string address = member_address(member.urls);
      const auto id = config_.server_ids.find(address);
      wanted.push_back({address, status.membership.is_voter(member.node),
                        id == config_.server_ids.end() ? std::nullopt : std::optional(id->second)});
      if (const auto* const weight = quorum::find_weight(status.membership.weights, member.node)) {
        wanted.back().group = weight->group;
        wanted.back().weight = weight->weight;
      }
      own = member.node == parts_.self ? address : own;
    }
  }
  Ensemble next{present.servers, store_.zxid()};
  if (parts_.leadership.is_leader()) {
    if (wanted.size() != members.size()) {
      return std::nullopt;  // an address is not known yet
    }
    next.servers = keep_known(present, wanted);
  }
  const bool needs_address = config_.announces_client_address ||
                             !std::ranges::all_of(next.servers, &std::string::empty, &EnsembleServer::clients);
  const auto line = std::ranges::find(next.servers, own, &EnsembleServer::address);
  if (line != next.servers.end() && needs_address && !has_same_port(line->clients, config_.client_address)) {
    line->clients = config_.client_address;
  }
  return next.servers == present.servers ? std::nullopt : std::optional(std::move(next));
}

void ConfigNode::compare(std::uint64_t) {
  timer_ = 0;
  const znode::NodeIndex node = store_.tree().nodes().find(znode::kConfigPath);
  const std::optional<Ensemble> next =
      parts_.leadership.has_leader() ? correct(Ensemble::parse(store_.tree().nodes().data(node).value_or(ByteView())))
                                     : std::nullopt;
  if (!next) {
    start();
    return;
  }
  codec::JuteWriter body;
  body.string(znode::kConfigPath);
  body.buffer(next->text());
  body.int32(store_.tree().nodes().history(node).version);
  static_cast<void>(
      engine_.write(std::to_underlying(znode::CommandKind::tool),
                    encode(znode::ToolCommand{std::to_underlying(znode::Operation::set_data), body.view()}),
                    parts_.clock.now() + kPatience, AnswerTo::to<&ConfigNode::on_written>(this)));
}

void ConfigNode::on_written(std::uint64_t, const Answer& /*answer*/) {
  if (!parts_.is_stopped) {
    start();
  }
}

}  // namespace quorate::service
