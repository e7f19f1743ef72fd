#include "zookeeper/files/format/log_file.h"

#include <algorithm>
#include <string>

#include "zookeeper/files/format/checksums.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::files {
namespace {

constexpr std::int32_t kLogMagic = 0x5A4B4C47;  // "ZKLG"
constexpr std::int32_t kLogVersion = 2;
constexpr std::size_t kLogHeaderBytes = 16;
constexpr std::size_t kBeforePayload = 12;  // checksum and length
constexpr char kEndOfEntry = 'B';

/// The payload of the complete entry at the front of `bytes`. Nothing if there is no complete entry.
std::optional<ByteView> whole_entry(ByteView bytes) {
  tree::JuteReader in(bytes);
  static_cast<void>(in.int64());
  const std::optional<ByteView> payload = in.buffer();
  const bool is_complete = payload && !payload->empty() && !in.at_end() && in.rest().front() == kEndOfEntry;
  return is_complete ? payload : std::nullopt;
}

bool is_sum_right(ByteView entry, ByteView payload) { return tree::JuteReader(entry).int64() == adler32(payload); }

/// True if an intact entry begins anywhere after the first byte. This distinguishes damage in the middle of the file
/// from a torn last write.
bool has_entry_after(ByteView bytes) {
  const ByteView used = bytes.substr(0, bytes.find_last_not_of('\0') + 1);  // trailing zeros are preallocated space
  for (std::size_t at = 1; at + kBeforePayload < used.size(); ++at) {
    const ByteView entry = used.substr(at);
    const std::optional<ByteView> payload = whole_entry(entry);
    if (payload && is_sum_right(entry, *payload)) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::unexpected<Error> LogFile::damaged(const char* what) const {
  return fail(ErrorCode::corrupt, "damaged at offset " + std::to_string(next_) + ": " + what);
}

Result<std::optional<tree::Transaction>> LogFile::next() {
  if (next_ == 0) {
    if (bytes_.find_first_not_of('\0') == ByteView::npos) {
      return std::nullopt;  // the server stopped before it wrote the first entry
    }
    tree::JuteReader header(bytes_);
    if (const std::int32_t magic = header.int32(); magic != kLogMagic || header.int32() != kLogVersion) {
      return damaged("not a ZooKeeper transaction log");
    }
    next_ = kLogHeaderBytes;
  }
  const ByteView left = bytes_.substr(std::min(next_, bytes_.size()));
  const std::optional<ByteView> payload = whole_entry(left);
  if (!payload) {
    if (has_entry_after(left)) {
      return damaged("this entry cannot be read, but valid entries follow it");
    }
    return std::nullopt;
  }
  if (!is_sum_right(left, *payload)) {
    return damaged("the checksum is wrong");
  }
  const std::optional<tree::Transaction> transaction = tree::decode_transaction(*payload);
  if (!transaction) {
    return damaged("the entry is too short");
  }
  begin_ = next_;
  next_ += kBeforePayload + payload->size() + 1;
  return transaction;
}

}  // namespace quorate::zookeeper::files
