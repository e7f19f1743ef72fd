#include "backup/replay.h"

#include <array>
#include <utility>

#include "backup/log_replay.h"
#include "codec/quoted.h"
#include "consensus/contract/membership_codec.h"
#include "group/replica/applier.h"

namespace quorate::backup {
namespace {

constexpr std::size_t kLoadedBytesAtOnce = 1U << 20;
constexpr std::uint64_t kEntriesAtOnce = 1024;

/// An offline record store never makes a command wait.
struct NoWaiter {
  void on_ready(std::uint64_t) {}
};

std::unexpected<Error> in_records_of(const Part& part, const Error& error) {
  return std::unexpected(error.with_context("data/" + part.backup + "/" + part.service + "-*"));
}

}  // namespace

Status apply_entry(group::OfflineState& state, EntryId id, consensus::EntryKind kind, const Buffer& payload) {
  if (kind != consensus::EntryKind::command) {
    const auto change =
        kind == consensus::EntryKind::configuration ? consensus::decode_configuration(payload.view()) : std::nullopt;
    change ? group::apply_configuration(*change, id.index, state.machine()) : state.machine().skip(id.index);
    return {};
  }
  NoWaiter waiter;
  for (auto status = group::WorkStatus::paused; status != group::WorkStatus::done;) {
    group::Work work;
    status = state.machine().apply(id, payload, work, Callback<>::to<&NoWaiter::on_ready>(&waiter));
    if (status == group::WorkStatus::pending) {
      return fail(ErrorCode::io, "a restored record cannot be read back", "check the local disk");
    }
  }
  return id.index.value() % kEntriesAtOnce == 0 ? write_records(state) : Status();
}

Status write_records(group::OfflineState& state) {
  state.compact();
  const LogIndex applied = state.machine().applied();
  for (LogIndex written; written < applied;) {
    env::RecordBatch batch;
    written = state.machine().collect(applied, batch);
    QUORATE_TRY(state.records.write(std::move(batch)));
    state.machine().on_saved(written);
  }
  return {};
}

Status Replay::load(const Part& part) {
  group::StateMachine& machine = state_.machine();
  machine.begin_restore(state_.space.generation);
  const Buffer space = state_.space.first();
  env::RecordBatch batch;
  std::size_t bytes = 0;
  PartReader in(store_, part);
  QUORATE_TRY(in.next());
  while (in.has_record) {
    if (const Status restored = machine.restore(in.key, in.value); !restored) {
      return in_records_of(part, restored.error().with_context("the record " + codec::quoted(in.key)));
    }
    batch.put(Buffer::concat(std::array{space.view(), in.key}), Buffer::copy_of(in.value));
    bytes += in.key.size() + in.value.size();
    QUORATE_TRY(in.next());
    if (bytes >= kLoadedBytesAtOnce || !in.has_record) {
      QUORATE_TRY(state_.records.write(std::exchange(batch, {})));
      bytes = 0;
    }
  }
  const Result<LogIndex> index = machine.finish_restore();
  if (!index) {
    return in_records_of(part, index.error());
  }
  if (*index != part.position.index || index->is_none()) {
    return fail(ErrorCode::corrupt, "the records of " + part.service + " in backup " + part.backup +
                                        " are not from the index that its manifest names");
  }
  machine.adopt_restored();
  if (state_.version() < 0 || state_.version() > group::kMaxRestoredVersion) {
    return in_records_of(
        part, {ErrorCode::corrupt, "the revision or zxid is " + std::to_string(state_.version()) + "; the limit is " +
                                       std::to_string(group::kMaxRestoredVersion)});
  }
  position_ = part.position;
  time_ms_ = part.time_ms;
  return {};
}

Status Replay::run(const Window& window, LogIndex last, std::optional<std::int64_t> version) {
  const auto apply_next = [&](const Entry& entry, const Buffer& segment) { return apply(entry, segment, version); };
  const auto has_version = [&] { return version && state_.version() >= *version; };
  return replay_log(store_, window, state_,
                    {.after = position_, .last = last, .apply = apply_next, .is_done = has_version});
}

Status Replay::apply(const Entry& entry, const Buffer& segment, std::optional<std::int64_t> version) {
  const EntryId id{entry.position.index, entry.position.term};
  position_ = entry.position;
  if (entry.kind != consensus::EntryKind::command) {
    return apply_entry(state_, id, entry.kind, Buffer::copy_of(entry.payload));
  }
  QUORATE_TRY(state_.author_of(entry.payload));  // fails for a command of a newer version
  time_ms_ = time_of(entry);
  const Buffer whole = segment.slice_of(entry.payload);
  const Buffer command = version ? state_.cut(id, whole, *version) : whole;
  return apply_entry(state_, id, entry.kind, command);
}

std::uint64_t Replay::state_hash() const {
  Hasher hasher;
  state_.machine().hash_into(hasher);
  return hasher.value();
}

}  // namespace quorate::backup
