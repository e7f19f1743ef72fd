#include "server/operator_calls.h"

#include <string>
#include <utility>

#include "codec/field_list.h"
#include "server/config/settings_report.h"
#include "server/members/can_stop.h"
#include "server/members/compare_calls.h"
#include "server/members/demote_call.h"
#include "server/members/recovery_calls.h"

namespace quorate::server {
namespace {

std::string load_report(const OperatorCallSources& sources) {
  std::vector<ServiceLoad> services;
  for (const ServiceFrontend* front : sources.frontends) {
    front->add_load(services);
  }
  return load_as_json(ProcessUsage::read(), services);
}

Result<std::string> usage_report(const OperatorCallSources& sources, const service::OperatorCaller& caller,
                                 ByteView login) {
  admission::UsageRights rights{.is_root = caller.is_root};
  for (ServiceFrontend* front : sources.frontends) {
    front->add_usage_rights(caller, login, rights);
  }
  if (!rights.allow_any()) {
    return fail(ErrorCode::permission_denied, "permission denied: the user needs the root role");
  }
  admission::UsageTables watches;
  for (const ServiceFrontend* front : sources.frontends) {
    front->add_watches(watches);
  }
  admission::UsageReport report = sources.admission.usage.report(watches);
  rights.apply_to(report);
  return codec::encode_message(report, admission::kUsageReportFields);
}

}  // namespace

service::OperatorCalls operator_calls_of(const OperatorCallSources& sources,
                                         std::function<void(const group::QuorumRecovery&)> reopen) {
  service::OperatorCalls calls;
  calls[std::string(kLoadCall)] = {
      .needs_root = false,
      .serve = [sources](const Buffer&, const service::OperatorCall::Done& done) { done(load_report(sources)); }};
  calls[std::string(admission::kUsageCall)].check_and_serve =
      [sources](const Buffer& login, const service::OperatorCaller& caller, const service::OperatorCall::Done& done) {
        done(usage_report(sources, caller, login.view()));
      };
  calls[std::string(admission::kUsageCall)].is_polled = true;
  calls[std::string(admission::kUsageCall)].needs_operator = false;
  if (sources.options.shareable_settings) {
    calls[std::string(kSettingsCall)] = {.needs_root = false,
                                         .serve = [sources](const Buffer&, const service::OperatorCall::Done& done) {
                                           done(sources.options.shareable_settings());
                                         }};
  }
  calls[std::string(kCanStopCall)] = can_stop_call(sources.node);
  add_compare_calls(sources.node, calls);
  if (sources.protocol.keeps_log()) {
    calls[std::string(kDemoteCall)] = demote_call(sources.node);
    add_recovery_calls(sources.node, sources.options.member.force_new_cluster, std::move(reopen), calls);
  }
  for (ServiceFrontend* front : sources.frontends) {
    front->add_operator_calls(calls);
  }
  return calls;
}

}  // namespace quorate::server
