#include "node/member_machine.h"

#include <string>

#include "base/assert.h"
#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::node {
namespace {

constexpr ByteView kTableKey = "\1";
constexpr std::uint8_t kTableFormat = 1;
/// In this format, added fields precede the table. Only later versions write it.
constexpr std::uint8_t kTableFormatWithAddedFields = 2;

Buffer table_key_in(const state::RecordSpace& space) {
  return Buffer::adopt(std::string(space.first().view()).append(kTableKey));
}

}  // namespace

void MemberMachine::put_record(const state::RecordSpace& space, LogIndex index, const MemberTable& table,
                               env::RecordBatch& batch) {
  codec::Writer out;
  out.u8(kTableFormat);
  out.u64(index.value());
  out.bytes(table.save().view());
  batch.put(table_key_in(space), out.take_buffer());
}

Result<MemberMachine::State> MemberMachine::decode(ByteView record) const {
  codec::Reader in(record);
  codec::UnknownField unknown;
  const std::uint8_t format = in.u8();
  State state{LogIndex(in.u64())};
  const bool is_known =
      format == kTableFormat || (format == kTableFormatWithAddedFields && codec::skip_sized_added_fields(in, &unknown));
  if (is_known && in.ok() && state.table.load(in.rest())) {
    return state;
  }
  const std::string why =
      unknown.is_there() ? "has " + unknown.text() : "is not readable: another version of the program wrote it";
  return fail(ErrorCode::newer_format, "the member table in group " + std::to_string(group_.value()) + " " + why);
}

Result<LogIndex> MemberMachine::recover(Generation generation) {
  generation_ = generation;
  const Result<std::optional<Buffer>> record = records_.get_blocking(table_key_in({group_, generation_}).view());
  QUORATE_TRY(record);
  const Result<State> found = *record ? decode((*record)->view()) : State();
  QUORATE_TRY(found);
  live_ = saved_ = *found;
  return live_.index;
}

state::Execution MemberMachine::apply(const EntryId& id, const Buffer& command, state::Work& work,
                                      Callback<> /*ready*/) {
  QUORATE_ASSERT(id.index > live_.index, "an entry is executed once", id.index, live_.index);
  live_.index = id.index;
  work.spend(1);
  if (const Result<state::Command> decoded = state::decode_command(command.view())) {
    execute(command.slice_of(decoded->request), decoded->header.request);
  } else {
    QUORATE_ASSERT(decoded.error().code != ErrorCode::newer_format, decoded.error().text, id.index);
  }
  return state::Execution::done;
}

void MemberMachine::configure(LogIndex index, const state::Members& members) {
  live_.index = index;
  execute(MemberTable::command_of(members.all, members.urls), {});
}

void MemberMachine::execute(Buffer command, const state::RequestOrigin& origin) {
  live_.table.execute(command.view());
  unsaved_.emplace_back(live_.index, std::move(command));
  observer_.on_executed(origin);
}

/// A second table executes the same commands later. This gives the table at `durable`.
LogIndex MemberMachine::collect(LogIndex durable, env::RecordBatch& batch) {
  for (; !unsaved_.empty() && unsaved_.front().first <= durable; unsaved_.pop_front()) {
    saved_.table.execute(unsaved_.front().second.view());
  }
  saved_.index = durable;
  put_record({group_, generation_}, durable, saved_.table, batch);
  return durable;
}

void MemberMachine::begin_restore(Generation generation) {
  restored_generation_ = generation;
  restored_.reset();
}

Status MemberMachine::restore(ByteView key, ByteView record) {
  if (key != kTableKey) {
    return fail(ErrorCode::corrupt, "the snapshot of group " + std::to_string(group_.value()) + " is no member table");
  }
  Result<State> state = decode(record);
  QUORATE_TRY(state);
  restored_ = std::move(*state);
  return {};
}

Result<LogIndex> MemberMachine::finish_restore() {
  if (!restored_) {
    return fail(ErrorCode::corrupt, "the snapshot of group " + std::to_string(group_.value()) + " is empty");
  }
  return restored_->index;
}

void MemberMachine::adopt_restored() {
  generation_ = restored_generation_;
  live_ = saved_ = *std::exchange(restored_, std::nullopt);
  unsaved_.clear();
  observer_.on_replaced();
}

}  // namespace quorate::node
