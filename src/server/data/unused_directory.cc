#include "server/data/unused_directory.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "env/posix/data_directory.h"
#include "server/data/rejoin.h"
#include "wal/log_format.h"

namespace quorate::server {
namespace {

/// True if anything was written after the segment's header. A new segment file has only zeros; a reused one keeps its
/// old bytes until they are overwritten. An unreadable file may hold anything.
bool holds_frame(const std::filesystem::path& segment) {
  std::array<char, 16> first{};
  std::ifstream file(segment, std::ios::binary);
  file.seekg(static_cast<std::streamoff>(wal::kSegmentHeaderBytes));
  file.read(first.data(), first.size());
  return !file.is_open() || file.bad() || std::ranges::any_of(first, [](char byte) { return byte != 0; });
}

}  // namespace

bool is_bootstrapped(const std::string& data_dir) {
  std::error_code error;
  return std::filesystem::exists(data_dir + "/identity", error) && !is_unused(data_dir) &&
         !posix::DataDirectory::has_lost_marker(data_dir);
}

bool has_run(const std::string& data_dir) {
  const std::filesystem::path directory(data_dir);
  std::error_code error;
  return std::filesystem::exists(directory / "engine", error) ||
         std::filesystem::exists(directory / "met_lives", error);
}

bool is_unused(const std::string& data_dir) {
  const std::string log = data_dir + "/log";
  std::error_code error;
  if (std::filesystem::is_symlink(log, error) && !std::filesystem::exists(log + "/owner", error)) {
    return false;  // assume that it is used: the log may be on a disk that is not mounted right now
  }
  if (std::filesystem::exists(data_dir + "/" + std::string(kQuarantinedDataPrefix) + "1", error)) {
    return false;  // a member that rejoins keeps its identity, although its log is empty
  }
  for (std::filesystem::directory_iterator at(log, error), end; at != end; at.increment(error)) {
    if (!at->is_directory(error) && holds_frame(at->path())) {
      return false;
    }
  }
  return !error;
}

}  // namespace quorate::server
