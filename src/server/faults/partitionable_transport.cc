#include "server/faults/partitionable_transport.h"

#include <utility>

namespace quorate::server {

class PartitionableTransport::Stream final : public env::Stream, public env::StreamEvents {
 public:
  explicit Stream(PartitionableTransport& owner) : owner_(owner) {}
  ~Stream() override { owner_.damaged_.erase(this); }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void send(std::span<const Buffer> chunks) override {
    if (passes()) {
      below->send(chunks);
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return below->unsent_bytes(); }
  /// Keepalives bypass the simulated partition. This is harmless: each is a complete frame, so it cannot corrupt the
  /// stream, and they are sent only during a long loop iteration.
  void set_keepalive(const env::Keepalive& keepalive) override { below->set_keepalive(keepalive); }
  void set_reading(bool reads) override { below->set_reading(reads); }
  void limit_kernel_queue(std::size_t bytes) override { below->limit_kernel_queue(bytes); }
  [[nodiscard]] env::SocketActivity activity() const override { return below->activity(); }
  [[nodiscard]] std::string_view peer_common_name() const override { return below->peer_common_name(); }
  [[nodiscard]] const env::MemberCertificate* member_certificate() const override {
    return below->member_certificate();
  }
  [[nodiscard]] bool is_encrypted() const override { return below->is_encrypted(); }
  [[nodiscard]] bool limits_opening() const override { return below->limits_opening(); }
  [[nodiscard]] std::string local_ip() const override { return below->local_ip(); }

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
  /// Returns false if traffic must be dropped, because the node is partitioned or the stream is closed.
  [[nodiscard]] bool passes() {
    if (owner_.is_partitioned_ && !is_closed_) {
      owner_.damaged_.insert(this);
    }
    return !owner_.is_partitioned_ && !is_closed_;
  }

  PartitionableTransport& owner_;
  bool is_closed_ = false;
};

class PartitionableTransport::Listener final : public env::AcceptEvents {
 public:
  Listener(PartitionableTransport& owner, env::AcceptEvents& above) : owner_(owner), above_(above) {}

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> below, std::string_view remote) override {
    auto owned = std::make_unique<Stream>(owner_);
    Stream& stream = *owned;
    stream.below = std::move(below);
    stream.above = &above_.on_accepted(std::move(owned), remote);
    return stream;
  }

 private:
  PartitionableTransport& owner_;
  env::AcceptEvents& above_;
};

std::unique_ptr<env::Stream> PartitionableTransport::connect(std::string_view address, env::StreamEvents& events) {
  auto stream = std::make_unique<Stream>(*this);
  stream->above = &events;
  stream->below = below_.connect(address, *stream);
  return stream;
}

std::unique_ptr<env::Stream> PartitionableTransport::connect_at(std::string_view ip, std::string_view address,
                                                                env::StreamEvents& events) {
  auto stream = std::make_unique<Stream>(*this);
  stream->above = &events;
  stream->below = below_.connect_at(ip, address, *stream);
  return stream;
}

Status PartitionableTransport::listen(std::string_view address, env::AcceptEvents& events) {
  return below_.listen(address, *listeners_.emplace_back(std::make_unique<Listener>(*this, events)));
}

void PartitionableTransport::set_partitioned(bool is_partitioned) {
  while (!is_partitioned && !damaged_.empty()) {
    (*damaged_.begin())->on_closed(env::CloseReason::unreachable, "the link was cut");
  }
  is_partitioned_ = is_partitioned;
}

}  // namespace quorate::server
