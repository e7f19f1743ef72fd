#pragma once
// A repository in a directory, which leaves the disk of a member its reserve (group/conditions/disk_reserve.h).
//
// A container hides which disk a directory is on. So a disk counts as a member's if it has exactly the same size.
// Blocking. Only on_member_disk() is limited to one thread.

#include <algorithm>
#include <atomic>
#include <functional>
#include <optional>
#include <utility>

#include "backup/object_store.h"
#include "env/files.h"
#include "node/health/report.h"

namespace quorate::backup {

class ReservingStore final : public ObjectStore {
 public:
  /// `configured` replaces the reserve that the members' disks give.
  ReservingStore(ObjectStore& base, std::function<env::DiskSpace()> measure, std::optional<std::uint64_t> configured)
      : base_(base), measure_(std::move(measure)), configured_(configured) {}

  /// A member is short of space from one and a half times its reserve. The result also holds while it is down.
  void on_member_disk(const health::DiskReport& disk) {
    if (disk.total_bytes == measure_().total_bytes) {
      for_members_ = std::max(for_members_.load(), disk.reserve_bytes / 2 * 3);
    }
  }

  Status put_object(const std::string& name, ByteView bytes) override {
    const std::uint64_t reserve_bytes = configured_.value_or(for_members_.load());
    const env::DiskSpace space = measure_();
    const std::uint64_t left_bytes = space.free_bytes - std::min<std::uint64_t>(space.free_bytes, bytes.size());
    if (space.total_bytes != 0 && left_bytes < reserve_bytes) {
      return fail(ErrorCode::no_space,
                  "no space for " + name + ": " + std::to_string(reserve_bytes) + " bytes of the disk must stay free",
                  "use a disk that no member uses, keep fewer backups, or see --disk-reserve-bytes");
    }
    return base_.put(name, bytes);
  }
  Result<std::string> get_object(const std::string& name) override { return base_.get(name); }
  Result<std::vector<std::string>> list_folder(const std::string& folder) override { return base_.list(folder); }
  Status remove_object(const std::string& name) override { return base_.remove(name); }

 private:
  ObjectStore& base_;
  const std::function<env::DiskSpace()> measure_;
  const std::optional<std::uint64_t> configured_;
  std::atomic<std::uint64_t> for_members_ = 0;
};

}  // namespace quorate::backup
