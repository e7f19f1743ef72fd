#pragma once
// Fakes for the tests of this folder: a core whose effects the test chooses, and a log, links, records and a state
// machine. All of them record their events in one list, in order.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "codec/crc32c.h"
#include "consensus/contract/core.h"
#include "env/record_store.h"
#include "group/host/host.h"
#include "group/host_context.h"
#include "group/message.h"
#include "group/state_machine/state_machine.h"
#include "group/transfer_pacer.h"
#include "net/peer/mesh.h"
#include "simulator/fakes/loop.h"
#include "simulator/fakes/traces.h"
#include "wal/log.h"

namespace quorate::group {

using Events = std::vector<std::string>;

inline std::string text(LogIndex index) { return std::to_string(index.value()); }

inline consensus::Put put(std::uint64_t index, std::uint64_t term, std::string_view payload) {
  return {{{LogIndex(index), Term(term)}, consensus::EntryKind::command, Buffer::copy_of(payload)}};
}

/// A core whose effects a test chooses; it records its inputs.
class FakeCore final : public consensus::Core {
 public:
  struct Script {
    Events reported;                      ///< one token per input
    std::vector<consensus::Effect> next;  ///< taken with the next take_effects()
    std::function<void(const consensus::Input&, Script&)> on_input;
    consensus::CoreStatus status;
    std::vector<consensus::MemberProgress> progress;
    WriteSeq last_write_seq;

    void emit(consensus::Effect effect) { next.push_back(std::move(effect)); }
    WriteSeq persist(std::vector<consensus::PersistOp> ops) {
      last_write_seq = last_write_seq.next();
      next.push_back(consensus::Persist{last_write_seq, std::move(ops)});
      return last_write_seq;
    }
  };

  explicit FakeCore(Script& script) : script_(script) {}
  void step(Instant, const consensus::Input& input) override;
  void take_effects(std::vector<consensus::Effect>& out) override {
    for (consensus::Effect& effect : std::exchange(script_.next, {})) {
      out.push_back(std::move(effect));
    }
  }
  [[nodiscard]] consensus::CoreStatus status() const override { return script_.status; }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return script_.progress; }
  [[nodiscard]] std::unique_ptr<Core> clone() const override { return nullptr; }
  void hash_into(Hasher&) const override {}

 private:
  Script& script_;
};

inline void FakeCore::step(Instant, const consensus::Input& input) {
  using namespace consensus;  // NOLINT(google-build-using-namespace)
  struct Namer {
    std::string operator()(const TimerFired&) { return "timer"; }
    std::string operator()(const Receive& in) {
      return "receive " + std::string(in.message) + " +" + std::to_string(in.entries.size());
    }
    std::string operator()(const Propose& in) { return "propose " + std::to_string(in.batch.size()); }
    std::string operator()(const Reconfigure&) { return "reconfigure"; }
    std::string operator()(const TransferLeadership& in) { return "transfer " + std::to_string(in.to.value()); }
    std::string operator()(const Read& in) { return "read " + std::to_string(in.request_id.value()); }
    std::string operator()(const Persisted& in) { return "persisted " + std::to_string(in.write_seq.value()); }
    std::string operator()(const Applied& in) { return "applied " + text(in.index); }
    std::string operator()(const SnapshotTaken& in) { return "snapshot taken " + text(in.id.index); }
    std::string operator()(const SnapshotOffered& in) { return "snapshot offered " + text(in.id.index); }
    std::string operator()(const SnapshotReceived& in) { return "snapshot received " + text(in.id.index); }
    std::string operator()(const SnapshotSent& in) {
      return in.delivered ? "snapshot sent " + text(in.index) : "snapshot not sent";
    }
    std::string operator()(const SendDropped& in) { return "dropped " + text(in.first) + "-" + text(in.last); }
    std::string operator()(const PeerUp& in) { return "up " + std::to_string(in.node.value()); }
    std::string operator()(const PeerSuspected& in) { return "suspected " + std::to_string(in.node.value()); }
    std::string operator()(const RolledBack&) { return "rolled back"; }
    std::string operator()(const LocalReaders& in) { return in.any ? "readers" : "no readers"; }
    std::string operator()(const PeerDown& in) { return "down " + std::to_string(in.node.value()); }
  };
  script_.reported.push_back(std::visit(Namer{}, input));
  if (script_.on_input) {
    script_.on_input(input, script_);
  }
}

/// A log in memory. A test decides when writes become durable, what must be fetched, and what fails.
class FakeLog final : public wal::Log {
 public:
  [[nodiscard]] std::optional<std::uint32_t> checksum_of(GroupId, LogIndex index) const override {
    const auto found = entries.find(index);
    return found == entries.end() ? std::nullopt : std::optional(codec::crc32c(found->second.payload.view()));
  }
  [[nodiscard]] std::uint64_t durable_position() const override { return frames; }
  explicit FakeLog(Events& events) : events_(events) {}

  void set_events(wal::LogEvents* events) override { listener = events; }
  void append(GroupId, WriteSeq write_seq, std::vector<wal::LogOp>&& ops) override {
    std::string line = "append " + std::to_string(write_seq.value()) + ":";
    for (wal::LogOp& op : ops) {
      using Kind = wal::LogOp::Kind;
      if (op.kind == Kind::put) {
        line += " put " + text(op.entry.id.index);
        entries[op.entry.id.index] = op.entry;
      } else if (op.kind == Kind::truncate_from) {
        line += " truncate " + text(op.entry.id.index);
        entries.erase(entries.lower_bound(op.entry.id.index), entries.end());
      } else if (op.kind == Kind::discard_below) {
        line += " discard " + text(op.entry.id.index);
        entries.erase(entries.begin(), entries.upper_bound(op.entry.id.index));
        discard_blob = op.blob;
      } else if (op.kind == Kind::reset_to) {
        line += " reset to " + text(op.entry.id.index) + " generation " + std::to_string(op.generation.value());
        entries.clear();
      } else if (op.kind == Kind::set_state) {
        line += " state " + std::string(op.blob.view());
      }
    }
    events_.push_back(line);
  }
  [[nodiscard]] std::optional<Term> term_of(GroupId, LogIndex index) const override {
    const auto found = entries.find(index);
    return found == entries.end() ? std::nullopt : std::optional(found->second.id.term);
  }
  [[nodiscard]] LogIndex tail_begin(GroupId, std::uint64_t max_entries, std::uint64_t) const override {
    const std::uint64_t end = entries.empty() ? 1 : entries.rbegin()->first.value() + 1;
    return LogIndex(end - std::min<std::uint64_t>(max_entries, entries.size()));
  }
  [[nodiscard]] bool cached(GroupId, LogIndex first, LogIndex last, std::size_t max_bytes,
                            std::vector<wal::LogEntry>& out) const override {
    std::size_t bytes = 0;
    const std::size_t before = out.size();
    for (auto at = entries.lower_bound(first); at != entries.end() && at->first <= last; ++at) {
      if (at->first < memory_from || (out.size() > before && bytes + at->second.payload.size() > max_bytes)) {
        break;
      }
      bytes += at->second.payload.size();
      out.push_back(at->second);
    }
    return out.size() > before;
  }
  void fetch(GroupId, LogIndex first, LogIndex last, std::size_t, Callback<Status> done) override {
    events_.push_back("fetch " + text(first) + "-" + text(last));
    fetches.push_back(done);
  }
  [[nodiscard]] bool is_payload_of(GroupId, EntryId, ByteView) const override { return false; }
  void verify(Callback<Status> done) override { done(Status()); }
  void end_batch_of(std::uint64_t) override {}
  [[nodiscard]] Buffer state_of(GroupId) const override { return {}; }
  void end_fetches(GroupId) override {}
  void tail_settled() override { events_.push_back("settled"); }
  void damage_recorded() override { events_.push_back("damage noted"); }
  [[nodiscard]] std::uint64_t added_frames() const override { return frames + unsynced_frames; }
  [[nodiscard]] std::uint64_t durable_frames() const override { return frames; }
  [[nodiscard]] std::size_t unsynced_bytes() const override { return unsynced; }
  [[nodiscard]] const wal::LogStats& stats() const override { return statistics; }

  /// Loads everything into memory, and completes the oldest fetch.
  void finish_fetch(Status status = {}) {
    memory_from = LogIndex();
    const Callback<Status> done = fetches.front();
    fetches.pop_front();
    done(std::move(status));
  }
  void put(std::uint64_t index, std::uint64_t term, std::string_view payload) {
    entries[LogIndex(index)] = {{LogIndex(index), Term(term)}, 1, Buffer::copy_of(payload)};
  }

  wal::LogEvents* listener = nullptr;
  std::map<LogIndex, wal::LogEntry> entries;
  LogIndex memory_from;  ///< entries below it must be fetched
  std::deque<Callback<Status>> fetches;
  std::size_t unsynced = 0;
  std::uint64_t frames = 0;  ///< reported as both added and durable
  std::uint64_t unsynced_frames = 0;
  wal::LogStats statistics;
  Buffer discard_blob;

 private:
  Events& events_;
};

class FakeMesh : public peer::Mesh {
 public:
  void set_peer(peer::Peer peer) override { peers.push_back(std::move(peer)); }
  void retire(NodeId node) override { retired.push_back(node); }
  void set_cluster_version(Version) override {}
  void on_incarnation_recorded(NodeId) override {}
  std::vector<peer::Peer> peers;
  std::vector<NodeId> retired;

  explicit FakeMesh(Events& events) : events_(events) {}
  bool send(NodeId to, peer::Channel, GroupId, std::span<const Buffer> parts) override {
    if (!accepts) {
      return false;
    }
    std::string bytes;
    for (const Buffer& part : parts) {
      bytes.append(part.view());
    }
    GroupMessage message;
    const Buffer whole = Buffer::adopt(bytes);
    const bool valid = decode_message(whole, message);
    events_.push_back(
        "send " + std::to_string(to.value()) + " " +
        (valid ? std::string(message.core_bytes) + " +" + std::to_string(message.entries.size()) : std::string("?")));
    return true;
  }
  [[nodiscard]] bool is_up(NodeId) const override { return up; }
  [[nodiscard]] std::optional<Instant> up_since(NodeId) const override { return Instant(); }
  [[nodiscard]] std::vector<peer::LinkStatus> links() const override { return {}; }

  bool accepts = true;
  bool up = true;

 private:
  Events& events_;
};

/// Records the commands that it applied. Commands that begin with '?' are pending until a test completes them.
class FakeStateMachine final : public StateMachine {
 public:
  explicit FakeStateMachine(Events& events) : events_(events) {}
  [[nodiscard]] Result<LogIndex> recover(Generation) override { return recovered; }
  void begin_restore(Generation generation) override {
    events_.push_back("restore generation " + std::to_string(generation.value()));
  }
  [[nodiscard]] Status restore(ByteView key, ByteView value) override {
    events_.push_back("restore " + std::string(key) + "=" + std::string(value));
    return {};
  }
  [[nodiscard]] Result<LogIndex> finish_restore() override { return restored; }
  void adopt_restored() override {
    events_.push_back("adopt");
    done = restored;
  }
  void abandon_restore() override { events_.push_back("abandon"); }
  [[nodiscard]] WorkStatus apply(const EntryId& id, const Buffer& command, Work& work, Callback<> ready) override {
    work.spend(1);
    if (!command.empty() && command.view().front() == '?' && is_pending) {
      waits = ready;
      return WorkStatus::pending;
    }
    if (parts_left > 0) {
      --parts_left;
      work.left = 0;
      events_.push_back("part of " + text(id.index));
      return WorkStatus::paused;
    }
    events_.push_back("execute " + text(id.index) + " " + std::string(command.view()));
    done = id.index;
    return WorkStatus::done;
  }
  void skip(LogIndex index) override {
    events_.push_back("skip " + text(index));
    done = index;
  }
  [[nodiscard]] LogIndex applied() const override { return done; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override {
    events_.push_back("collect " + text(durable));
    batch.put(Buffer::copy_of("applied"), Buffer::copy_of(text(durable)));
    return durable;
  }
  void hash_into(Hasher&) const override {}

  LogIndex recovered;
  LogIndex restored;
  LogIndex done;
  bool is_pending = false;
  int parts_left = 0;  ///< calls that the next command takes
  Callback<> waits;

 private:
  Events& events_;
};

class FakeRecords final : public env::RecordStore {
 public:
  explicit FakeRecords(Events& events) : events_(events) {}
  [[nodiscard]] env::Lookup get(ByteView, Callback<>) override { return {}; }
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView) override { return std::optional<Buffer>(); }
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(ByteView, ByteView) override { return nullptr; }
  void read_page_async(std::shared_ptr<env::RecordCursor>, std::size_t,
                       Callback<Result<env::RecordPage>> done) override {
    page_reads.push_back(done);
  }
  [[nodiscard]] Status write(env::RecordBatch batch) override {
    events_.push_back("write " + std::to_string(batch.ops.size()));
    return fails ? Status(fail(ErrorCode::io, "the engine broke")) : Status();
  }
  void flush(Callback<Status> done) override {
    events_.push_back("flush");
    flushes.push_back(done);
  }
  void drain(Callback<> done) override { drains.push_back(done); }
  [[nodiscard]] bool stalled() const override { return is_stalled; }
  [[nodiscard]] std::uint64_t size_bytes() const override { return 0; }

  void finish_flush(Status status = {}) {
    const Callback<Status> done = flushes.front();
    flushes.pop_front();
    done(std::move(status));
  }
  bool fails = false;
  bool is_stalled = false;
  std::deque<Callback<Status>> flushes;
  std::deque<Callback<>> drains;
  std::deque<Callback<Result<env::RecordPage>>> page_reads;

 private:
  Events& events_;
};

/// A service that records its events.
class FakeService final : public GroupEvents {
 public:
  explicit FakeService(Events& events) : events_(events) {}
  void on_role_changed(const consensus::RoleChanged& change) override {
    events_.push_back("role " + std::to_string(static_cast<int>(change.to)));
  }
  void on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) override {
    events_.push_back("lost " + std::to_string(request_id.value()) +
                      (outcome == consensus::Dropped::Outcome::never ? " never" : " unknown"));
  }
  void on_term_applied(Term term) override { events_.push_back("term " + std::to_string(term.value())); }
  void on_read_ready(RequestId request_id) override {
    events_.push_back("serve " + std::to_string(request_id.value()));
  }
  void on_service_message(NodeId, Buffer message) override {
    events_.push_back("service message " + std::string(message.view()));
  }
  void on_peer_down(NodeId node) override { events_.push_back("peer down " + std::to_string(node.value())); }

 private:
  Events& events_;
};

/// A base class for fixtures: a HostContext of fakes, and an owner that records what it is told.
class FakeHost : public ReplicaOwner {
 protected:
  void on_applied(ReplicaImpl&) override { ++applies_; }
  bool on_snapshot_offered(GroupId, EntryId) override { return false; }
  bool replace_payloads(GroupId, const consensus::SnapshotReceived&, Buffer) override { return false; }
  void on_fatal(const Error& reason) override { fatal_ = reason.text; }
  void on_configuration_changed(GroupId, const consensus::ConfigurationChanged&) override {}
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return {}; }
  [[nodiscard]] bool has_backpressure(std::uint64_t) const override { return pushes_back_; }
  [[nodiscard]] LogUsage log_usage() const override { return {}; }
  [[nodiscard]] Duration absence_of(NodeId) const override { return {}; }

  Events events_;
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  fakes::TestTraces traces_;
  FakeLog log_{events_};
  FakeMesh mesh_{events_};
  FakeRecords records_{events_};
  HeadroomMeter meter_{loop_, loop_, records_};
  TransferPacer pacer_{loop_, meter_, {}, 0};
  HostContext node_{loop_, loop_, entropy_, traces_, log_, records_, meter_, pacer_, *this};
  std::string fatal_;
  bool pushes_back_ = false;
  int applies_ = 0;
};

}  // namespace quorate::group
