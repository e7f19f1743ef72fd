#pragma once
// Says what takes the space, in the findings about etcd's quota.
//
// Only `quorate doctor` calls it: a scan is too expensive for a poll, and the findings then have names of keys.

#include "cluster/client.h"
#include "doctor/diagnosis/diagnosis.h"

namespace quorate {

/// Scans etcd's keys if `diagnosis` has such a finding. Blocking.
void name_largest_prefix(ClusterClient& cluster, doctor::Diagnosis& diagnosis);

}  // namespace quorate
