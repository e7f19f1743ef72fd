#include "server/members/recovery_calls.h"

#include <optional>
#include <string>
#include <utility>

#include "cluster/recovery/recovery_step.h"
#include "node/node_survey.h"

namespace quorate::server {
namespace {

Result<cluster::Survey> survey_of_server(const node::Node& node, bool has_force_flag) {
  if (node.is_stopping()) {
    return fail(ErrorCode::busy, "the member is stopping");  // its logs may not show the step that it has stored
  }
  Result<cluster::Survey> survey = node::survey_of(node);
  if (survey && has_force_flag) {  // a leftover flag is ignored only while the cluster id stays the same
    survey->objection = "must first be restarted without --force-new-cluster";
  }
  return survey;
}

}  // namespace

void add_recovery_calls(const node::Node& node, bool has_force_flag,
                        std::function<void(const group::QuorumRecovery&)> reopen, service::OperatorCalls& calls) {
  using Done = service::OperatorCall::Done;
  const auto serve_survey = [&node, has_force_flag](const Buffer&, const Done& done) {
    const Result<cluster::Survey> own = survey_of_server(node, has_force_flag);
    done(own ? Result<std::string>(cluster::encode_survey(*own)) : std::unexpected(own.error()));
  };
  const auto recover = [&node, has_force_flag, reopen = std::move(reopen)](
                           ByteView request, cluster::Rights rights) -> Result<std::string> {
    const std::optional<group::QuorumRecovery> wanted = group::decode_quorum_recovery(request);
    if (!wanted) {
      return fail(ErrorCode::invalid, "the request is malformed");
    }
    const Result<cluster::Survey> own = survey_of_server(node, has_force_flag);
    QUORATE_TRY(own);
    const Result<bool> is_new = cluster::accept_recovery(*own, node.environment().files, *wanted, rights);
    QUORATE_TRY(is_new);
    if (*is_new) {
      reopen(*wanted);
    }
    return {};
  };
  const auto serve_recovery = [recover](const Buffer& request, const service::OperatorCaller& caller,
                                        const Done& done) {
    const cluster::Rights rights = caller.is_root ? cluster::Rights::linearizable : cluster::Rights::local;
    done(caller.is_local_root ? recover(request.view(), rights)
                              : fail(ErrorCode::permission_denied, "permission denied: the user needs the root role"));
  };
  calls[std::string(kSurveyCall)] = {.needs_root = false, .serve = serve_survey, .is_for_recovery = true};
  // Without `is_polled`, the audit log would omit a call that uses kInspectMethod.
  calls[std::string(kRecoverCall)] = {.check_and_serve = serve_recovery, .is_polled = true, .is_for_recovery = true};
}

}  // namespace quorate::server
