#include "net/peer/disk_ancestry.h"

#include <algorithm>

namespace quorate::peer {
namespace {

constexpr std::uint64_t kUnknownEnd = UINT64_MAX;

}  // namespace

void write_seen_starts(codec::Writer& writer, std::span<const SeenStart> starts) {
  writer.varint(starts.size());
  for (const SeenStart& seen : starts) {
    writer.varint(seen.incarnation.value());
    writer.u64(seen.start);
    writer.varint(seen.progress.position);
    writer.varint(seen.progress.repairs);
  }
}

std::vector<SeenStart> read_seen_starts(codec::Reader& reader) {
  std::vector<SeenStart> starts(static_cast<std::size_t>(std::min<std::uint64_t>(reader.varint(), kMaxSeenStarts)));
  for (SeenStart& seen : starts) {
    seen = {Incarnation(reader.varint()), reader.u64(), {reader.varint(), reader.varint()}};
  }
  return starts;
}

void DiskAncestry::add_start(const ProcessInstance& instance, std::optional<std::uint64_t> log_end) {
  for (Start& earlier : starts_) {
    if (&earlier == &starts_.back()) {
      earlier.end = log_end.value_or(kUnknownEnd);
    } else if (log_end && earlier.end != kUnknownEnd) {
      earlier.end = std::min(earlier.end, *log_end);  // a log on a disk of its own can be rolled back alone
    }
  }
  // A crash loop must not push out the starts before it, so it loses its own middle. A peer that saw only such a start
  // causes a needless repair.
  constexpr auto kMaxLoop = static_cast<std::ptrdiff_t>(kMaxStarts / 2);
  if (std::ssize(starts_) >= kMaxLoop &&
      std::ranges::none_of(starts_.end() - kMaxLoop, starts_.end(), &Start::has_written)) {
    starts_.erase(starts_.end() - kMaxLoop / 2);
  } else if (starts_.size() >= kMaxStarts) {
    starts_.erase(starts_.begin());
  }
  starts_.push_back({instance.incarnation, instance.start});
}

void DiskAncestry::note_written(std::uint64_t position) {
  starts_.back().end = position;
  starts_.back().has_written = true;
}

bool DiskAncestry::has_lost(const SeenStart& seen) const {
  if (starts_.empty() || seen.incarnation < starts_.front().incarnation) {
    return false;
  }
  const auto own = std::ranges::find(starts_, seen.start, &Start::start);
  return own == starts_.end() || own->end < seen.progress.position;
}

void DiskAncestry::begin_repair(const SeenStart& seen) { repairs_ = std::max(repairs_, seen.progress.repairs); }

void DiskAncestry::write(codec::Writer& writer) const {
  writer.varint(repairs_);
  writer.varint(unaware_below_);
  writer.varint(starts_.size());
  for (const Start& one : starts_) {
    writer.varint(one.incarnation.value());
    writer.u64(one.start);
    writer.varint(one.end);
    writer.u8(one.has_written ? 1 : 0);
  }
}

DiskAncestry DiskAncestry::read(codec::Reader& reader) {
  DiskAncestry ancestry;
  ancestry.repairs_ = reader.varint();
  ancestry.unaware_below_ = reader.varint();
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    ancestry.starts_.push_back({Incarnation(reader.varint()), reader.u64(), reader.varint(), reader.u8() != 0});
  }
  return ancestry;
}

}  // namespace quorate::peer
