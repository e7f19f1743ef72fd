#include "tests/model/async_copy/async_copy.h"

#include <algorithm>
#include <map>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::async_copy {
namespace {

using namespace consensus;  // NOLINT(google-build-using-namespace): this file uses the contract's names throughout

constexpr std::uint64_t kNodes = 10;  // era 23 belongs to n3, so no two primaries have the same era

/// From the primary: the attached entries follow `end`. From the others: everything up to `end` is copied.
struct Message {
  Term era;
  EntryId end;
  LogIndex commit;  ///< the primary's commit index plus 1; none in messages from other nodes
};

Buffer bytes_of(std::initializer_list<std::uint64_t> numbers) {
  codec::Writer writer;
  std::ranges::for_each(numbers, [&](std::uint64_t number) { writer.u64(number); });
  return writer.take_buffer();
}

Message decode(ByteView bytes) {
  codec::Reader reader(bytes);
  const std::uint64_t era = reader.u64(), index = reader.u64(), term = reader.u64(), commit = reader.u64();
  return reader.finished() ? Message{Term(era), {LogIndex(index), Term(term)}, LogIndex(commit)} : Message{};
}

class AsyncCopy final : public Core {
 public:
  AsyncCopy(const CoreConfig& config, const PersistedState& state) : config_(config), commit_(state.applied) {
    era_ = Term(codec::Reader(state.state.view()).u64());  // 0 if there is none
    terms_.resize(state.discarded.index.value(), state.discarded.term);
    std::ranges::for_each(state.log, [this](const auto& slot) { terms_.push_back(slot.id.term); });
    durable_ = last();
    await_primary();
  }

  void step(Instant, const Input& input) override {
    if (const auto* timer = std::get_if<TimerFired>(&input)) {
      timer->kind == TimerKind::election ? take_over() : copy_to_all();
    } else if (const auto* receive = std::get_if<Receive>(&input)) {
      const Message message = decode(receive->message);
      if (is_primary() && message.era == era_) {
        copied_[receive->from] = std::min(message.end.index, last());
      } else if (message.era >= era_ && !message.commit.is_none()) {
        take_copy(*receive, message);
      }
    } else if (const auto* propose = std::get_if<Propose>(&input); propose != nullptr && is_primary()) {
      place(*propose);
    } else if (propose != nullptr) {
      std::ranges::for_each(propose->batch, [this](const auto& one) { emit(Dropped{one.request_id}); });
    } else if (const auto* read = std::get_if<Read>(&input)) {
      is_primary() ? emit(ServeRead{read->request_id, commit_}) : emit(Dropped{read->request_id});
    } else if (const auto* change = std::get_if<Reconfigure>(&input)) {
      emit(Dropped{change->request_id, Dropped::Outcome::never, ReconfigureRefusal::not_leader});
    } else if (const auto* persisted = std::get_if<Persisted>(&input)) {
      for (; !writes_.empty() && writes_.front().first <= persisted->write_seq; writes_.erase(writes_.begin())) {
        durable_ = writes_.front().second;
      }
      advance_commit();
    }
  }
  void take_effects(std::vector<Effect>& out) override {
    std::ranges::move(std::exchange(effects_, {}), std::back_inserter(out));
  }
  CoreStatus status() const override { return {role_, era_, primary_, last(), commit_, config_.initial_membership}; }
  std::unique_ptr<Core> clone() const override { return std::make_unique<AsyncCopy>(*this); }
  void hash_into(Hasher& hasher) const override { hasher.add(era_), hasher.add(last()), hasher.add(commit_); }

 private:
  void emit(Effect effect) { effects_.push_back(std::move(effect)); }
  void persist(std::vector<PersistOp> ops) {
    if (!ops.empty()) {
      write_seq_ = write_seq_.next();
      writes_.emplace_back(write_seq_, last());
      emit(Persist{write_seq_, std::move(ops)});
    }
  }
  void send(NodeId to, EntryId end, LogIndex commit, std::optional<Attach> entries, WriteSeq after) {
    const auto bytes = bytes_of({era_.value(), end.index.value(), end.term.value(), commit.value()});
    emit(Send{to, bytes, entries, after});
  }
  [[nodiscard]] bool is_primary() const { return role_ == Role::leader; }
  [[nodiscard]] LogIndex last() const { return LogIndex(terms_.size()); }
  [[nodiscard]] EntryId id_at(LogIndex at) const { return {at, at.is_none() ? Term() : terms_[at.value() - 1]}; }
  void await_primary() { emit(SetTimer{TimerKind::election, config_.election_timeout, 2 * config_.election_timeout}); }
  void enter(Term era, Role role, NodeId primary, std::string_view reason) {
    emit(RoleChanged{std::exchange(role_, role), role, era, primary, reason});
    era_ = era;
    primary_ = primary;
    persist({SetState{bytes_of({era.value()})}});
    state_write_seq_ = write_seq_;
  }

  // The primary asks no other node whether it may lead, and acknowledges without waiting for any.
  void take_over() {
    const std::uint64_t next = era_.value() / kNodes + 1;
    enter(Term(next * kNodes + config_.self.value()), Role::leader, config_.self, "no heartbeat from the primary");
    copied_.clear();
    copy_to_all();
  }
  void place(const Propose& propose) {
    std::vector<PersistOp> puts;
    for (const Proposal& proposal : propose.batch) {
      terms_.push_back(era_);
      puts.emplace_back(Put{{id_at(last()), EntryKind::command, proposal.payload}});
      emit(Appended{proposal.request_id, id_at(last())});
    }
    persist(std::move(puts));
    copy_to_all();
  }
  void copy_to_all() {
    for (const NodeId node : config_.initial_membership.all_nodes()) {
      if (node != config_.self) {
        const LogIndex from = copied_.try_emplace(node, last()).first->second;
        const LogIndex to(std::min(last().value(), from.value() + config_.max_entries_per_message));
        const auto entries = to > from ? std::optional(Attach{from.next(), to, id_at(to).term}) : std::nullopt;
        send(node, id_at(from), commit_.next(), entries, state_write_seq_);
      }
    }
    emit(SetTimer{TimerKind::heartbeat, config_.heartbeat_interval, config_.heartbeat_interval});
  }
  void take_copy(const Receive& receive, const Message& message) {
    if (message.era > era_) {
      enter(message.era, Role::follower, receive.from, "another node is the primary");
      emit(CancelTimer{TimerKind::heartbeat});
    }
    await_primary();
    // A log that differs stays as it is: replication is broken until an operator notices.
    const bool follows = message.end.index <= last() && id_at(message.end.index) == message.end;
    std::vector<PersistOp> puts;
    for (const Entry& entry : receive.entries) {
      if (follows && entry.id.index == last().next()) {
        terms_.push_back(entry.id.term);
        puts.emplace_back(Put{entry});
      }
    }
    persist(std::move(puts));
    wanted_ = follows ? message.commit.previous() : wanted_;
    advance_commit();
    send(receive.from, id_at(follows ? last() : commit_), {}, std::nullopt, write_seq_);
  }
  void advance_commit() {
    if (const LogIndex reached = is_primary() ? durable_ : std::min(wanted_, durable_); reached > commit_) {
      commit_ = reached;
      emit(Commit{commit_});
    }
  }

  CoreConfig config_;
  std::vector<Term> terms_;  ///< the log; it is never truncated
  Role role_ = Role::follower;
  Term era_;
  NodeId primary_;
  LogIndex commit_, wanted_, durable_;
  WriteSeq write_seq_, state_write_seq_;
  std::vector<std::pair<WriteSeq, LogIndex>> writes_;  ///< not durable yet, with the log's end after each
  std::map<NodeId, LogIndex> copied_;
  std::vector<Effect> effects_;
};

std::string describe_message(ByteView bytes) {
  const Message message = decode(bytes);
  const std::string at = std::to_string(message.end.index.value());
  if (message.era.is_none()) {
    return "(no message)";
  }
  return (message.commit.is_none() ? "has " : "copy behind ") + at;
}
std::string describe_state(ByteView blob) { return "era " + std::to_string(codec::Reader(blob).u64()); }

}  // namespace

const Protocol& protocol() {
  static const Protocol kProtocol{
      .cores = {.protocol = "async_copy",
                .make = [](const auto& config,
                           const auto& state) { return std::make_unique<AsyncCopy>(config, state); },
                .commits_by_quorum = false},
      .describe_message = &describe_message,
      .describe_state = &describe_state};
  return kProtocol;
}

}  // namespace quorate::async_copy
