#pragma once
// A replica without consensus, and a short notation for ranges. The test appends, commits, applies, collects and saves
// the entries, each as a step of its own.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"
#include "group/replica/log_reader.h"
#include "group/replica/replica.h"
#include "ranges/store/range_state_machine.h"
#include "ranges/store/record_format.h"

namespace quorate::ranges::service_test {

/// One node per digit.
inline std::vector<NodeId> nodes_of(ByteView digits) {
  std::vector<NodeId> nodes;
  for (const char digit : digits) {
    nodes.emplace_back(static_cast<std::uint64_t>(digit - '0'));
  }
  return nodes;
}
/// "123+4" has three voters and a learner.
inline consensus::Membership membership_of(ByteView members) {
  const std::size_t plus = members.find('+');
  return {nodes_of(members.substr(0, plus)), {}, nodes_of(plus == ByteView::npos ? "" : members.substr(plus + 1))};
}
/// `range` after a membership change at `index`.
inline Descriptor with_members(Descriptor range, ByteView members, std::uint64_t index = 3) {
  range.voters = membership_of(members).voters;
  range.learners = membership_of(members).learners;
  range.members_index = LogIndex(index);
  return range;
}
/// `keys` is "g-p", or "-g" and "p-" at the ends of the key space.
inline Descriptor make_range(std::uint64_t id, const std::string& keys, std::uint64_t version,
                             ByteView members = "123") {
  const std::size_t dash = keys.find('-');
  return with_members({RangeId(id), keys.substr(0, dash), keys.substr(dash + 1), version}, members, 1);
}
inline Merge merge_of(const Descriptor& left, const Descriptor& right) {
  return {left.id, left.version, right.id, right.version, right.start, right.end};
}
/// Adds `item` to a list that is separated by commas.
inline void add_item(std::string& list, const std::string& item) { list.append(list.empty() ? "" : ", ").append(item); }

// The first range, and its parts after a split.
inline const Descriptor kWhole = make_range(1, "-", 1);
inline const Descriptor kLeft = make_range(1, "-g", 2);
inline const Descriptor kRight = make_range(2, "g-", 2);

/// A replica on node 1.
class StubReplica final : public group::Replica, public group::LogReader {
 public:
  StubReplica(group::StateMachine& state_machine, env::RecordStore& records)
      : state_machine_(state_machine), records_(records) {}

  // ---- appending
  StubReplica& append(consensus::EntryKind kind = consensus::EntryKind::noop, Buffer payload = {}) {
    own.last = own.last.next();
    log_[own.last] = {last_entry(), kind, std::move(payload)};
    return *this;
  }
  StubReplica& append(const Descriptor& range, Operation write) {
    const Buffer request = encode_request({range.id, range.version, std::move(write)});
    return append(consensus::EntryKind::command, group::encode_command({}, request.view()));
  }
  StubReplica& change_members(ByteView members) {
    own.membership = membership_of(members);
    return append(consensus::EntryKind::configuration, consensus::encode_membership(own.membership));
  }
  /// Each letter of `keys` is a key.
  StubReplica& put(const Descriptor& range, ByteView keys) {
    Put write;
    for (const char key : keys) {
      write.pairs.push_back({Buffer::copy_of({&key, 1}), Buffer::copy_of("value")});
    }
    return append(range, write);
  }
  StubReplica& split(const Descriptor& range = kWhole, ByteView keys = "g", std::uint64_t first_child = 2) {
    Split write{.first_id = RangeId(first_child)};
    for (const char key : keys) {
      write.keys.push_back(Buffer::copy_of({&key, 1}));
    }
    return append(range, write);
  }
  /// Appends two entries.
  StubReplica& merge(const Descriptor& left = kLeft, const Descriptor& right = kRight) {
    append(left, Reserve{merge_of(left, right)});
    return append(left, Absorb{merge_of(left, right), Buffer::copy_of(right.start), records::encode_exported({})});
  }

  // ---- the stages of the appended entries. Each includes the earlier ones.
  StubReplica& commit() {
    own.commit = own.last;
    return *this;
  }
  StubReplica& apply() {
    commit().resume(0);
    return *this;
  }
  StubReplica& collect() {
    env::RecordBatch batch;
    std::ignore = state_machine_.collect(apply().applied(), batch);
    EXPECT_TRUE(records_.write(std::move(batch)));
    return *this;
  }
  void save() { state_machine_.on_saved(collect().applied()); }

  void damage() { own.loss.kind = consensus::Loss::Kind::tail; }

  // group::Replica
  bool propose(RequestId, Buffer command, NodeId) override {
    proposed.push_back(Buffer::copy_of(group::decode_command(command.view())->request));
    append(consensus::EntryKind::command, std::move(command));
    return true;
  }
  void read(RequestId) override {}
  void transfer_leadership(NodeId to) override { transfers.push_back(to); }
  void reconfigure(RequestId, consensus::Membership target, std::vector<consensus::MemberUrls>) override {
    changes.push_back(std::move(target));
  }
  bool send_service_message(NodeId to, Buffer message) override {
    if (!linked_since(to)) {
      return false;
    }
    sent.emplace_back(to, std::move(message));
    return true;
  }
  void pin_records(Callback<group::PinnedRecords>) override {}
  consensus::CoreStatus status() const override { return own; }
  std::vector<consensus::MemberProgress> progress() const override {
    std::vector<consensus::MemberProgress> members;
    for (const NodeId node : own.membership.all_nodes()) {
      members.push_back({node, own.last, own.last});
    }
    return members;
  }
  std::vector<consensus::MemberUrls> member_urls() const override { return {}; }
  std::optional<Instant> linked_since(NodeId node) const override {
    return node == self() || unlinked.contains(node.value()) ? std::nullopt : std::optional(Instant());
  }
  bool has_untrusted_state() const override { return is_untrusted; }
  LogIndex committed() const override { return own.commit; }
  LogIndex applied() const override { return state_machine_.applied(); }
  NodeId self() const override { return NodeId(1); }

  // group::LogReader
  EntryId last_entry() const override { return {own.last, Term(1)}; }
  group::SlotTerms slot_terms() override { return {}; }
  /// One leader has written all entries after the first.
  group::LogHistory history() override {
    group::Lineage lineage{{{LogIndex(1), LogIndex(1), Term(1)}}};
    if (own.last > LogIndex(1)) {
      lineage.runs.push_back({LogIndex(2), own.last, Term(2), leadership});
    }
    return {lineage, own.commit};
  }
  LogIndex last_discarded() const override { return discarded; }
  group::Lineage applied_lineage() override { return {}; }
  void hold_log(const group::BackupProgress&) override {}
  bool read_entries(LogIndex first, LogIndex last, std::vector<consensus::Entry>& out,
                    Callback<Status> ready) override {
    fetched = ready;
    for (; is_cached && first <= last; first = first.next()) {
      out.push_back(log_.at(first));
    }
    return is_cached;
  }

  consensus::CoreStatus own;
  LogIndex discarded;
  std::uint32_t leadership = 7;  ///< the checksum of that leader's first entry
  bool is_untrusted = false;
  std::set<std::uint64_t> unlinked;
  bool is_cached = true;  ///< if false, a reader of the log waits until the test calls `fetched`
  Callback<Status> fetched;

  std::vector<Buffer> proposed;  ///< without the commands' headers
  std::vector<NodeId> transfers;
  std::vector<consensus::Membership> changes;
  std::vector<std::pair<NodeId, Buffer>> sent;

 private:
  void resume(std::uint64_t) {
    group::Work work{UINT32_MAX};
    const Callback<> again = Callback<>::to<&StubReplica::resume>(this);
    for (LogIndex index = applied().next(); index <= own.commit; index = index.next()) {
      const consensus::Entry& entry = log_[index];
      if (entry.kind == consensus::EntryKind::noop) {
        state_machine_.skip(index);
      } else if (entry.kind == consensus::EntryKind::configuration) {
        const consensus::Membership members = consensus::decode_membership(entry.payload.view()).value();
        state_machine_.configure(index,
                                 {.all = {}, .voters = members.voters, .learners = members.learners, .urls = {}});
      } else if (state_machine_.apply(entry.id, entry.payload, work, again) != group::WorkStatus::done) {
        return;
      }
    }
  }

  group::StateMachine& state_machine_;
  env::RecordStore& records_;
  std::map<LogIndex, consensus::Entry> log_;
};

}  // namespace quorate::ranges::service_test
