#pragma once
// Injects the faults of `quorate dev break`. The node polls a file for them ten times per second.
//
// Invariants:
//   1. This object exists only if the node was started with the environment variable kVariable. No flag or request can
//      create it.
//   2. A fault only drops or delays. It never changes data or skips a sync.
// Owned by the Daemon; runs on the loop.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "env/timer.h"
#include "server/faults/partitionable_transport.h"
#include "server/process/node_resources.h"

namespace quorate::server {

struct DevFaults {
  bool link = false;  ///< all peer traffic is dropped, in both directions
  bool disk = false;  ///< each WAL write is delayed by FaultFile::kDiskDelay

  /// Reads the faults from the file at `path`. A missing file means no faults.
  [[nodiscard]] static DevFaults read(const std::string& path);
  /// The content of the file: "link", "disk", "link and disk" or "none".
  [[nodiscard]] std::string text() const {
    if (link && disk) {
      return "link and disk";
    }
    if (link) {
      return "link";
    }
    if (disk) {
      return "disk";
    }
    return "none";
  }
  friend bool operator==(const DevFaults&, const DevFaults&) = default;
};

class FaultFile {
 public:
  static constexpr const char* kVariable = "QUORATE_DEV_FAULT_FILE";
  /// The node logs this when a change has taken effect.
  static constexpr std::string_view kChanged = "quorate dev has changed the faults of this node";
  /// The injected disk delay. It exceeds half the default election timeout, so that the node reports a slow disk.
  static constexpr std::chrono::milliseconds kDiskDelay{600};

  /// `resources`, `peers` and `log` must outlive this one.
  FaultFile(std::string path, NodeResources& resources, env::Transport& peers, EventLog& log);

  /// The transport that the node must use in place of `peers`, so that link faults take effect.
  [[nodiscard]] env::Transport& transport() { return transport_; }

 private:
  void poll(std::uint64_t);

  const std::string path_;
  NodeResources& resources_;
  EventLog& log_;
  PartitionableTransport transport_;
  DevFaults faults_;
  std::uint64_t changes_ = 0;  ///< included in each log line, because repeated lines are suppressed
  env::Timer timer_{*resources_.loop, Callback<>::to<&FaultFile::poll>(this)};
};

}  // namespace quorate::server
