// quorate.v1.Operator: authorizes operator calls and passes them to this member's other services. Also
// Maintenance.Defragment, which concerns all services.

#include <memory>
#include <utility>

#include "etcd/api/operator_check.h"
#include "etcd/api/services/unary_handlers.h"
#include "service/operator_call.h"

namespace quorate::etcd {
namespace {

/// An operator call that is waiting for a response from another service of this node. That service owns this object.
/// It keeps the request's grant even if the client has left, so a flood of abandoned calls is slowed too.
class OperatorsCall final : public rpc::CallOwner {
 public:
  explicit OperatorsCall(Request& request)
      : responder_(request.api.responder), call_(&request.call), grant_(std::move(request.grant)) {
    call_->owner = this;
  }
  ~OperatorsCall() override { finish(kStopped); }
  OperatorsCall(const OperatorsCall&) = delete;
  OperatorsCall& operator=(const OperatorsCall&) = delete;

  void respond(std::string message) {
    if (call_ != nullptr) {
      responder_.send(*call_, Buffer::adopt(std::move(message)));
      finish({});
    }
  }
  void finish(RpcStatus status) {
    if (call_ != nullptr) {
      responder_.finish(*std::exchange(call_, nullptr), status);
    }
  }
  void on_call_gone(rpc::Call& /*call*/) override { call_ = nullptr; }

 private:
  Responder& responder_;
  rpc::Call* call_;  ///< null once the call has ended; all calls end before the responder is destroyed
  admission::Admission::Grant grant_;
};

/// `is_current`: a ReadIndex has preceded this.
void pass_to_service(Request& request, bool is_current) {
  if (service::needs_operator(request.api.config.operator_calls, request.message.view()) && !admit_operator(request)) {
    return;
  }
  const Authorizer& authorizer = *request.group.authorizer;
  const service::Response as_root =
      service::is_recovery_request(request.api.config.operator_calls, request.message.view())
          ? authorizer.check_permissions(Authorizer::Subject::maintenance, request.client)
          : authorizer.check(Authorizer::Subject::maintenance, request.client);
  service::OperatorCaller caller = operator_caller_of(request);
  caller.is_local_root = as_root.outcome == service::Outcome::ok;
  caller.has_local_backup_role =
      request.group.service->store().auth().has_backup_role(request.client.caller()) &&
      authorizer.check(Authorizer::Subject::backup, request.client).outcome == service::Outcome::ok;
  caller.is_root = is_current && caller.is_local_root;
  caller.has_backup_role = is_current && caller.has_local_backup_role;
  const auto call = std::make_shared<OperatorsCall>(request);
  service::serve_operator_request(
      request.api.config.operator_calls, request.message, caller,
      [call](const Result<std::string>& response) { call->respond(service::encode_operator_response(response)); });
}

void pass_if_allowed(Request& request, const service::Response& /*round*/) {
  const bool is_for_backup = service::is_backup_request(request.api.config.operator_calls, request.message.view());
  const service::Response auth_result = request.group.authorizer->check(
      is_for_backup ? Authorizer::Subject::backup : Authorizer::Subject::maintenance, request.client);
  auth_result.outcome == service::Outcome::ok ? pass_to_service(request, true) : request.fail(auth_result);
}

}  // namespace

void handle::defragment(Request& request) {
  const auto done = [call = std::make_shared<OperatorsCall>(request)](const Status& status) {
    status ? call->respond({}) : call->finish({rpc::Code::resource_exhausted, "quorate: " + status.error().text});
  };
  request.api.config.defragment ? request.api.config.defragment(done) : done({});
}

void handle::inspect(Request& request) { pass_to_service(request, false); }

/// Performs a ReadIndex before checking for the root role, so that this member has applied every permission revocation
/// that preceded the call.
void handle::command(Request& request) {
  request.call_service(pass_if_allowed, [](Request& pending, service::ResponseCallback to) {
    return pending.group.service->barrier_read(pending.call.deadline(), to);
  });
}

}  // namespace quorate::etcd
