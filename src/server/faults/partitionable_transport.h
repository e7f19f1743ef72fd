#pragma once
// A transport that can drop all bytes in both directions, like an unplugged cable.
//
// Invariant: once a stream has dropped bytes, it carries nothing but keepalives, and it is closed no later than the
// end of the partition. Owned by the FaultFile; runs on the loop. Outlives its streams.

#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "env/transport.h"

namespace quorate::server {

class PartitionableTransport final : public env::Transport {
 public:
  explicit PartitionableTransport(env::Transport& below) : below_(below) {}

  [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override;
  [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                                        env::StreamEvents& events) override;
  /// `events` must not destroy a stream inside on_accepted().
  [[nodiscard]] Status listen(std::string_view address, env::AcceptEvents& events) override;
  // A detour needs no faults of its own, because it runs over streams of this transport.
  [[nodiscard]] std::unique_ptr<env::Stream> connect_through(env::Transport& carrier, std::string_view address,
                                                             env::StreamEvents& events) override {
    return below_.connect_through(carrier, address, events);
  }
  [[nodiscard]] Status listen_through(env::Transport& carrier, std::string_view address,
                                      env::AcceptEvents& events) override {
    return below_.listen_through(carrier, address, events);
  }

  void set_partitioned(bool is_partitioned);

 private:
  class Stream;
  class Listener;

  env::Transport& below_;
  std::vector<std::unique_ptr<env::AcceptEvents>> listeners_;
  std::set<Stream*> damaged_;  ///< open streams that have dropped bytes
  bool is_partitioned_ = false;
};

}  // namespace quorate::server
