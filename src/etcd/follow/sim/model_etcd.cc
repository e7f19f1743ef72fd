#include "etcd/follow/sim/model_etcd.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "codec/field_writer.h"
#include "etcd/files/backup/importer.h"
#include "etcd/follow/quorum_fence.h"
#include "etcd/sim/backup/restored_node.h"
#include "etcd/sim/requests.h"
#include "etcd/store/state_machine/store_impl.h"
#include "group/restored_log.h"

namespace quorate::sim {
namespace {

using etcd::store::CommandKind;
using follow::RaftMessage;
using Type = RaftMessage::Type;

constexpr std::uint64_t kLeader = 1;
constexpr std::uint64_t kAbsentVoter = 1'000'000'000;  // the other voters have the next ids
constexpr std::size_t kMaxEntriesPerAppend = 20;
constexpr Duration kEtcdCallTimeout = std::chrono::milliseconds(200);
// raftpb.ConfChangeType
constexpr std::uint32_t kAddNode = 0;
constexpr std::uint32_t kRemoveNode = 1;
constexpr std::uint32_t kAddLearnerNode = 3;

/// Encodes an InternalRaftRequest. Its field numbers for these kinds follow ours.
std::string raft_request(CommandKind kind, ByteView request) {
  return codec::FieldWriter().bytes(std::to_underlying(kind) + 3U, request).take();
}

}  // namespace

follow::ComparedData::Hash hash_in(ByteView response) {
  follow::ComparedData::Hash hash;
  (void)codec::read_fields<2, 3>(response, hash.hash, hash.compact_revision);
  return hash;
}

std::vector<follow::ComparedData::Key> keys_in(ByteView response) {
  std::vector<follow::ComparedData::Key> keys;
  for (codec::FieldReader fields(response); fields.next();) {
    if (ByteView key; fields.is_bytes(2) && codec::read_fields<1>(fields.bytes(), key)) {
      keys.push_back({std::string(key), std::string(fields.bytes())});
    }
  }
  return keys;
}

std::set<std::string> leases_in(const etcd::store::Store& store) {
  std::set<std::string> leases;
  for (const etcd::store::LeaseInfo& lease : store.leases()) {
    leases.insert("the lease " + std::to_string(lease.id));
  }
  return leases;
}

Buffer page_request(const std::string& from, std::int64_t revision) {
  return etcd::wire::encode_request(etcd::wire::RangeRequest{
      .key = from, .range_end = ByteView("\0", 1), .limit = 3, .revision = revision, .serializable = true});
}

std::uint64_t hash_of(std::span<const etcd::store::Event> events) {
  Hasher hasher;
  for (const etcd::store::Event& event : events) {
    hasher.add(event.key.view());
    hasher.add(event.value.view());
  }
  return hasher.value();
}

ModelEtcd::ModelEtcd(Cluster& cluster, Random random, Options options)
    : cluster_(cluster),
      random_(random),
      options_(std::move(options)),
      clock_(),
      env_(cluster.queue(), Owner{}, random_.split("env"), clock_),
      engine_(records_, env_, env_, env_),
      store_(etcd::store::make_store(kRestoredGroup, engine_, {}, *this)) {
  propose({}, false, [] {});
}

// ---- the log

void ModelEtcd::set_running(bool is_running) {
  is_running_ = is_running;
  if (is_running && !std::exchange(is_ticking_, true)) {
    elect();
    tick(0);
  }
}

void ModelEtcd::kill(Duration restart_delay) {
  was_seen_running_ = false;
  set_running(false);
  cluster_.schedule(restart_delay, Callback<>::to<&ModelEtcd::restart>(this, ++supervisor_));
}

void ModelEtcd::restart(std::uint64_t supervisor) {
  if (supervisor == supervisor_) {
    cluster_.log_event("the supervisor starts etcd");
    set_running(true);
  }
}

void ModelEtcd::force_new_cluster() {
  log_.resize(commit_);
  has_absent_voter_ = false;
  other_voters_ = 0;
  learner_.reset();
  elect();
}

void ModelEtcd::tick(std::uint64_t) {
  if (is_ticking_ = is_running_; !is_running_) {
    return;
  }
  cluster_.schedule(std::chrono::milliseconds(random_.between(1, 8)), Callback<>::to<&ModelEtcd::tick>(this));
  if (!has_leader_) {
    return;
  }
  for (std::uint64_t writes = is_healed_ ? random_.between(0, 5) / 5 : random_.between(0, 3);
       writes > 0 && log_.size() < commit_ + 50; --writes) {
    propose_write();
  }
  for (const std::uint64_t goal = random_.between(commit_, log_.size()); commit_ < goal && has_quorum();) {
    const bool needs_our_vote = other_voters_ == 0 && learner_ && !learner_->is_learner;
    if (needs_our_vote && progress_.match <= commit_) {
      break;
    }
    std::exchange(log_[commit_++].apply, {})();
  }
  if (random_.chance(1, 100)) {
    elect();
  }
  if (learner_ && random_.chance(1, 5)) {
    send({.type = Type::heartbeat,
          .to = learner_->id,
          .from = kLeader,
          .term = term_,
          .commit = std::min(commit_, progress_.match)});
  }
  send_append();
}

/// The new leader lacks some of the uncommitted entries.
void ModelEtcd::elect() {
  if (has_leader_ = has_quorum(); !has_leader_) {
    return;
  }
  log_.resize(random_.between(commit_, log_.size()));
  ++term_;
  progress_ = {.next = log_.size() + 1};
  propose({}, false, [] {});
}

void ModelEtcd::propose(std::string data, bool changes_members, std::function<void()> apply) {
  log_.push_back({{log_.size() + 1, term_, changes_members, std::move(data)}, std::move(apply)});
}

void ModelEtcd::propose_write() {
  const std::string key = "k" + std::to_string(random_.between(1, 8));
  const std::string value = std::to_string(++last_number_);
  const auto lease = static_cast<std::int64_t>(random_.between(1, 6) + last_number_ / 500);
  const std::pair<CommandKind, Buffer> writes[] = {
      {CommandKind::put, put_request(key, value)},
      {CommandKind::put, put_request(key, value, lease)},
      {CommandKind::delete_range, delete_request(key, "", false)},
      {CommandKind::txn, compare_and_put_request(key, 0, value, "other")},
      {CommandKind::lease_grant, lease_grant_request(lease, kLeaseSeconds)},
      {CommandKind::lease_revoke, lease_id_request(lease)},
      {CommandKind::compact,
       compact_request(store_->revision() - 30 * static_cast<std::int64_t>(random_.between(0, 3)))}};
  const auto& [kind, request] = writes[random_.between(0, random_.chance(1, 20) ? 6 : 5)];
  propose(raft_request(kind, request.view()), false, [this, kind, request] {
    if (alarms_.empty()) {
      execute(kind, request.view(), kind == CommandKind::lease_grant ? kLeaseSeconds : 0);
    }
  });
}

void ModelEtcd::execute(CommandKind kind, ByteView request, std::uint64_t decided) {
  const Buffer command =
      group::encode_command({.kind = std::to_underlying(kind), .request = {}, .time = {}, .decided = decided}, request);
  const EntryId id{LogIndex(store_->applied().value() + 1), Term(1)};
  group::Work work;
  const group::WorkStatus status = store_->apply(id, command, work, {});
  QUORATE_ASSERT(status == group::WorkStatus::done, "the model's records are in memory", id.index);
}

void ModelEtcd::corrupt() { execute(CommandKind::put, put_request("corrupt", "1").view()); }

void ModelEtcd::propose_member_change(std::uint32_t type, std::uint64_t id, std::function<void()> apply) {
  propose(codec::FieldWriter().number(2, type).number(3, id).take(), true, std::move(apply));
}

void ModelEtcd::promote() {
  if (learner_ && is_running_) {
    propose_member_change(kAddNode, learner_->id, [this] {
      if (learner_) {
        learner_->is_learner = false;
      }
    });
  }
}

std::pair<env::RecordBatch, std::uint64_t> ModelEtcd::make_seed() {
  BatchSink sink;
  (void)store_->collect(store_->applied(), sink.batch);
  const group::RecordSpace space{kRestoredGroup, group::kFirstGeneration};
  sink.batch.put(
      etcd::store::RecordKeys(space).meta(),
      etcd::store::encode_meta({group::kRestoredEntry.index, store_->revision(), store_->compact_revision()}));
  std::ignore = etcd::backup::make_standby(space, learner_->id, commit_, {}, sink);
  return {std::move(sink.batch), commit_};
}

// ---- the learner

void ModelEtcd::send_append() {
  if (!learner_ || progress_.is_paused) {
    return;
  }
  RaftMessage append{.type = Type::append,
                     .to = learner_->id,
                     .from = kLeader,
                     .term = term_,
                     .index = progress_.next - 1,
                     .commit = commit_};
  if (options_.kept_entries != 0 && progress_.next + options_.kept_entries < commit_) {
    append.type = Type::snapshot;
  }
  for (std::uint64_t i = append.index; i < log_.size() && append.entries.size() < kMaxEntriesPerAppend; ++i) {
    append.entries.push_back(log_[i].entry);
  }
  progress_.is_paused = progress_.is_probing;
  progress_.next += progress_.is_probing ? 0 : append.entries.size();
  send(std::move(append));
}

void ModelEtcd::send(RaftMessage message) {
  for (int copies = random_.chance(1, 30) ? 2 : 1; copies > 0; --copies) {
    if (is_healed_ || !random_.chance(options_.loss_percent, 100)) {
      in_flight_[++last_number_] = *follow::decode_raft_message(encode_raft_message(message));
      cluster_.schedule(std::chrono::microseconds(random_.between(100, random_.chance(1, 20) ? 100'000 : 3000)),
                        Callback<>::to<&ModelEtcd::arrive>(this, last_number_));
    }
  }
}

void ModelEtcd::arrive(std::uint64_t number) {
  RaftMessage message = std::move(in_flight_.extract(number).mapped());
  if (message.from == kLeader) {
    options_.deliver(std::move(message));
  } else if (is_running_ && message.term == term_ && learner_ && learner_->id == message.from) {
    handle(message);
  }
}

void ModelEtcd::handle(const RaftMessage& response) {
  if (response.type == Type::heartbeat_response) {
    progress_.is_paused = false;
  } else if (!response.is_rejection) {
    if (response.index > log_.size()) {
      cluster_.fail("a follower: it acknowledges an entry that etcd's leader does not have");
    } else if (response.index > progress_.match) {
      progress_ = {response.index,
                   progress_.is_probing ? response.index + 1 : std::max(progress_.next, response.index + 1), false,
                   false};
    }
  } else if (progress_.is_probing ? response.index == progress_.next - 1 : response.index > progress_.match) {
    const std::uint64_t next = progress_.is_probing ? std::min(response.index, response.reject_hint + 1) : 0;
    progress_ = {progress_.match, std::max(next, progress_.match + 1), true, false};
  }
}

// ---- blocking calls

Status ModelEtcd::begin_call(bool needs_quorum) {
  QUORATE_TRY(options_.at_call());
  cluster_.run_for(std::chrono::microseconds(random_.between(100, 5000)));
  return is_running_ && (has_quorum() || !needs_quorum) ? options_.at_call()
                                                        : fail(ErrorCode::io, "etcd is unavailable");
}

Status ModelEtcd::await_commit() {
  const std::uint64_t index = log_.size();
  const std::uint64_t term = term_;
  const bool is_committed = cluster_.run_until(kEtcdCallTimeout, [&] { return commit_ >= index; });
  QUORATE_TRY(options_.at_call());
  return is_committed && log_[index - 1].entry.term == term ? Status() : fail(ErrorCode::io, "the request timed out");
}

Result<follow::ComparedData::Hash> ModelEtcd::hash(std::int64_t revision) {
  QUORATE_TRY(begin_call());
  etcd::store::Reply reply;
  const group::WorkStatus status = store_->hash_kv(revision, reply, {});
  QUORATE_ASSERT(status == group::WorkStatus::done, "the model has few records", revision);
  return reply.failure == etcd::store::Failure::none ? Result<Hash>(hash_in(reply.body.view()))
                                                     : fail(ErrorCode::io, "the revision is compacted");
}

Result<std::vector<follow::ComparedData::Key>> ModelEtcd::read_keys(const std::string& from, std::int64_t revision) {
  QUORATE_TRY(begin_call());
  etcd::store::Reply reply;
  (void)store_->range(page_request(from, revision).view(), reply, {});
  return reply.failure == etcd::store::Failure::none ? Result<std::vector<Key>>(keys_in(reply.body.view()))
                                                     : fail(ErrorCode::io, "the revision is compacted");
}

Result<std::set<std::string>> ModelEtcd::list_leases_and_users() {
  QUORATE_TRY(begin_call());
  return leases_in(*store_);
}

Result<follow::EtcdStatus> ModelEtcd::status() {
  QUORATE_TRY(begin_call());
  const std::int64_t revision = store_->revision();
  QUORATE_TRY(begin_call());
  return follow::EtcdStatus{.revision = revision, .commit = commit_, .cluster = 1, .version = "3.5.0", .term = term_};
}

Result<std::vector<follow::Etcd::Member>> ModelEtcd::members() {
  QUORATE_TRY(begin_call(/*needs_quorum=*/false));
  std::vector<Member> members = {{kLeader, "etcd", {"http://etcd"}}};
  if (learner_) {
    members.push_back(*learner_);
  }
  for (std::uint64_t other = other_voters_; other > 0; --other) {
    members.push_back({kAbsentVoter + other, "other", {"http://other"}});
  }
  if (has_absent_voter_) {
    members.push_back({kAbsentVoter, "", {std::string(follow::kAbsentVoterUrl)}});
  }
  return members;
}

Result<follow::Etcd::LocalStatus> ModelEtcd::local_status() {
  const Result<std::vector<Member>> listed = members();
  QUORATE_TRY(listed);
  QUORATE_TRY(begin_call(/*needs_quorum=*/false));
  return LocalStatus{*listed, kLeader, has_leader_ ? kLeader : 0, term_, commit_, store_->revision(), is_fenced()};
}

Status ModelEtcd::send(const Member& /*to*/, const RaftMessage& message) {
  QUORATE_TRY(begin_call(/*needs_quorum=*/false));
  if (message.term > term_ && random_.chance(1, 2)) {  // etcd responds before it handles the message
    elect();
  }
  return {};
}

Status ModelEtcd::add_member(const std::string& peer_url, bool is_learner) {
  QUORATE_TRY(begin_call());
  if (!is_learner) {
    if (std::exchange(disarms_soon_, false) && is_fenced()) {
      QUORATE_TRY(set_alarm(*alarms_.begin(), false));
    }
    propose_member_change(kAddNode, kAbsentVoter, [this] { has_absent_voter_ = true; });
    return await_commit();
  }
  const std::uint64_t id = kLeader + ++last_number_;
  propose_member_change(kAddLearnerNode, id, [=, this] {
    if (!learner_) {
      learner_ = Member{.id = id, .peer_urls = {peer_url}, .is_learner = true};
      progress_ = {.next = log_.size()};
    }
  });
  return await_commit();
}

Status ModelEtcd::remove_member(std::uint64_t id) {
  QUORATE_TRY(begin_call());
  propose_member_change(kRemoveNode, id, [this, id] {
    if (id < kAbsentVoter) {
      learner_.reset();
    } else if (id == kAbsentVoter + other_voters_) {
      --other_voters_;
    }
  });
  return await_commit();
}

Result<std::vector<etcd::store::Alarm>> ModelEtcd::alarms() {
  QUORATE_TRY(begin_call());
  return std::vector(alarms_.begin(), alarms_.end());
}

Status ModelEtcd::set_alarm(etcd::store::Alarm alarm, bool is_active) {
  using etcd::wire::AlarmRequest;
  QUORATE_TRY(begin_call());
  const AlarmRequest request{is_active ? AlarmRequest::activate : AlarmRequest::deactivate, alarm.member, alarm.type};
  propose(raft_request(CommandKind::alarm, etcd::wire::encode_request(request).view()), false,
          [=, this] { is_active ? (void)alarms_.insert(alarm) : (void)alarms_.erase(alarm); });
  return await_commit();
}

}  // namespace quorate::sim
