#include "zookeeper/service/client_writes.h"

#include <algorithm>
#include <utility>

#include "codec/writer.h"

namespace quorate::zookeeper {

using tree::CommandKind;
using tree::Operation;

namespace {

/// Size limit for a write batch. Larger batches would bring almost no further speedup.
constexpr std::size_t kMaxBatchBytes = 64U << 10;
constexpr std::size_t kFieldBytes = 40;  // maximum encoding overhead per request, or for the identities

/// True if the operation may be batched. False for short requests that can modify many records: batching them could
/// overload the storage engine, which receives all records of a log entry at once.
bool may_share_entry(std::int32_t operation) {
  return operation != std::to_underlying(Operation::set_acl) &&
         operation != std::to_underlying(Operation::erase_recursive);
}

}  // namespace

bool ClientWrites::is_busy() const {
  const service::EngineContext& context = tree_.context();
  const ZnodeConfig& config = tree_.config();
  const bool has_many_requests = tree_.engine().pending() > config.max_pending_requests / 2 ||
                                 std::cmp_greater(in_log_, config.max_pending_requests / 2);
  if (has_many_requests || tree_.engine().pending_bytes() > config.max_pending_bytes / 2) {
    return true;
  }
  return context.replica->committed().value() > context.replica->applied().value() + config.max_unapplied_entries / 2;
}

// ---- to the log -----------------------------------------------------------------------------------------------

Ticket ClientWrites::connect(std::uint64_t connection, const tree::ConnectCommand& command) {
  if (tree_.lacks_votes() || tree_.context().sends_clients_away()) {
    return tree_.engine().refuse(service::Outcome::catching_up, {},
                                 service::ResponseCallback::to<&ClientWrites::on_response>(this, connection));
  }
  return submit(connection, CommandKind::connect, encode(command));
}

void ClientWrites::send(const Sender& sender, std::span<ClientRequest* const> writes) {
  while (!writes.empty()) {
    const std::span<ClientRequest* const> batch = writes.first(batch_size(writes));
    const Ticket ticket = send_batch(sender, batch);
    for (ClientRequest* const write : batch) {
      write->ticket = ticket;
    }
    writes = writes.subspan(batch.size());
  }
}

std::size_t ClientWrites::batch_size(std::span<ClientRequest* const> writes) const {
  const std::size_t max_bytes = std::min(kMaxBatchBytes, tree_.config().max_request_bytes);
  const ClientRequest& first = *writes.front();
  std::size_t bytes = 2 * kFieldBytes + first.identities->size() + first.body.size();
  std::size_t size = 1;
  for (; size < writes.size() && may_share_entry(first.operation); ++size) {
    const ClientRequest& next = *writes[size];
    bytes += kFieldBytes + next.body.size();
    // A batch needs consecutive sequence numbers, and resent writes may have gaps.
    const bool follows = next.sequence == first.sequence + size;
    const bool needs_own_entry = !follows || !may_share_entry(next.operation) || next.identities != first.identities;
    if (needs_own_entry || bytes > max_bytes) {
      break;
    }
  }
  return size;
}

Ticket ClientWrites::send_batch(const Sender& sender, std::span<ClientRequest* const> writes) {
  const ClientRequest& first = *writes.front();
  if (writes.size() == 1) {
    return submit(sender.connection, CommandKind::write,
                  encode(tree::WriteCommand{.session = sender.session,
                                            .connect_index = sender.connect_index,
                                            .sequence = first.sequence,
                                            .identities = *first.identities,
                                            .operation = first.operation,
                                            .body = first.body.view()}));
  }
  codec::Writer encoded;
  // Estimate the batch size from the first write, because writes are usually of similar size.
  encoded.reserve(std::min(kMaxBatchBytes, writes.size() * (first.body.size() + kFieldBytes)));
  for (const ClientRequest* const write : writes) {
    tree::append_write(encoded, write->operation, write->body.view());
  }
  return submit(sender.connection, CommandKind::write_batch,
                encode(tree::WriteBatchCommand{.session = sender.session,
                                               .connect_index = sender.connect_index,
                                               .sequence = first.sequence,
                                               .identities = *first.identities,
                                               .writes = encoded.view()}));
}

Ticket ClientWrites::submit(std::uint64_t connection, CommandKind kind, Buffer command) {
  while (!sent_.empty() && !tree_.engine().is_pending(sent_.front().ticket)) {
    sent_.pop_front();
  }
  if (kind == CommandKind::write_batch) {
    tree_.context().trace(service::TracePoint::writes_batched, command.size());
  }
  const Ticket ticket =
      tree_.engine().write(std::to_underlying(kind), std::move(command), Instant::max(),
                           service::ResponseCallback::to<&ClientWrites::on_response>(this, connection));
  sent_.push_back({ticket, connection});
  return ticket;
}

// ---- back to the connection -----------------------------------------------------------------------------------

bool ClientWrites::take_reply(const group::RequestOrigin& origin, tree::Reply& reply) {
  if (origin.origin != tree_.context().self || origin.incarnation != tree_.context().incarnation) {
    return false;
  }
  const auto sent = std::ranges::lower_bound(sent_, origin.number, {}, &Sent::ticket);
  if (sent == sent_.end() || sent->ticket != origin.number) {
    return false;
  }
  const std::uint64_t connection = reply.is_last ? std::exchange(sent->connection, 0) : sent->connection;
  service::Request* const request = tree_.engine().on_applied(origin);
  if (request == nullptr) {
    complete(connection, std::nullopt);  // the request has timed out, so the store did not build the reply body
    return true;
  }
  if (reply.is_last) {
    tree_.engine().complete(*request, service::Response{});
  }
  complete(connection, ClientConnection::AppliedWrite{origin.number, std::move(reply)});
  return true;
}

/// Called by the request engine at the end of the loop iteration. Only failures are handled here, because take_reply()
/// has already handled successes.
void ClientWrites::on_response(std::uint64_t connection, const service::Response& response) {
  if (response.outcome != service::Outcome::ok) {
    complete(connection, std::nullopt);
  }
}

void ClientWrites::complete(std::uint64_t connection, std::optional<ClientConnection::AppliedWrite> applied) const {
  if (ClientConnection* const client = table_.find(connection)) {
    client->on_write_done(std::move(applied));
  }
}

}  // namespace quorate::zookeeper
