#include "etcd/store/index/saved_format.h"

#include <algorithm>

#include "codec/crc32c.h"

namespace quorate::etcd::store {
namespace {

constexpr std::uint8_t kFormatWithOneRun = 1;
constexpr std::uint8_t kIndexFormat = 2;

/// Returns a reader for the bytes before the trailing checksum. On a mismatch, the reader is in the failed state.
codec::Reader open_checked(ByteView value, std::uint32_t& checksum) {
  codec::Reader whole(value);
  const ByteView content = whole.bytes(value.size() - std::min(value.size(), sizeof checksum));
  checksum = codec::crc32c(content, checksum);
  codec::Reader in(content);
  const std::uint32_t written = whole.u32();
  if (written != checksum || !whole.finished()) {
    in.set_failed();
  }
  return in;
}

}  // namespace

std::string index_file_name(GroupId group, std::uint8_t file) {
  return "keys-" + std::to_string(group.value()) + (file == 0 ? "a" : "b") + ".index";
}

Buffer encode_index_head(const std::optional<IndexHead>& head) {
  if (!head) {
    return {};
  }
  codec::Writer out;
  out.u8(kIndexFormat);
  out.u64(static_cast<std::uint64_t>(head->revision));
  out.u64(static_cast<std::uint64_t>(head->removed));
  out.u64(head->rows);
  out.u64(head->size_bytes);
  out.u32(head->checksum);
  out.u8(head->file);
  out.u64(static_cast<std::uint64_t>(head->first_run_revision));
  out.u64(head->first_run_rows);
  return out.take_buffer();
}

std::optional<IndexHead> decode_index_head(ByteView value) {
  codec::Reader in(value);
  const std::uint8_t format = in.u8();
  IndexHead head{.revision = static_cast<std::int64_t>(in.u64()),
                 .removed = static_cast<std::int64_t>(in.u64()),
                 .rows = in.u64(),
                 .size_bytes = in.u64(),
                 .checksum = in.u32(),
                 .file = in.u8()};
  if (format == kIndexFormat) {
    head.first_run_revision = static_cast<std::int64_t>(in.u64());
    head.first_run_rows = in.u64();
  } else if (format == kFormatWithOneRun) {
    head.first_run_revision = head.revision;
    head.first_run_rows = head.rows;
  } else {
    return std::nullopt;
  }
  return in.finished() ? std::optional(head) : std::nullopt;
}

void IndexPageWriter::add(const IndexRow& row) {
  const auto shared = static_cast<std::size_t>(std::ranges::mismatch(row.key, last_key_).in1 - row.key.begin());
  const Version& at = row.info.at;
  out_.varint(shared);
  out_.sized_bytes(row.key.substr(shared));
  out_.varint(static_cast<std::uint64_t>(at.main));
  out_.varint(std::uint64_t{at.sub} << 1 | (at.tombstone ? 1U : 0U));
  out_.varint(at.size_bytes);
  out_.u32(at.checksum);
  if (!at.tombstone) {
    out_.varint(static_cast<std::uint64_t>(at.main) - static_cast<std::uint64_t>(row.info.create_revision));
    out_.varint(static_cast<std::uint64_t>(row.info.version));
    out_.varint(static_cast<std::uint64_t>(row.lease));
  }
  last_key_ = row.key;
  ++rows_;
}

Buffer IndexPageWriter::finish(IndexHead& head) {
  head.rows += rows_;
  head.checksum = codec::crc32c(out_.view(), head.checksum);
  out_.u32(head.checksum);
  codec::Writer page;
  page.u32(static_cast<IndexPageSize>(out_.size()));
  page.bytes(out_.view());
  head.size_bytes += page.size();
  return page.take_buffer();
}

IndexPageReader::IndexPageReader(ByteView page, std::uint32_t& checksum) : in_(open_checked(page, checksum)) {}

bool IndexPageReader::next(IndexRow& row) {
  if (in_.at_end()) {
    return false;
  }
  const std::uint64_t shared = in_.varint();
  if (shared > key_.size()) {
    in_.set_failed();
    return false;
  }
  key_.resize(static_cast<std::size_t>(shared));
  key_.append(in_.sized_bytes());
  const std::uint64_t main = in_.varint();
  const std::uint64_t sub_and_tombstone = in_.varint();
  row = {.key = key_,
         .info = {.at = {.main = static_cast<std::int64_t>(main),
                         .sub = static_cast<std::uint32_t>(sub_and_tombstone >> 1),
                         .size_bytes = static_cast<std::uint32_t>(in_.varint()),
                         .checksum = in_.u32(),
                         .tombstone = (sub_and_tombstone & 1) != 0}}};
  if (!row.info.at.tombstone) {
    row.info.create_revision = static_cast<std::int64_t>(main - in_.varint());
    row.info.version = static_cast<std::int64_t>(in_.varint());
    row.lease = static_cast<std::int64_t>(in_.varint());
  }
  return in_.ok();
}

}  // namespace quorate::etcd::store
