#include "etcd/follow/learner.h"

#include <algorithm>
#include <string>
#include <utility>

#include "codec/proto_fields.h"
#include "etcd/files/backup/wal_commands.h"

namespace quorate::etcd::follow {
namespace {

using Type = RaftMessage::Type;

constexpr std::size_t kMaxEarlyBytes = 64U << 20;

// raftpb.ConfChangeType. etcd promotes a learner by adding it again as a voter.
constexpr std::uint32_t kAddVoter = 0;

}  // namespace

void Learner::handle(RaftMessage message) {
  const bool is_from_leader = message.type == Type::append || message.type == Type::heartbeat;
  // Only the appends and heartbeats of a current leader matter to the learner.
  if (message.to != id_ || message.term < term_ || !is_from_leader) {
    return;
  }
  if (is_silent_ || (!stop_reason_ && !spool_.has_space())) {
    return;
  }
  if (message.term > term_) {
    term_ = message.term;
    leader_ = message.from;
    uncommitted_.clear();
    received_ = committed_;
    early_bytes_ = 0;
    leader_last_ = leader_commit_ = acknowledged_ = 0;
    has_append_ = false;
    rejects_gaps_ = true;
  }
  ++messages_;
  message.type == Type::append ? handle_append(message) : handle_heartbeat(message);
}

void Learner::handle_heartbeat(RaftMessage& heartbeat) {
  if (heartbeat.commit > spool_.last_index()) {
    leave("the spool ends at entry " + std::to_string(spool_.last_index()) + ", but entry " +
          std::to_string(heartbeat.commit) + " was acknowledged: the directory is damaged, or an old copy");
  }
  rejects_gaps_ = rejects_gaps_ || leader_last_ > received_;
  acknowledged_ = 0;
  responses_.push_back(response(Type::heartbeat_response, 0));
  responses_.back().context = std::move(heartbeat.context);
}

void Learner::handle_append(RaftMessage& append) {
  leader_last_ = std::max({leader_last_, append.index + append.entries.size(), append.commit});
  leader_commit_ = std::max(leader_commit_, append.commit);
  etcd_commit_ = std::max(etcd_commit_, append.commit);
  std::ranges::for_each(append.entries, [this](const EtcdEntry& entry) { check_member_change(entry); });
  if (stop_reason_) {
    has_append_ = true;
    return;
  }
  if (committed_ == 0) {
    committed_ = received_ = append.commit;  // the seed will contain everything before
  }
  const bool is_early = append.index > received_;
  for (EtcdEntry& entry : append.entries) {
    early_bytes_ = is_early ? early_bytes_ + entry.data.size() + sizeof entry : 0;
    if (entry.index > received_ && early_bytes_ <= kMaxEarlyBytes) {
      uncommitted_.emplace(entry.index, std::move(entry));
    }
  }
  while (uncommitted_.contains(received_ + 1)) {
    ++received_;
  }
  for (; committed_ < std::min(received_, leader_commit_); ++committed_) {
    unwritten_.push_back(std::move(uncommitted_.extract(committed_ + 1).mapped()));
  }
  if (!is_early) {
    has_append_ = true;
    rejects_gaps_ = false;
  } else if (rejects_gaps_) {
    responses_.push_back(response(Type::append_response, append.index));
    responses_.back().is_rejection = true;
    responses_.back().reject_hint = received_;
  }
}

void Learner::check_member_change(const EtcdEntry& entry) {
  std::uint32_t type = kAddVoter;
  std::uint64_t member = 0;
  constexpr std::uint32_t kTypeField = 2;  // of raftpb.ConfChange
  constexpr std::uint32_t kNodeField = 3;
  if (entry.changes_members && codec::read_fields<kTypeField, kNodeField>(entry.data, type, member) && member == id_ &&
      type == kAddVoter) {
    leave(std::string(kPromoted));
  }
}

void Learner::on_snapshot() {
  leave("etcd has discarded entries that the follower has not received, because the follower was away or too slow");
  is_silent_ = true;
}

void Learner::stop(Error reason) {
  if (!stop_reason_) {
    stop_reason_ = std::move(reason);
  }
}

std::vector<RaftMessage> Learner::flush() {
  if (committed_ > spool_.last_index() && !stop_reason_) {
    if (const Status written = spool_.append(committed_ - unwritten_.size(), unwritten_); !written) {
      stop({ErrorCode::io, written.error().text});
      is_silent_ = true;
    }
    unwritten_.clear();
  }
  // A promoted learner counts in etcd's quorum, so its removal may need its acknowledgement. It acknowledges entries
  // that it does not store. That is safe because it never votes: each quorum that includes it also includes a member of
  // every quorum that can elect a leader, before and after the removal.
  // A deposed leader may lack entries that are in the spool.
  const std::uint64_t index = stop_reason_ ? leader_last_ : std::min(spool_.last_index(), leader_last_);
  if (std::exchange(has_append_, false) && index > acknowledged_) {
    acknowledged_ = index;
    responses_.push_back(response(Type::append_response, index));
  }
  std::vector<RaftMessage> responses = std::exchange(responses_, {});
  return is_silent_ ? std::vector<RaftMessage>() : responses;
}

LogStatus Learner::status() {
  const auto changes_alarms = [](const auto& entry) { return backup::changes_alarms(entry.second); };
  return {.base_index = spool_.base_index(),
          .last_index = spool_.last_index(),
          .etcd_commit = std::max(etcd_commit_, spool_.last_index()),
          .term = term_,
          .messages = messages_,
          .has_space = spool_.has_space(),
          .has_unspooled_alarm = std::ranges::any_of(uncommitted_, changes_alarms) ||
                                 std::ranges::any_of(unwritten_, backup::changes_alarms),
          .stop_reason = stop_reason_};
}

}  // namespace quorate::etcd::follow
