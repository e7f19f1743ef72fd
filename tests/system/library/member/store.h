#pragma once
// A machine in memory that is slow, large or broken on command.
//
//   add ...       counts, and replies with the count
//   sleep S       takes S seconds, and counts
//   wait          waits for the gate, and counts
//   throw         throws in a broken program, and counts in a repaired one
//   grow N        makes the state N MiB larger
//   version       replies with Step::version
//
// While the file `slow_marker` exists, it neither loads a state nor applies the commands instead.

#include <chrono>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <quorate/state_machine.h>

inline std::mutex gate;
inline std::string slow_marker;

inline void wait_while_slow() {
  while (std::filesystem::exists(slow_marker)) std::this_thread::sleep_for(std::chrono::milliseconds(10));
}

template <std::uint32_t kVersion>
class Store {
 public:
  static constexpr std::uint32_t version = kVersion;

  explicit Store(bool is_broken) : is_broken_(is_broken) {}

  std::string apply(quorate::Step step, std::string_view command) {
    if (step.index == 1) wait_while_slow();
    std::istringstream words{std::string(command)};
    std::string verb;
    std::uint64_t amount = 0;
    words >> verb >> amount;
    if (verb == "version") return std::to_string(step.version);
    if (verb == "throw" && is_broken_) throw std::runtime_error("broken at step " + std::to_string(step.index));
    if (verb == "sleep") std::this_thread::sleep_for(std::chrono::seconds(amount));
    if (verb == "wait") const std::lock_guard passing(gate);
    if (verb == "grow") grow(amount, step.random);
    return std::to_string(++count_);
  }

  std::function<void(std::ostream&)> freeze() const {
    return [count = count_, blocks = blocks_](std::ostream& out) {
      out << count << ' ' << blocks.size() << ' ';
      for (const auto& block : blocks) out << *block;
    };
  }

  void load(std::istream& in) {
    wait_while_slow();
    std::size_t mib = 0;
    in >> count_ >> mib;
    in.ignore();
    while (blocks_.size() < mib) {
      std::string block(kBlockBytes, 0);
      in.read(block.data(), kBlockBytes);
      blocks_.push_back(std::make_shared<std::string>(std::move(block)));
    }
  }

  /// The count, the size in MiB and a hash of the blocks.
  std::string describe() const {
    std::size_t hash = 0;
    for (const auto& block : blocks_) hash = hash * 31 + std::hash<std::string>()(*block);
    std::ostringstream out;
    out << count_ << ' ' << blocks_.size() << ' ' << hash;
    return out.str();
  }

 private:
  static constexpr std::size_t kBlockBytes = 1 << 20;

  /// Every 256 bytes differ, so the hash shows a piece that is lost or in the wrong place.
  void grow(std::uint64_t mib, std::uint64_t next) {
    for (; mib > 0; --mib) {
      std::string block(kBlockBytes, 0);
      for (std::size_t at = 0; at < kBlockBytes; at += 256, ++next) std::memcpy(&block[at], &next, sizeof next);
      blocks_.push_back(std::make_shared<std::string>(std::move(block)));
    }
  }

  bool is_broken_;
  std::uint64_t count_ = 0;
  std::vector<std::shared_ptr<const std::string>> blocks_;
};
