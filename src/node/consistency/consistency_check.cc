#include "node/consistency/consistency_check.h"

#include <algorithm>

#include "base/text.h"

namespace quorate::node {
namespace {

/// The first pass comes early, because a disk may have been changed while the node was down.
constexpr Duration kFirstPassDelay = std::chrono::minutes(10);
/// Each reader holds a slice in memory, and keeps the record store from freeing space.
constexpr std::size_t kMaxStateReaders = 64;

}  // namespace

ConsistencyCheck::ConsistencyCheck(const NodeView& node, const ComparisonConfig& config, service::MemberCalls& calls,
                                   GroupId carrier, std::uint64_t last_attempt)
    : node_(node),
      config_(config),
      channel_(node, calls, carrier, last_attempt, ComparisonChannel::Receiver::to<&ConsistencyCheck::dispatch>(this)),
      pass_timer_(node.context().loop, Callback<>::to<&ConsistencyCheck::continue_pass>(this)),
      quarantine_timer_(node.context().loop, Callback<>::to<&ConsistencyCheck::quarantine>(this)) {
  if (const Duration interval = config_.interval; interval > Duration()) {
    pass_timer_.arm(node.context().clock.now() + std::min(interval, kFirstPassDelay));
  }
}

std::vector<GroupId> ConsistencyCheck::groups() const {
  if (node_.host().history().quarantine) {
    return {};
  }
  std::vector<GroupId> groups = node_.host().groups();
  std::erase_if(groups, [this](GroupId group) { return !node_.host().replica(group).is_comparable(); });
  return groups;
}

void ConsistencyCheck::compare(GroupId group, Duration full_speed_time, Comparison::OnReport on_report) {
  const Duration pause = std::min(config_.pause, channel_.timeout());
  coordinated_.remove_if([](const Comparison& one) { return one.has_ended(); });
  coordinated_.emplace_back(node_, channel_, group, Comparison::Speed{full_speed_time, pause}, config_.slice_records,
                            std::move(on_report));
}

void ConsistencyCheck::continue_pass(std::uint64_t) {
  const auto schedule = [this] {
    pass_timer_.arm(node_.context().clock.now() + (pass_.empty() ? config_.interval : Duration()));
  };
  if (pass_.empty()) {
    pass_ = groups();
    std::erase_if(pass_, [this](GroupId group) { return node_.host().status(group).role != consensus::Role::leader; });
    std::ranges::reverse(pass_);
  }
  if (pass_.empty()) {
    schedule();
    return;
  }
  compare(pass_.back(), kInBackground, [schedule](const ComparisonReport& report) {
    if (report.outcome != ComparisonReport::Outcome::running) {
      schedule();
    }
  });
  pass_.pop_back();
}

void ConsistencyCheck::dispatch(std::uint64_t, NodeId from, const ComparisonMessage& message) {
  using Kind = ComparisonMessage::Kind;
  const std::pair key(message.coordinator, message.attempt);
  const auto reader = readers_.find(key);
  if (message.kind == Kind::slice || message.kind == Kind::declined) {
    for (Comparison& comparison : coordinated_) {
      comparison.on_response(from, message);
    }
  } else if (message.kind == Kind::begin) {
    open_on_all_members(message);
  } else if (message.kind == Kind::open) {
    if (channel_.is_open() && node_.host().has_group(message.group) && readers_.size() < kMaxStateReaders) {
      readers_.try_emplace(key, node_, channel_, message, [this, key] { readers_.erase(key); });
    } else {
      channel_.send(message.coordinator, {.kind = Kind::declined, .attempt = message.attempt});
    }
  } else if (reader == readers_.end() || from != message.coordinator) {
    return;
  } else if (message.kind == Kind::end) {
    const bool is_current = reader->second.is_current();
    reader->second.end();
    if (is_current && (message.verdict.is_mismatch() || message.verdict.outcome == ComparisonReport::Outcome::equal)) {
      on_verdict(message.verdict);
    }
  } else {
    reader->second.on_request(message);
  }
}

void ConsistencyCheck::open_on_all_members(ComparisonMessage request) {
  if (node_.host().has_group(request.group)) {
    const consensus::CoreStatus status = node_.host().status(request.group);
    request.kind = ComparisonMessage::Kind::open;
    request.index = status.last;
    for (const NodeId member : status.membership.all_nodes()) {
      channel_.send(member, request);
    }
  }
}

void ConsistencyCheck::on_verdict(const ComparisonReport& report) {
  ++comparisons_;
  for (const Comparison::OnReport& listener : listeners_) {
    listener(report);
  }
  if (!report.is_mismatch()) {
    if (report.absent.empty()) {
      headlines_.erase(report.group);
    }
    return;
  }
  ++mismatches_;
  const NodeId self = node_.context().self;
  const std::string where = node_.name_of(report.group) + " at log index " + std::to_string(report.index.value());
  const bool has_majority = report.outcome == ComparisonReport::Outcome::minority_differs;
  const std::string names = join(report.differing, ", ", [this](NodeId member) { return node_.name_of(member); });
  node_.context().notify({Severity::error,
                          "data inconsistency detected between members",
                          {{"in", where},
                           {"differs", has_majority ? names : "no majority has matching data"},
                           {"first difference", report.detail}}});
  if (!has_majority) {
    headlines_[report.group] = "the members' data differs in " + where + ", and no majority agrees";
  } else if (std::ranges::count(report.differing, self) > 0) {
    on_own_state_differs(report.group, report.index,
                         "the data of member " + node_.name_of(self) + " differs from the majority's in " + where);
  }
}

/// The quarantine waits a moment, so that this member can still deliver its report.
void ConsistencyCheck::on_own_state_differs(GroupId group, LogIndex index, const std::string& detail) {
  headlines_[group] = detail;
  own_difference_ = {group, index};
  quarantine_timer_.arm_no_later_than(node_.context().clock.now() + node_.context().election_timeout);
}

/// If a bug makes many replicas differ, it must not take one member after another out of the cluster.
void ConsistencyCheck::quarantine(std::uint64_t) {
  if (node_.host().history().diverged_peers.empty()) {
    node_.host().quarantine({own_difference_.first, own_difference_.second, "its log names the first difference"});
  }
}

std::map<GroupId, health::Finding> ConsistencyCheck::findings() const {
  std::map<GroupId, health::Finding> findings;
  for (const auto& [group, headline] : headlines_) {
    if (node_.host().has_group(group)) {
      findings[group] = {.urgency = health::Urgency::now,
                         .kind = "replicas_differ",
                         .headline = headline,
                         .impact = "clients may have read different data from different members",
                         .advice =
                             "the members' logs name the first difference; follow "
                             "docs/operating/failures.md#data-inconsistency",
                         .resolved_message = "the replicas of " + node_.name_of(group) + " no longer differ",
                         .is_server_advice = true};
    }
  }
  return findings;
}

}  // namespace quorate::node
