#include "server/faults/cuttable_transport.h"

#include <utility>

namespace quorate::server {

class CuttableTransport::Stream final : public env::Stream, public env::StreamEvents {
 public:
  explicit Stream(CuttableTransport& owner) : owner_(owner) {}
  ~Stream() override { owner_.damaged_.erase(this); }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void send(std::span<const Buffer> chunks) override {
    if (passes()) {
      below->send(chunks);
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return below->unsent_bytes(); }
  /// Keepalives pass even a cut. They are whole frames, and are sent only during a long loop iteration.
  void set_keepalive(const env::Keepalive& keepalive) override { below->set_keepalive(keepalive); }
  void set_reading(bool reads) override { below->set_reading(reads); }
  [[nodiscard]] std::string_view peer_common_name() const override { return below->peer_common_name(); }
  [[nodiscard]] const env::MemberCertificate* member_certificate() const override {
    return below->member_certificate();
  }
  [[nodiscard]] bool is_encrypted() const override { return below->is_encrypted(); }
  [[nodiscard]] bool limits_opening() const override { return below->limits_opening(); }

  void on_opened() override {
    if (above != nullptr) {
      above->on_opened();
    }
  }
  void on_bytes(Buffer bytes) override {
    if (passes()) {
      above->on_bytes(std::move(bytes));
    }
  }
  void on_drained() override {
    if (above != nullptr) {
      above->on_drained();
    }
  }
  void on_closed(env::CloseReason reason, std::string_view detail) override {
    owner_.damaged_.erase(this);
    is_closed_ = true;
    if (above != nullptr) {
      std::exchange(above, nullptr)->on_closed(reason, detail);
    }
  }

  std::unique_ptr<env::Stream> below;
  env::StreamEvents* above = nullptr;  ///< null after on_closed()

 private:
  /// False if the bytes at hand are lost.
  [[nodiscard]] bool passes() {
    if (owner_.is_cut_ && !is_closed_) {
      owner_.damaged_.insert(this);
    }
    return !owner_.is_cut_ && !is_closed_;
  }

  CuttableTransport& owner_;
  bool is_closed_ = false;
};

class CuttableTransport::Listener final : public env::AcceptEvents {
 public:
  Listener(CuttableTransport& owner, env::AcceptEvents& above) : owner_(owner), above_(above) {}

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> below, std::string_view remote) override {
    auto owned = std::make_unique<Stream>(owner_);
    Stream& stream = *owned;
    stream.below = std::move(below);
    stream.above = &above_.on_accepted(std::move(owned), remote);
    return stream;
  }

 private:
  CuttableTransport& owner_;
  env::AcceptEvents& above_;
};

std::unique_ptr<env::Stream> CuttableTransport::connect(std::string_view address, env::StreamEvents& events) {
  auto stream = std::make_unique<Stream>(*this);
  stream->above = &events;
  stream->below = below_.connect(address, *stream);
  return stream;
}

Status CuttableTransport::listen(std::string_view address, env::AcceptEvents& events) {
  return below_.listen(address, *listeners_.emplace_back(std::make_unique<Listener>(*this, events)));
}

void CuttableTransport::set_cut(bool is_cut) {
  while (!is_cut && !damaged_.empty()) {
    (*damaged_.begin())->on_closed(env::CloseReason::unreachable, "the link was cut");
  }
  is_cut_ = is_cut;
}

}  // namespace quorate::server
