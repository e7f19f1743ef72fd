#include "cluster/member_table/member_state_machine.h"

#include <string>

#include "base/assert.h"
#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::cluster {
namespace {

constexpr ByteView kTableKey = "\1";
constexpr std::uint8_t kTableFormat = 1;
/// A format in which extension fields precede the table. This version can read it, but only future versions write it.
constexpr std::uint8_t kTableFormatWithAddedFields = 2;

Buffer table_key_in(const group::RecordSpace& space) {
  return Buffer::adopt(std::string(space.first().view()).append(kTableKey));
}

}  // namespace

void MemberStateMachine::put_record(const group::RecordSpace& space, LogIndex index, const MemberTable& table,
                                    env::RecordBatch& batch) {
  codec::Writer out;
  out.u8(kTableFormat);
  out.u64(index.value());
  out.bytes(table.save().view());
  batch.put(table_key_in(space), out.take_buffer());
}

Result<MemberStateMachine::State> MemberStateMachine::decode(ByteView record) const {
  codec::Reader in(record);
  codec::UnknownField unknown;
  const std::uint8_t format = in.u8();
  State state{LogIndex(in.u64())};
  const bool is_known =
      format == kTableFormat || (format == kTableFormatWithAddedFields && codec::skip_sized_added_fields(in, &unknown));
  if (is_known && in.ok() && state.table.load(in.rest())) {
    return state;
  }
  const std::string reason =
      unknown.is_present() ? "has " + unknown.text() : "is not readable: another version of the program wrote it";
  return fail(ErrorCode::newer_format, "the member table in group " + std::to_string(group_.value()) + " " + reason);
}

Result<MemberStateMachine::State> MemberStateMachine::read_record() const {
  const Result<std::optional<Buffer>> record = records_.get_blocking(table_key_in({group_, generation_}).view());
  QUORATE_TRY(record);
  return *record ? decode((*record)->view()) : State();
}

Result<MemberTable> MemberStateMachine::stored_table() const {
  Result<State> found = read_record();
  QUORATE_TRY(found);
  return std::move(found->table);
}

Result<LogIndex> MemberStateMachine::recover(Generation generation) {
  generation_ = generation;
  const Result<State> found = read_record();
  QUORATE_TRY(found);
  live_ = saved_ = *found;
  return live_.index;
}

group::WorkStatus MemberStateMachine::apply(const EntryId& id, const Buffer& command, group::Work& work,
                                            Callback<> /*ready*/) {
  QUORATE_ASSERT(id.index > live_.index, "an entry is applied once", id.index, live_.index);
  live_.index = id.index;
  work.spend(1);
  if (const Result<group::Command> decoded = group::decode_command(command.view())) {
    apply_command(command.slice_of(decoded->request), decoded->header.request);
  } else {
    QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
  }
  return group::WorkStatus::done;
}

void MemberStateMachine::configure(LogIndex index, const group::Members& members) {
  live_.index = index;
  apply_command(MemberTable::command_of(members.all, members.urls), {});
}

void MemberStateMachine::apply_command(Buffer command, const group::RequestOrigin& origin) {
  live_.table.apply(command.view());
  unsaved_.emplace_back(live_.index, std::move(command));
  observer_.on_command_applied(origin);
}

/// Adds the member table as of index `durable` to `batch`. The stored table must not be ahead of the durable log, so it
/// comes from `saved_`, a second copy to which only durable commands are applied.
LogIndex MemberStateMachine::collect(LogIndex durable, env::RecordBatch& batch) {
  for (; !unsaved_.empty() && unsaved_.front().first <= durable; unsaved_.pop_front()) {
    saved_.table.apply(unsaved_.front().second.view());
  }
  saved_.index = durable;
  put_record({group_, generation_}, durable, saved_.table, batch);
  return durable;
}

void MemberStateMachine::begin_restore(Generation generation) {
  restored_generation_ = generation;
  restored_.reset();
}

Status MemberStateMachine::restore(ByteView key, ByteView record) {
  if (key != kTableKey) {
    return fail(ErrorCode::corrupt,
                "the snapshot of group " + std::to_string(group_.value()) + " is not a member table");
  }
  Result<State> state = decode(record);
  QUORATE_TRY(state);
  restored_ = std::move(*state);
  return {};
}

Result<LogIndex> MemberStateMachine::finish_restore() {
  if (!restored_) {
    return fail(ErrorCode::corrupt, "the snapshot of group " + std::to_string(group_.value()) + " is empty");
  }
  return restored_->index;
}

void MemberStateMachine::adopt_restored() {
  generation_ = restored_generation_;
  live_ = saved_ = *std::exchange(restored_, std::nullopt);
  unsaved_.clear();
  observer_.on_replaced();
}

}  // namespace quorate::cluster
