#include "ranges/hosting/service.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <numeric>
#include <utility>

#include "ranges/admin/findings.h"
#include "ranges/hosting/metrics.h"
#include "ranges/hosting/tikv_port.h"

namespace quorate::server {
namespace {

constexpr int kElectionTimeoutsBeforeFinding = 3;

std::string policy_of(const RangesSettings& settings) {
  const ranges::KeySpaceOptions& options = settings.key_space;
  const bool is_raw = options.kind == ranges::KeySpaceKind::raw;
  const auto seconds = [](Duration time) { return std::to_string(time / std::chrono::seconds(1)) + "s"; };
  return "--range-replicas " + std::to_string(options.placement.replicas) + " --range-max-bytes " +
         std::to_string(options.placement.range_max_bytes) + " --range-dead-after " + seconds(options.dead_after) +
         " --range-merge-after " + seconds(options.quiet_after) + " --range-split-load " +
         std::to_string(options.split_load) + (options.placement.balances ? "" : " --range-balance=false") +
         (is_raw ? "" : " --tikv-txn-retention " + seconds(settings.transactions.retention));
}

}  // namespace

RangesService::RangesService(const ServiceContext& context, const RangesSettings& settings)
    : context_(context),
      settings_(settings),
      key_space_(context.node, *this, settings.key_space),
      transactions_(kind() == ranges::KeySpaceKind::raw
                        ? nullptr
                        : std::make_unique<ranges::Transactions>(key_space_, settings.transactions)),
      census_(key_space_, settings.key_space.placement, *context.home.loop,
              kElectionTimeoutsBeforeFinding * context.node.options().core.election_timeout),
      admin_(std::make_unique<ranges::AdminCalls>(key_space_, transactions_.get(), census_, *context.home.loop,
                                                  *context.home.loop, context.node.identity().self)) {}
RangesService::~RangesService() = default;

Status RangesService::open() { return key_space_.open(); }

Status RangesService::listen() {
  if (!settings_.operators_refusal.empty()) {
    context_.log.warn("operators' commands for ranges are off", {{"why", settings_.operators_refusal}});
  }
  port_ = std::make_unique<TikvPort>(context_, settings_, key_space_, transactions_.get());
  return port_->listen();
}

/// Only the list of nodes has no key in it, so every other call is refused, also one that is added later.
void RangesService::add_operator_calls(service::OperatorCalls& calls) {
  service::OperatorCalls own;
  admin_->add_to(own);
  for (auto& [name, call] : own) {
    if (!settings_.operators_refusal.empty() && name != ranges::call_name(kind(), ranges::kNodesCall)) {
      call.serve = [why = settings_.operators_refusal](const Buffer&, const service::OperatorCall::Done& done) {
        done(fail(ErrorCode::invalid, why));
      };
    }
  }
  calls.merge(own);
}

health::ServiceReport RangesService::health() const {
  health::ServiceReport report = key_space_.health();
  report.start_with = listen_flag(kind());
  report.policy = policy_of(settings_);
  // A node that is cut off would take all ranges for lost. The finding about the directory says what is wrong then.
  const GroupId directory = ranges::directory_group(kind());
  if (context_.node.is_ready() && !context_.node.host().status(directory).leader.is_none()) {
    report.alarms = ranges::judge_ranges(census_.lasting(), settings_.key_space.placement, kind());
    if (transactions_ != nullptr) {
      const ranges::TransactionsReport known = ranges::report_on(*transactions_, context_.node.identity().self);
      std::ranges::move(ranges::judge_transactions(known), std::back_inserter(report.alarms));
    }
  }
  report.limits = port_->clients().reached_limits();
  return report;
}

void RangesService::add_metrics(Metrics& metrics) const {
  const NodeId self = context_.node.identity().self;
  add_range_metrics(metrics, key_space_, census_.present(), self);
  if (transactions_ != nullptr) {
    add_transaction_metrics(metrics, *transactions_, self);
  }
  port_->add_metrics(metrics);
}

void RangesService::add_load(std::vector<ServiceLoad>& services) const {
  const tikv::CommandCounts& counts = port_->counts();
  const ranges::Census& census = census_.present();
  ServiceLoad load{.name = name(),
                   .protocol = std::string(settings_.key_space.cores.protocol),
                   .requests = std::accumulate(counts.commands.begin(), counts.commands.end(), std::uint64_t{0}),
                   .errors = counts.failures,
                   .own = {{"connections", port_->clients().connection_count()}},
                   .shared = {{"ranges", census.ranges}, {"bytes", census.size_bytes}}};
  if (transactions_ != nullptr) {
    load.own["lock_waiters"] = transactions_->counts().lock_waiters;
  }
  load.add_latencies(counts.times);
  services.push_back(std::move(load));
}

bool RangesService::is_answering() const { return key_space_.is_answering() || port_->is_answering(); }

bool RangesService::has_clients() const { return port_->clients().connection_count() > 0; }

void RangesService::begin_to_stop() {
  port_->begin_to_stop();
  key_space_.begin_to_stop();
}

void RangesService::close() {
  port_.reset();
  admin_.reset();
  key_space_.close();
}

}  // namespace quorate::server
