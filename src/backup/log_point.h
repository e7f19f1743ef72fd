#pragma once
// Derives the names that a backup gives to a history from a replica's lineage. Pure functions.

#include <algorithm>
#include <string>

#include "backup/messages.h"
#include "base/text.h"
#include "group/lineage/lineage.h"

namespace quorate::backup {

/// The term is none if the lineage does not reach `index`.
[[nodiscard]] inline LogPoint position_in(const group::Lineage& lineage, LogIndex index) {
  if (!lineage.covers(index)) {
    return {index};
  }
  const auto run = std::ranges::lower_bound(lineage.runs, index, {}, &group::Lineage::Run::last);
  return {index, run->term, run->checksum.value_or(0)};
}

/// `lineage` is that of the membership group. Members of a cluster that began under 0.4 do not know its founding, and
/// would each name another entry.
[[nodiscard]] inline std::string timeline_name(ClusterId cluster, const group::Lineage& lineage) {
  return hex(cluster.value()) + "-" + hex(lineage.covers(LogIndex(1)) ? lineage.timeline().checksum : 0);
}

}  // namespace quorate::backup
