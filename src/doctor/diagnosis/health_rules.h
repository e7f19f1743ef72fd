#pragma once
// The doctor continues the rules that each node applies to its own report, and uses their terms.

#include "node/health/cluster_summary.h"
#include "node/health/finding.h"

namespace quorate::doctor {

using namespace health;  // NOLINT(google-build-using-namespace): this folder is the cluster-wide half of that one

}  // namespace quorate::doctor
