#pragma once
// The part of a node that a component needs to work on its groups. Implemented by Node; used on the loop.

#include <string>

#include "group/host/host.h"
#include "node/context/node_context.h"

namespace quorate::node {

class NodeView {
 public:
  virtual ~NodeView() = default;

  [[nodiscard]] virtual const NodeContext& context() const = 0;
  [[nodiscard]] virtual const group::Environment& environment() const = 0;
  [[nodiscard]] virtual group::Host& host() const = 0;
  /// The name that the member has published. If there is none: its name in the identity, or else its id.
  [[nodiscard]] virtual std::string name_of(NodeId member) const = 0;
  /// A group's name for operators: the name of its service, plus the group id if the service has several groups. A
  /// range is named like "range 7".
  [[nodiscard]] virtual std::string name_of(GroupId group) const = 0;
  [[nodiscard]] virtual quorum::PhaseSizes quorum_sizes_of(GroupId group) const = 0;
};

}  // namespace quorate::node
