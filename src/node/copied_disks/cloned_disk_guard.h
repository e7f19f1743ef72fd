#pragma once
// Stops a node that runs on a copy of a running member's directory, and keeps it from starting again.
//
// The original member has cast votes and acknowledged entries that the copy does not have. If a supervisor restarted
// the copy until the member is briefly down, the copy would take its place. So the refusal is stored:
// docs/internals/design/recovery.md#copied-disks.
// Owned by the node, on the loop.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/files.h"
#include "net/peer/mesh.h"
#include "node/context/node_context.h"

namespace quorate::node {

class ClonedDiskGuard {
 public:
  /// All arguments outlive this object. `advice` is appended to each error.
  ClonedDiskGuard(const NodeContext& context, const peer::MeshConfig& mesh, env::FileSystem& files,
                  const std::string& advice)
      : context_(context), mesh_(mesh), files_(files), advice_(advice) {}

  /// Fails with ErrorCode::foreign if an earlier start on this directory was refused as a copy. Blocks on file I/O.
  [[nodiscard]] Status check_start() const;
  void on_link_up();
  /// Returns an error if the peer's rejection shows that this process is a duplicate of another member and must stop.
  /// In that case the call first records the rejection on disk, which blocks.
  [[nodiscard]] Status on_refused(const peer::Refusal& refusal) const;

 private:
  [[nodiscard]] std::string record() const;
  [[nodiscard]] Status write_record() const;

  const NodeContext& context_;
  const peer::MeshConfig& mesh_;
  env::FileSystem& files_;
  const std::string& advice_;
  std::optional<Instant> first_link_at_;
};

}  // namespace quorate::node
