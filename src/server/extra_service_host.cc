#include "server/extra_service_host.h"

#include <utility>

#include "consensus/protocols/protocols.h"
#include "server/listen/client_port.h"
#include "server/listen/no_calls.h"

namespace quorate::server {

struct ExtraServiceHost::Listener {
  Listener(const NodeContext& node, std::unique_ptr<FrontEnd> made)
      : front_end(std::move(made)),
        port(node.options, no_calls, *front_end, *node.home.loop, node.log,
             [this](rpc::Output& output) { return front_end->accept(output); }) {}

  std::unique_ptr<FrontEnd> front_end;
  NoCalls no_calls;
  ClientPort port;
};

ExtraServiceHost::ExtraServiceHost(const NodeContext& node, ExtraService service)
    : node_(node), extra_(std::move(service)) {}
ExtraServiceHost::~ExtraServiceHost() = default;

Status ExtraServiceHost::open_groups() {
  const consensus::Protocol* const protocol =
      extra_.protocol.empty() ? &node_.protocol : protocols::find(extra_.protocol, protocols::ordered());
  if (protocol == nullptr) {
    return fail(ErrorCode::invalid, "the service " + extra_.name + " needs the protocol " + extra_.protocol +
                                        "; those with a log are " + protocols::names(protocols::ordered()));
  }
  const service::ServicePlace place = place_of(node_, extra_.group, *protocol);
  quorum_sizes_ = place.config.quorum_sizes;
  service_ = extra_.make(place);
  return add_group(node_, extra_.name, place, *protocol, *service_);
}

Status ExtraServiceHost::open_front_end() {
  const auto chosen = node_.options.extra_urls.find(extra_.name);
  const Result<std::vector<Url>> urls =
      chosen == node_.options.extra_urls.end() ? parse_urls(extra_.name + "-url", extra_.default_url) : chosen->second;
  if (!urls) {
    return std::unexpected(urls.error());
  }
  listener_ = std::make_unique<Listener>(node_, extra_.make_front_end(*service_, *node_.home.loop));
  QUORATE_TRY(listener_->port.listen(*urls));
  node_.log.info("listening", {{"service", extra_.name}, {"clients", join(*urls)}});
  return {};
}

void ExtraServiceHost::begin_to_stop() { listener_->port.begin_to_stop(); }

bool ExtraServiceHost::has_clients() const { return listener_->port.has_clients(); }

void ExtraServiceHost::close_front_end() { listener_.reset(); }

health::ServiceReport ExtraServiceHost::health() const {
  return {.name = extra_.name,
          .start_with = "a program that has this service",
          .quorum_sizes = quorum_sizes_,
          .limits = listener_->port.clients().reached_limits()};
}

void ExtraServiceHost::add_metrics(Metrics& metrics) const {
  metrics.gauge("quorate_service_connections", "Open connections to a hosted service.",
                static_cast<double>(listener_->port.clients().connection_count()), {{"service", extra_.name}});
  listener_->front_end->add_metrics(metrics);
}

}  // namespace quorate::server
