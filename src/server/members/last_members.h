#pragma once
// The file `last_members` of a data directory: the members as this node has last seen them.
//
// The members' URLs are in the record store, and only their recent changes are in the log. With this file, a member
// that has lost its store can still reach the peers that will repair it. Both override what the file says.
// Owned by the Daemon, on the loop. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "base/result.h"
#include "cluster/start/start_facts.h"

namespace quorate::server {

class LastMembers {
 public:
  /// Reads the file. It is ignored if it is unreadable, or was written for another posix::DataDirectory::data_dir_id().
  LastMembers(const std::string& data_dir, std::uint64_t data_dir_id);

  /// The members that the file had when it was read.
  [[nodiscard]] const std::optional<cluster::CurrentMembers>& found() const { return found_; }
  /// Writes the file on another thread, unless it is up to date or still being written. Call it regularly: it then
  /// repeats a write that has failed.
  void update(const cluster::CurrentMembers& current);
  /// Writes the file, and blocks.
  [[nodiscard]] Status write(const cluster::CurrentMembers& current);

 private:
  const std::string path_;
  const std::uint64_t data_dir_id_;
  std::optional<cluster::CurrentMembers> found_;
  std::string written_;
  std::future<Status> writing_;
};

}  // namespace quorate::server
