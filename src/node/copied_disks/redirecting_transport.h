#pragma once
// A transport that connects to other addresses than those that the cluster has stored. A subclass chooses them.
// Owned by the node, on the loop.

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/transport.h"
#include "node/interface/node_access.h"

namespace quorate::node {

class RedirectingTransport : public env::Transport {
 public:
  /// `node` may still be under construction.
  RedirectingTransport(const NodeAccess& node, env::Transport& inner) : node_(node), inner_(inner) {}

  [[nodiscard]] Status listen(std::string_view address, env::AcceptEvents& events) override {
    return inner_.listen(address, events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override;
  [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                                        env::StreamEvents& events) override;
  [[nodiscard]] Status listen_through(env::Transport& carrier, std::string_view address,
                                      env::AcceptEvents& events) override {
    return inner_.listen_through(carrier, address, events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect_through(env::Transport& carrier, std::string_view address,
                                                             env::StreamEvents& events) override;

 protected:
  /// The addresses that are tried in turn in place of `address`. If there are none, the connection fails.
  [[nodiscard]] virtual std::vector<std::string> candidates_for(std::string_view address) = 0;

  const NodeAccess& node_;

 private:
  [[nodiscard]] std::optional<std::string> next_address(std::string_view address);

  env::Transport& inner_;
  /// The number of connection attempts for each address that has several candidates.
  std::map<std::string, std::size_t> attempts_;
};

}  // namespace quorate::node
