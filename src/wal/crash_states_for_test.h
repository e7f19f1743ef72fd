#pragma once
// Every state in which a power loss may leave a test disk.
//
// After the crash a disk has everything that was durable, plus the result of *choices*. Each sector of each unsynced
// write may have reached the disk or not, in any order. Each file name created or removed since the last sync of its
// directory may be there or not.
// Invariant: with no choice taken, state() is what was durable; with all taken, it is what was written.
// For tests only.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "simulator/fakes/files.h"

namespace quorate::wal {

class CrashStates {
 public:
  static constexpr std::size_t kSectorBytes = 512;
  /// Zeros that prepare a file differ only in the file's length, so larger chunks are enough.
  static constexpr std::size_t kZerosBytes = 4096;

  explicit CrashStates(const fakes::TestDisk& disk) : disk_(disk) {
    for (const auto& [path, content] : disk.files) {
      for (const fakes::TestDisk::Write& write : content.unsynced) {
        split(path, write);
      }
      if (!content.name_durable) {
        choices_.push_back({.kind = Choice::Kind::created, .path = path});
      }
    }
    for (const auto& [path, content] : disk.removed) {
      choices_.push_back({.kind = Choice::Kind::brought_back, .path = path});
    }
  }

  [[nodiscard]] std::size_t size() const { return choices_.size(); }

  /// The disk after the crash. `happened` has one value per choice.
  [[nodiscard]] fakes::TestDisk state(const std::vector<bool>& happened) const {
    fakes::TestDisk after;
    for (const auto& [path, content] : disk_.files) {
      if (content.name_durable) {
        after.files[path].durable = content.durable;
      }
    }
    for (std::size_t i = 0; i < choices_.size(); ++i) {
      if (!happened[i]) {
        continue;
      }
      const Choice& choice = choices_[i];
      if (choice.kind == Choice::Kind::created) {
        after.files[choice.path].durable = disk_.files.at(choice.path).durable;
      } else if (choice.kind == Choice::Kind::brought_back) {
        after.files.try_emplace(choice.path,
                                fakes::TestDisk::Content{.durable = disk_.removed.at(choice.path).durable});
      }
    }
    for (std::size_t i = 0; i < choices_.size(); ++i) {
      const Choice& choice = choices_[i];
      const auto file = after.files.find(choice.path);
      if (happened[i] && choice.kind == Choice::Kind::sector && file != after.files.end()) {
        fakes::TestDisk::Content::put(file->second.durable, choice.piece);
      }
    }
    return after;
  }

  /// Calls `visit(disk)` for every state if there are at most 2^`all_up_to` of them; otherwise for `samples` of them,
  /// which include the two extremes.
  template <class Visit>
  void visit(std::size_t all_up_to, std::size_t samples, std::mt19937_64& random, Visit visit) const {
    std::vector<bool> happened(size());
    const bool all = size() <= all_up_to;
    const std::uint64_t count = all ? std::uint64_t{1} << size() : samples;
    for (std::uint64_t number = 0; number < count; ++number) {
      for (std::size_t i = 0; i < size(); ++i) {
        happened[i] = all ? (number >> i & 1) != 0 : happens(number, i, random);
      }
      visit(state(happened));
    }
  }

 private:
  struct Choice {
    enum class Kind : std::uint8_t { sector, created, brought_back };
    Kind kind = Kind::sector;
    std::string path;
    fakes::TestDisk::Write piece;
  };

  void split(const std::string& path, const fakes::TestDisk::Write& write) {
    const bool zeros = write.bytes.find_first_not_of('\0') == std::string::npos;
    const std::size_t unit = zeros ? kZerosBytes : kSectorBytes;
    for (std::size_t from = 0; from < write.bytes.size();) {
      const std::size_t to =
          std::min<std::size_t>(write.bytes.size(), (write.offset + from) / unit * unit + unit - write.offset);
      choices_.push_back({.kind = Choice::Kind::sector,
                          .path = path,
                          .piece = {write.offset + from, write.bytes.substr(from, to - from)}});
      from = to;
    }
  }

  /// Samples: no choices, all choices, prefixes, suffixes, and random subsets of three densities.
  [[nodiscard]] bool happens(std::uint64_t number, std::size_t choice, std::mt19937_64& random) const {
    switch (number % 7) {
      case 0: return number != 0 && random() % 16 == 0;
      case 1: return number == 1 || random() % 16 != 0;
      case 2: return choice < number / 7 % (size() + 1);
      case 3: return choice >= number / 7 % (size() + 1);
      default: return random() % 2 == 0;
    }
  }

  const fakes::TestDisk& disk_;
  std::vector<Choice> choices_;
};

/// A hash with which the test recognises states that it has checked already.
inline std::uint64_t hash_of(const fakes::TestDisk& disk) {
  Hasher hasher;
  for (const auto& [path, content] : disk.files) {
    hasher.add(std::string_view(path));
    hasher.add(std::string_view(content.durable));
  }
  return hasher.value();
}

}  // namespace quorate::wal
