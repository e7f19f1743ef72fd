#pragma once
// A machine on disk whose one file only grows.
//
//   grow N        appends N MiB of zeros
//   sleep MS      takes so many milliseconds
//   anything else only counts. Each reply is the count

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>

#include <quorate/state_machine.h>

class Blob {
 public:
  Blob(const quorate::Path& directory, bool /*is_broken*/) : directory_(directory) {
    std::ifstream(directory_ / "count") >> count_ >> mib_;
    std::ofstream(directory_ / "data", std::ios::app).flush();
    std::filesystem::resize_file(directory_ / "data", mib_ << 20);
    commit(count_);
  }
  ~Blob() {
    std::cerr << (thread_ == std::this_thread::get_id() ? "destroyed on its own thread\n" : "destroyed elsewhere\n");
  }
  Blob(const Blob&) = delete;
  Blob& operator=(const Blob&) = delete;

  std::string apply(quorate::Step /*step*/, std::string_view command) {
    std::istringstream words{std::string(command.substr(0, 100))};
    std::string verb;
    std::uint64_t amount = 0;
    words >> verb >> amount;
    if (verb == "sleep") std::this_thread::sleep_for(std::chrono::milliseconds(amount));
    if (verb == "grow") {
      std::ofstream(directory_ / "data", std::ios::app) << std::string(amount << 20, '\0');
      mib_ += amount;
    }
    return std::to_string(++count_);
  }

  void commit(std::uint64_t index) {
    std::ofstream(directory_ / "count.new") << (committed_ = index) << ' ' << mib_;
    std::filesystem::rename(directory_ / "count.new", directory_ / "count");
  }
  [[nodiscard]] std::uint64_t committed() const { return committed_; }
  void copy_to(const quorate::Path& directory) const { std::filesystem::copy(directory_, directory); }

  /// The count, and the size of the file in MiB.
  [[nodiscard]] std::string describe() const {
    return std::to_string(count_) + " " + std::to_string(std::filesystem::file_size(directory_ / "data") >> 20);
  }

 private:
  const quorate::Path directory_;
  const std::thread::id thread_ = std::this_thread::get_id();
  std::uint64_t count_ = 0;
  std::uint64_t committed_ = 0;
  std::uint64_t mib_ = 0;
};
