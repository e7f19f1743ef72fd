#pragma once
// Stops a node that runs on a copy of a running member's directory, and keeps it from starting again.
//
// The member has made promises that the copy lacks. If a supervisor restarted the copy until the member is briefly
// down, the copy would take its place. So the refusal is stored: docs/internals/decisions/copied-disks.md.
// Owned by the node, on the loop.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/files.h"
#include "net/peer/mesh.h"
#include "node/node_context.h"

namespace quorate::node {

class DuplicateGuard {
 public:
  /// All arguments outlive this object. `advice` is appended to each error.
  DuplicateGuard(const NodeContext& context, const peer::MeshConfig& mesh, env::FileSystem& files,
                 const std::string& advice)
      : context_(context), mesh_(mesh), files_(files), advice_(advice) {}

  /// Blocking. ErrorCode::foreign: this directory was refused in an earlier start.
  [[nodiscard]] Status check_start() const;
  void on_link_up();
  /// An error if the node must stop. Blocks in that case.
  [[nodiscard]] Status on_peer_rejected(NodeId peer, std::string_view reason) const;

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
