#pragma once
// TLS as env::Transport, on top of another transport. Addresses that begin with env::kTlsPrefix use TLS. All others
// pass through with no overhead, unless treat_plain_addresses() says otherwise.
//
// Invariants:
//   1. A listener passes a connection on only after its handshake. So users never see a client that failed the checks.
//   2. At most kMaxHandshakes clients are in their handshake. A further one replaces the oldest handshake that is
//      waiting for its client.
//   3. When the allowed names change, the open connections of other names are closed, in both directions.
// Owned by `server`, on the loop; the inner transport outlives it, and it outlives all its streams.

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "env/posix/loop.h"
#include "env/transport.h"
#include "net/tls/allowed_names.h"
#include "net/tls/stream.h"

namespace quorate::tls {

class TlsTransport final : public env::Transport {
 public:
  static constexpr std::size_t kMaxHandshakes = 512;

  TlsTransport(posix::EventLoop& loop, env::Transport& below, const std::shared_ptr<Credentials>& credentials,
               Reports reports);
  ~TlsTransport() override;
  TlsTransport(const TlsTransport&) = delete;
  TlsTransport& operator=(const TlsTransport&) = delete;

  /// Sets how addresses without env::kTlsPrefix are treated. Affects only later calls of connect() and listen().
  void treat_plain_addresses(const PlainAddresses& how) { plain_addresses_ = how; }
  /// Divides the limits for handshakes by `transports`, which serve one port together. Call it before listen().
  void share_limits(std::size_t transports) { context_.shares = transports; }

  [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override {
    return connect_through(inner_, address, events);
  }
  [[nodiscard]] Status listen(std::string_view address, env::AcceptEvents& events) override {
    return listen_through(inner_, address, events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect_through(env::Transport& carrier, std::string_view address,
                                                             env::StreamEvents& events) override;
  [[nodiscard]] Status listen_through(env::Transport& carrier, std::string_view address,
                                      env::AcceptEvents& events) override;
  [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                                        env::StreamEvents& events) override;
  /// Accepts both TLS and plaintext on one address. `address` has no prefix.
  [[nodiscard]] Status listen_for_both(std::string_view address, env::AcceptEvents& events);

  /// Closes the connections of clients that are in their handshake. The inner transport must have stopped accepting.
  void stop_accepting();

  /// The number of clients that are in their handshake.
  [[nodiscard]] std::size_t handshakes() const;

 private:
  class Listener;

  void follow_names(posix::EventLoop& loop, ReloadableNames& names);

  env::Transport& inner_;
  PlainAddresses plain_addresses_;
  posix::ReceiveBlocks blocks_;
  HandshakeWorker handshakes_;
  std::size_t early_bytes_ = 0;
  const std::shared_ptr<std::set<TlsStream*>> open_streams_ = std::make_shared<std::set<TlsStream*>>();
  std::shared_ptr<const ReloadableNames::Subscriber> subscriber_;
  StreamContext context_;
  std::vector<std::unique_ptr<Listener>> listeners_;
};

}  // namespace quorate::tls
