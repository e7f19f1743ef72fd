#include "ranges/hosting/service.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <numeric>
#include <utility>

#include "ranges/admin/findings.h"
#include "ranges/hosting/metrics.h"
#include "ranges/hosting/tikv_port.h"

namespace quorate::ranges {
namespace {

constexpr int kElectionTimeoutsBeforeFinding = 3;

std::string policy_of(const RangesSettings& settings) {
  const KeySpaceOptions& options = settings.key_space;
  const bool is_raw = options.kind == KeySpaceKind::raw;
  const auto seconds = [](Duration time) { return std::to_string(time / std::chrono::seconds(1)) + "s"; };
  return "--range-replicas " + std::to_string(options.placement.replicas) + " --range-max-bytes " +
         std::to_string(options.placement.range_max_bytes) + " --range-dead-after " + seconds(options.dead_after) +
         " --range-merge-after " + seconds(options.cold_after) + " --range-split-load " +
         std::to_string(options.split_load) + (options.placement.balances ? "" : " --range-balance=false") +
         (is_raw ? "" : " --tikv-txn-retention " + seconds(settings.transactions.retention));
}

KeySpaceOptions hosted_options(KeySpaceOptions options, Cost budget, RecentPuts& puts) {
  options.max_command_bytes = budget.bytes;
  if (options.kind == KeySpaceKind::raw) {
    options.on_replica = [&puts](RangeStateMachine& state_machine) { state_machine.watch(puts); };
  }
  return options;
}

}  // namespace

RangesService::RangesService(const server::ServiceContext& context, const RangesSettings& settings)
    : context_(context),
      settings_(settings),
      recent_puts_(context.resources.loop->now()),
      key_space_(context.node, *this, hosted_options(settings.key_space, context.clients.command_budget, recent_puts_)),
      transactions_(kind() == KeySpaceKind::raw ? nullptr
                                                : std::make_unique<Transactions>(key_space_, settings.transactions)),
      statistics_(key_space_, settings.key_space.placement, *context.resources.loop,
                  kElectionTimeoutsBeforeFinding * context.node.options().core.election_timeout),
      admin_(std::make_unique<AdminRpcHandlers>(key_space_, transactions_.get(), statistics_, *context.resources.loop,
                                                *context.resources.loop, context.node.identity().self)),
      usage_source_(key_space_, recent_puts_, context.node, settings.operators_refusal),
      // All replicas of a node report the same headroom.
      usage_scanner_(std::make_unique<usage::Scanner>(
          usage_source_, *context.resources.loop, *context.resources.loop,
          [&node = context.node] { return node.host().replica(node::kFirstGroup).headroom(); })) {}
RangesService::~RangesService() = default;

Status RangesService::open() { return key_space_.open(); }

Status RangesService::listen() {
  if (!settings_.operators_refusal.empty()) {
    context_.log.warn("`quorate range` commands are disabled", {{"why", settings_.operators_refusal}});
  }
  port_ = std::make_unique<TikvPort>(context_, settings_, key_space_, transactions_.get());
  return port_->listen();
}

/// Registers the admin calls. If they are disabled (`operators_refusal` is set), all are refused except the node list,
/// which exposes no keys.
void RangesService::add_operator_calls(service::OperatorCalls& calls) {
  service::OperatorCalls own;
  admin_->add_to(own);
  for (auto& [name, call] : own) {
    if (!settings_.operators_refusal.empty() && name != call_name(kind(), kNodesCall)) {
      call.serve = [reason = settings_.operators_refusal](const Buffer&, const service::OperatorCall::Done& done) {
        done(fail(ErrorCode::invalid, reason));
      };
    }
  }
  calls.merge(own);
  calls[usage::call_of(name())] = usage_scanner_->call();
}

health::ServiceReport RangesService::health() const {
  health::ServiceReport report = key_space_.health();
  report.start_hint = listen_flag(kind());
  report.policy = policy_of(settings_);
  // Diagnose ranges only while the range table has a leader: a partitioned node would consider all ranges lost. In that
  // case the finding about the range table explains the problem.
  const GroupId range_table = range_table_group(kind());
  if (context_.node.is_ready() && !context_.node.host().status(range_table).leader.is_none()) {
    std::ranges::move(diagnose_ranges(statistics_.persistent(), settings_.key_space.placement, kind()),
                      std::back_inserter(report.alarms));
    if (transactions_ != nullptr) {
      const TransactionsReport known = report_on(*transactions_, context_.node.identity().self);
      std::ranges::move(diagnose_transactions(known), std::back_inserter(report.alarms));
    }
  }
  std::ranges::move(
      diagnose_histories(key_space_.range_table(), context_.node.options().published.name, key_space_.set_aside()),
      std::back_inserter(report.alarms));
  return report;
}

void RangesService::add_metrics(server::Metrics& metrics) const {
  const NodeId self = context_.node.identity().self;
  add_range_metrics(metrics, key_space_, statistics_.current(), self, context_.node.environment().clock.wall());
  if (transactions_ != nullptr) {
    add_transaction_metrics(metrics, *transactions_, self);
  }
  port_->add_metrics(metrics);
}

void RangesService::add_load(std::vector<server::ServiceLoad>& services) const {
  const tikv::CommandCounts& counts = port_->counts();
  const RangeStatistics& statistics = statistics_.current();
  server::ServiceLoad load{
      .name = name(),
      .protocol = std::string(settings_.key_space.cores.protocol),
      .requests = std::accumulate(counts.commands.begin(), counts.commands.end(), std::uint64_t{0}),
      .errors = counts.failures,
      .own = {{"connections", port_->clients().connection_count()}},
      .shared = {{"ranges", statistics.ranges}, {"bytes", statistics.size_bytes}}};
  if (transactions_ != nullptr) {
    load.own["lock_waiters"] = transactions_->counts().lock_waiters;
  }
  load.add_latencies(counts.times);
  services.push_back(std::move(load));
}

bool RangesService::has_pending_requests() const {
  return key_space_.has_pending_requests() || port_->has_pending_requests();
}

bool RangesService::has_clients() const { return port_->clients().connection_count() > 0; }

void RangesService::begin_graceful_stop() {
  port_->begin_graceful_stop();
  key_space_.begin_graceful_stop();
}

void RangesService::release_client_api() {
  if (settings_.serves_etcd_api) {
    port_.reset();
  }
}

void RangesService::close() {
  port_.reset();
  usage_scanner_.reset();
  admin_.reset();
  key_space_.close();
}

}  // namespace quorate::ranges
