#pragma once
// A state machine around one small value, for services that keep little state: a counter, a set of flags, a schedule.
//
// `Value` is an ordinary C++ type with four functions:
//   Buffer execute(ByteView command);         changes the value and returns the reply
//   Buffer read(ByteView query) const;        answers without a change
//   Buffer save() const;                      the whole value as bytes
//   bool load(ByteView saved);                the reverse; false: the bytes are damaged
// It must be copyable and deterministic: no clock, no randomness, no settings. The saved bytes are written as one
// record every few milliseconds, so they should not be larger than some hundred KiB.
//
// Invariants:
//   1. The saved record holds an index and the value at that index, never a later value.
//   2. A command whose bytes cannot be decoded changes nothing on any replica.
// Owned by the service, on the loop.

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/assert.h"
#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "env/record_store.h"
#include "group/machine/command.h"
#include "group/machine/record_space.h"
#include "group/machine/state_machine.h"

namespace quorate::state {

/// Gets the replies to executed commands.
class ReplyObserver {
 public:
  virtual ~ReplyObserver() = default;
  /// `index` is the log index of the command.
  virtual void on_reply(const RequestOrigin& origin, LogIndex index, Buffer reply) = 0;
  /// A snapshot replaced the value.
  virtual void on_replaced() = 0;
};

template <class Value>
class ValueMachine final : public StateMachine {
 public:
  ValueMachine(GroupId group, env::RecordStore& records, ReplyObserver& observer)
      : group_(group), records_(records), observer_(observer) {}

  [[nodiscard]] const Value& value() const { return live_.value; }
  [[nodiscard]] LogIndex applied() const override { return live_.index; }

  [[nodiscard]] Result<LogIndex> recover(Generation generation) override {
    generation_ = generation;
    const Result<std::optional<Buffer>> record = records_.get_blocking(key().view());
    QUORATE_TRY(record);
    saved_ = {};
    if (*record) {
      QUORATE_TRY(decode((*record)->view(), saved_));
    }
    live_ = saved_;
    return live_.index;
  }

  [[nodiscard]] Execution apply(const EntryId& id, const Buffer& command, Work& work, Callback<> /*ready*/) override {
    QUORATE_ASSERT(id.index > live_.index, "an entry is executed once", id.index, live_.index);
    live_.index = id.index;
    work.spend(1);
    if (const Result<Command> decoded = decode_command(command.view())) {
      Buffer reply = live_.value.execute(decoded->request);
      unsaved_.push_back({id.index, command.slice_of(decoded->request)});
      observer_.on_reply(decoded->header.request, id.index, std::move(reply));
    } else {
      QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
    }
    return Execution::done;
  }
  void skip(LogIndex index) override { live_.index = index; }
  /// If the value stores the members, each membership change becomes one of its commands.
  void configure(LogIndex index, const Members& members) override {
    skip(index);
    if constexpr (requires { Value::command_of(members.all, members.urls); }) {
      unsaved_.push_back({index, Value::command_of(members.all, members.urls)});
      observer_.on_reply({}, index, live_.value.execute(unsaved_.back().second.view()));
    }
  }

  /// A second copy of the value executes the same commands later. This gives the value at `durable`.
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override {
    for (; !unsaved_.empty() && unsaved_.front().first <= durable; unsaved_.pop_front()) {
      static_cast<void>(saved_.value.execute(unsaved_.front().second.view()));
    }
    saved_.index = durable;
    batch.put(key(), encode(saved_));
    return durable;
  }

  void begin_restore(Generation generation) override { restored_ = {generation, std::nullopt}; }
  [[nodiscard]] Status restore(ByteView key, ByteView record) override {
    State state;
    if (key != ByteView(&kKind, 1)) {
      return fail(ErrorCode::corrupt, "the snapshot of group " + std::to_string(group_.value()) + " is not a value");
    }
    QUORATE_TRY(decode(record, state));
    restored_.second = std::move(state);
    return {};
  }
  [[nodiscard]] Result<LogIndex> finish_restore() override {
    if (!restored_.second) {
      return fail(ErrorCode::corrupt, "the snapshot of group " + std::to_string(group_.value()) + " is empty");
    }
    return restored_.second->index;
  }
  void adopt_restored() override {
    generation_ = restored_.first;
    saved_ = std::move(*restored_.second);
    live_ = saved_;
    unsaved_.clear();
    restored_.second.reset();
    observer_.on_replaced();
  }
  void abandon_restore() override { restored_.second.reset(); }

  void hash_into(Hasher& hasher) const override { hasher.add(live_.value.save().view()); }

 private:
  struct State {
    LogIndex index;
    Value value{};
  };
  static constexpr char kKind = '\1';
  static constexpr std::uint8_t kFormat = 1;
  /// In this format, added fields precede the value. Only later versions write it.
  static constexpr std::uint8_t kFormatWithAddedFields = 2;

  [[nodiscard]] Buffer key() const {
    std::string bytes(RecordSpace{group_, generation_}.first().view());
    bytes += kKind;
    return Buffer::adopt(std::move(bytes));
  }
  [[nodiscard]] static Buffer encode(const State& state) {
    codec::Writer out;
    out.u8(kFormat);
    out.u64(state.index.value());
    out.bytes(state.value.save().view());
    return out.take_buffer();
  }
  [[nodiscard]] Status decode(ByteView record, State& state) const {
    codec::Reader in(record);
    codec::UnknownField unknown;
    const std::uint8_t format = in.u8();
    state.index = LogIndex(in.u64());
    const bool is_known =
        format == kFormat || (format == kFormatWithAddedFields && codec::skip_sized_added_fields(in, &unknown));
    if (is_known && in.ok() && state.value.load(in.rest())) {
      return {};
    }
    const std::string why =
        unknown.is_there() ? "has " + unknown.text() : "is not readable: another version of the program wrote it";
    return fail(ErrorCode::newer_format, "the saved value of group " + std::to_string(group_.value()) + " " + why);
  }

  const GroupId group_;
  env::RecordStore& records_;
  ReplyObserver& observer_;
  Generation generation_ = kFirstGeneration;
  State live_;
  State saved_;                                      ///< the state in the last saved record
  std::deque<std::pair<LogIndex, Buffer>> unsaved_;  ///< commands that `saved_` has not executed
  std::pair<Generation, std::optional<State>> restored_;
};

}  // namespace quorate::state
