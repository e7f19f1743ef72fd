#pragma once
// The implementation of log.h: collects appends into batches, writes one batch at a time, and confirms it.
//
// Invariants:
// 1. At most one batch is being written. The next one begins where it ends.
// 2. Only durable frames are confirmed. After a failure nothing is confirmed.
// 3. A batch's end frame declares segments obsolete (`first_live`) only on the basis of that batch and earlier ones.
// 4. At most one mark (an empty batch that proves the previous batch durable) is written per idle period.
// Owned by the node's host, on the loop.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "env/timer.h"
#include "wal/log.h"
#include "wal/log_batch.h"
#include "wal/log_recovery.h"
#include "wal/log_table.h"
#include "wal/segment_files.h"
#include "wal/segment_liveness.h"

namespace quorate::wal {

class WriteAheadLog final : public Log {
 public:
  WriteAheadLog(env::FileSystem& files, env::Loop& loop, env::Clock& clock, std::string directory, LogOptions options);

  [[nodiscard]] Status recover(env::FileSystem& files, env::Entropy& entropy, const std::string& directory,
                               Recovery& recovery);

  void set_events(LogEvents* events) override;
  void append(GroupId group, WriteSeq write_seq, std::vector<LogOp>&& ops) override;
  void end_batch_of(std::uint64_t frame) override;
  [[nodiscard]] Buffer state_of(GroupId group) const override { return index_.state_of(group); }
  [[nodiscard]] std::optional<Term> term_of(GroupId group, LogIndex index) const override;
  [[nodiscard]] std::optional<std::uint32_t> checksum_of(GroupId group, LogIndex index) const override {
    return index_.checksum_of(group, index);
  }
  [[nodiscard]] LogIndex tail_begin(GroupId group, std::uint64_t max_entries, std::uint64_t max_bytes) const override {
    return index_.tail_begin(group, max_entries, max_bytes);
  }
  [[nodiscard]] bool cached(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes,
                            std::vector<LogEntry>& out) const override;
  [[nodiscard]] bool is_payload_of(GroupId group, EntryId id, ByteView payload) const override;
  void fetch(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes, Callback<Status> done) override;
  void end_fetches(GroupId group) override;
  void verify(Callback<Status> done) override;
  void purge(Callback<Status> done) override;
  void tail_settled() override;
  void probe_disk() override;
  void damage_recorded() override { pinned_from_ = kNoSegment; }
  [[nodiscard]] std::uint64_t added_frames() const override { return liveness_.last_serial(); }
  [[nodiscard]] std::uint64_t durable_frames() const override { return durable_serial_; }
  [[nodiscard]] std::uint64_t durable_position() const override { return durable_position_; }
  [[nodiscard]] std::size_t unsynced_bytes() const override { return unsynced_bytes_; }
  [[nodiscard]] const LogStats& stats() const override { return stats_; }

 private:
  static constexpr std::uint64_t kNoSegment = UINT64_MAX;

  struct Fetch {
    GroupId group;
    FetchPlan plan;
    Callback<Status> done;  ///< unset if the log reads the payloads itself, to move them to a newer segment
  };

  /// Progress of verify().
  struct Verification {
    Callback<Status> done;
    std::pair<GroupId, LogIndex> last_checked;
    FetchPlan read;  ///< the read in progress
  };

  // The steps of verify().
  void verify_next(std::uint64_t);
  void on_verified(std::uint64_t, Result<Buffer> bytes);
  void end_verification(const Status& status);

  // The steps of purge().
  void advance_purge(std::uint64_t);
  /// Does nothing unless a purge runs.
  void end_purge(const Status& status);

  // Writing.
  LogBatch& open_batch(std::uint64_t more_bytes);
  void begin_batch();
  void seal_newest();
  void schedule(bool gives_way = true);
  void on_iteration_end(std::uint64_t);
  void try_write();
  [[nodiscard]] bool fits(std::uint64_t bytes);
  void start_write(LogBatch batch, FrameKind end_kind);
  void on_written(std::uint64_t, Status status);
  void confirm(const LogBatch& batch);
  void fail_log(const Error& error);
  void on_report_failure(std::uint64_t);
  void on_segments_changed(std::uint64_t, Status status);

  // Writing a mark (an empty batch) once the log is idle.
  void note_activity();
  void on_quiet(std::uint64_t);

  // Recycling segments, and moving old records.
  void release_segments();
  void move_old_records();
  [[nodiscard]] std::optional<std::size_t> oldest_to_empty() const;
  void start_fetch(GroupId group, FetchPlan plan, Callback<Status> done);
  void on_nothing_to_fetch(std::uint64_t token);
  void on_unwanted(std::uint64_t, Status) {}
  void on_fetched(std::uint64_t token, Result<Buffer> bytes);
  [[nodiscard]] Status install(const Fetch& fetch, const Result<Buffer>& bytes);
  /// Verifies the checksums of the payloads that were read.
  [[nodiscard]] static Status check(const FetchPlan& plan, const Result<Buffer>& bytes);

  env::Loop& loop_;
  env::Clock& clock_;
  const LogOptions options_;
  const std::uint64_t batch_bytes_;  ///< maximum size of one write
  LogEvents* events_ = nullptr;
  Liveness liveness_;
  LogTable index_;
  LogStats stats_;

  std::deque<LogBatch> queue_;         ///< batches that wait to be written; the last one takes new frames
  std::unique_ptr<LogBatch> writing_;  ///< the batch that is being written
  std::vector<LogBatch> unused_;       ///< written batches, whose memory is reused
  /// Must be declared after `writing_`, because a file's destructor waits for a write that still reads that batch.
  SegmentFiles segments_;
  bool scheduled_ = false;
  std::optional<Error> failure_;  ///< once set, nothing is written or confirmed
  bool waiting_ = false;          ///< writing is blocked until the next segment is ready
  bool uncertain_ = false;
  std::uint64_t first_live_ = 1;  ///< the oldest segment that is needed, according to the last durable batch
  /// The oldest segment to keep on disk. It includes the segments that recovery would need if it found the last batch
  /// damaged.
  std::uint64_t kept_from_ = 1;
  std::uint64_t pinned_from_ = kNoSegment;  ///< the first damaged segment; kept until damage_recorded() is called
  std::uint64_t durable_serial_ = 0;
  std::uint64_t durable_position_ = 0;
  std::size_t unsynced_bytes_ = 0;

  /// False while a "mark" is needed: an empty batch that proves to recovery that the batch before it was durable.
  bool marked_ = true;
  env::Timer quiet_timer_{loop_, Callback<>::to<&WriteAheadLog::on_quiet>(this)};
  Instant last_activity_{};

  std::map<std::uint64_t, Fetch> fetches_;
  std::uint64_t last_fetch_ = 0;
  std::optional<Verification> verification_;
  env::Timer verify_timer_{loop_, Callback<>::to<&WriteAheadLog::verify_next>(this)};
  Callback<Status> purge_done_;  ///< set while a purge runs
  env::Timer purge_timer_{loop_, Callback<>::to<&WriteAheadLog::advance_purge>(this)};

  // Moving old records.
  std::uint64_t move_budget_ = 0;           ///< bytes of old records that may still be moved to the active segment
  std::uint64_t moved_ = 0;                 ///< bytes moved since the last write completed
  std::uint64_t emptied_ = 0;               ///< the segment whose records are being moved
  std::pair<GroupId, LogIndex> move_from_;  ///< progress in `emptied_`: records before this group and index are done
  bool moving_ = false;                     ///< payloads are being fetched so that they can be moved
};

}  // namespace quorate::wal
