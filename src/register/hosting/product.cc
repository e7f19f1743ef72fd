#include "register/hosting/product.h"

#include <algorithm>
#include <string>
#include <utility>

#include "env/timer.h"
#include "node/health/cluster_summary.h"
#include "register/api/api.h"
#include "server/client_port.h"
#include "server/members_port.h"
#include "server/metrics/node_metrics.h"

namespace quorate::write_once {
namespace {

constexpr Duration kMajorityTimeout = std::chrono::seconds(3);
constexpr Duration kPauseBeforeRetry = std::chrono::milliseconds(50);

class HostedRegister final : public server::HostedService {
 public:
  explicit HostedRegister(const server::ServiceContext& context)
      : context_(context),
        node_(context.node),
        loop_(*context.resources.loop),
        service_({.max_value_bytes = context.clients.max_request_bytes}, loop_, loop_),
        keys_(service_) {}

  [[nodiscard]] std::string name() const override { return "register"; }
  [[nodiscard]] Status open() override {
    QUORATE_TRY(node_.start_cells(*this, node::kFirstGroup, keys_, service_));
    service_.attach(node_.host().cells(node::kFirstGroup), keys_);
    return {};
  }
  void start(const std::function<void()>& ready) override {
    ready_ = ready;
    query_majority(0);
  }
  [[nodiscard]] health::ServiceReport health() const override {
    return {.needs_leader = false,
            .quorum_sizes = node_.identity().quorum_sizes,
            .recovery_advice = "its members cannot be replaced, so create a new cluster (docs/library/register.md)"};
  }
  [[nodiscard]] bool has_pending_requests() const override { return service_.pending() > 0; }
  void shut_down() override {}
  void close() override {
    retry_timer_.cancel();
    port_.reset();
    api_.reset();
  }

  [[nodiscard]] Status listen() override {
    api_ = std::make_unique<Api>(service_, loop_, context_.metrics, [this] { return cluster_version(); });
    api_->serve_description([this] {
      constexpr std::uint32_t kKeysField = 14;
      return server::describe_cluster(node_, cluster_version(), codec::FieldWriter().number(kKeysField, keys_.size()));
    });
    port_ = std::make_unique<server::ClientPort>(context_, *api_, *api_);
    return port_->listen_at_client_urls(*api_);
  }
  void begin_graceful_stop() override {
    retry_timer_.cancel();
    port_->begin_graceful_stop();
  }
  [[nodiscard]] bool has_clients() const override { return port_->has_clients(); }
  void add_metrics(server::Metrics& metrics) const override {
    metrics.gauge("quorate_cluster_version", server::kClusterVersionHelp, cluster_version());
    metrics.gauge("quorate_register_keys", "Keys whose values are known to this member.",
                  static_cast<double>(keys_.size()));
    metrics.gauge("quorate_register_pending_requests", "Requests waiting for a response.",
                  static_cast<double>(service_.pending()));
    server::add_client_metrics(metrics, port_->clients());
  }

 private:
  /// Without a log, the members cannot agree on a cluster version. Instead, this is the lowest version of this node and
  /// its connected peers.
  [[nodiscard]] Version cluster_version() const {
    const node::NodeOptions& options = node_.options();
    return peer::lowest_version(options.service.allowed_version(options.core.version), node_.host().links());
  }

  void query_majority(std::uint64_t) {
    api_->query_majority(kMajorityTimeout, RegisterCallback::to<&HostedRegister::on_majority>(this));
  }

  void on_majority(std::uint64_t, const RegisterResponse& response) {
    using Outcome = RegisterResponse::Outcome;
    if (response.outcome == Outcome::decided || response.outcome == Outcome::not_decided) {
      ready_();
      return;
    }
    const auto linked = static_cast<std::size_t>(std::ranges::count(node_.host().links(), true, &peer::LinkStatus::up));
    const std::size_t members = node_.identity().members.size();
    const std::size_t needed = node_.identity().quorum_sizes.larger_of(members);
    context_.log.warn("waiting for a majority", {{"reachable", health::reachable_text(linked + 1, members, needed)}});
    retry_timer_.arm(loop_.now() + kPauseBeforeRetry);
  }

  const server::ServiceContext context_;
  node::Node& node_;
  posix::EventLoop& loop_;
  RegisterService service_;
  Register keys_;
  std::unique_ptr<Api> api_;
  std::unique_ptr<server::ClientPort> port_;
  std::function<void()> ready_;
  env::Timer retry_timer_{loop_, Callback<>::to<&HostedRegister::query_majority>(this)};
};

class RegisterProduct final : public server::Product {
 public:
  [[nodiscard]] Result<std::unique_ptr<server::HostedService>> make_service(
      const server::ServiceContext& context) override {
    return context.protocol.keeps_log() ? nullptr : std::make_unique<HostedRegister>(context);
  }
};

}  // namespace

std::unique_ptr<server::Product> make_register_product() { return std::make_unique<RegisterProduct>(); }

}  // namespace quorate::write_once
