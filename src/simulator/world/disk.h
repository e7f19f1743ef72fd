#pragma once
// A node's simulated disk. After a power loss it keeps only what POSIX guarantees.
//
// Invariants:
//   1. A process crash keeps everything written, because the page cache survives.
//   2. A power loss keeps what was synced, any subset of the sectors of unsynced writes (F-D1, F-D2), and any prefix of
//      the unsynced name changes (F-D3).
//   3. Asynchronous calls complete after a random latency, in order per disk.
// Outlives the incarnations of its node. Owned by the simulated cluster.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/files.h"
#include "simulator/world/event_queue.h"
#include "simulator/world/random.h"

namespace quorate::sim {

inline constexpr std::uint64_t kSectorBytes = 512;  ///< written atomically

struct DiskCounters {
  std::uint64_t syncs = 0;
  std::uint64_t errors = 0;  ///< calls that failed with EIO or for lack of space
};

/// Faults of the disk. The fault injector changes them during a run.
struct DiskBehaviour {
  Duration latency_min = std::chrono::microseconds(100);
  Duration latency_max = std::chrono::microseconds(300);
  std::uint64_t fail_writes_per_million = 0;  ///< rate at which write_durably() fails with EIO
  std::uint64_t capacity_bytes = UINT64_MAX;  ///< ENOSPC if all files together would exceed this size
  bool writes_in_order = false;               ///< a power loss keeps no sector that was written after a lost one
  /// If set, space() reports this much of `total_bytes` as free. Other programs are assumed to use the rest.
  std::optional<std::uint64_t> free_bytes{};
  std::optional<std::uint64_t> free_inodes{};  ///< likewise; the disk then has ample bytes
  std::uint64_t total_bytes = 1ULL << 40;
};

class Disk : public env::FileSystem {
 public:
  Disk(EventQueue& queue, Random random) : queue_(queue), random_(random) {}

  /// Sets the process incarnation that receives the completion callbacks of subsequent disk calls.
  void set_owner(Owner owner) { owner_ = owner; }
  void on_process_crash();
  void on_power_loss();

  [[nodiscard]] Result<std::vector<std::string>> list(std::string_view directory) override;
  [[nodiscard]] Result<std::unique_ptr<env::File>> open(std::string_view path, env::OpenMode mode) override;
  [[nodiscard]] Status make_directory(std::string_view path) override;
  [[nodiscard]] Status rename(std::string_view from, std::string_view to) override;
  [[nodiscard]] Status remove(std::string_view path) override;
  [[nodiscard]] Status sync_directory(std::string_view directory) override;
  [[nodiscard]] env::DiskSpace space(std::string_view /*directory*/) override {
    if (behaviour.free_inodes) {
      return {1ULL << 39, 1ULL << 40, *behaviour.free_inodes, 1U << 20};
    }
    return behaviour.free_bytes ? env::DiskSpace{*behaviour.free_bytes, behaviour.total_bytes} : env::DiskSpace();
  }
  void prepare_async(std::string path, std::uint64_t size, Callback<Status> done) override;

  /// Copies the content of `other` as durable content. This disk must be empty.
  void copy_from(const Disk& other);

  /// Delays all pending and new calls by `time`.
  void hang(Duration time) { busy_until_ = std::max(busy_until_, queue_.now()) + time; }
  /// From now on the disk is full.
  void leave_no_space() { behaviour.capacity_bytes = used_bytes(); }
  /// Ends leave_no_space() and DiskBehaviour::fail_writes_per_million.
  void accept_writes() {
    behaviour.fail_writes_per_million = 0;
    behaviour.capacity_bytes = UINT64_MAX;
  }
  [[nodiscard]] bool accepts_writes() const {
    return behaviour.fail_writes_per_million == 0 && behaviour.capacity_bytes == UINT64_MAX;
  }

  /// The ways in which the disk can damage synced data.
  enum class Corruption : std::uint8_t {
    flipped_bit,        ///< F-D6: one bit of the data is flipped
    lost_write,         ///< F-D7: the old bytes reappear
    misdirected_write,  ///< F-D8: like lost_write, and the new bytes land at a wrong offset
    bad_sector,         ///< F-D14: one block is unreadable until it is overwritten. It may hold the last writes
    dead_device,        ///< F-D14: all files are unreadable, or those of the log's directory
  };
  /// Damages synced data, whether the node is running or not. `place` is a random number that selects the location.
  /// Returns false if there is nothing to damage.
  ///
  /// A lost or misdirected write is one of the last kRememberedWrites durable writes. The last two writes in a
  /// directory are never damaged (writes to file headers do not count). A real disk may damage them. But no log can
  /// distinguish a damaged end from one that was never written (docs/internals/formats/log.md, "Damage that cannot be
  /// detected").
  bool corrupt(Corruption how, std::uint64_t place);
  /// Flips a bit of the byte at `offset`. Like corrupt(), it never damages the last writes.
  bool flip_bit_at(std::string_view path, std::uint64_t offset);
  /// Reverts the last damage, except where newer writes have replaced it. Makes all blocks readable.
  void undo_corruption();
  /// True from Corruption::dead_device until undo_corruption().
  [[nodiscard]] bool is_dead() const { return dead_directory_.has_value(); }
  /// True if a block of the last write to the log is unreadable.
  [[nodiscard]] bool is_last_log_write_unreadable() const;

  DiskBehaviour behaviour;
  DiskCounters counters;
  /// If set, the process is treated as dead after this many more blocking modifications or syncs. Later calls fail and
  /// have no effect. This simulates a crash in the middle of an event; the caller then ends the process.
  std::optional<std::uint64_t> changes_left;
  bool has_dropped_changes = false;

 private:
  friend class DiskFile;
  struct Write {
    std::uint64_t offset = 0;
    std::string bytes;
  };
  struct Content {
    std::string directory;
    std::string durable;
    std::string current;                 ///< content that reads see
    std::vector<Write> unsynced;         ///< in order
    std::set<std::uint64_t> unreadable;  ///< the numbers of blocks
  };
  struct NameChange {
    std::string remove;             ///< the name to remove; empty: none
    std::string add;                ///< the name to add; empty: none
    std::shared_ptr<Content> file;  ///< the file that gets the name `add`, if any
  };
  using Names = std::map<std::string, std::shared_ptr<Content>, std::less<>>;

  static constexpr std::size_t kRememberedWrites = 32;
  static constexpr std::size_t kSparedWrites = 2;

  /// A part of a file.
  struct Extent {
    std::shared_ptr<Content> file;
    std::uint64_t from = 0;
    std::uint64_t to = 0;
    [[nodiscard]] bool overlaps(const Extent& other) const {
      return file == other.file && from < other.to && other.from < to;
    }
  };
  /// The data of one write_durably().
  struct Written {
    Extent extent;
    std::string before;  ///< the bytes that were there before
  };
  /// A part of a file that was corrupted.
  struct Change {
    Extent extent;
    std::string before;
    std::string after;
  };

  /// An unfinished asynchronous call.
  struct Pending {
    std::shared_ptr<Content> file;
    std::string path;  ///< set only for prepare_async
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
    enum class Kind : std::uint8_t { write, read, prepare } kind = Kind::write;
    Callback<Status> done;
    Callback<Result<Buffer>> done_reading;
  };

  [[nodiscard]] Status allow_change();
  void start(Pending pending);
  void complete(std::uint64_t number);
  void put(Content& file, std::uint64_t offset, std::string_view bytes);
  void make_durable(Content& file);
  void fail_write(Content& file);
  void note_written(const std::shared_ptr<Content>& file);
  [[nodiscard]] static std::shared_ptr<Content> new_file(std::string_view path);
  [[nodiscard]] bool was_written_last(const Extent& extent) const;
  void change(Extent extent, std::string after);
  static void read_again(Content& file, std::uint64_t from, std::size_t size);
  [[nodiscard]] Result<std::string> read(const Content& file, std::uint64_t offset, std::size_t size) const;
  [[nodiscard]] static bool is_unreadable(const Content& file, std::uint64_t from, std::uint64_t to);
  [[nodiscard]] const Extent* last_log_write() const;
  bool make_block_unreadable(std::uint64_t place);
  bool flip_bit(std::uint64_t place);
  bool lose_write(std::uint64_t place, bool lands_elsewhere);
  [[nodiscard]] std::optional<Extent> other_place(std::uint64_t size, std::uint64_t place) const;
  void apply(Names& names, const NameChange& change);
  void record(NameChange change);
  void lose_unsynced(Content& file);
  [[nodiscard]] std::uint64_t used_bytes() const;

  EventQueue& queue_;
  Random random_;
  Owner owner_;
  Names current_;
  Names durable_;
  std::vector<NameChange> unsynced_names_;
  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t next_pending_ = 1;
  Instant busy_until_{};
  std::deque<Written> last_written_;  ///< newest first
  std::vector<Change> corrupted_;
  std::optional<std::string> dead_directory_;  ///< no file below it can be read
};

}  // namespace quorate::sim
