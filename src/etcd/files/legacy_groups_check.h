#pragma once
// Refuses the data directory of a node that ran with `--groups` above 1. Version 0.2 had that flag, and kept one
// key-value store in each of the groups 1 to N. If a node served only the first store, the others would look lost.

#include <span>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "server/config/options.h"

namespace quorate::etcd {

/// `groups` are the groups with data in the log of `data_dir`. Fails if one of them is an additional key-value store
/// from version 0.2. The error explains how to export the stores.
[[nodiscard]] Status check_single_store(const std::string& data_dir, std::span<const GroupId> groups);

/// Like check_single_store(), but runs before the data directory is opened, so that a refused directory stays
/// unchanged. Blocking. Because the check must read the whole log, it is skipped if a version newer than 0.2 has
/// already opened the directory.
[[nodiscard]] Status check_single_store_before_upgrade(const server::MemberOptions& options);

}  // namespace quorate::etcd
