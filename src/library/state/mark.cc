#include "library/state/mark.h"

#include <optional>
#include <string>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {
namespace {

constexpr std::uint8_t kMarkFormat = 1;
enum MarkFlag : std::uint8_t { on_disk_flag = 1, damaged_flag = 2 };

Buffer key_of_mark(state::RecordSpace space) { return Buffer::adopt(std::string(space.first().view()) + 'm'); }

}  // namespace

Result<Mark> read_mark(env::RecordStore& records, state::RecordSpace space) {
  const Result<std::optional<Buffer>> record = records.get_blocking(key_of_mark(space).view());
  QUORATE_TRY(record);
  if (!*record) {
    return Mark();
  }
  codec::Reader in((*record)->view());
  const std::uint8_t format = in.u8();
  const std::uint8_t flags = in.u8();
  const LogIndex index(in.u64());
  if (format != kMarkFormat || !in.finished()) {
    return fail(ErrorCode::newer_format, "the mark of a saved state has format " + std::to_string(format) +
                                             "; this library knows format " + std::to_string(kMarkFormat));
  }
  return Mark{.index = index, .is_on_disk = (flags & on_disk_flag) != 0, .is_damaged = (flags & damaged_flag) != 0};
}

void put_mark(env::RecordBatch& batch, state::RecordSpace space, const Mark& mark) {
  codec::Writer out;
  out.u8(kMarkFormat);
  out.u8(static_cast<std::uint8_t>((mark.is_on_disk ? on_disk_flag : 0) | (mark.is_damaged ? damaged_flag : 0)));
  out.u64(mark.index.value());
  batch.put(key_of_mark(space), out.take_buffer());
}

Status write_mark(env::RecordStore& records, state::RecordSpace space, const Mark& mark) {
  env::RecordBatch batch;
  put_mark(batch, space, mark);
  return records.write(std::move(batch));
}

}  // namespace quorate::library
