#include "server/extra_service.h"

#include <utility>

#include "consensus/protocols/protocols.h"
#include "server/listen/client_port.h"
#include "server/listen/no_calls.h"

namespace quorate::server {
namespace {

class HostedExtraService final : public HostedService {
 public:
  HostedExtraService(const ServiceContext& context, const ExtraService& extra, const std::vector<Url>& urls,
                     const consensus::Protocol& protocol)
      : context_(context),
        extra_(extra),
        urls_(urls),
        group_{.id = extra.group, .cores = protocol.cores},
        service_(extra.make(context.node.place_of(group_))) {}

  [[nodiscard]] std::string name() const override { return extra_.name; }
  [[nodiscard]] Status open() override { return context_.node.start_following_group(*this, group_, *service_); }
  [[nodiscard]] bool is_answering() const override { return service_->pending() > 0; }
  void shut_down() override { service_->shut_down(); }
  void close() override {
    port_.reset();
    front_end_.reset();
  }
  [[nodiscard]] health::ServiceReport health() const override {
    return {.start_with = "a program that has this service",
            .quorum_sizes = context_.node.place_of(group_).config.quorum_sizes,
            .limits = port_->clients().reached_limits()};
  }

  [[nodiscard]] Status listen() override {
    front_end_ = extra_.make_front_end(*service_, *context_.home.loop);
    port_ = std::make_unique<ClientPort>(context_, no_calls_, *front_end_,
                                         [this](rpc::Output& output) { return front_end_->accept(output); });
    QUORATE_TRY(port_->listen(urls_));
    context_.log.info("listening", {{"service", extra_.name}, {"clients", urls_text(urls_)}});
    return {};
  }
  void begin_to_stop() override { port_->begin_to_stop(); }
  [[nodiscard]] bool has_clients() const override { return port_->has_clients(); }
  void add_metrics(Metrics& metrics) const override {
    metrics.gauge("quorate_service_connections", "Open connections to a hosted service.",
                  static_cast<double>(port_->clients().connection_count()), {{"service", extra_.name}});
    front_end_->add_metrics(metrics);
  }

 private:
  const ServiceContext context_;
  const ExtraService& extra_;
  const std::vector<Url>& urls_;
  const node::GroupSpec group_;
  const std::unique_ptr<service::ReplicatedService> service_;
  std::unique_ptr<FrontEnd> front_end_;
  NoCalls no_calls_;
  std::unique_ptr<ClientPort> port_;
};

class ExtraProduct final : public Product {
 public:
  explicit ExtraProduct(ExtraService extra) : extra_(std::move(extra)) {}

  [[nodiscard]] Flags flags(ServerOptions& /*server*/) override {
    Flags all = {flag(extra_.name + "-url", extra_.default_url,
                      "where clients of the service " + extra_.name + " connect", urls_)
                     .common()};
    for (Flag own : extra_.flags) {
      all.push_back(std::move(own).common());
    }
    return all;
  }
  [[nodiscard]] Status complete(ServerOptions& /*server*/, EventLog& /*log*/) override {
    return urls_.empty() ? read_value(extra_.name + "-url", extra_.default_url, urls_) : Status();
  }
  [[nodiscard]] bool is_wanted() const override { return true; }

  [[nodiscard]] Result<std::unique_ptr<HostedService>> make_service(const ServiceContext& context) override {
    const std::string_view name = extra_.protocol.empty() ? context.protocol.name() : extra_.protocol;
    const consensus::Protocol* const protocol = protocols::find(name, protocols::ordered());
    if (protocol == nullptr || !context.protocol.keeps_log()) {
      return fail(ErrorCode::invalid, "the service " + extra_.name + " and its cluster need a protocol with a log: " +
                                          protocols::names(protocols::ordered()));
    }
    return std::make_unique<HostedExtraService>(context, extra_, urls_, *protocol);
  }

 private:
  const ExtraService extra_;
  std::vector<Url> urls_;
};

}  // namespace

std::unique_ptr<Product> product_of(ExtraService service) { return std::make_unique<ExtraProduct>(std::move(service)); }

}  // namespace quorate::server
