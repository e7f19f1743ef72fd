#include "ranges/hosting/service.h"

#include "ranges/hosting/tikv_port.h"

namespace quorate::server {

RangesService::RangesService(const ServiceContext& context, const RangesSettings& settings)
    : context_(context), settings_(settings), key_space_(context.node, *this, settings.key_space) {}
RangesService::~RangesService() = default;

Status RangesService::open() {
  const node::Service& first = *context_.node.services().front();
  if (context_.node.groups_of(first).size() > 1) {
    return fail(ErrorCode::invalid, "--tikv-raw-listen needs members that can change, but --groups above 1 fixes them");
  }
  return key_space_.open();
}

Status RangesService::listen() {
  port_ = std::make_unique<TikvPort>(context_, settings_, key_space_);
  return port_->listen();
}

health::ServiceReport RangesService::health() const {
  health::ServiceReport report = key_space_.health();
  report.start_with = kRangesFlag;
  report.setup = "--range-replicas " + std::to_string(settings_.key_space.placement.replicas);
  report.limits = port_->clients().reached_limits();
  return report;
}

void RangesService::add_metrics(Metrics& metrics) const { port_->add_metrics(metrics); }

bool RangesService::is_answering() const { return key_space_.is_answering() || port_->is_answering(); }

bool RangesService::has_clients() const { return port_->clients().connection_count() > 0; }

void RangesService::begin_to_stop() {
  port_->begin_to_stop();
  key_space_.begin_to_stop();
}

void RangesService::close() {
  port_.reset();
  key_space_.close();
}

}  // namespace quorate::server
