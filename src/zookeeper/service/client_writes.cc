// How a client's writes become commands of the log: those of one loop iteration share a command, within limits.
// docs/internals/decisions/write-batches.md says why.

#include <algorithm>
#include <span>
#include <utility>

#include "codec/writer.h"
#include "zookeeper/service/client_connection.h"

namespace quorate::service {

using znode::CommandKind;
using znode::Operation;

namespace {

/// Limits of a batch. Larger ones would save hardly any more time.
constexpr std::size_t kMostBatchWrites = 128;
constexpr std::size_t kMostBatchBytes = 64U << 10;
constexpr std::size_t kFieldBytes = 40;  // in a batch: at most, before the identities or before a request

/// False for short requests that can change many bytes of records. The engine gets the records of an entry at once.
bool may_share_entry(std::int32_t operation) {
  return operation != std::to_underlying(Operation::set_acl) &&
         operation != std::to_underlying(Operation::erase_recursive);
}

}  // namespace

void ClientConnection::send(Pending& write) {
  --unsent_;
  count_in_log(1);
  write.ticket = kCollected;
  collected_.push_back(&write);
  if (!host_.allows_batches() || collected_.size() == kMostBatchWrites) {
    send_collected();
  } else if (collected_.size() == 1) {
    host_.send_soon(number_);
  }
}

void ClientConnection::count_in_log(std::int64_t more) {
  in_log_ += static_cast<std::size_t>(more);
  host_.count_writes(more);
}

void ClientConnection::send_collected() {
  for (std::span<Pending* const> rest = collected_; !rest.empty();) {
    const std::span<Pending* const> writes = rest.first(batch_size(rest));
    const Ticket ticket = send_command(writes);
    for (Pending* const write : writes) {
      write->ticket = ticket;
    }
    rest = rest.subspan(writes.size());
  }
  collected_.clear();
}

std::size_t ClientConnection::batch_size(std::span<Pending* const> writes) const {
  const std::size_t most_bytes = std::min(kMostBatchBytes, host_.config().max_request_bytes);
  const Pending& first = *writes.front();
  std::size_t bytes = 2 * kFieldBytes + first.identities->size() + first.body.size();
  std::size_t size = 1;
  for (; size < writes.size() && may_share_entry(first.operation); ++size) {
    const Pending& next = *writes[size];
    bytes += kFieldBytes + next.body.size();
    const bool follows = next.sequence == first.sequence + size;  // writes that are sent again may have gaps
    if (!follows || !may_share_entry(next.operation) || next.identities != first.identities || bytes > most_bytes) {
      break;
    }
  }
  return size;
}

Ticket ClientConnection::send_command(std::span<Pending* const> writes) {
  const Pending& first = *writes.front();
  if (writes.size() == 1) {
    return host_.write(number_, CommandKind::write,
                       encode(znode::WriteCommand{.session = session_,
                                                  .attachment = attachment_,
                                                  .sequence = first.sequence,
                                                  .identities = *first.identities,
                                                  .operation = first.operation,
                                                  .body = first.body.view()}));
  }
  codec::Writer encoded;
  encoded.reserve(std::min(kMostBatchBytes, writes.size() * (first.body.size() + kFieldBytes)));  // mostly alike
  for (const Pending* const write : writes) {
    znode::append_write(encoded, write->operation, write->body.view());
  }
  return host_.write(number_, CommandKind::write_batch,
                     encode(znode::WriteBatchCommand{.session = session_,
                                                     .attachment = attachment_,
                                                     .sequence = first.sequence,
                                                     .identities = *first.identities,
                                                     .writes = encoded.view()}));
}

}  // namespace quorate::service
