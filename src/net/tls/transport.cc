#include "net/tls/transport.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "env/address.h"

namespace quorate::tls {
namespace {

/// Receives the events of a connection that was refused immediately.
class NoEvents final : public env::StreamEvents {
 public:
  void on_opened() override {}
  void on_bytes(Buffer /*bytes*/) override {}
  void on_drained() override {}
  void on_closed(env::CloseReason /*reason*/, std::string_view /*detail*/) override {}
};

/// The transport below TLS, for one call of connect_at().
class ResolvedTransport final : public env::Transport {
 public:
  ResolvedTransport(env::Transport& inner, std::string_view ip) : inner_(inner), ip_(ip) {}

  std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override {
    return inner_.connect_at(ip_, address, events);
  }
  Status listen(std::string_view address, env::AcceptEvents& events) override { return inner_.listen(address, events); }

 private:
  env::Transport& inner_;
  const std::string_view ip_;
};

}  // namespace

class TlsTransport::Listener final : public env::AcceptEvents, public AcceptingOwner {
 public:
  Listener(const StreamContext& context, env::AcceptEvents& events, bool accepts_plaintext)
      : context_(context), events_(events), accepts_plaintext_(accepts_plaintext) {}

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override {
    if (streams_.size() >= kMaxHandshakes / context_.shares && !drop_oldest()) {
      stream.reset();
      return nobody_;
    }
    streams_.push_back(
        std::make_unique<TlsStream>(context_, *this, std::move(stream), std::string(remote), accepts_plaintext_));
    return *streams_.back();
  }

  [[nodiscard]] std::size_t handshakes() const { return streams_.size(); }

 private:
  env::StreamEvents* on_ready(TlsStream& stream) override {
    const std::string remote = stream.remote();
    return &events_.on_accepted(take(stream), remote);
  }

  void on_failed(TlsStream& stream, std::string_view reason) override {
    const std::unique_ptr<TlsStream> ended = take(stream);
    if (!reason.empty()) {
      context_.handshakes.reports().rejected(env::host_of(ended->remote()), reason);
    }
  }

  std::unique_ptr<TlsStream> take(TlsStream& stream) {
    const auto found = std::ranges::find(streams_, &stream, &std::unique_ptr<TlsStream>::get);
    QUORATE_ASSERT(found != streams_.end(), "the listener owns streams until they are open");
    std::unique_ptr<TlsStream> taken = std::move(*found);
    streams_.erase(found);
    return taken;
  }

  /// Drops the oldest handshake that waits for its client; false if there is none. Handshakes in which the server has
  /// the next step are kept, so that a flood of new connections cannot evict them.
  bool drop_oldest() {
    const auto oldest = std::ranges::find_if(streams_, [](const auto& stream) { return stream->waits_for_client(); });
    if (oldest == streams_.end()) {
      return false;
    }
    streams_.erase(oldest);
    return true;
  }

  const StreamContext context_;
  env::AcceptEvents& events_;
  const bool accepts_plaintext_;
  NoEvents nobody_;
  std::vector<std::unique_ptr<TlsStream>> streams_;  ///< the oldest first
};

TlsTransport::TlsTransport(posix::EventLoop& loop, env::Transport& below,
                           const std::shared_ptr<Credentials>& credentials, Reports reports)
    : inner_(below),
      handshakes_(credentials, loop.shared_task_runner(), std::move(reports)),
      context_{loop, loop, handshakes_, blocks_, loop.watchdog(), early_bytes_} {
  if (const std::shared_ptr<ReloadableNames> names = credentials->for_server()->settings.reloadable_names) {
    follow_names(loop, *names);
  }
}

void TlsTransport::follow_names(posix::EventLoop& loop, ReloadableNames& names) {
  context_.open_streams = open_streams_.get();
  const auto check_all = [weak = std::weak_ptr(open_streams_)] {
    const std::shared_ptr<std::set<TlsStream*>> streams = weak.lock();
    for (TlsStream* const stream : streams == nullptr ? std::set<TlsStream*>() : *streams) {
      if (streams->contains(stream)) {  // the handler of an earlier one may have destroyed it
        stream->end_unless_allowed();
      }
    }
  };
  subscriber_ = std::make_shared<const ReloadableNames::Subscriber>(
      [runner = loop.shared_task_runner(), check_all] { runner->post(check_all); });
  names.subscribe(subscriber_);
}

TlsTransport::~TlsTransport() = default;

std::unique_ptr<env::Stream> TlsTransport::connect_through(env::Transport& carrier, std::string_view address,
                                                           env::StreamEvents& events) {
  if (address.starts_with(env::kTlsPrefix)) {
    address.remove_prefix(env::kTlsPrefix.size());
  } else if (!plain_addresses_.connects_with_tls) {
    return carrier.connect(address, events);
  }
  return std::make_unique<TlsStream>(context_, events, carrier, address);
}

std::unique_ptr<env::Stream> TlsTransport::connect_at(std::string_view ip, std::string_view address,
                                                      env::StreamEvents& events) {
  ResolvedTransport carrier(inner_, ip);
  return connect_through(carrier, address, events);
}

Status TlsTransport::listen_through(env::Transport& carrier, std::string_view address, env::AcceptEvents& events) {
  const bool is_plain = !address.starts_with(env::kTlsPrefix);
  if (is_plain && !plain_addresses_.accepts_tls) {
    return carrier.listen(address, events);
  }
  listeners_.push_back(std::make_unique<Listener>(context_, events, is_plain && plain_addresses_.accepts_plaintext));
  return carrier.listen(address.substr(is_plain ? 0 : env::kTlsPrefix.size()), *listeners_.back());
}

Status TlsTransport::listen_for_both(std::string_view address, env::AcceptEvents& events) {
  listeners_.push_back(std::make_unique<Listener>(context_, events, true));
  return inner_.listen(address, *listeners_.back());
}

void TlsTransport::stop_accepting() { listeners_.clear(); }

std::size_t TlsTransport::handshakes() const {
  std::size_t count = 0;
  for (const auto& listener : listeners_) {
    count += listener->handshakes();
  }
  return count;
}

}  // namespace quorate::tls
