#include "wal/log_recovery.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "wal/damaged_groups.h"
#include "wal/segment_scan.h"

namespace quorate::wal {
namespace {

/// A new log starts with a small segment, so that the first start does not wait for a large one.
constexpr std::uint64_t kFirstSegmentBytes = 4U << 20;
/// How many bytes recovery reads after the header of a later segment or an unused file, to look for a frame. A valid
/// frame would show that the log continues there.
constexpr std::uint64_t kFirstFrameBytes = 1U << 20;
constexpr std::string_view kAdvice =
    ". This node must not use it: move its data directory aside and let it rejoin as a new member, or restore the "
    "directory from a copy taken while it was stopped.";

std::unexpected<Error> damaged(const std::string& path, std::uint64_t offset, const std::string& what) {
  return fail(ErrorCode::corrupt, "The write-ahead log is damaged: " + path + ", offset " + std::to_string(offset) +
                                      ": " + what + std::string(kAdvice));
}

/// True if the file may begin with frames that the device cannot read.
bool hides_first_frame(const SegmentFile& segment) {
  return segment.unreadable.overlap(kSegmentHeaderBytes, kSegmentHeaderBytes + kFrameHeadBytes);
}

/// Applies the frames of one segment to the log's table.
class Replay final : public FrameVisitor {
 public:
  Replay(Liveness& liveness, LogTable& index, Recovery& recovery, LogDamage& damage)
      : liveness_(liveness), index_(index), recovery_(recovery), damage_(damage) {}

  /// Starts a segment: sets the file path and the sequence number for the frames that follow.
  void begin(std::string path, std::uint64_t sequence) {
    path_ = std::move(path);
    sequence_ = sequence;
  }

  void visit(std::uint64_t offset, Frame& frame, ByteView bytes) override {
    if (frame.kind != FrameKind::group) {
      end_ = frame.end;
      return;
    }
    checksums_.clear();
    for (const Frame::Payload& payload : frame.payloads) {
      frame.ops[payload.op].entry.payload = Buffer::copy_of(bytes.substr(payload.offset, payload.size));
      checksums_.push_back(payload.checksum);
    }
    const std::uint64_t serial = liveness_.new_frame();
    index_.apply(frame.group, frame.ops, serial, checksums_);
    liveness_.append_up_to(serial);
    for (const Frame::Payload& payload : frame.payloads) {
      index_.place(frame.group, frame.ops[payload.op].entry.id.index, serial,
                   static_cast<std::uint32_t>(offset + payload.offset));
      if (payload.damaged) {
        const EntryId& id = frame.ops[payload.op].entry.id;
        index_.mark_damaged(frame.group, id.index, serial);
        damage_.note(sequence_, path_ + ", offset " + std::to_string(offset + payload.offset) +
                                    ": the payload of group " + std::to_string(frame.group.value()) +
                                    "'s entry at index " + std::to_string(id.index.value()) + " has a wrong checksum");
      }
    }
    ++recovery_.frames;
  }
  void lost(std::uint64_t from, std::uint64_t to, std::uint64_t proof) override {
    const std::string why = proof == 0
                                ? "and this part may have been durable"
                                : "although offset " + std::to_string(proof) + " shows that this part was durable";
    damage_.note(sequence_, path_ + ", offset " + std::to_string(from) + ": no valid frame from here to offset " +
                                std::to_string(to) + ", " + why);
    damage_.on_lost(liveness_.last_serial() + 1);
  }
  /// The end frame of the last batch that was read completely.
  [[nodiscard]] const EndFrame& end() const { return end_; }
  void set_end(const EndFrame& end) { end_ = end; }

 private:
  Liveness& liveness_;
  LogTable& index_;
  Recovery& recovery_;
  LogDamage& damage_;
  std::string path_;
  std::uint64_t sequence_ = 0;
  EndFrame end_;
  std::vector<std::uint32_t> checksums_;
};

class LogRecovery {
 public:
  LogRecovery(env::FileSystem& files, std::string directory, const LogOptions& options, SegmentFiles& segments,
              Liveness& liveness, LogTable& index, Recovery& recovery)
      : files_(files),
        directory_(std::move(directory)),
        options_(options),
        segments_(segments),
        liveness_(liveness),
        index_(index),
        recovery_(recovery),
        replay_(liveness, index, recovery, damage_) {}

  [[nodiscard]] Result<LogTail> run(env::Entropy& entropy) {
    QUORATE_TRY(find_files());
    if (by_sequence_.empty()) {
      QUORATE_TRY(create(entropy));
    } else {
      QUORATE_TRY(identify_headless());
      QUORATE_TRY(choose_segments());
      QUORATE_TRY(replay_segments());
      QUORATE_TRY(continue_tail());
    }
    for (SegmentFile& spare : unused_) {
      const bool may_have_lost_frames = damage_.lost_frames() && spare.header.sequence == 0 && hides_first_frame(spare);
      if (!may_have_lost_frames) {
        segments_.adopt_spare(std::move(spare));
      }
    }
    recovery_.uncertain_tail = uncertain_;
    recovery_.groups = damage_.recovered_groups(index_);
    note_missing_entries();
    recovery_.damage = damage_.notes();
    recovery_.damage_is_repaired = std::ranges::none_of(recovery_.groups, [](const RecoveredGroup& group) {
      return group.log_lost || group.state_lost || !group.unreadable.empty();
    });
    recovery_.lost_frames = damage_.lost_frames();
    return LogTail{.first_live = std::max<std::uint64_t>(first_live_, 1),
                   .kept_from = std::max<std::uint64_t>(kept_from_, 1),
                   .uncertain = uncertain_,
                   .first_damaged = damage_.first_segment()};
  }

 private:
  [[nodiscard]] Status find_files();
  [[nodiscard]] Status sort_in(SegmentFile segment);
  [[nodiscard]] Status add_segment(SegmentFile segment);
  [[nodiscard]] Status choose_one(SegmentFile& kept, SegmentFile other);
  [[nodiscard]] Status create(env::Entropy& entropy);
  [[nodiscard]] Status identify_headless();
  [[nodiscard]] Status choose_segments();
  [[nodiscard]] Status replay_segments();
  [[nodiscard]] Status handle_scan_end(std::uint64_t sequence, const ScanEnd& end);
  [[nodiscard]] Result<bool> continues_after(std::uint64_t sequence);
  [[nodiscard]] Status check_log_ends(std::uint64_t sequence, bool is_clean);
  [[nodiscard]] Status make_durable(SegmentFile& segment, ByteView bytes, const ScanEnd& end);
  [[nodiscard]] Status continue_tail();
  [[nodiscard]] Status start_after_cut(std::uint64_t cut_at);
  void note_missing_entries();
  [[nodiscard]] Result<std::string> read_whole(SegmentFile& segment) {
    return segment.unreadable.read_around(*segment.file, segment.size);
  }

  [[nodiscard]] Result<std::string> read_beginning(SegmentFile& segment) {
    const auto size = std::min(segment.size, kSegmentHeaderBytes + kFirstFrameBytes);
    return segment.unreadable.read_around(*segment.file, size);
  }

  /// The error for a file whose unreadable blocks hide which part of the log it holds.
  [[nodiscard]] std::unexpected<Error> unusable(const SegmentFile& segment) const {
    return fail(ErrorCode::corrupt, "The write-ahead log is damaged: " + segments_.path_of(segment.number) + ", " +
                                        segment.unreadable.text() + std::string(kAdvice));
  }

  env::FileSystem& files_;
  const std::string directory_;
  const LogOptions& options_;
  SegmentFiles& segments_;
  Liveness& liveness_;
  LogTable& index_;
  Recovery& recovery_;
  LogDamage damage_;
  Replay replay_;

  std::map<std::uint64_t, SegmentFile> by_sequence_;  ///< files with a readable header
  std::vector<SegmentFile> unused_;                   ///< files without a readable header, and obsolete segments
  std::uint64_t log_id_ = 0;
  std::uint64_t start_ = 0;  ///< the first segment that is read
  std::uint64_t tail_ = 0;   ///< the segment in which the log ends
  ScanEnd tail_end_;
  std::uint64_t first_live_ = 0;
  std::uint64_t kept_from_ = 0;
  bool uncertain_ = false;
};

Status LogRecovery::find_files() {
  if (Status made = files_.make_directory(directory_);
      !made.has_value() && made.error().code != ErrorCode::already_exists) {
    return made;
  }
  QUORATE_TRY(files_.sync_directory(""));
  // Sync the directory before writing to its files: a killed process may have created them without syncing it.
  QUORATE_TRY(files_.sync_directory(directory_));
  auto names = files_.list(directory_);
  if (!names.has_value()) {
    return std::unexpected(names.error());
  }
  for (const std::string& name : *names) {
    const std::optional<std::uint32_t> number = SegmentFiles::number_of(name);
    if (!number.has_value()) {
      continue;
    }
    segments_.saw_number(*number);
    auto opened = files_.open(directory_ + "/" + name, env::OpenMode::existing);
    if (!opened.has_value()) {
      return std::unexpected(opened.error());
    }
    SegmentFile segment;
    segment.number = *number;
    segment.file = std::move(*opened);
    const Result<std::uint64_t> size = segment.file->size();
    if (!size.has_value()) {
      return std::unexpected(size.error());
    }
    segment.size = *size;
    QUORATE_TRY(sort_in(std::move(segment)));
  }
  return {};
}

/// Reads the header, and decides whether the file is a segment or unused.
Status LogRecovery::sort_in(SegmentFile segment) {
  if (segment.size < kSegmentHeaderBytes) {
    unused_.push_back(std::move(segment));  // a crash left it half prepared
    return {};
  }
  const Result<std::string> block = segment.unreadable.read_around(*segment.file, kSegmentHeaderBytes);
  if (!block.has_value()) {
    return std::unexpected(block.error());
  }
  const Result<SegmentHeader> header = decode_segment_header(*block);
  const std::string path = segments_.path_of(segment.number);
  if (!header.has_value()) {
    if (header.error().code == ErrorCode::newer_format) {
      return fail(ErrorCode::newer_format, path + ": " + header.error().text);
    }
    unused_.push_back(std::move(segment));  // never used, or its header write was incomplete
    return {};
  }
  segment.header = *header;
  if (log_id_ != 0 && header->log_id != log_id_) {
    return fail(ErrorCode::corrupt, path + " belongs to another log than the other segments in " + directory_ +
                                        "; was it copied from another node? Move it away.");
  }
  log_id_ = header->log_id;
  return add_segment(std::move(segment));
}

Status LogRecovery::add_segment(SegmentFile segment) {
  const std::uint64_t sequence = segment.header.sequence;
  const auto place = by_sequence_.find(sequence);
  if (place == by_sequence_.end()) {
    by_sequence_.emplace(sequence, std::move(segment));
    return {};
  }
  return choose_one(place->second, std::move(segment));
}

/// Two files claim to be the same segment. That is harmless if one of them is only preallocated and has no frames: a
/// later start may have preallocated another file for the same segment. The chosen file is left in `kept`.
Status LogRecovery::choose_one(SegmentFile& kept, SegmentFile other) {
  const SegmentIdentity identity{log_id_, other.header.sequence};
  const Result<std::string> kept_bytes = read_whole(kept);
  const Result<std::string> other_bytes = read_whole(other);
  if (!kept_bytes.has_value() || !other_bytes.has_value()) {
    return std::unexpected(!kept_bytes.has_value() ? kept_bytes.error() : other_bytes.error());
  }
  const bool kept_used = holds_frames(*kept_bytes, identity);
  const bool other_used = holds_frames(*other_bytes, identity);
  if (kept_used && other_used) {
    return fail(ErrorCode::corrupt, segments_.path_of(kept.number) + " and " + segments_.path_of(other.number) +
                                        " are both segment " + std::to_string(identity.sequence) +
                                        "; was one copied? Move the copy away.");
  }
  const bool prefers_other =
      hides_first_frame(other) || (!hides_first_frame(kept) && other.header.previous_cut_at != 0);
  if (other_used || (!kept_used && prefers_other)) {
    std::swap(kept, other);
  }
  unused_.push_back(std::move(other));
  return {};
}

Status LogRecovery::create(env::Entropy& entropy) {
  for (SegmentFile& segment : unused_) {
    const Result<std::string> bytes = read_whole(segment);
    if (!bytes.has_value()) {
      return std::unexpected(bytes.error());
    }
    if (!segment.unreadable.empty()) {
      return unusable(segment);
    }
    const std::size_t found =
        ByteView(*bytes).substr(std::min<std::size_t>(bytes->size(), kSegmentHeaderBytes)).find_first_not_of('\0');
    if (found != ByteView::npos) {
      return damaged(segments_.path_of(segment.number), 0, "no log segment has a readable header, but there is data");
    }
  }
  auto created = segments_.create_blocking(std::min(options_.segment_bytes, kFirstSegmentBytes));
  if (!created.has_value()) {
    return std::unexpected(created.error());
  }
  created->header = {.log_id = entropy.between(1, UINT64_MAX), .sequence = 1, .first_live = 1};
  QUORATE_TRY(segments_.write_header_blocking(*created));
  liveness_.open_segment(1);
  segments_.adopt_live(std::move(*created));
  first_live_ = 1;
  return {};
}

/// One unreadable block takes both copies of a header. But the checksums of the frames cover the segment's number, and
/// that is next to a known one. A recycled file also has frames of an older segment, so the highest number counts.
Status LogRecovery::identify_headless() {
  std::set<std::uint64_t, std::greater<>> candidates;
  for (const auto& [known, segment] : by_sequence_) {
    candidates.insert({known - 1, known, known + 1});
  }
  for (SegmentFile& segment : std::exchange(unused_, {})) {
    auto found = candidates.end();
    if (segment.unreadable.overlap(0, kSegmentHeaderBytes)) {
      const Result<std::string> bytes = read_whole(segment);
      QUORATE_TRY(bytes);
      found = std::ranges::find_if(candidates, [&](std::uint64_t one) { return holds_frames(*bytes, {log_id_, one}); });
    }
    if (found == candidates.end()) {
      unused_.push_back(std::move(segment));
    } else {
      segment.header = {.log_id = log_id_, .sequence = *found, .capacity = segment.size};
      QUORATE_TRY(add_segment(std::move(segment)));
    }
  }
  return {};
}

/// Selects the segments to replay: the consecutively numbered ones that end with the newest segment, except those that
/// a header's `first_live` marks as obsolete.
Status LogRecovery::choose_segments() {
  for (const auto& [sequence, segment] : by_sequence_) {
    first_live_ = std::max(first_live_, segment.header.first_live);
  }
  kept_from_ = first_live_;
  const std::uint64_t newest = by_sequence_.rbegin()->first;
  std::uint64_t lowest = newest;
  while (lowest > 1 && by_sequence_.contains(lowest - 1)) {
    --lowest;
  }
  start_ = std::max(lowest, std::min(first_live_, newest));
  while (by_sequence_.begin()->first < start_) {
    unused_.push_back(std::move(by_sequence_.begin()->second));
    by_sequence_.erase(by_sequence_.begin());
  }
  return {};
}

Status LogRecovery::replay_segments() {
  for (auto at = by_sequence_.begin(); at != by_sequence_.end() && tail_ == 0; ++at) {
    auto& [sequence, segment] = *at;
    const std::string path = segments_.path_of(segment.number);
    if (segment.size < segment.header.capacity) {
      return damaged(path, segment.size,
                     "the file is shorter than the " + std::to_string(segment.header.capacity) +
                         " bytes that it was created with");
    }
    const Result<std::string> bytes = read_whole(segment);
    if (!bytes.has_value()) {
      return std::unexpected(bytes.error());
    }
    const auto next = std::next(at);
    const Result<bool> goes_on = continues_after(sequence);
    if (!goes_on.has_value()) {
      return std::unexpected(goes_on.error());
    }
    const std::uint64_t cut_at = next == by_sequence_.end() ? 0 : next->second.header.previous_cut_at;
    const bool is_end_unknown = cut_at == segment.size;  // see continue_tail()
    const SegmentBounds bounds{.cut_at = is_end_unknown ? 0 : cut_at,
                               .has_later_frames = *goes_on && !is_end_unknown,
                               .unreadable = segment.unreadable};
    if (!segment.unreadable.empty()) {
      damage_.note(sequence, path + ", " + segment.unreadable.text());
    }
    liveness_.open_segment(sequence);
    if (segment.header.previous_cut_at != 0) {
      replay_.set_end({.first_live = segment.header.first_live, .uncertain_tail = segment.header.uncertain_tail});
    }
    replay_.begin(path, sequence);
    const ScanEnd end = scan_segment(*bytes, {log_id_, sequence}, bounds, replay_);
    segment.end = end.offset;
    if (options_.recovered_kind) {
      index_.evict(liveness_.last_serial(), options_.recovered_kind);
    }
    if (!damage_.notes().empty() && !options_.open_damaged) {
      return fail(ErrorCode::corrupt,
                  "The write-ahead log is damaged: " + damage_.notes().front() + std::string(kAdvice));
    }
    if (replay_.end().first_live > sequence) {
      return damaged(path, end.offset, "an end frame says that its own segment is not needed");
    }
    first_live_ = std::max(first_live_, replay_.end().first_live);
    uncertain_ = replay_.end().uncertain_tail;
    if (!is_end_unknown || end.kind == ScanEnd::Kind::foreign) {
      QUORATE_TRY(handle_scan_end(sequence, end));
    }
    QUORATE_TRY(make_durable(segment, *bytes, end));
  }
  // If frames were lost, a missing segment is not an error: a lost frame may have marked it as obsolete.
  if (first_live_ < start_ && !damage_.lost_frames()) {
    return damaged(directory_, 0, "segment " + std::to_string(start_ - 1) + " is missing or its header is damaged");
  }
  return {};
}

/// The content of the segment may exist only in the page cache: the process was killed before its sync, or the sync
/// failed. After a failed sync the kernel regards the pages as written, and no further sync writes them. So the header
/// and the last batch are rewritten. Everything before was durable before the last batch began. An unreadable
/// block is never overwritten, because it may become readable again.
Status LogRecovery::make_durable(SegmentFile& segment, ByteView bytes, const ScanEnd& end) {
  const auto rewrite = [&](std::uint64_t from, std::uint64_t to) {
    return segment.unreadable.overlap(from, to) ? Status() : segment.file->write(from, bytes.substr(from, to - from));
  };
  QUORATE_TRY(rewrite(0, kSegmentHeaderBytes));
  QUORATE_TRY(rewrite(std::min(end.last_batch, end.offset), end.offset));
  return segment.file->sync();
}

/// Decides whether a segment's scan stopped at a valid end or at damage, taking the later segments into account.
Status LogRecovery::handle_scan_end(std::uint64_t sequence, const ScanEnd& end) {
  SegmentFile& segment = by_sequence_.at(sequence);
  const std::string path = segments_.path_of(segment.number);
  const auto next = by_sequence_.find(sequence + 1);
  switch (end.kind) {
    case ScanEnd::Kind::closed:
      if (next == by_sequence_.end()) {
        return damaged(path, end.offset,
                       "the log continues in segment " + std::to_string(sequence + 1) +
                           ", which is missing or whose header is damaged");
      }
      return {};
    case ScanEnd::Kind::cut: return {};
    case ScanEnd::Kind::foreign:
      if (end.unknown.is_present()) {
        return fail(ErrorCode::newer_format, "A newer version wrote the write-ahead log: " + path + ", offset " +
                                                 std::to_string(end.offset) + ": there is " + end.unknown.text() +
                                                 ". Start this node with the newer binary.");
      }
      return damaged(path, end.offset, "a frame has a correct checksum and an unknown type");
    case ScanEnd::Kind::clean:
    case ScanEnd::Kind::torn:
    case ScanEnd::Kind::uncertain:
    case ScanEnd::Kind::unreadable: break;
  }
  QUORATE_TRY(check_log_ends(sequence, end.kind == ScanEnd::Kind::clean && segment.unreadable.empty()));
  tail_ = sequence;
  tail_end_ = end;
  return {};
}

/// True if a segment after `sequence` was in use. The log then does not end in segment `sequence`, even if the rest of
/// that segment is unreadable.
Result<bool> LogRecovery::continues_after(std::uint64_t sequence) {
  for (auto later = by_sequence_.upper_bound(sequence); later != by_sequence_.end(); ++later) {
    const Result<std::string> bytes = read_beginning(later->second);
    if (!bytes.has_value()) {
      return std::unexpected(bytes.error());
    }
    if (later->first > sequence + 1 || holds_frames(*bytes, {log_id_, later->first})) {
      return true;
    }
  }
  return false;
}

/// Fails if the log actually continues in a next segment whose header was lost. Unless the segment `is_clean`, an
/// earlier recovery may have cut it and begun that segment.
Status LogRecovery::check_log_ends(std::uint64_t sequence, bool is_clean) {
  for (SegmentFile& segment : unused_) {
    const Result<std::string> bytes = read_beginning(segment);
    if (!bytes.has_value()) {
      return std::unexpected(bytes.error());
    }
    if (!is_clean && segment.header.sequence == 0 && hides_first_frame(segment)) {
      return unusable(segment);
    }
    if (frame_head_valid(*bytes, kSegmentHeaderBytes, {log_id_, sequence + 1})) {
      return damaged(segments_.path_of(segment.number), 0,
                     "this is not the header of segment " + std::to_string(sequence + 1) + ", but its frames follow");
    }
  }
  return {};
}

Status LogRecovery::continue_tail() {
  QUORATE_ASSERT(tail_ != 0, "the newest segment ends the log");
  for (auto& [sequence, segment] : by_sequence_) {
    if (sequence <= tail_) {
      segments_.adopt_live(std::move(segment));
    } else {
      // This segment lies after the end of the log. Its header is out of date, and must be rewritten before use.
      unused_.insert(unused_.begin(), std::move(segment));
    }
  }
  if (tail_end_.kind == ScanEnd::Kind::clean && segments_.active().unreadable.empty()) {
    return {};
  }
  if (tail_end_.kind == ScanEnd::Kind::unreadable) {
    // A cut at the end of the file drops nothing. Each later recovery looks for the end of the frames again, and finds
    // either the same loss, or the frames if the device can read them again.
    uncertain_ = true;
    return start_after_cut(segments_.active().size);
  }
  recovery_.torn_bytes = tail_end_.torn_bytes;
  uncertain_ = uncertain_ || tail_end_.kind == ScanEnd::Kind::uncertain;
  return start_after_cut(tail_end_.offset);
}

/// Reports damage if a group has a gap in its entries although every frame is readable. Any segment may have held the
/// missing entries, so the damage is attributed to the first one, which keeps them all until the loss is recorded.
void LogRecovery::note_missing_entries() {
  for (const RecoveredGroup& group : recovery_.groups) {
    if (group.log_lost && !damage_.lost_frames()) {
      damage_.note(start_, directory_ + ": entries of group " + std::to_string(group.group.value()) + " are missing");
    }
  }
}

/// Starts a new segment after a truncation. Its header records `cut_at`, the offset at which the previous segment ends.
Status LogRecovery::start_after_cut(std::uint64_t cut_at) {
  const auto usable = std::ranges::find_if(unused_, [this](const SegmentFile& segment) {
    return segment.unreadable.empty() &&
           (segment.size >= options_.segment_bytes || segment.header.sequence == tail_ + 1);
  });
  std::optional<SegmentFile> next;
  if (usable != unused_.end()) {
    next = std::move(*usable);
    unused_.erase(usable);
  } else {
    auto created = segments_.create_blocking(std::min(options_.segment_bytes, kFirstSegmentBytes));
    if (!created.has_value()) {
      return std::unexpected(created.error());
    }
    next = std::move(*created);
  }
  next->header = {.log_id = log_id_,
                  .sequence = tail_ + 1,
                  .first_live = first_live_,
                  .previous_cut_at = cut_at,
                  .uncertain_tail = uncertain_};
  next->end = kSegmentHeaderBytes;
  QUORATE_TRY(segments_.write_header_blocking(*next));
  // Segments before `first_live_` were kept in case a recovery had to drop the last batch as torn. With the new header,
  // a later recovery treats a bad last batch as damage instead, so they are no longer needed.
  kept_from_ = first_live_;
  liveness_.open_segment(tail_ + 1);
  segments_.adopt_live(std::move(*next));
  return {};
}

}  // namespace

Result<LogTail> recover_log(env::FileSystem& files, env::Entropy& entropy, const std::string& directory,
                            const LogOptions& options, SegmentFiles& segments, Liveness& liveness, LogTable& index,
                            Recovery& recovery) {
  return LogRecovery(files, directory, options, segments, liveness, index, recovery).run(entropy);
}

}  // namespace quorate::wal
