#include "etcd/service/corruption_check.h"

#include <algorithm>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

/// A member that does not respond within this time is left out of the comparison.
constexpr Duration kHashTimeout = std::chrono::minutes(2);
/// How long an unreachable member is retried.
constexpr Duration kConnectTimeout = std::chrono::seconds(2);
constexpr Duration kRetryDelay = std::chrono::milliseconds(100);
/// Delay before a mismatch is rechecked. The alarm is raised only if the recheck confirms it.
constexpr Duration kRecheckDelay = std::chrono::seconds(1);

/// Encodes an etcdserverpb.HashKVRequest.
Buffer hash_request(std::int64_t revision) { return codec::FieldWriter().number_if_set(1, revision).take_buffer(); }

}  // namespace

CorruptionCheck::CorruptionCheck(const CorruptionCheckConfig& config, KvService& service, NodeId self, env::Loop& loop,
                                 const env::Clock& clock, Callback<const Report&> reports)
    : config_(config), service_(service), self_(self), loop_(loop), clock_(clock), reports_(reports) {
  if (config_.interval > Duration()) {
    periodic_timer_.arm(clock_.now() + config_.interval);
  }
  if (config_.compacted_interval > Duration()) {
    compacted_timer_.arm(clock_.now() + config_.compacted_interval);
  }
}

CorruptionCheck::~CorruptionCheck() {
  if (run_) {
    for (const Ticket ticket : run_->tickets) {
      service_.abandon(ticket);
    }
  }
}

void CorruptionCheck::on_periodic(std::uint64_t) {
  periodic_timer_.arm(clock_.now() + config_.interval);
  if (service_.status().role == consensus::Role::leader) {
    begin(Trigger::periodic, 0);
  }
}

void CorruptionCheck::on_compacted(std::uint64_t) {
  compacted_timer_.arm(clock_.now() + config_.compacted_interval);
  const std::int64_t revision = service_.store().compact_revision();
  if (revision > compared_until_ && service_.status().role == consensus::Role::leader) {
    begin(Trigger::compacted, revision);
  }
}

void CorruptionCheck::compare_once() { begin(Trigger::once, 0); }

/// Starts a comparison at `revision`, or at the current revision if it is 0.
void CorruptionCheck::begin(Trigger trigger, std::int64_t revision) {
  if (run_) {
    return;  // a comparison is already in progress
  }
  run_.emplace(Run{.trigger = trigger, .waiting = 1});
  run_->tickets.push_back(service_.hash_kv(hash_request(revision), Client::node(clock_.now() + kHashTimeout),
                                           service::ResponseCallback::to<&CorruptionCheck::on_own_hash>(this)));
}

std::optional<CorruptionCheck::Hash> CorruptionCheck::read(const service::Response& response) {
  if (response.outcome != service::Outcome::ok) {
    return std::nullopt;
  }
  Hash hash;
  for (codec::FieldReader fields(response.body.view()); fields.next();) {
    if (fields.is_varint(2)) {
      hash.hash = static_cast<std::uint32_t>(fields.int64());
    } else if (fields.is_varint(3)) {
      hash.compact_revision = fields.int64();
    } else if (fields.is_varint(4)) {
      hash.revision = fields.int64();
    }
  }
  return hash;
}

void CorruptionCheck::on_own_hash(std::uint64_t, const service::Response& response) {
  run_->own = read(response);
  run_->waiting = 0;
  run_->tickets.clear();
  if (!run_->own) {  // the revision was compacted meanwhile, or this node is stopping
    const Report nothing{.members = service_.status().membership.all_nodes().size()};
    run_.reset();
    reports_(nothing);
    return;
  }
  std::vector<NodeId> others;
  for (const NodeId member : service_.status().membership.all_nodes()) {
    if (member != self_) {
      others.push_back(member);
      run_->others.emplace(member, std::nullopt);
    }
  }
  run_->requested_at = clock_.now();
  others.empty() ? finish() : request_hashes(others);
}

void CorruptionCheck::request_hashes(const std::vector<NodeId>& members) {
  run_->waiting = members.size();
  const Buffer request = hash_request(run_->own->revision);
  for (const NodeId member : members) {
    run_->tickets.push_back(
        service_.hash_kv_of(member, request, clock_.now() + kHashTimeout,
                            service::ResponseCallback::to<&CorruptionCheck::on_hash>(this, member.value())));
  }
}

void CorruptionCheck::resend_request(std::uint64_t) { request_hashes(std::exchange(run_->unreached, {})); }

void CorruptionCheck::on_hash(std::uint64_t member, const service::Response& response) {
  if (response.outcome == service::Outcome::timed_out_connection) {
    run_->unreached.push_back(NodeId(member));
  } else {
    run_->others[NodeId(member)] = read(response);
  }
  if (--run_->waiting > 0) {
    return;
  }
  if (!run_->unreached.empty() && clock_.now() - run_->requested_at < kConnectTimeout) {
    retry_timer_.arm(clock_.now() + kRetryDelay);
    return;
  }
  if (std::size_t compared = 0; find_different(*run_, compared).empty()) {
    finish();
    return;
  }
  const wire::RangeRequest any_key{.key = ByteView("\0", 1),
                                   .range_end = ByteView("\0", 1),
                                   .limit = 1,
                                   .revision = run_->own->revision,
                                   .serializable = true,
                                   .count_only = true};
  run_->tickets.push_back(service_.range(wire::encode_request(any_key), Client::node(clock_.now() + kHashTimeout),
                                         service::ResponseCallback::to<&CorruptionCheck::on_key_count>(this)));
}

/// Without any key, a member's hash depends on whether it has compacted at that revision (store/mvcc/hash_job.h). So a
/// mismatch then proves nothing.
void CorruptionCheck::on_key_count(std::uint64_t, const service::Response& response) {
  constexpr std::uint32_t kCount = 4;  // in a RangeResponse
  std::int64_t count = 0;
  const bool is_counted = response.outcome == service::Outcome::ok && response.streamed_reply == nullptr &&
                          codec::read_fields<kCount>(response.body.view(), count);
  if (is_counted ? count == 0 : response.outcome != service::Outcome::ok) {
    for (auto& [member, hash] : run_->others) {
      hash.reset();
    }
  }
  finish();
}

/// The members whose hash differs from that of a majority.
std::vector<NodeId> CorruptionCheck::find_different(const Run& run, std::size_t& compared) const {
  std::map<Hash, std::vector<NodeId>> groups = {{*run.own, {self_}}};
  compared = 1;
  for (const auto& [member, hash] : run.others) {
    if (hash && hash->revision == run.own->revision && hash->compact_revision == run.own->compact_revision) {
      groups[*hash].push_back(member);
      ++compared;
    }
  }
  if (groups.size() == 1) {
    return {};
  }
  const std::size_t majority = (run.others.size() + 1) / 2 + 1;
  const auto equal = std::ranges::find_if(groups, [&](const auto& group) { return group.second.size() >= majority; });
  if (equal == groups.end()) {
    return {kWholeCluster};
  }
  std::vector<NodeId> different;
  for (const auto& [hash, members] : groups) {
    if (hash != equal->first) {
      different.insert(different.end(), members.begin(), members.end());
    }
  }
  std::ranges::sort(different);
  return different;
}

void CorruptionCheck::finish() {
  const Run run = *std::exchange(run_, std::nullopt);
  Report report{.revision = run.own->revision, .members = run.others.size() + 1};
  report.differs = find_different(run, report.compared);
  report.is_own_data_bad =
      !report.differs.empty() &&
      (report.differs.front() == kWholeCluster || std::ranges::find(report.differs, self_) != report.differs.end());
  if (report.differs.empty() && run.trigger == Trigger::compacted && report.compared == report.members) {
    compared_until_ = std::max(compared_until_, run.own->compact_revision);
  }
  if (run.trigger != Trigger::once) {
    std::vector<NodeId> confirmed;
    std::ranges::set_intersection(report.differs, suspects_, std::back_inserter(confirmed));
    report.is_alarmed = !confirmed.empty();
    for (const NodeId member : confirmed) {
      raise_alarm(member);
    }
    suspects_ = report.is_alarmed ? std::vector<NodeId>() : report.differs;
    if (!suspects_.empty()) {
      (run.trigger == Trigger::periodic ? periodic_timer_ : compacted_timer_).arm(clock_.now() + kRecheckDelay);
    }
  }
  reports_(report);
}

void CorruptionCheck::raise_alarm(NodeId member) {
  const wire::AlarmRequest alarm{
      .action = wire::AlarmRequest::activate, .member = member.value(), .alarm = wire::AlarmRequest::corrupt};
  service_.alarm(wire::encode_request(alarm), Client::node(clock_.now() + kHashTimeout), service::ResponseCallback());
}

}  // namespace quorate::etcd
