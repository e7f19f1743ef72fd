// A service with a protocol of its own: each line from a client gets the next number, which nobody else gets. It runs
// beside etcd's API. Its group runs Multi-Paxos, whatever the cluster runs.
//
//   tickets serve [flags of `quorate serve`] [--tickets-url=http://127.0.0.1:8081]
//   echo | nc 127.0.0.1 8081

#include <charconv>
#include <cstdio>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "etcd/hosting/product.h"
#include "server/extra_service.h"
#include "server/serve.h"
#include "service/value_service.h"

namespace {

using namespace quorate;  // NOLINT(google-build-using-namespace): the example uses the whole library

struct Tickets {
  std::uint64_t last = 0;

  Buffer execute(ByteView /*command*/) {
    ++last;
    return save();
  }
  [[nodiscard]] Buffer read(ByteView /*query*/) const { return save(); }
  [[nodiscard]] Buffer save() const { return Buffer::copy_of(std::to_string(last)); }
  [[nodiscard]] bool load(ByteView saved) {
    return std::from_chars(saved.data(), saved.data() + saved.size(), last).ec == std::errc();
  }
};

/// The server's side of one client's connection.
class TicketConnection final : public rpc::Connection {
 public:
  TicketConnection(service::ReplicatedService& tickets, rpc::Output& output) : tickets_(tickets), output_(output) {}
  ~TicketConnection() override {
    for (const auto& [number, ticket] : waiting_) {
      tickets_.abandon(ticket);
    }
  }

  bool receive(Buffer bytes, Instant now) override {
    for (const char byte : bytes.view()) {
      if (byte == '\n') {
        const auto to = service::AnswerTo::to<&TicketConnection::on_answer>(this, ++last_number_);
        waiting_[last_number_] = tickets_.execute({}, now + std::chrono::seconds(5), to);
      }
    }
    return true;
  }
  bool flush() override {
    if (!answers_.empty()) {
      const Buffer bytes = Buffer::adopt(std::exchange(answers_, {}));
      output_.write({&bytes, 1});
    }
    return !is_stopping_ || !waiting_.empty() || output_.unsent_bytes() > 0;
  }
  bool on_drained() override { return true; }
  bool check_timeouts(Instant /*now*/) override { return true; }
  void shut_down() override { is_stopping_ = true; }
  [[nodiscard]] bool wants_flush() const override { return !answers_.empty(); }

 private:
  void on_answer(std::uint64_t number, const service::Answer& answer) {
    waiting_.erase(number);
    answers_ += answer.outcome == service::Outcome::ok ? std::string(answer.body.view()) + "\n" : "try again\n";
    output_.request_flush();
  }

  service::ReplicatedService& tickets_;
  rpc::Output& output_;
  std::map<std::uint64_t, service::Ticket> waiting_;
  std::uint64_t last_number_ = 0;
  std::string answers_;
  bool is_stopping_ = false;
};

class TicketOffice final : public server::FrontEnd {
 public:
  explicit TicketOffice(service::ReplicatedService& tickets) : tickets_(tickets) {}
  std::unique_ptr<rpc::Connection> accept(rpc::Output& output) override {
    return std::make_unique<TicketConnection>(tickets_, output);
  }

 private:
  service::ReplicatedService& tickets_;
};

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  if (words.empty() || words[0] != "serve") {
    std::fputs("usage: tickets serve [FLAGS]\n", stderr);
    return 2;
  }
  const auto etcd = server::make_etcd_product();
  const auto tickets =
      server::product_of({.name = "tickets",
                          .default_url = "http://127.0.0.1:8081",
                          .group = GroupId(1'000'001),
                          .protocol = "multipaxos",
                          .make = service::value_service<Tickets>,
                          .make_front_end = [](service::ReplicatedService& service, const env::Clock&) {
                            return std::make_unique<TicketOffice>(service);
                          }});
  return server::serve_main({.products = {etcd.get(), tickets.get()}, .variable_prefix = "ETCD_"},
                            std::span(words).subspan(1));
}
