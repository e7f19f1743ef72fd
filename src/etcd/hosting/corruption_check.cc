#include "etcd/hosting/corruption_check.h"

#include <algorithm>
#include <utility>

#include "etcd/wire/request.h"
#include "node/consistency/consistency_check.h"

namespace quorate::etcd {
namespace {

using ComparisonOutcome = node::ComparisonReport::Outcome;

/// After this time the member becomes ready, and the initial check goes on in the background. At full speed,
/// a large store would slow down all members for many minutes.
constexpr Duration kMaxInitialCheckWait = std::chrono::seconds(10);

}  // namespace

CorruptionCheck::CorruptionCheck(const EtcdOptions& options, node::Node& node, KvService& service,
                                 std::function<void()> ready)
    : options_(options), node_(node), service_(service), ready_(std::move(ready)) {
  if (options.corrupt_check_interval > Duration()) {
    periodic_timer_.arm(now() + options.corrupt_check_interval);
  }
  if (options.features.compares_compacted() && options.compacted_check_interval > Duration()) {
    compacted_timer_.arm(now() + options.compacted_check_interval);
  }
  if (periodic_timer_.is_armed() || compacted_timer_.is_armed()) {
    node.consistency()->listen(std::bind_front(&CorruptionCheck::on_verdict, this));
  }
  if (options.features.checks_at_start()) {
    node.consistency()->compare(node::kFirstGroup, kMaxInitialCheckWait,
                                std::bind_front(&CorruptionCheck::on_initial_report, this));
  } else {
    std::exchange(ready_, {})();
  }
}

void CorruptionCheck::on_initial_report(const node::ComparisonReport& report) {
  if (report.outcome == ComparisonOutcome::no_majority ||
      (report.is_mismatch() && std::ranges::count(report.differing, node_.identity().self) > 0)) {
    node_.stop_with({ErrorCode::corrupt, "this member's data differs from the other members': " + report.detail +
                                             "; replace the member (docs/operating/membership.md#replacing-a-member)"});
  } else if (ready_ && (report.outcome != ComparisonOutcome::running || now() - started_ > kMaxInitialCheckWait)) {
    std::exchange(ready_, {})();
  }
}

void CorruptionCheck::on_periodic(std::uint64_t) {
  periodic_timer_.arm(now() + options_.corrupt_check_interval);
  compare_if_leader();
}

void CorruptionCheck::on_compacted(std::uint64_t) {
  compacted_timer_.arm(now() + options_.compacted_check_interval);
  if (service_.store().compact_revision() > compared_compaction_) {
    compare_if_leader();
  }
}

void CorruptionCheck::compare_if_leader() {
  if (service_.status().role != consensus::Role::leader || std::exchange(is_comparing_, true)) {
    return;
  }
  const auto on_report = [this, compaction = service_.store().compact_revision()](const auto& report) {
    is_comparing_ = report.outcome == ComparisonOutcome::running;
    if (report.outcome == ComparisonOutcome::equal && report.absent.empty()) {
      compared_compaction_ = compaction;
    }
  };
  node_.consistency()->compare(node::kFirstGroup, node::ConsistencyCheck::kInBackground, on_report);
}

/// Every member raises the alarm, and retries, because the leader may be the one that differs and stops.
void CorruptionCheck::on_verdict(const node::ComparisonReport& report) {
  if (report.group != node::kFirstGroup || !report.is_mismatch()) {
    return;
  }
  if (unalarmed_.empty()) {
    alarm_timer_.arm(now());
  }
  if (report.outcome == ComparisonOutcome::no_majority) {
    unalarmed_.insert(NodeId());
  } else {
    unalarmed_.insert(report.differing.begin(), report.differing.end());
  }
}

void CorruptionCheck::raise_alarm(std::uint64_t) {
  if (!unalarmed_.empty()) {
    const wire::AlarmRequest alarm{.action = wire::AlarmRequest::activate,
                                   .member = unalarmed_.begin()->value(),
                                   .alarm = wire::AlarmRequest::corrupt};
    alarm_call_ =
        service_.alarm(wire::encode_request(alarm), Client::node(Instant::max()),
                       service::ResponseCallback::to<&CorruptionCheck::on_alarm_response>(this, alarm.member));
  }
}

void CorruptionCheck::on_alarm_response(std::uint64_t member, const service::Response& response) {
  if (response.outcome == service::Outcome::ok) {
    unalarmed_.erase(NodeId(member));
  }
  if (!unalarmed_.empty()) {
    alarm_timer_.arm(now() + node_.context().election_timeout);
  }
}

}  // namespace quorate::etcd
