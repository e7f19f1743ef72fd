#include "simulator/sim/faults/logged_payloads.h"

#include <utility>
#include <vector>

#include "group/host/host.h"
#include "wal/log_format.h"
#include "wal/segment_scan.h"

namespace quorate::sim {
namespace {

class Collector final : public wal::FrameVisitor {
 public:
  Collector(std::string path, GroupId group, std::map<LogIndex, LoggedPayload>& found)
      : path_(std::move(path)), group_(group), found_(found) {}

  void visit(std::uint64_t offset, wal::Frame& frame, ByteView /*bytes*/) override {
    if (frame.kind != wal::FrameKind::group || frame.group != group_) {
      return;
    }
    auto payload = frame.payloads.begin();
    for (const wal::LogOp& op : frame.ops) {
      const LogIndex index = op.entry.id.index;
      switch (op.kind) {
        case wal::LogOp::Kind::put:
          found_.insert_or_assign(index, LoggedPayload{op.entry.id.term, path_, offset + payload->offset, payload->size,
                                                       static_cast<consensus::EntryKind>(op.entry.kind)});
          ++payload;
          break;
        case wal::LogOp::Kind::truncate_from: found_.erase(found_.lower_bound(index), found_.end()); break;
        case wal::LogOp::Kind::discard_below: found_.erase(found_.begin(), found_.upper_bound(index)); break;
        case wal::LogOp::Kind::reset_to:
        case wal::LogOp::Kind::remove_group: found_.clear(); break;
        default: break;
      }
    }
  }
  void lost(std::uint64_t, std::uint64_t, std::uint64_t) override {}

 private:
  std::string path_;
  GroupId group_;
  std::map<LogIndex, LoggedPayload>& found_;
};

}  // namespace

std::map<LogIndex, LoggedPayload> logged_payloads(Disk& disk, GroupId group) {
  struct Segment {
    std::uint64_t log_id = 0;
    std::string path;
    std::string bytes;
  };
  const std::string directory = group::HostConfig().log_directory;
  std::map<std::uint64_t, Segment> segments;
  for (const std::string& name : disk.list(directory).value_or(std::vector<std::string>())) {
    Segment segment{.path = directory + "/" + name};
    const auto file = disk.open(segment.path, env::OpenMode::existing);
    if (!file) {
      continue;
    }
    segment.bytes = (*file)->read(0, (*file)->size().value_or(0)).value_or("");
    if (segment.bytes.size() < wal::kSegmentHeaderBytes) {
      continue;  // half prepared, or unreadable
    }
    if (const auto header = wal::decode_segment_header(ByteView(segment.bytes).substr(0, wal::kSegmentHeaderBytes))) {
      segment.log_id = header->log_id;
      segments.insert_or_assign(header->sequence, std::move(segment));
    }
  }
  std::map<LogIndex, LoggedPayload> found;
  for (const auto& [sequence, segment] : segments) {
    Collector collector(segment.path, group, found);
    const wal::ScanEnd end = wal::scan_segment(segment.bytes, {segment.log_id, sequence}, {}, collector);
    // A segment without frames has only been preallocated, so the last batch is still in an earlier segment.
    const bool has_frames = end.offset > wal::kSegmentHeaderBytes;
    for (auto& [index, payload] : found) {
      payload.is_in_last_batch =
          has_frames ? payload.path == segment.path && payload.offset >= end.last_batch : payload.is_in_last_batch;
    }
  }
  return found;
}

}  // namespace quorate::sim
