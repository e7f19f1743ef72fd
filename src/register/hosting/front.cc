#include "register/hosting/front.h"

#include <string>
#include <utility>

#include "codec/field_writer.h"
#include "node/health/survey.h"
#include "register/api/api.h"
#include "server/config/node_config.h"
#include "server/listen/client_port.h"
#include "server/metrics/node_metrics.h"
#include "server/serve.h"

namespace quorate::server {
namespace {

constexpr GroupId kRegisterGroup(1);
constexpr Duration kMajorityPatience = std::chrono::seconds(3);
constexpr Duration kPauseBeforeRetry = std::chrono::milliseconds(50);

}  // namespace

struct RegisterFront::FrontEnd {
  std::unique_ptr<register_api::Api> api;
  std::unique_ptr<ClientPort> port;
};

RegisterFront::RegisterFront(const NodeContext& node) : node_(node) {}
RegisterFront::~RegisterFront() = default;

Status RegisterFront::open_groups() {
  env_posix::EventLoop& loop = *node_.home.loop;
  const std::string protocol(node_.protocol.name());
  if (node_.options.groups != 1) {
    return fail(ErrorCode::invalid, "--groups " + std::to_string(node_.options.groups) + ": a cluster of " + protocol +
                                        " has one register; leave it out");
  }
  service_ = std::make_unique<service::RegisterService>(
      service::RegisterConfig{.max_value_bytes = node_.options.max_request_bytes}, loop, loop);
  keys_ = std::make_unique<write_once::Register>(*service_);
  QUORATE_TRY(node_.host.add_cells(
      {kRegisterGroup, node_.protocol.cores, core_config_of(node_.options, node_.identity)}, *keys_, *service_));
  service_->attach(node_.host.cells(kRegisterGroup), *keys_);
  return {};
}

Status RegisterFront::open_front_end() {
  env_posix::EventLoop& loop = *node_.home.loop;
  front_end_ = std::make_unique<FrontEnd>();
  front_end_->api =
      std::make_unique<register_api::Api>(*service_, loop, node_.metrics, [this] { return cluster_version(); });
  front_end_->api->serve_description([this] { return describe(); });
  front_end_->port = std::make_unique<ClientPort>(node_.options, *front_end_->api, *front_end_->api, loop, node_.log);
  QUORATE_TRY(front_end_->port->listen(node_.options.listen_client_urls));
  QUORATE_TRY(front_end_->port->listen(node_.options.listen_client_http_urls));
  return front_end_->port->listen_for_pages(node_.options.listen_metrics_urls, *front_end_->api);
}

void RegisterFront::start(std::function<void()> ready) {
  ready_ = std::move(ready);
  ask_majority(0);
}

std::vector<GroupId> RegisterFront::groups() const { return {kRegisterGroup}; }

void RegisterFront::ask_majority(std::uint64_t) {
  retry_timer_ = 0;
  front_end_->api->ask_majority(kMajorityPatience, service::RegisterAnswerTo::to<&RegisterFront::on_majority>(this));
}

void RegisterFront::on_majority(std::uint64_t, const service::RegisterAnswer& answer) {
  using Outcome = service::RegisterAnswer::Outcome;
  if (answer.outcome == Outcome::decided || answer.outcome == Outcome::not_decided) {
    ready_();
    return;
  }
  std::size_t reachable = 1;
  for (const peer::LinkStatus& link : node_.host.links()) {
    reachable += link.up ? 1 : 0;
  }
  const std::size_t members = node_.identity.members.size();
  node_.log.warn(
      "waiting for a majority",
      {{"reachable", health::reachable_text(reachable, members, node_.identity.quorum_sizes.larger_of(members))}});
  env_posix::EventLoop& loop = *node_.home.loop;
  retry_timer_ = loop.arm(loop.now() + kPauseBeforeRetry, Callback<>::to<&RegisterFront::ask_majority>(this));
}

void RegisterFront::begin_to_stop() {
  node_.home.loop->cancel(std::exchange(retry_timer_, 0));
  front_end_->port->begin_to_stop();
}

bool RegisterFront::has_clients() const { return front_end_->port->has_clients(); }

void RegisterFront::close_front_end() {
  node_.home.loop->cancel(std::exchange(retry_timer_, 0));
  front_end_.reset();
}

/// Without a log the members cannot agree on a version.
Version RegisterFront::cluster_version() const {
  return peer::lowest_version(node_.options.run_as_version, node_.host.links());
}

health::ServiceReport RegisterFront::health() const {
  return {.name = "register",
          .needs_leader = false,
          .quorum_sizes = node_.identity.quorum_sizes,
          .limits = front_end_->port->clients().reached_limits(),
          .way_back = "its members cannot be replaced, so create a new cluster (docs/library/register.md)"};
}

/// Without a log, a member does not know the client URLs of the others.
std::string RegisterFront::describe() const {
  const health::NodeReport report = node_.health();
  codec::FieldWriter response;
  for (const consensus::MemberUrls& member : node_.host.member_urls()) {
    const health::PeerReport* peer = report.find_peer(member.node);
    codec::FieldWriter line;
    line.number(1, member.node.value()).bytes(2, peer == nullptr ? report.name : peer->name).bytes(3, member.urls);
    response.number(4, member.node.value()).bytes(6, line.flag(7, peer != nullptr && !peer->is_linked).take());
  }
  codec::FieldWriter self;
  self.number(1, report.self.value()).bytes(2, version_number()).bytes(3, report.not_ready);
  self.number(8, report.disk.free_bytes).number(9, report.disk.total_bytes).number(12, cluster_version());
  self.number(14, keys_->size()).bytes(23, health::encode_report(report));
  const quorum::PhaseSizes sizes = node_.identity.quorum_sizes;
  return response.number(7, sizes.phase_1).number(8, sizes.phase_2).bytes(9, self.take()).take();
}

void RegisterFront::add_metrics(Metrics& metrics) const {
  metrics.gauge("quorate_cluster_version", kClusterVersionHelp, cluster_version());
  metrics.gauge("quorate_register_keys", "Keys whose value this member knows.", static_cast<double>(keys_->size()));
  metrics.gauge("quorate_register_pending_requests", "Requests that wait for an answer.",
                static_cast<double>(service_->pending()));
  add_client_metrics(metrics, front_end_->port->clients());
}

}  // namespace quorate::server
