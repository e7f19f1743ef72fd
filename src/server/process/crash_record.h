#pragma once
// Tells the next process which entry this one was applying when it died, even by SIGKILL.
//
// After an unclean exit, group::CurrentEntry is kept in a shared mapping of a file. That ends soon after the node is
// ready, because a write to a mapping can block on a hung disk. The record only produces log lines, so errors are
// ignored. Owned by the Daemon, on the loop.

#include <cstdint>
#include <string>

#include "env/timer.h"
#include "group/state_machine/current_entry.h"
#include "server/process/node_resources.h"

namespace quorate::server {

class CrashRecord {
 public:
  /// Logs the previous process's record.
  CrashRecord(const NodeResources& resources, EventLog& log);
  ~CrashRecord();
  CrashRecord(const CrashRecord&) = delete;
  CrashRecord& operator=(const CrashRecord&) = delete;

  /// Ends the use of the file after a while. Call it when the node is ready.
  void end_later();

 private:
  /// See docs/internals/formats/data_directory.md.
  struct Content {
    group::CurrentEntry current;
    ClusterId cluster;
    group::EntryPlace previous;
    std::uint64_t crashes = 0;  ///< at `previous`
  };

  void on_timer(std::uint64_t);

  const std::string path_;
  posix::EventLoop& loop_;
  Content* mapped_ = nullptr;
  group::CurrentEntry in_memory_;
  env::Timer timer_{loop_, Callback<>::to<&CrashRecord::on_timer>(this)};
};

}  // namespace quorate::server
