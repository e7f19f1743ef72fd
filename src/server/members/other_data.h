#pragma once
// Looks for data where etcd, or this program under its other name, would find it. A start must not serve an empty
// store beside such data. Only mark_superseded() writes.

#include <string>
#include <string_view>
#include <vector>

#include "cluster/start/start_facts.h"
#include "server/config/options.h"

namespace quorate::server {

/// For options without a data directory. It is NAME`suffix`, unless only the other default, NAME.etcd or NAME.quorate,
/// has files.
void set_default_data_dir(MemberOptions& options, std::string_view suffix);

[[nodiscard]] std::vector<cluster::OtherData> find_other_data(const MemberOptions& options);

/// Records in `data_dir` that other members have the real data, so that later starts are refused with `reason`.
[[nodiscard]] Status mark_superseded(const std::string& data_dir, const Error& reason);

}  // namespace quorate::server
