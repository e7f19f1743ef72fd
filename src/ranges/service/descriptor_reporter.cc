#include "ranges/service/descriptor_reporter.h"

#include <utility>

#include "base/injected_bug.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kReportBytes = 256U << 10;
constexpr std::size_t kDescriptorBytesBesideKeys = 128;
constexpr int kElectionTimeoutsUntilFollowersReport = 2;

}  // namespace

Reporter::Reporter(Context& context, DirectoryService& directory, const LocalRanges& ranges)
    : context_(context),
      directory_(directory),
      ranges_(ranges),
      timer_(context.loop, Callback<>::to<&Reporter::report>(this)) {}

void Reporter::note(const LocalRange& range) {
  if (!range.state().is_blank() && directory_.directory().lacks(range.descriptor())) {
    lacking_.try_emplace(range.id, context_.now());
    timer_.arm_no_later_than(context_.now() + (range.is_leader ? Duration() : context_.election_timeout));
  }
}

void Reporter::report(std::uint64_t) {
  if (is_reporting_) {
    return;
  }
  const Instant long_ago = context_.now() - kElectionTimeoutsUntilFollowersReport * context_.election_timeout;
  Report report;
  std::size_t bytes = 0;
  for (auto next = lacking_.begin(); next != lacking_.end() && bytes < kReportBytes;) {
    const LocalRange* range = ranges_.find(next->first);
    if (range == nullptr || range->state().is_blank() || !directory_.directory().lacks(range->descriptor())) {
      next = lacking_.erase(next);
      continue;
    }
    const bool is_overdue = next->second <= long_ago && !QUORATE_INJECTED_BUG(only_leaders_report);
    if (range->is_leader || (is_overdue && range->machine.is_descriptor_saved())) {
      const Descriptor& descriptor = report.ranges.emplace_back(range->descriptor());
      bytes += descriptor.start.size() + descriptor.end.size() + kDescriptorBytesBesideKeys;
    }
    ++next;
  }
  if (!report.ranges.empty()) {
    is_reporting_ = true;
    directory_.execute(std::move(report), service::AnswerTo::to<&Reporter::on_reported>(this));
  } else if (!lacking_.empty()) {
    timer_.arm_no_later_than(context_.now() + context_.election_timeout);
  }
}

void Reporter::on_reported(std::uint64_t, const service::Answer& answer) {
  is_reporting_ = false;
  timer_.arm_no_later_than(context_.now() +
                           (answer.outcome == service::Outcome::ok ? Duration() : context_.election_timeout / 10));
}

}  // namespace quorate::ranges
