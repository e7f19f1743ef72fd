#pragma once
// Keeps the store's writes from taking the space that it needs to free their garbage.
//
// Leaders refuse writes on full disks, but a member must apply whatever is committed, and a short entry can make the
// engine write much. A member that catches up could thus fill its disk so far that no compaction fits any more.
// So while space is short, the store takes only a ration of writes for each round of space_reclaimer.h. Even a round
// that frees nothing earns a ration, because a later write may be the deletion that frees the space.
//
// Used by store.cc only, on the loop.

#include <cstdint>
#include <functional>
#include <utility>

namespace quorate::env {

class WriteRation {
 public:
  /// `is_space_short` measures the disk. It is only called once a ration has been written.
  WriteRation(std::uint64_t ration_bytes, std::function<bool()> is_space_short)
      : ration_bytes_(ration_bytes), is_space_short_(std::move(is_space_short)) {}

  void on_written(std::uint64_t bytes) {
    written_bytes_ += bytes;
    if (written_bytes_ >= ration_bytes_ && !is_space_short_()) {
      renew();
    }
  }
  /// Begins the next ration.
  void renew() { written_bytes_ = 0; }
  /// True while writes must wait.
  [[nodiscard]] bool is_used_up() const { return written_bytes_ >= ration_bytes_ && is_space_short_(); }

 private:
  std::uint64_t ration_bytes_;
  std::function<bool()> is_space_short_;
  std::uint64_t written_bytes_ = 0;
};

}  // namespace quorate::env
