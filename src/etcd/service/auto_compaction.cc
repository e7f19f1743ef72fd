#include "etcd/service/auto_compaction.h"

#include <algorithm>

#include "base/assert.h"
#include "etcd/store/standby.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

constexpr Duration kLongestPause = std::chrono::hours(1);
constexpr int kChecksPerPause = 10;
constexpr Duration kRevisionInterval = std::chrono::minutes(5);
constexpr Duration kShortestInterval = std::chrono::milliseconds(1);
constexpr Duration kCompactionTimeout = std::chrono::seconds(10);

}  // namespace

AutoCompaction::AutoCompaction(const AutoCompactionConfig& config, KvService& service, env::Loop& loop,
                               const env::Clock& clock, Callback<const Report&> reports)
    : config_(config),
      service_(service),
      clock_(clock),
      reports_(reports),
      interval_(is_periodic() ? std::max(std::min(config.period, kLongestPause) / kChecksPerPause, kShortestInterval)
                              : kRevisionInterval),
      pause_(config.period),
      max_samples_(is_periodic() ? static_cast<std::size_t>(config.period / interval_) + 1 : 1),
      last_success_(clock.now()),
      timer_(loop, Callback<>::to<&AutoCompaction::check>(this)) {
  QUORATE_ASSERT(config_.is_on(), "there is something to do");
  wait();
}

AutoCompaction::~AutoCompaction() {
  if (ticket_ != 0) {
    service_.abandon(ticket_);
  }
}

void AutoCompaction::wait() {
  samples_.push_back(service_.store().revision());
  if (samples_.size() > max_samples_) {
    samples_.pop_front();
  }
  timer_.arm(clock_.now() + interval_);
}

void AutoCompaction::check(std::uint64_t) {
  const bool compacts = service_.status().role == consensus::Role::leader && !service_.store().standby().is_active();
  const std::optional<std::int64_t> revision = compacts ? choose() : std::nullopt;
  if (!revision) {
    wait();
    return;
  }
  if (is_periodic()) {
    pause_ = std::min(config_.period, kLongestPause);  // only the first compaction waits for a whole period
  }
  requested_ = *revision;
  ticket_ = service_.compact(wire::encode_request(wire::CompactionRequest{.revision = requested_}),
                             Client::node(clock_.now() + kCompactionTimeout),
                             service::ResponseCallback::to<&AutoCompaction::on_response>(this));
}

/// The revision to compact now, or nullopt if it is already compacted or it is too early.
std::optional<std::int64_t> AutoCompaction::choose() const {
  const std::int64_t revision = is_periodic() ? samples_.front() : service_.store().revision() - config_.revisions;
  const bool is_early = is_periodic() && clock_.now() - last_success_ < pause_;
  return is_early || revision <= 0 || revision == compacted_ ? std::nullopt : std::optional(revision);
}

void AutoCompaction::on_response(std::uint64_t, const service::Response& response) {
  ticket_ = 0;
  if (response.outcome == service::Outcome::stopped) {
    return;
  }
  // A client may already have compacted at a later revision.
  const bool done = response.outcome == service::Outcome::ok ||
                    (response.outcome == service::Outcome::failed && response.failure == store::Failure::compacted);
  if (done) {
    compacted_ = requested_;
    last_success_ = clock_.now();
  }
  reports_(Report{requested_, done});
  wait();
}

}  // namespace quorate::etcd
