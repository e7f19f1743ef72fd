#pragma once
// A flag that forces a change once. It may be left in a unit file, where it would undo later changes at each restart.
// So a file in the data directory records its use, until a start without the flag.
// Blocking. Formats: docs/internals/formats/data_directory.md.

#include <string>

#include "base/result.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

class OneTimeFlag {
 public:
  /// The record has the cluster's id, so that it is void after a restore, which changes that id.
  [[nodiscard]] static OneTimeFlag force_new_cluster(const MemberOptions& options, ClusterId cluster);
  /// The record has --initial-cluster, so that the flag acts again for another list.
  [[nodiscard]] static OneTimeFlag force_new_peer_urls(const MemberOptions& options);

  /// True if the flag is given, and has not been used.
  [[nodiscard]] bool is_due() const;
  /// Call it at each start, with the directory's lock. Warns of a flag that is left over, and deletes a void record.
  /// A flag is used up by a start without data, since it is meant for a former cluster.
  [[nodiscard]] Status on_start(bool has_data, EventLog& log) const;
  /// Call it when the forced change is committed. Until then, each start must repeat it.
  void record_use(EventLog& log) const;

 private:
  OneTimeFlag(std::string flag, bool is_given, std::string path, std::string record);

  std::string flag_;
  bool is_given_;
  std::string path_;
  std::string record_;
};

}  // namespace quorate::server
