// Faults that damage synced data on a simulated disk.

#include <algorithm>
#include <utility>

#include "simulator/world/disk.h"

namespace quorate::sim {
namespace {

constexpr int kPlacesTried = 8;
constexpr std::uint64_t kHeadBytes = 4096;
constexpr std::string_view kLogDirectory = "log/";

}  // namespace

bool Disk::corrupt(Corruption how, std::uint64_t place) {
  corrupted_.clear();
  switch (how) {
    case Corruption::flipped_bit: return flip_bit(place);
    case Corruption::lost_write: return lose_write(place, false);
    case Corruption::misdirected_write: return lose_write(place, true);
    case Corruption::bad_sector: return make_block_unreadable(place);
    case Corruption::dead_device: dead_directory_ = place % 2 == 0 ? "" : kLogDirectory; return true;
  }
  return false;
}

bool Disk::is_unreadable(const Content& file, std::uint64_t from, std::uint64_t to) {
  const auto block = file.unreadable.lower_bound(from / env::kFileBlockBytes);
  return from < to && block != file.unreadable.end() && *block * env::kFileBlockBytes < to;
}

/// Null if none of the remembered writes has appended to the log.
const Disk::Extent* Disk::last_log_write() const {
  const auto found = std::ranges::find_if(last_written_, [](const Written& written) {
    return written.extent.file->directory == kLogDirectory && written.extent.to > kHeadBytes;
  });
  return found == last_written_.end() ? nullptr : &found->extent;
}

bool Disk::is_last_log_write_unreadable() const {
  const Extent* const last = last_log_write();
  return last != nullptr && is_unreadable(*last->file, last->from, last->to);
}

/// Takes the end of the log in half of the cases, because only there can a loss pass for an unfinished write.
bool Disk::make_block_unreadable(std::uint64_t place) {
  if (const Extent* const last = last_log_write(); last != nullptr && place % 2 == 0) {
    last->file->unreadable.insert((last->to - 1) / env::kFileBlockBytes);
    return true;
  }
  std::vector<std::pair<Content*, std::uint64_t>> blocks;
  for (const auto& [path, content] : current_) {
    for (std::uint64_t block = 0; block * env::kFileBlockBytes < content->durable.size(); ++block) {
      blocks.emplace_back(content.get(), block);
    }
  }
  if (blocks.empty()) {
    return false;
  }
  const auto [file, block] = blocks[place / 2 % blocks.size()];
  file->unreadable.insert(block);
  return true;
}

bool Disk::was_written_last(const Extent& extent) const {
  std::size_t spared = 0;
  return std::ranges::any_of(last_written_, [&](const Written& written) {
    const bool is_near = written.extent.file->directory == extent.file->directory;
    // Writing the header of a preallocated segment does not append to the log, so it does not count as a last write.
    const bool is_head = written.extent.to <= kHeadBytes;
    return is_near && !is_head && ++spared <= kSparedWrites && written.extent.overlaps(extent);
  });
}

/// Flips a bit in a nonzero byte. Zero bytes are skipped, because they may never have been written.
bool Disk::flip_bit(std::uint64_t place) {
  // A byte may be flipped if it is durable, nonzero and not part of the last write. `find` returns the `number`-th such
  // byte. If there are too few, the second element of its result is their count.
  const auto find = [this](std::uint64_t number) {
    std::uint64_t seen = 0;
    for (const auto& [path, content] : current_) {
      for (std::uint64_t at = 0; at < content->durable.size(); ++at) {
        if (content->durable[at] != '\0' && !was_written_last({content, at, at + 1}) && seen++ == number) {
          return std::pair(Extent{content, at, at + 1}, seen);
        }
      }
    }
    return std::pair(Extent{}, seen);
  };
  const std::uint64_t count = find(UINT64_MAX).second;
  if (count == 0) {
    return false;
  }
  const Extent byte = find(place / 8 % count).first;
  change(byte, std::string(1, static_cast<char>(byte.file->durable[byte.from] ^ static_cast<char>(1U << place % 8))));
  return true;
}

bool Disk::flip_bit_at(std::string_view path, std::uint64_t offset) {
  corrupted_.clear();
  const auto found = current_.find(path);
  if (found == current_.end() || offset >= found->second->durable.size()) {
    return false;
  }
  const Extent byte{found->second, offset, offset + 1};
  if (was_written_last(byte)) {
    return false;
  }
  change(byte, std::string(1, static_cast<char>(byte.file->durable[offset] ^ 1)));
  return true;
}

bool Disk::lose_write(std::uint64_t place, bool lands_elsewhere) {
  std::vector<const Written*> candidates;
  for (std::size_t i = 0; i < last_written_.size(); ++i) {
    const auto later = last_written_.begin() + static_cast<std::ptrdiff_t>(i);
    const Extent& extent = later->extent;
    const bool is_last_there = std::none_of(
        last_written_.begin(), later, [&extent](const Written& written) { return written.extent.overlaps(extent); });
    const bool is_in_use = std::ranges::any_of(current_, [&](const auto& name) { return name.second == extent.file; });
    if (is_last_there && is_in_use && !was_written_last(extent)) {
      candidates.push_back(&*later);
    }
  }
  if (candidates.empty()) {
    return false;
  }
  const Written& lost = *candidates[place % candidates.size()];
  const std::uint64_t size = lost.extent.to - lost.extent.from;
  std::string bytes = lost.extent.file->durable.substr(lost.extent.from, size);
  if (lands_elsewhere) {
    const std::optional<Extent> other = other_place(size, place / candidates.size());
    if (!other) {
      return false;
    }
    change(*other, std::move(bytes));
  }
  change(lost.extent, lost.before);
  return true;
}

/// Picks the destination of a misdirected write of that size.
std::optional<Disk::Extent> Disk::other_place(std::uint64_t size, std::uint64_t place) const {
  for (int i = 0; i < kPlacesTried; ++i, place = place * 31 + 7) {
    const auto& content = std::next(current_.begin(), static_cast<std::ptrdiff_t>(place % current_.size()))->second;
    const std::uint64_t sectors = content->durable.size() / kSectorBytes;
    if (sectors == 0) {
      continue;
    }
    const std::uint64_t from = place / current_.size() % sectors * kSectorBytes;
    const Extent extent{content, from, std::min<std::uint64_t>(from + size, content->durable.size())};
    if (!was_written_last(extent)) {
      return extent;
    }
  }
  return std::nullopt;
}

/// Overwrites durable bytes. Reads see the change, as if the page cache had evicted the file's clean pages.
void Disk::change(Extent extent, std::string after) {
  const std::size_t size = extent.to - extent.from;
  after.resize(size, '\0');
  std::string before = extent.file->durable.substr(extent.from, size);
  extent.file->durable.replace(extent.from, size, after);
  read_again(*extent.file, extent.from, size);
  corrupted_.push_back({std::move(extent), std::move(before), std::move(after)});
}

void Disk::read_again(Content& file, std::uint64_t from, std::size_t size) {
  file.current.replace(from, size, file.durable, from, size);
  for (const Write& write : file.unsynced) {
    std::ranges::copy(write.bytes, file.current.begin() + static_cast<std::ptrdiff_t>(write.offset));
  }
}

void Disk::undo_corruption() {
  dead_directory_.reset();
  for (const auto& [path, content] : current_) {
    content->unreadable.clear();
  }
  for (; !corrupted_.empty(); corrupted_.pop_back()) {
    const auto& [extent, before, after] = corrupted_.back();
    std::string& durable = extent.file->durable;
    for (std::uint64_t at = extent.from; at < extent.to;) {
      const std::uint64_t end = std::min((at / kSectorBytes + 1) * kSectorBytes, extent.to);
      const std::size_t size = end - at;
      if (durable.compare(at, size, after, at - extent.from, size) == 0) {
        durable.replace(at, size, before, at - extent.from, size);
        read_again(*extent.file, at, size);
      }
      at = end;
    }
  }
}

}  // namespace quorate::sim
