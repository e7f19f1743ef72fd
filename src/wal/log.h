#pragma once
// The write-ahead log of a node, shared by all its groups.
//
// Invariants:
// 1. One Persist is one frame. After a crash a group has a prefix of its Persists that contains every confirmed one.
// 2. Everything appended while a sync runs forms the next batch: one write, one sync.
// 3. A frame's checksum covers log, segment and offset, so old bytes in a recycled segment are never valid.
// 4. A failed write is never retried: on_log_failed is called, and no further frame is confirmed.
// 5. A segment is recycled only if nothing in it is needed.
// Owned by the node's host, on the loop. Format: docs/internals/formats/log.md.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/entropy.h"
#include "env/files.h"
#include "env/loop.h"

namespace quorate::wal {

/// One entry of the log. The caller defines `kind`: the WAL is independent of the consensus protocol.
struct LogEntry {
  EntryId id;
  std::uint8_t kind = 0;
  Buffer payload;
};

/// One operation of a frame. It mirrors consensus::PersistOp, because the WAL must not include the consensus headers.
struct LogOp {
  enum class Kind : std::uint8_t {
    set_state = 1,      ///< uses `blob`
    put = 2,            ///< uses `entry`
    truncate_from = 3,  ///< uses `entry.id.index`
    /// The log starts after `entry.id`. `blob` is opaque caller data (the membership). If `generation` is none, the
    /// group keeps its generation.
    discard_below = 4,
    reset_to = 5,  ///< empties the log and restarts it after `entry.id`; also uses `generation` and `blob`
    set_cell = 6,  ///< uses `key` and `blob`
    /// Like reset_to, but keeps the entries. Written only by the log itself, when it moves old records to the tail.
    restore_base = 7,
    // 8 is reserved for the operations of later versions.
    /// Removes all data of the group, and must be the only operation in its frame. `generation` tells recovery which of
    /// the group's records may still be in the storage engine (see RecoveredGroup::is_removed).
    remove_group = 9,
  };
  Kind kind = Kind::set_state;
  LogEntry entry;  ///< put uses the whole entry; truncate, discard and reset use only entry.id
  Generation generation;
  Buffer key;
  Buffer blob;
};

/// The content of the log for one group after recovery.
struct RecoveredGroup {
  GroupId group;
  Buffer state;
  EntryId discarded;              ///< last discarded entry; none: the log begins at its first entry
  Buffer discarded_blob;          ///< the opaque `blob` of the last discard_below or reset_to
  Generation generation;          ///< none: the log was never reset
  std::vector<LogEntry> entries;  ///< ascending indexes; see LogOptions::recovered_kind for their payloads
  std::vector<std::pair<Buffer, Buffer>> cells;
  /// The indexes of the `entries` whose payload is damaged, and therefore left empty.
  std::vector<LogIndex> unreadable;
  /// True if unreadable frames may have changed this group's log. In that case `entries` is empty, and `discarded` may
  /// be out of date.
  bool log_lost = false;
  bool state_lost = false;  ///< unreadable frames may have held a newer state or newer cells
  EntryId lost_end;         ///< if log_lost is set: the latest entry that is known to have existed
  /// True if the group was removed, but the storage engine may still hold its records from before `generation`. All
  /// other fields are empty. If the removal named no generation, the group is not reported at all.
  bool is_removed = false;
};

struct Recovery {
  std::vector<RecoveredGroup> groups;  ///< by group id
  /// True if the last batch was written completely but is damaged, so it may have been confirmed before the crash.
  /// Replicas must verify their logs with the other members. Every recovery reports this again until
  /// Log::tail_settled() is called.
  bool uncertain_tail = false;
  std::uint64_t frames = 0;
  std::uint64_t torn_bytes = 0;  ///< size of the incomplete last write that was truncated from the end of the log
  /// One log line (file, offset, problem) for each damaged place in the durable part of the log. The affected groups
  /// are also marked in `groups`.
  std::vector<std::string> damage;
  /// True if an earlier run of this node has repaired `damage`, so no group is missing data.
  bool damage_is_repaired = false;
  /// True if some frames could not be read. A group that is missing from `groups` may then have been lost completely.
  bool lost_frames = false;
};

struct LogOptions {
  std::uint64_t segment_bytes = 64ULL << 20;
  std::uint32_t spare_segments = 1;            ///< number of spare segments that are prepared in advance
  std::uint32_t kept_segments = 4;             ///< maximum number of spares kept for reuse; others are deleted
  std::uint64_t kept_bytes = 256ULL << 20;     ///< limit on total spare size, but spare_segments + 1 may always stay
  std::uint64_t max_batch_bytes = 8ULL << 20;  ///< maximum size of one write; further frames wait for the next write
  std::uint64_t cache_bytes = 64ULL << 20;     ///< budget for payloads in memory; older ones are read from disk
  /// Recovery returns all payloads of this kind. It returns other payloads only as far as they fit into the cache,
  /// because the log may be larger than memory. If not set, recovery returns all payloads.
  std::optional<std::uint8_t> recovered_kind;
  /// With at least this many live segments, the log moves the few remaining live records of the oldest segment to the
  /// tail. If that segment is almost empty, the threshold is one segment lower.
  std::uint32_t rewrite_from_segments = 4;
  /// After this idle time the log writes a mark: an empty batch, which proves to recovery that the last batch was
  /// durable.
  Duration idle_mark_after = std::chrono::milliseconds(200);
  /// Whether to open a log that is damaged below its durable end, so that its replicas can be repaired from other
  /// members. If false, opening fails.
  bool open_damaged = true;
};

/// Counters for metrics and tests.
struct LogStats {
  std::uint64_t syncs = 0;
  Duration write_time{};                   ///< the total time of the `syncs`, as the loop sees it
  std::optional<Instant> writing_since{};  ///< when the write in progress began
  std::uint64_t frames = 0;
  std::uint64_t bytes_written = 0;
  std::uint64_t live_segments = 0;
  std::uint64_t live_records = 0;  ///< entries and other records that are still needed
  std::uint64_t groups_with_entries = 0;
  std::uint64_t recycled_segments = 0;
  std::uint64_t rewritten_bytes = 0;
};

/// Is notified, on the loop, when log writes become durable or the log fails.
class LogEvents {
 public:
  virtual ~LogEvents() = default;
  /// Every frame of `group` up to and including `write_seq` is durable.
  virtual void on_durable(GroupId group, WriteSeq write_seq) = 0;
  /// The log can no longer be written; nothing more will be confirmed.
  virtual void on_log_failed(const Error& error) = 0;
};

class Log {
 public:
  /// Blocking: opens the log in `directory`, or creates it, and recovers it. `recovery` describes damage below the last
  /// offset known to be durable. ErrorCode::corrupt: no part of the log can be trusted, or the options forbid a damaged
  /// log. ErrorCode::newer_format: a newer version wrote it. The objects passed by reference must outlive the log.
  /// `entropy` is used only for the id of a new log.
  [[nodiscard]] static Result<std::unique_ptr<Log>> open(env::FileSystem& files, env::Loop& loop, env::Clock& clock,
                                                         env::Entropy& entropy, std::string directory,
                                                         LogOptions options, Recovery& recovery);
  virtual ~Log() = default;

  virtual void set_events(LogEvents* events) = 0;

  /// Adds one frame. It is written at the end of this loop iteration or, while a sync runs, in the next batch. A frame
  /// that removes a group cancels all fetches of that group; their callbacks run in the next loop iteration. The log
  /// moves the content out of the operations, but the caller keeps the vector's memory.
  virtual void append(GroupId group, WriteSeq write_seq, std::vector<LogOp>&& ops) = 0;

  /// Closes the batch that contains frame number `frame` (see added_frames()), so that later frames go into another
  /// write. Damage to that later write then cannot make recovery doubt this frame.
  virtual void end_batch_of(std::uint64_t frame) = 0;

  /// The group's most recently written state blob, durable or not; empty if there is none.
  [[nodiscard]] virtual Buffer state_of(GroupId group) const = 0;
  /// The term at an index, if the log has an entry there, durable or not.
  [[nodiscard]] virtual std::optional<Term> term_of(GroupId group, LogIndex index) const = 0;

  /// The CRC-32C of the payload at an index, if the log has an entry there.
  [[nodiscard]] virtual std::optional<std::uint32_t> checksum_of(GroupId group, LogIndex index) const = 0;

  /// Returns the first index of the longest suffix of the group's log with at most `max_entries` entries and about
  /// `max_bytes` of payload. If no entry fits, returns the index after the last entry.
  [[nodiscard]] virtual LogIndex tail_begin(GroupId group, std::uint64_t max_entries,
                                            std::uint64_t max_bytes) const = 0;

  /// Appends the entries from `first` to `last` to `out`, and stops at the first one that is not in memory. It takes at
  /// most `max_bytes` of payload, but at least one entry. False if `first` is not in memory; use fetch() then.
  [[nodiscard]] virtual bool cached(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes,
                                    std::vector<LogEntry>& out) const = 0;
  /// Reads entries from `first` on (at most `max_bytes`) back into memory, then calls `done` on the loop.
  virtual void fetch(GroupId group, LogIndex first, LogIndex last, std::size_t max_bytes, Callback<Status> done) = 0;
  /// Cancels all fetches of the group. Their callbacks run in the next loop iteration.
  virtual void end_fetches(GroupId group) = 0;

  /// True if the log has this entry, and `payload` has the recorded size and checksum.
  [[nodiscard]] virtual bool is_payload_of(GroupId group, EntryId id, ByteView payload) const = 0;

  /// Slowly rereads all payloads from the device and verifies their checksums, then calls `done` on the loop. An
  /// ErrorCode::corrupt error says where the damage is. Only one verification may run at a time.
  virtual void verify(Callback<Status> done) = 0;

  /// Replaces all files of the log by new ones, which get only the live records. So no file has discarded entries any
  /// more. Then calls `done` on the loop. After an error the log continues as before. One purge may run at a time.
  virtual void purge(Callback<Status> done) { done(Status()); }

  /// Call it when every replica has resolved the uncertain tail with the other members. Later recoveries do not report
  /// the tail again.
  virtual void tail_settled() = 0;
  /// Call it once the losses that recovery reported are recorded in the log, so that the damaged segments may be
  /// deleted. Until then all segments from the first damaged one on are kept, because recovery after a crash must find
  /// the same damage.
  virtual void damage_recorded() = 0;
  /// Starts a write without frames, unless a write is pending. stats() then shows whether the disk works.
  virtual void probe_disk() {}

  /// The total number of frames, including those that recovery read. The first durable_frames() of them are durable.
  [[nodiscard]] virtual std::uint64_t added_frames() const = 0;
  [[nodiscard]] virtual std::uint64_t durable_frames() const = 0;
  /// The place where the last durable frame ends. It rises with each write, and does not fall in a crash.
  [[nodiscard]] virtual std::uint64_t durable_position() const = 0;
  /// Bytes queued but not durable. The host refuses proposals above a limit.
  [[nodiscard]] virtual std::size_t unsynced_bytes() const = 0;
  [[nodiscard]] virtual const LogStats& stats() const = 0;
};

}  // namespace quorate::wal
