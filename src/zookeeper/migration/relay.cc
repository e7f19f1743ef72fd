#include "zookeeper/migration/relay.h"

#include <algorithm>
#include <utility>

#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::migration {
namespace {

constexpr std::size_t kMaxUnsentBytes = 8U << 20;
constexpr std::int32_t kEventXid = -1;  // marks a watch event, which is not a response
// A frame length of this value or more is really the ASCII text of a four-letter word.
constexpr std::int32_t kLetters = 0x41000000;

struct Frames {
  std::size_t bytes = 0;
  std::size_t count = 0;
  std::size_t events = 0;
};

/// The complete frames at the front of `bytes`.
Frames whole_frames(ByteView bytes) {
  Frames frames;
  while (true) {
    tree::JuteReader in(bytes.substr(frames.bytes));
    const std::optional<ByteView> frame = in.buffer();
    if (!in.ok() || !frame) {
      return frames;
    }
    frames.bytes += 4 + frame->size();
    ++frames.count;
    frames.events += tree::JuteReader(*frame).int32() == kEventXid ? 1 : 0;
  }
}

}  // namespace

/// One client, and its connection to an old server.
class Relay::Client {
 public:
  Client(Relay& relay, std::unique_ptr<env::Stream> client) : relay_(relay), client_(std::move(client)) {}

  [[nodiscard]] env::StreamEvents& events() { return from_client_; }
  [[nodiscard]] bool is_quiet() const { return server_ == nullptr || outstanding_ == 0; }
  [[nodiscard]] const std::string* server() const {
    return server_ == nullptr ? nullptr : &relay_.servers_[server_number_];
  }

  void connect() {
    if (server_ == nullptr) {
      server_number_ = relay_.next_server_++ % relay_.servers_.size();
      server_ = relay_.transport_.connect(relay_.servers_[server_number_], from_server_);
    }
  }

  /// Forwards the complete requests, if the server connection is open and the relay is not stopped.
  void pass_requests() {
    if (!is_open_ || relay_.is_stopped_) {
      return;
    }
    is_word_ = is_word_ || (is_first_ && tree::JuteReader(requests_).int32() >= kLetters);
    const Frames frames = is_word_ ? Frames{.bytes = requests_.size()} : whole_frames(requests_);
    if (frames.bytes > 0) {
      is_first_ = false;
      outstanding_ += frames.count;
      send(*server_, *client_, Buffer::copy_of(ByteView(requests_).substr(0, frames.bytes)));
      requests_.erase(0, frames.bytes);
      if (server_->unsent_bytes() <= kMaxUnsentBytes) {
        client_->set_reading(true);
      }
    }
  }

  /// Closes both connections, and destroys this object.
  void end() {
    const auto self = std::ranges::find(relay_.clients_, this, &std::unique_ptr<Client>::get);
    relay_.clients_.erase(self);
  }

 private:
  struct FromClient final : env::StreamEvents {
    explicit FromClient(Client& owner) : client(owner) {}
    void on_opened() override {}
    void on_bytes(Buffer bytes) override {
      client.requests_ += bytes.view();
      client.pass_requests();
      if (client.requests_.size() > kMaxUnsentBytes) {
        client.client_->set_reading(false);  // pass_requests() resumes reading
      }
    }
    void on_drained() override {
      if (client.server_ != nullptr) {
        client.server_->set_reading(true);
      }
    }
    void on_closed(env::CloseReason, std::string_view) override { client.end(); }
    Client& client;
  };
  struct FromServer final : env::StreamEvents {
    explicit FromServer(Client& owner) : client(owner) {}
    void on_opened() override {
      client.is_open_ = true;
      client.pass_requests();
    }
    void on_bytes(Buffer bytes) override { client.pass_responses(bytes.view()); }
    void on_drained() override { client.client_->set_reading(true); }
    void on_closed(env::CloseReason, std::string_view) override { client.on_server_closed(); }
    Client& client;
  };

  static void send(env::Stream& to, env::Stream& from, Buffer bytes) {
    const Buffer chunks[] = {std::move(bytes)};
    to.send(chunks);
    if (to.unsent_bytes() > kMaxUnsentBytes) {
      from.set_reading(false);
    }
  }

  void pass_responses(ByteView bytes) {
    if (is_word_) {
      send(*client_, *server_, Buffer::copy_of(bytes));
      return;
    }
    responses_ += bytes;
    const Frames frames = whole_frames(responses_);
    if (frames.bytes > 0) {
      outstanding_ -= std::min(outstanding_, frames.count - frames.events);
      send(*client_, *server_, Buffer::copy_of(ByteView(responses_).substr(0, frames.bytes)));
      responses_.erase(0, frames.bytes);
    }
  }

  void on_server_closed() {
    server_.reset();
    if (is_open_ || ++refusals_ >= relay_.servers_.size()) {
      end();
    } else if (!relay_.is_stopped_) {
      connect();
    }
  }

  Relay& relay_;
  FromClient from_client_{*this};
  FromServer from_server_{*this};
  std::unique_ptr<env::Stream> client_;
  std::unique_ptr<env::Stream> server_;
  std::size_t server_number_ = 0;
  std::size_t refusals_ = 0;
  bool is_open_ = false;
  bool is_first_ = true;
  bool is_word_ = false;  ///< the client sent one of the four-letter words, which have no frames
  std::size_t outstanding_ = 0;
  std::string requests_;   ///< requests that have not been forwarded yet
  std::string responses_;  ///< the start of an incomplete response
};

Relay::Relay(env::Transport& transport, std::vector<std::string> servers)
    : transport_(transport), servers_(std::move(servers)) {}
Relay::~Relay() = default;

env::StreamEvents& Relay::on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) {
  Client& client = *clients_.emplace_back(std::make_unique<Client>(*this, std::move(stream)));
  if (!is_stopped_) {
    client.connect();
  }
  return client.events();
}

void Relay::stop() { is_stopped_ = true; }

bool Relay::is_quiet() const {
  return std::ranges::all_of(clients_, [](const std::unique_ptr<Client>& client) { return client->is_quiet(); });
}

void Relay::leave_servers() {
  // The relay cannot move a client to another server connection. The client must reconnect.
  std::erase_if(clients_, [](const std::unique_ptr<Client>& client) { return client->server() != nullptr; });
}

void Relay::resume() {
  is_stopped_ = false;
  for (const std::unique_ptr<Client>& client : clients_) {
    client->connect();
    client->pass_requests();
  }
}

std::map<std::string, std::size_t> Relay::connections() const {
  std::map<std::string, std::size_t> counts;
  for (const std::unique_ptr<Client>& client : clients_) {
    if (const std::string* const server = client->server()) {
      ++counts[*server];
    }
  }
  return counts;
}

}  // namespace quorate::zookeeper::migration
