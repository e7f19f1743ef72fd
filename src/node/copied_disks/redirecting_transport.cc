#include "node/copied_disks/redirecting_transport.h"

#include "env/timer.h"

namespace quorate::node {
namespace {

/// A stub stream for an address that is not in the server list. It fails without using the network.
class UnlistedStream final : public env::Stream {
 public:
  UnlistedStream(const NodeContext& context, env::StreamEvents& events)
      : events_(events), timer_(context.loop, Callback<>::to<&UnlistedStream::report>(this)) {
    timer_.arm(context.clock.now());
  }

  void send(std::span<const Buffer> /*chunks*/) override {}
  [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }

 private:
  void report(std::uint64_t) {
    events_.on_closed(env::CloseReason::unreachable, "is not in the list of servers, and has not connected");
  }

  env::StreamEvents& events_;
  env::Timer timer_;
};

}  // namespace

std::unique_ptr<env::Stream> RedirectingTransport::connect(std::string_view address, env::StreamEvents& events) {
  const std::optional<std::string> listed = next_address(address);
  return listed ? inner_.connect(*listed, events) : std::make_unique<UnlistedStream>(node_.context(), events);
}

std::unique_ptr<env::Stream> RedirectingTransport::connect_at(std::string_view ip, std::string_view address,
                                                              env::StreamEvents& events) {
  const std::optional<std::string> listed = next_address(address);
  return listed ? inner_.connect_at(ip, *listed, events) : std::make_unique<UnlistedStream>(node_.context(), events);
}

std::unique_ptr<env::Stream> RedirectingTransport::connect_through(env::Transport& carrier, std::string_view address,
                                                                   env::StreamEvents& events) {
  const std::optional<std::string> listed = next_address(address);
  return listed ? inner_.connect_through(carrier, *listed, events)
                : std::make_unique<UnlistedStream>(node_.context(), events);
}

std::optional<std::string> RedirectingTransport::next_address(std::string_view address) {
  const std::vector<std::string> candidates = candidates_for(address);
  if (candidates.empty()) {
    return std::nullopt;
  }
  const std::size_t attempt = candidates.size() == 1 ? 0 : attempts_[std::string(address)]++;
  return candidates[attempt % candidates.size()];
}

}  // namespace quorate::node
