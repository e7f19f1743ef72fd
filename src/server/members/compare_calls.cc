#include "server/members/compare_calls.h"

#include <map>
#include <memory>
#include <utility>

#include "codec/field_list.h"
#include "node/consistency/consistency_check.h"

namespace quorate::server {
namespace {

/// The comparisons that operators have started, by their requests.
class RequestedComparisons {
 public:
  using Done = service::OperatorCall::Done;

  void start(node::ConsistencyCheck& check, ByteView request, const Done& done) {
    constexpr std::size_t kMaxJobs = 16;
    if (jobs_.size() >= kMaxJobs) {  // interrupted commands have left their results
      std::erase_if(jobs_, [](const auto& one) { return one.second->has_ended(); });
    }
    CompareRequest wanted;
    if (jobs_.size() >= kMaxJobs) {
      done(fail(ErrorCode::busy, std::to_string(kMaxJobs) + " comparisons are already running", "try again later"));
    } else if (!codec::decode_into(request, wanted, kCompareRequestFields)) {
      done(fail(ErrorCode::invalid, "the request is malformed"));
    } else {
      const auto job = jobs_[std::string(request)] = std::make_shared<Job>();
      check.compare(wanted.group, node::ConsistencyCheck::kAtFullSpeed, [job](const node::ComparisonReport& report) {
        job->report = report;
        job->respond();
      });
      done(std::string());
    }
  }

  /// Responds with the result, or else after the comparison's next step.
  void await_report(ByteView request, Done done) {
    const auto found = jobs_.find(std::string(request));
    if (found == jobs_.end()) {
      done(fail(ErrorCode::not_found, "the member does not know this comparison; it may have restarted"));
      return;
    }
    found->second->waiting = std::move(done);
    if (found->second->has_ended()) {
      found->second->respond();
    }
  }

 private:
  struct Job {
    node::ComparisonReport report;
    Done waiting;

    [[nodiscard]] bool has_ended() const { return report.outcome != node::ComparisonReport::Outcome::running; }
    void respond() {
      if (waiting) {
        std::exchange(waiting, {})(codec::encode_message(report, node::kComparisonReportFields));
      }
    }
  };
  std::map<std::string, std::shared_ptr<Job>> jobs_;
};

}  // namespace

void add_compare_calls(node::Node& node, service::OperatorCalls& calls) {
  using Done = service::OperatorCall::Done;
  if (node.consistency() == nullptr) {
    return;
  }
  const auto list_groups = [&node](const Buffer&, const Done& done) {
    std::vector<ComparableGroup> groups;
    for (const GroupId group : node.consistency()->groups()) {
      groups.push_back({group, node.name_of(group)});
    }
    done(codec::encode_message(groups, kComparableGroupsFields));
  };
  const auto requested = std::make_shared<RequestedComparisons>();
  calls[std::string(kComparableGroupsCall)] = {.needs_root = false, .serve = list_groups};
  calls[std::string(kCompareCall)].serve = [&node, requested](const Buffer& request, const Done& done) {
    requested->start(*node.consistency(), request.view(), done);
  };
  calls[std::string(kComparisonReportCall)] = {
      .needs_root = false,
      .serve = [requested](const Buffer& request, Done done) { requested->await_report(request.view(), done); }};
}

}  // namespace quorate::server
