#include "ranges/backup/old_format.h"

#include <algorithm>

#include "codec/crc32c.h"
#include "codec/proto_fields.h"
#include "codec/reader.h"
#include "env/posix/input/input_file.h"
#include "ranges/hosting/flags.h"

namespace quorate::ranges {
namespace {

constexpr std::string_view kRangeFileMagic = "quorate-ranges 1\n";

bool is_range_file(const std::filesystem::path& path) {
  const Result<posix::InputFile> file = posix::InputFile::open(path);
  return file && file->read(0, kRangeFileMagic.size()) == kRangeFileMagic;
}

/// Converts the file of a key space to a part.
class RangeFileConverter {
 public:
  RangeFileConverter(backup::ObjectStore& store, const backup::Part& empty) : out_(store, empty) {
    out_.part.service = service_name(KeySpaceKind::raw);
  }

  Result<backup::Part> convert(const std::filesystem::path& path) {
    constexpr std::size_t kFrameHeadBytes = 9;
    constexpr std::uint32_t kMaxFrameBytes = 32U << 20;
    const Result<posix::InputFile> file = posix::InputFile::open(path);
    QUORATE_TRY(file);
    std::uint64_t offset = kRangeFileMagic.size();
    for (std::uint32_t checksum = 0;;) {
      const Result<std::string> head = file->read(offset, kFrameHeadBytes);
      QUORATE_TRY(head);
      codec::Reader fields(*head);
      const ByteView kind = fields.bytes(1);
      const Result<std::string> content = file->read(offset + kFrameHeadBytes, std::min(fields.u32(), kMaxFrameBytes));
      QUORATE_TRY(content);
      checksum = codec::crc32c(*content, codec::crc32c(kind, checksum));
      const std::uint64_t next = offset + kFrameHeadBytes + content->size();
      const bool is_intact = fields.u32() == checksum && fields.ok();
      if (is_intact && kind == "E" && next == file->size_bytes()) {
        QUORATE_TRY(out_.flush());
        return out_.part;
      }
      const Result<bool> is_valid = is_intact ? add_frame(kind, *content) : false;
      QUORATE_TRY(is_valid);
      if (!*is_valid) {
        return fail(ErrorCode::corrupt,
                    "'" + path.string() + "' is damaged or incomplete after byte " + std::to_string(offset),
                    "use another copy");
      }
      offset = next;
    }
  }

 private:
  // The fields of the frames T, R and P, and of a pair in P
  static constexpr std::uint32_t kTimestampField = 1;
  static constexpr std::uint32_t kStartField = 1, kIsManualField = 2;
  static constexpr std::uint32_t kPairField = 1;
  static constexpr std::uint32_t kKeyField = 1, kValueField = 2, kExpiryField = 3;

  /// Returns false if the frame is malformed.
  Result<bool> add_frame(ByteView kind, ByteView content) {
    if (kind == "T" && out_.part.splits.empty()) {
      std::uint64_t timestamp = 0;
      const bool is_read = codec::read_fields<kTimestampField>(content, timestamp);
      out_.part.service = service_name(KeySpaceKind::transactional);
      out_.part.version = static_cast<std::int64_t>(timestamp);
      return is_read;
    }
    if (kind == "R") {
      ByteView start;
      bool is_manual = false;
      const bool is_read = codec::read_fields<kStartField, kIsManualField>(content, start, is_manual);
      out_.part.splits.push_back({std::string(start), is_manual});
      return is_read;
    }
    return kind == "P" ? add_pairs(content) : false;
  }

  /// The restore checks the order of the keys.
  Result<bool> add_pairs(ByteView content) {
    codec::FieldReader pairs(content);
    while (pairs.next()) {
      ByteView key;
      ByteView value;
      std::uint64_t expiry_s = 0;
      if (!pairs.is_bytes(kPairField) ||
          !codec::read_fields<kKeyField, kValueField, kExpiryField>(pairs.bytes(), key, value, expiry_s)) {
        return false;
      }
      codec::Writer record;
      record.varint(expiry_s * 1000);
      record.bytes(value);
      QUORATE_TRY(out_.add(key, record.view()));
    }
    return pairs.ok();
  }

  backup::PartWriter out_;
};

Result<backup::Part> convert_range_file(const std::filesystem::path& path, backup::ObjectStore& store,
                                        const backup::Part& empty) {
  return RangeFileConverter(store, empty).convert(path);
}

}  // namespace

backup::OldFormat old_backup_format() {
  return {.matches_name = [](const std::filesystem::path& file) { return file.extension() == ".backup"; },
          .convert = convert_range_file,
          .is_whole_backup = is_range_file};
}

}  // namespace quorate::ranges
