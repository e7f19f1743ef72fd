#include "space/quota_findings.h"

#include <chrono>
#include <string>
#include <vector>

#include "base/size_text.h"
#include "doctor/quota_advice.h"
#include "space/scan.h"
#include "terminal/progress.h"

namespace quorate {
namespace {

constexpr auto kMaxDoctorScanTime = std::chrono::seconds(20);
/// History is named on its own if it has at least this part of the bytes.
constexpr std::uint64_t kNotableHistoryDivisor = 20;

std::string subject_of_row(const usage::Row& row) {
  return (row.is_key ? "the key " : "the prefix ") + usage_row_text(row);
}

std::string describe_largest_prefix(const usage::Report& report) {
  const auto old_versions = [](const usage::Size& size) {
    return std::to_string(size.old_versions) + " old versions that a compaction removes";
  };
  const usage::Row* const row = usage::main_row(report, usage::Measure::bytes);
  const usage::Size& size = row != nullptr ? row->size : report.total;
  std::string text = report.coverage.is_restricted ? "Of the keys that this user may read, " : "In the store, ";
  if (row == nullptr) {
    text += "no prefix or key stands out: all take " + size_text(size.bytes());
  } else {
    text += subject_of_row(*row) + " takes " + size_text(size.bytes()) + " (" +
            std::to_string(100 * size.bytes() / report.total.bytes()) + "%)";
  }
  const bool is_history = size.history_bytes > size.live_bytes;
  text += ", mostly in " + (is_history ? old_versions(size)
                                       : std::to_string(size.keys) + (size.keys == 1 ? " live key" : " live keys") +
                                             " that a compaction keeps");
  const usage::Row* const rewritten = usage::main_row(report, usage::Measure::history);
  if (rewritten != nullptr && rewritten != row &&
      rewritten->size.history_bytes >= report.total.bytes() / kNotableHistoryDivisor) {
    text += "; " + subject_of_row(*rewritten) + " has " + size_text(rewritten->size.history_bytes) + " in " +
            old_versions(rewritten->size);
  }
  return text;
}

}  // namespace

void name_largest_prefix(ClusterClient& cluster, doctor::Diagnosis& diagnosis) {
  const std::vector<health::Finding*> findings = doctor::quota_findings_in(diagnosis);
  if (findings.empty()) {
    return;
  }
  const std::vector<NodeResponse> members = cluster.query_all();
  if (doctor::advise_on_quota(findings, members) == doctor::QuotaUse::has_room_again) {
    return;
  }
  Progress progress(Progress::Style::one_line);
  const auto deadline = std::chrono::steady_clock::now() + kMaxDoctorScanTime;
  const Result<usage::Report> report =
      scan_usage(cluster, members, "etcd", "", [&](const usage::Report& so_far) -> Status {
        progress.report("looking for the largest prefix: counted " + std::to_string(so_far.total.keys) + " keys");
        return std::chrono::steady_clock::now() < deadline ? Status()
                                                           : fail(ErrorCode::busy, "the scan takes too long");
      });
  if (report && report->total.bytes() > 0) {
    for (health::Finding* finding : findings) {
      finding->impact += ". " + describe_largest_prefix(*report);
    }
  }
}

}  // namespace quorate
