#include "backup/part.h"

#include "codec/crc32c.h"
#include "codec/quoted.h"

namespace quorate::backup {
namespace {

constexpr std::size_t kChunkBytes = 8U << 20;

std::string chunk_name(const Part& part, std::uint64_t number) {
  return "data/" + part.backup + "/" + part.service + "-" + std::to_string(number);
}

std::vector<std::string> chunk_names(const Part& part) {
  std::vector<std::string> names;
  while (names.size() < part.chunks) {
    names.push_back(chunk_name(part, names.size()));
  }
  return names;
}

}  // namespace

std::uint32_t add_to_digest(std::uint32_t digest, ByteView key, ByteView value) {
  return codec::crc32c(value, codec::crc32c(key, digest));
}

Status PartWriter::add(ByteView key, ByteView value) {
  chunk_.sized_bytes(key);
  chunk_.sized_bytes(value);
  part.bytes += key.size() + value.size();
  part.digest = add_to_digest(part.digest, key, value);
  return flush(kChunkBytes);
}

Status PartWriter::flush(std::size_t min_bytes) {
  return chunk_.size() < min_bytes ? Status() : store_->put(chunk_name(part, part.chunks++), chunk_.take());
}

std::unexpected<Error> PartReader::damaged(const std::string& what) const {
  return fail(ErrorCode::corrupt, chunk_name(part_, next_chunk_ - 1) + " " + what);
}

Status PartReader::read_chunk() {
  if (next_chunk_++ == 0) {
    read_chunk_ = store_.read_in_order(chunk_names(part_));
  }
  Result<std::string> chunk = read_chunk_();
  QUORATE_TRY(chunk);
  chunk_ = std::move(*chunk);
  rest_ = codec::Reader(chunk_);
  return chunk_.empty() ? damaged("has no records") : Status();
}

Status PartReader::next() {
  const bool has_previous = has_record;
  previous_key_ = key;
  if (rest_.at_end() && next_chunk_ < part_.chunks) {
    QUORATE_TRY(read_chunk());
  }
  has_record = !rest_.at_end();
  if (!has_record) {
    key = value = {};
    return digest_ == part_.digest ? Status()
                                   : fail(ErrorCode::corrupt, "the records of " + part_.service + " in backup " +
                                                                  part_.backup + " do not match their digest");
  }
  key = rest_.sized_bytes();
  value = rest_.sized_bytes();
  digest_ = add_to_digest(digest_, key, value);
  bytes_ += key.size() + value.size();
  if (!rest_.ok()) {
    return damaged("ends within a record");
  }
  if (has_previous && key <= previous_key_) {
    return damaged("has the key " + codec::quoted(key) + " out of order");
  }
  if (bytes_ > part_.bytes) {
    return damaged("exceeds the " + std::to_string(part_.bytes) + " bytes that the manifest gives for its part");
  }
  return {};
}

}  // namespace quorate::backup
