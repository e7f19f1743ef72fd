#include "zookeeper/files/format/log_file.h"

#include <algorithm>
#include <string>

#include "zookeeper/files/format/checksums.h"
#include "zookeeper/files/format/server_state.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::files {
namespace {

constexpr std::int32_t kLogMagic = 0x5A4B4C47;  // "ZKLG"
constexpr std::int32_t kLogVersion = 2;
constexpr std::size_t kLogHeaderBytes = 16;
constexpr std::size_t kBeforePayload = 12;  // checksum and length
constexpr char kEndOfEntry = 'B';
constexpr std::size_t kMaxEntryBytes = kBeforePayload + kMaxRecordBytes + 1;

/// The payload of the complete entry at the front of `bytes`. Nothing if there is no complete entry.
std::optional<ByteView> whole_entry(ByteView bytes) {
  tree::JuteReader in(bytes);
  static_cast<void>(in.int64());
  const std::optional<ByteView> payload = in.buffer();
  const bool is_complete = payload && !payload->empty() && !in.at_end() && in.rest().front() == kEndOfEntry;
  return is_complete ? payload : std::nullopt;
}

bool is_sum_right(ByteView entry, ByteView payload) { return tree::JuteReader(entry).int64() == adler32(payload); }

/// True if an intact entry may begin anywhere after the first byte. This distinguishes damage in the middle of the file
/// from a torn last write.
bool has_entry_after(ByteView bytes) {
  // Forged bytes can look like a long entry at every offset. Then the answer is yes, without checking them all.
  constexpr std::size_t kMaxSummedBytes = 4 * kMaxRecordBytes;
  std::size_t summed_bytes = 0;
  const ByteView used = bytes.substr(0, bytes.find_last_not_of('\0') + 1);  // trailing zeros are preallocated space
  for (std::size_t at = 1; at + kBeforePayload < used.size(); ++at) {
    const ByteView entry = used.substr(at);
    const bool has_sum = entry.starts_with(ByteView("\0\0\0\0", 4));  // an Adler-32 in 8 bytes
    const std::optional<ByteView> payload = has_sum ? whole_entry(entry) : std::nullopt;
    if (!payload) {
      continue;
    }
    summed_bytes += payload->size();
    if (summed_bytes > kMaxSummedBytes || is_sum_right(entry, *payload)) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::unexpected<Error> LogFile::damaged(const std::string& what) const {
  return fail(ErrorCode::corrupt, "damaged at offset " + std::to_string(next_) + ": " + what);
}

Result<bool> LogFile::has_only_zeros_from(std::uint64_t offset) const {
  constexpr std::size_t kReadBytes = 1U << 20;
  static const std::string zeros(kReadBytes, '\0');
  // ZooKeeper preallocates 64 MiB by default. A sparse file can have terabytes.
  constexpr std::uint64_t kMaxZeroBytes = std::uint64_t{2} << 30;
  for (const std::uint64_t end = offset + kMaxZeroBytes; offset <= end; offset += kReadBytes) {
    const Result<std::string> bytes = read_(offset, kReadBytes);
    QUORATE_TRY(bytes);
    if (bytes->empty() || !zeros.starts_with(*bytes)) {
      return bytes->empty();
    }
  }
  return damaged("more than " + std::to_string(kMaxZeroBytes) + " bytes of zeros follow");
}

Status LogFile::check_end() const {
  const Result<std::string> torn = read_(next_, kMaxEntryBytes);
  QUORATE_TRY(torn);
  if (has_entry_after(*torn)) {
    return damaged("this entry cannot be read, but valid entries follow it");
  }
  const Result<bool> is_last = has_only_zeros_from(next_ + torn->size());
  QUORATE_TRY(is_last);
  return *is_last
             ? Status()
             : damaged("this entry cannot be read, or has more than " + std::to_string(kMaxRecordBytes) + " bytes");
}

Result<std::optional<tree::Transaction>> LogFile::next() {
  if (next_ == 0) {
    const Result<bool> is_empty = has_only_zeros_from(0);
    QUORATE_TRY(is_empty);
    if (*is_empty) {
      return std::nullopt;  // the server stopped before it wrote the first entry
    }
    const Result<std::string> bytes = read_(0, kLogHeaderBytes);
    QUORATE_TRY(bytes);
    tree::JuteReader header(*bytes);
    if (const std::int32_t magic = header.int32(); magic != kLogMagic || header.int32() != kLogVersion) {
      return damaged("not a ZooKeeper transaction log");
    }
    next_ = kLogHeaderBytes;
  }
  const Result<std::string> head = read_(next_, kBeforePayload);
  QUORATE_TRY(head);
  tree::JuteReader fields(*head);
  static_cast<void>(fields.int64());
  const std::size_t length = static_cast<std::uint32_t>(fields.int32());
  Result<std::string> entry = length <= kMaxRecordBytes ? read_(next_, kBeforePayload + length + 1) : head;
  QUORATE_TRY(entry);
  entry_ = std::move(*entry);
  const std::optional<ByteView> payload = whole_entry(entry_);
  if (!payload) {
    QUORATE_TRY(check_end());
    return std::nullopt;
  }
  if (!is_sum_right(entry_, *payload)) {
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
