#include "etcd/files/backup/command_check.h"

#include "etcd/store/command.h"
#include "etcd/store/standby.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::backup {
namespace {

/// The decoder has bounded the depth.
bool puts_empty_key(const wire::TxnRequest& txn) {
  for (const bool branch : {true, false}) {
    wire::RequestOp op;
    for (wire::TxnFields ops = txn.branch(branch); ops.next(op);) {
      const bool is_empty_put = op.kind == wire::RequestOp::Kind::put && op.put.key.empty();
      if (is_empty_put || (op.kind == wire::RequestOp::Kind::txn && puts_empty_key(op.txn))) {
        return true;
      }
    }
  }
  return false;
}

bool is_applicable(const store::Command& command) {
  wire::PutRequest put;
  wire::DeleteRangeRequest deletion;
  wire::TxnRequest txn;
  switch (static_cast<store::CommandKind>(command.header.kind)) {
    case store::CommandKind::put: return wire::read_request(command.request, put) && !put.key.empty();
    case store::CommandKind::delete_range: return wire::read_request(command.request, deletion);
    case store::CommandKind::txn: return wire::read_request(command.request, txn) && !puts_empty_key(txn);
    default: return true;
  }
}

}  // namespace

Status check_command(ByteView bytes) {
  Result<store::Command> command = store::decode_command(bytes);
  std::optional<store::StandbyCommand> forwarded;
  if (command && command->header.kind == std::to_underlying(store::CommandKind::standby)) {
    forwarded = store::decode_standby_command(command->request);
    command = store::decode_command(forwarded ? ByteView(forwarded->payload) : ByteView());
  }
  if (command && !is_applicable(*command)) {
    return fail(ErrorCode::corrupt, "its request is not readable, or puts an empty key");
  }
  return {};
}

}  // namespace quorate::etcd::backup
