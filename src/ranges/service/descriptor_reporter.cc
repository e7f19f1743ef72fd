#include "ranges/service/descriptor_reporter.h"

#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kReportBytes = 256U << 10;
constexpr std::size_t kDescriptorBytesBesideKeys = 128;
constexpr int kElectionTimeoutsUntilFollowersReport = 2;

}  // namespace

DescriptorReporter::DescriptorReporter(Context& context, RangeTableService& range_table, const LocalRanges& ranges)
    : context_(context),
      range_table_(range_table),
      ranges_(ranges),
      timer_(context.loop, Callback<>::to<&DescriptorReporter::report>(this)) {}

void DescriptorReporter::note(const LocalRange& range) {
  if (!range.state().is_uninitialized() && range_table_.table().lacks(range.descriptor())) {
    lacking_.try_emplace(range.id, context_.now());
    timer_.arm_no_later_than(context_.now() + (range.is_leader ? Duration() : context_.election_timeout));
  }
}

void DescriptorReporter::report(std::uint64_t) {
  if (is_reporting_) {
    return;
  }
  const Instant long_ago = context_.now() - kElectionTimeoutsUntilFollowersReport * context_.election_timeout;
  ReportDescriptors report;
  std::size_t bytes = 0;
  for (auto next = lacking_.begin(); next != lacking_.end() && bytes < kReportBytes;) {
    const LocalRange* range = ranges_.find(next->first);
    if (range == nullptr || range->state().is_uninitialized() || !range_table_.table().lacks(range->descriptor())) {
      next = lacking_.erase(next);
      continue;
    }
    const bool is_overdue = next->second <= long_ago;
    if (range->is_leader || (is_overdue && range->state_machine.is_descriptor_saved())) {
      const Descriptor& descriptor = report.ranges.emplace_back(range->descriptor());
      bytes += descriptor.start.size() + descriptor.end.size() + kDescriptorBytesBesideKeys;
    }
    ++next;
  }
  if (!report.ranges.empty()) {
    is_reporting_ = true;
    range_table_.propose(std::move(report), service::ResponseCallback::to<&DescriptorReporter::on_reported>(this));
  } else if (!lacking_.empty()) {
    timer_.arm_no_later_than(context_.now() + context_.election_timeout);
  }
}

void DescriptorReporter::on_reported(std::uint64_t, const service::Response& response) {
  is_reporting_ = false;
  timer_.arm_no_later_than(context_.now() +
                           (response.outcome == service::Outcome::ok ? Duration() : context_.election_timeout / 10));
}

}  // namespace quorate::ranges
