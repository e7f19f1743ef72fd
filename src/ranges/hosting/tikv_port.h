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

#include "env/posix/tcp_transport.h"
#include "net/tls/transport.h"
#include "ranges/hosting/settings.h"
#include "ranges/tikv/api.h"
#include "server/hosted_service.h"
#include "server/listen/client_listener.h"

namespace quorate::server {

class TikvPort final : private tikv::Ranges {
 public:
  /// `transactions`: null for the raw key space.
  TikvPort(const ServiceContext& context, const RangesSettings& settings, ranges::KeySpace& key_space,
           ranges::Transactions* transactions);

  /// Reads the certificates. Logs a warning if everybody on the network may use the port.
  [[nodiscard]] Status listen();
  /// Accepts no more connections, and asks the clients to leave.
  void begin_to_stop();

  [[nodiscard]] bool is_answering() const { return api_.commands().pending() > 0; }
  [[nodiscard]] const ClientListener& clients() const { return clients_; }
  [[nodiscard]] const tikv::CommandCounts& counts() const { return api_.commands().counts(); }
  void add_metrics(Metrics& metrics) const;

 private:
  // tikv::Ranges
  ranges::Ticket submit(ranges::Request request, Instant deadline, ranges::ReplyTo to, Duration lock_wait) override {
    return transactions_ == nullptr ? key_space_.submit(std::move(request), deadline, to)
                                    : transactions_->submit(std::move(request), deadline, to, lock_wait);
  }
  ranges::Ticket route(ranges::Request request, Instant deadline, ranges::ReplyTo to) override {
    return key_space_.route(std::move(request), deadline, to);
  }
  ranges::Ticket split(ranges::SplitOrder order, Instant deadline, Callback<const Status&> to) override {
    return key_space_.order(std::move(order), deadline, to);
  }
  void abandon(ranges::Ticket ticket) override { key_space_.abandon(ticket); }
  [[nodiscard]] const ranges::Directory& directory() const override { return key_space_.directory(); }
  [[nodiscard]] ranges::RangeView view_of(const ranges::RangeEntry& entry) const override {
    return key_space_.view_of(entry);
  }
  [[nodiscard]] std::optional<ranges::RangeView> locate(ByteView key) const override { return key_space_.locate(key); }
  [[nodiscard]] std::vector<ranges::NodeView> nodes() const override { return key_space_.nodes(); }
  ranges::Ticket timestamps(std::uint32_t count, Instant deadline, ranges::TimestampTo to) override {
    return transactions_->timestamps(count, deadline, to);
  }
  ranges::Ticket raise_safe_point(ranges::mvcc::Timestamp at, Instant deadline, ranges::TimestampTo to) override {
    return transactions_->raise_safe_point(at, deadline, to);
  }
  ranges::Ticket hold(std::string name, ranges::mvcc::Timestamp at, Duration ttl, Instant deadline,
                      ranges::TimestampTo to) override {
    return transactions_->hold(std::move(name), at, ttl, deadline, to);
  }
  [[nodiscard]] const ranges::TransactionState& transaction_state() const override { return transactions_->state(); }
  [[nodiscard]] NodeId timestamp_leader() const override { return transactions_->timestamp_leader(); }

  const RangesSettings& settings_;
  ranges::KeySpace& key_space_;
  ranges::Transactions* const transactions_;
  env_posix::EventLoop& loop_;
  EventLog& log_;
  tikv::Api api_;
  std::unique_ptr<tls::TlsTransport> tls_;  ///< outlives the connections; null: the port has no TLS
  ClientListener clients_;
  std::unique_ptr<env_posix::TcpTransport> transport_;  ///< null: accepts no more connections
};

}  // namespace quorate::server
