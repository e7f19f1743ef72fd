#pragma once
// A log on a test disk, with a model of its expected content. For the log's tests only.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"
#include "wal/log.h"

namespace quorate::wal {

inline LogOp put_op(std::uint64_t index, std::uint64_t term, std::string payload, std::uint8_t kind = 1) {
  return {.kind = LogOp::Kind::put,
          .entry = {.id = {LogIndex(index), Term(term)}, .kind = kind, .payload = Buffer::adopt(std::move(payload))}};
}
inline LogOp state_op(std::string blob) {
  return {.kind = LogOp::Kind::set_state, .blob = Buffer::adopt(std::move(blob))};
}
inline LogOp cell_op(std::string key, std::string blob) {
  return {.kind = LogOp::Kind::set_cell, .key = Buffer::adopt(std::move(key)), .blob = Buffer::adopt(std::move(blob))};
}
inline LogOp truncate_op(std::uint64_t index) {
  return {.kind = LogOp::Kind::truncate_from, .entry = {.id = {LogIndex(index), Term(0)}}};
}
inline LogOp discard_op(std::uint64_t index, std::uint64_t term, std::string blob) {
  return {.kind = LogOp::Kind::discard_below,
          .entry = {.id = {LogIndex(index), Term(term)}},
          .blob = Buffer::adopt(std::move(blob))};
}
inline LogOp reset_op(std::uint64_t index, std::uint64_t term, std::uint64_t generation, std::string blob) {
  return {.kind = LogOp::Kind::reset_to,
          .entry = {.id = {LogIndex(index), Term(term)}},
          .generation = Generation(generation),
          .blob = Buffer::adopt(std::move(blob))};
}

inline LogOp remove_op(std::uint64_t generation) {
  return {.kind = LogOp::Kind::remove_group, .generation = Generation(generation)};
}

/// The expected content of a group, in the simplest form.
struct GroupModel {
  std::string state;
  EntryId base;
  std::string base_blob;
  Generation generation;
  std::map<LogIndex, std::tuple<Term, std::uint8_t, std::string>> entries;
  std::map<std::string, std::string> cells;
  bool is_removed = false;
  friend bool operator==(const GroupModel&, const GroupModel&) = default;

  void apply(const LogOp& op) {
    const std::string blob(op.blob.view());
    is_removed = false;
    switch (op.kind) {
      case LogOp::Kind::set_state: state = blob; break;
      case LogOp::Kind::put:
        entries[op.entry.id.index] = {op.entry.id.term, op.entry.kind, std::string(op.entry.payload.view())};
        break;
      case LogOp::Kind::truncate_from: entries.erase(entries.lower_bound(op.entry.id.index), entries.end()); break;
      case LogOp::Kind::discard_below:
        base = op.entry.id;
        base_blob = blob;
        entries.erase(entries.begin(), entries.upper_bound(op.entry.id.index));
        break;
      case LogOp::Kind::reset_to:
      case LogOp::Kind::restore_base:
        base = op.entry.id;
        base_blob = blob;
        generation = op.generation;
        entries.clear();
        break;
      case LogOp::Kind::set_cell: cells[std::string(op.key.view())] = blob; break;
      case LogOp::Kind::remove_group:
        *this = {.generation = op.generation, .is_removed = !op.generation.is_none()};
        break;
    }
  }

  [[nodiscard]] std::string text() const {
    std::string out = "state '" + state + "', base " + std::to_string(base.index.value()) + "." +
                      std::to_string(base.term.value()) + " '" + base_blob + "', generation " +
                      std::to_string(generation.value()) + ", entries";
    for (const auto& [index, entry] : entries) {
      out += " " + std::to_string(index.value()) + "." + std::to_string(std::get<0>(entry).value()) + ":" +
             std::to_string(std::get<2>(entry).size());
    }
    return out + ", cells " + std::to_string(cells.size()) + (is_removed ? ", removed" : "");
  }

  static GroupModel of(const RecoveredGroup& group) {
    GroupModel model{.state = std::string(group.state.view()),
                     .base = group.discarded,
                     .base_blob = std::string(group.discarded_blob.view()),
                     .generation = group.generation,
                     .is_removed = group.is_removed};
    for (const LogEntry& entry : group.entries) {
      model.entries[entry.id.index] = {entry.id.term, entry.kind, std::string(entry.payload.view())};
    }
    for (const auto& [key, blob] : group.cells) {
      model.cells[std::string(key.view())] = std::string(blob.view());
    }
    return model;
  }
};

/// The log of one node over several incarnations. Appends go to the models too.
class LogNode : public LogEvents {
 public:
  explicit LogNode(LogOptions log_options, std::uint64_t seed = 1) : options(log_options), entropy(seed) {}

  /// Starts an incarnation. Returns the error if the log does not open.
  Status open() {
    files = std::make_unique<fakes::TestFiles>(disk);
    files->on_step = on_step;
    files->failure = failure_to_come;
    files->lies_about_names = lies_about_names;
    files->lies_about_writes = lies_about_writes;
    recovery = {};
    auto opened = Log::open(*files, loop, loop, entropy, "log", options, recovery);
    if (!opened.has_value()) {
      return std::unexpected(opened.error());
    }
    log = std::move(*opened);
    log->set_events(this);
    return {};
  }
  void kill() {
    failed_before = saw_failure();
    log.reset();
    files.reset();
    loop.crash();
  }

  void append(std::uint64_t group, std::vector<LogOp> ops) {
    History& history = histories[GroupId(group)];
    GroupModel next = history.states.empty() ? GroupModel{} : history.states.back();
    for (const LogOp& op : ops) {
      next.apply(op);
    }
    if (history.states.empty()) {
      history.states.emplace_back();
      history.write_seqs.emplace_back(0);
    }
    history.states.push_back(std::move(next));
    history.write_seqs.push_back(last_write_seq.next());
    last_write_seq = last_write_seq.next();
    log->append(GroupId(group), last_write_seq, std::move(ops));
  }
  void start_purge() {
    purged.reset();
    log->purge(Callback<Status>::to<&LogNode::on_purged>(this));
  }
  void on_purged(std::uint64_t, Status status) { purged = std::move(status); }
  /// Completes writes until none is left.
  void settle() {
    loop.end_iteration();
    for (int i = 0; i < 100000 && files->complete_one(); ++i) {
      loop.end_iteration();
    }
  }

  /// Checks that recovery returned a prefix of each group's Persists with every confirmed one. The models continue from
  /// there.
  void check_recovered() {
    std::map<GroupId, GroupModel> found;
    for (const RecoveredGroup& group : recovery.groups) {
      found[group.group] = GroupModel::of(group);
    }
    for (auto& [id, history] : histories) {
      std::size_t match = history.states.size();
      while (match > 0 && history.states[match - 1] != found[id]) {
        --match;
      }
      ASSERT_GT(match, 0U) << "group " << id.value() << " holds what never was: " << found[id].text()
                           << "\nnewest: " << history.states.back().text();
      ASSERT_GE(history.write_seqs[match - 1], history.confirmed)
          << "group " << id.value() << " lost what was confirmed";
      history.states = {found[id]};
      history.write_seqs = {WriteSeq(0)};
      history.confirmed = WriteSeq(0);
      found.erase(id);
    }
    for (const auto& [id, model] : found) {
      ASSERT_EQ(model, GroupModel{}) << "group " << id.value() << " appeared from nowhere";
    }
  }

  void on_durable(GroupId group, WriteSeq write_seq) override {
    histories[group].confirmed = std::max(histories[group].confirmed, write_seq);
    ++confirmations;
  }
  void on_log_failed(const Error& error) override {
    failure = error;
    confirmations_at_failure = confirmations;
    writes_at_failure = files->begun_writes;
  }
  /// True if the injected failure has happened.
  [[nodiscard]] bool saw_failure() const { return failed_before || (files != nullptr && files->failed); }

  struct History {
    std::vector<GroupModel> states;  ///< after each Persist since the last recovery
    std::vector<WriteSeq> write_seqs;
    WriteSeq confirmed;
  };

  LogOptions options;
  fakes::TestDisk disk;
  fakes::TestLoop loop;
  fakes::TestEntropy entropy;
  std::unique_ptr<fakes::TestFiles> files;
  std::unique_ptr<Log> log;
  Recovery recovery;
  std::map<GroupId, History> histories;
  WriteSeq last_write_seq;
  std::uint64_t confirmations = 0;
  std::optional<Error> failure;
  std::optional<Status> purged;  ///< the outcome of the last purge, once it has ended
  std::uint64_t confirmations_at_failure = 0;
  std::uint64_t writes_at_failure = 0;
  bool failed_before = false;
  // Settings for the files of the next incarnation.
  std::function<void()> on_step;
  fakes::TestFailure failure_to_come;
  bool lies_about_names = false;
  bool lies_about_writes = false;
};

/// Segments so small that a short test reaches every case.
inline LogOptions small_log() {
  return {.segment_bytes = 16U << 10, .spare_segments = 1, .max_batch_bytes = 1U << 20, .cache_bytes = 4U << 10};
}

}  // namespace quorate::wal
