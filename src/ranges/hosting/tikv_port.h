#pragma once
// A port for TiKV's clients: its socket, TLS, connections and metrics.
//
// Owned by the service, on the loop. The key space, its transactions and the settings outlive it.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "admission/port/port_admission.h"
#include "ranges/hosting/flags.h"
#include "ranges/tikv/api.h"
#include "server/hosted_service.h"
#include "server/listen/client_listener.h"
#include "server/listen/client_transport.h"

namespace quorate::ranges {

class TikvPort final : private tikv::Ranges {
 public:
  /// `transactions`: null for the raw key space.
  TikvPort(const server::ServiceContext& context, const RangesSettings& settings, KeySpace& key_space,
           Transactions* transactions);

  /// Loads the certificates, and starts listening. Logs a warning if anyone on the network may use the port.
  [[nodiscard]] Status listen();
  /// Accepts no more connections, and asks the clients to disconnect.
  void begin_graceful_stop();

  [[nodiscard]] bool has_pending_requests() const { return api_.commands().pending() > 0; }
  [[nodiscard]] const server::ClientListener& clients() const { return clients_; }
  [[nodiscard]] const tikv::CommandCounts& counts() const { return api_.commands().counts(); }
  void add_metrics(server::Metrics& metrics) const;

 private:
  // tikv::Ranges
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) override {
    return transactions_ == nullptr ? key_space_.submit(std::move(request), deadline, to)
                                    : transactions_->submit(std::move(request), deadline, to, lock_wait);
  }
  Ticket read_slice(std::uint64_t view, Instant deadline, ReplyCallback to) override {
    return key_space_.read_slice(view, deadline, to);
  }
  void end_view(std::uint64_t view) override { key_space_.end_view(view); }
  Ticket route(Request request, Instant deadline, ReplyCallback to) override {
    return key_space_.route(std::move(request), deadline, to);
  }
  Ticket split(SplitCommand command, Instant deadline, Callback<const Status&> to) override {
    return key_space_.run_admin_command(std::move(command), deadline, to);
  }
  void abandon(Ticket ticket) override { key_space_.abandon(ticket); }
  [[nodiscard]] const KeySpaceOptions& options() const override { return key_space_.options(); }
  [[nodiscard]] const RangeTable& range_table() const override { return key_space_.range_table(); }
  [[nodiscard]] RangeView view_of(const RangeEntry& entry) const override { return key_space_.view_of(entry); }
  [[nodiscard]] std::optional<RangeView> locate(ByteView key) const override { return key_space_.locate(key); }
  [[nodiscard]] std::vector<NodeView> nodes() const override { return key_space_.nodes(); }
  Ticket timestamps(std::uint32_t count, Instant deadline, TimestampTo to) override {
    return transactions_->timestamps(count, deadline, to);
  }
  Ticket raise_safe_point(mvcc::Timestamp at, Instant deadline, TimestampTo to) override {
    return transactions_->raise_safe_point(at, deadline, to);
  }
  Ticket raise_txn_safe_point(mvcc::Timestamp at, Instant deadline, TimestampTo to) override {
    return transactions_->raise_txn_safe_point(at, deadline, to);
  }
  Ticket set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline,
                                TimestampTo to) override {
    return transactions_->set_service_safe_point(std::move(name), at, ttl, deadline, to);
  }
  [[nodiscard]] mvcc::Timestamp safe_timestamp() override { return transactions_->safe_timestamp(); }
  [[nodiscard]] const TransactionState& transaction_state() const override { return transactions_->state(); }
  [[nodiscard]] NodeId timestamp_leader() const override { return transactions_->timestamp_leader(); }

  const RangesSettings& settings_;
  KeySpace& key_space_;
  Transactions* const transactions_;
  posix::EventLoop& loop_;
  server::EventLog& log_;
  tikv::Api api_;
  admission::PortAdmission port_;
  server::ClientTransport transport_;
  server::ClientListener clients_;
};

}  // namespace quorate::ranges
