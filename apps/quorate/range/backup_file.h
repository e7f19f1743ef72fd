#pragma once
// The backup file of a key space. Layout: docs/internals/formats/range_backup.md.
//
// Invariants:
//   1. The keys in the file are strictly ascending. Writer and reader both check it.
//   2. The file gets its final name only when it is complete and on disk.
//   3. Only one frame is in memory at a time.
// In a file, Pair::ttl_s is the Unix time at which the key expires. Blocking; owned by the command.

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "codec/json.h"
#include "env/posix/files.h"
#include "range/backup_sink.h"

namespace quorate::range_cli {

/// Running totals over the part of a backup file that has been written or read so far.
struct BackupTotals {
  ranges::mvcc::Timestamp timestamp = 0;  ///< the backup's snapshot timestamp; 0 for a raw key space
  std::uint64_t ranges = 0;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;  ///< keys and values
  std::string last_key{};

  [[nodiscard]] ranges::KeySpaceKind kind() const {
    return timestamp == 0 ? ranges::KeySpaceKind::raw : ranges::KeySpaceKind::transactional;
  }
  /// Adds `pairs` to the totals. Returns false unless the keys are strictly ascending.
  [[nodiscard]] bool add(std::span<const ranges::Pair> pairs);
  /// Formats the totals, as in "7 keys (1.5 MiB) in 3 ranges".
  [[nodiscard]] std::string text() const;
  [[nodiscard]] json::Object as_json() const;
};

class BackupWriter final : public BackupSink {
 public:
  explicit BackupWriter(std::string path);
  /// Deletes an unfinished file.
  ~BackupWriter() override;
  BackupWriter(const BackupWriter&) = delete;
  BackupWriter& operator=(const BackupWriter&) = delete;

  [[nodiscard]] Status open();
  [[nodiscard]] Status set_timestamp(ranges::mvcc::Timestamp timestamp) override;
  [[nodiscard]] Status begin_range(ByteView start, bool is_manual_split) override;
  [[nodiscard]] Status add(std::span<const ranges::Pair> pairs) override;
  void end_range() override { ended_ = now_; }
  [[nodiscard]] Status drop_open_range() override;
  [[nodiscard]] Status finish();

  [[nodiscard]] const BackupTotals& totals() const { return now_.totals; }

 private:
  struct Place {
    BackupTotals totals;
    std::uint64_t offset = 0;
    std::uint32_t checksum = 0;  ///< chained checksum of all frames before `offset`
  };

  [[nodiscard]] Status write_frame(char kind, ByteView content);
  [[nodiscard]] Status write(ByteView bytes);

  const std::string path_;
  const std::string part_;
  posix::Descriptor file_;
  Place now_;
  Place ended_;
};

/// Receives the contents of a backup file. Both callbacks are optional. An error from either stops the read.
struct BackupVisitor {
  std::function<Status(ByteView start, bool is_manual_split)> on_range{};
  std::function<Status(std::vector<ranges::Pair> pairs)> on_pairs{};
};

/// Passes a backup file's content to `visitor`. Fails with ErrorCode::corrupt if the file is damaged or incomplete; the
/// visitor has then seen the part before the damage.
[[nodiscard]] Result<BackupTotals> read_backup(const std::string& path, const BackupVisitor& visitor);

}  // namespace quorate::range_cli
