#include "etcd/store/command.h"

#include <algorithm>

#include "etcd/auth/auth_state.h"
#include "etcd/store/standby.h"

namespace quorate::etcd::store {

std::optional<quorate::Version> first_version_of(std::uint8_t kind, ByteView request) {
  const std::optional<quorate::Version> first = first_version_of(kind);
  if (kind == std::to_underlying(CommandKind::auth)) {
    const bool is_known = !request.empty() && auth::is_command(static_cast<auth::Operation>(request.front()));
    return is_known ? first : std::nullopt;
  }
  if (kind != std::to_underlying(CommandKind::as_caller)) {
    return first;
  }
  const std::optional<auth::AuthenticatedRequest> inner = auth::read_authenticated_request(request);
  if (!inner || inner->kind == kind) {
    return std::nullopt;
  }
  const std::optional<quorate::Version> first_inside = first_version_of(inner->kind, inner->request);
  return first_inside ? std::max(first, first_inside) : std::nullopt;
}

Result<Command> decode_command(ByteView bytes, quorate::Version runs_as) {
  const Result<group::Command> read = group::decode_command(bytes);
  QUORATE_TRY(read);
  Command command{*read, {}};
  if (command.header.kind == std::to_underlying(CommandKind::as_caller)) {
    QUORATE_TRY(group::check_kind(command.header.kind, first_version_of(command.header.kind), runs_as));
    const std::optional<auth::AuthenticatedRequest> inner = auth::read_authenticated_request(command.request);
    if (!inner || inner->kind == command.header.kind) {
      return fail(ErrorCode::newer_format, "the caller of a command is not readable: a newer version has written it");
    }
    command.header.kind = inner->kind;
    command.request = inner->request;
    command.caller = inner->caller;
  }
  QUORATE_TRY(group::check_kind(command.header.kind, first_version_of(command.header.kind, command.request), runs_as));
  return command;
}

bool restricts_access(ByteView bytes) {
  Result<Command> command = decode_command(bytes);
  std::optional<StandbyCommand> forwarded;
  if (command && command->header.kind == std::to_underlying(CommandKind::standby)) {
    forwarded = decode_standby_command(command->request);
    command = decode_command(forwarded ? ByteView(forwarded->payload) : ByteView());
  }
  if (!command || command->header.kind != std::to_underlying(CommandKind::auth)) {
    return false;
  }
  using enum auth::Operation;
  const auto operation = static_cast<auth::Operation>(command->request.front());
  return operation == enable || operation == user_delete || operation == user_change_password ||
         operation == user_revoke_role;
}

std::optional<std::string> without_token(ByteView bytes) {
  const Result<Command> command = decode_command(bytes);
  if (!command || command->header.kind != std::to_underlying(CommandKind::auth) ||
      static_cast<auth::Operation>(command->request.front()) != auth::Operation::authenticate) {
    return std::nullopt;
  }
  const std::optional<auth::Request> login = auth::read_request(command->request.substr(1));
  if (!login) {
    return std::nullopt;
  }
  // The token is the last field.
  return std::string(bytes).replace(bytes.rfind(login->token), login->token.size(), login->token.size(), '-');
}

}  // namespace quorate::etcd::store
