#pragma once
// Refuses the data directory of a member that holds its cluster at an unsupported release. Its peers may still run that
// release, or its operator may count on a rollback to it.
//
// Invariants:
//   1. Nothing in the directory is changed.
//   2. Only the version that this member has last published counts. The cluster version in the directory may be low for
//      other reasons: the cluster is new or restored, or this member was down when the version rose.
// Called once, before the node starts. Blocking.

#include <string>

#include "base/result.h"

namespace quorate::etcd {

/// Fails with ErrorCode::invalid. Accepts a directory that it cannot read, because the start reports or repairs that.
[[nodiscard]] Status check_no_unsupported_hold(const std::string& data_dir);

}  // namespace quorate::etcd
