// A replicated counter with an HTTP front end. The program has no other service: the node keeps the members itself.
//
//   counter serve [--name=n1 ...] [--counter-url=http://127.0.0.1:8080]
//   curl -X POST http://127.0.0.1:8080/?add=5      adds, and answers the new value
//   curl http://127.0.0.1:8080/                    answers the value
//   curl http://127.0.0.1:2379/metrics             has counter_requests_total
//   quorate member add n2 http://127.0.0.1:2382    adds a member

#include "counter.h"

#include <cstdio>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/extra_service.h"
#include "server/serve.h"
#include "service/value_service.h"

namespace {

using namespace quorate;  // NOLINT(google-build-using-namespace): the example uses the whole library

/// Translates HTTP requests into commands and queries.
class CounterPage final : public server::FrontEnd {
 public:
  CounterPage(service::ReplicatedService& counter, const env::Clock& clock, std::int64_t limit)
      : counter_(counter), clock_(clock), limit_(limit) {}

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override {
    const std::size_t add = request.target.find("add=");
    if (add != std::string::npos && number_in(request.target.substr(add + 4)) > limit_) {
      responder->respond({.status = 400, .body = "more than --counter-limit\n"});
      return;
    }
    const Instant deadline = clock_.now() + std::chrono::seconds(5);
    const auto to = service::AnswerTo::to<&CounterPage::on_answer>(this, ++last_number_);
    waiting_[last_number_] = std::move(responder);
    if (request.method == "POST" && add != std::string::npos) {
      counter_.execute(Buffer::copy_of(request.target.substr(add + 4)), deadline, to);
    } else {
      counter_.read({}, deadline, to);
    }
  }

  void add_metrics(server::Metrics& metrics) const override {
    metrics.counter("counter_requests_total", "Requests to the counter.", static_cast<double>(last_number_));
  }

 private:
  void on_answer(std::uint64_t number, const service::Answer& answer) {
    const auto responder = waiting_.extract(number).mapped();
    if (answer.outcome == service::Outcome::ok) {
      responder->respond({.body = std::string(answer.body.view()) + "\n"});
    } else {
      responder->respond({.status = 503, .body = "no majority answered in time; a POST may still be counted\n"});
    }
  }

  service::ReplicatedService& counter_;
  const env::Clock& clock_;
  const std::int64_t limit_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, std::shared_ptr<rpc::HttpResponder>> waiting_;
};

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  if (words.empty() || words[0] != "serve") {
    std::fputs("usage: counter serve [FLAGS]\n", stderr);
    return 2;
  }
  std::uint32_t limit = 1'000'000;
  const auto make_page = [&limit](service::ReplicatedService& service, const env::Clock& clock) {
    return std::make_unique<CounterPage>(service, clock, limit);
  };
  const auto counter = server::product_of(
      {.name = "counter",
       .default_url = "http://127.0.0.1:8080",
       .group = GroupId(1'000'000),
       .make = service::value_service<Counter>,
       .make_front_end = make_page,
       .flags = {server::flag("counter-limit", "1000000", "the largest number that a request may add", limit)
                     .at_least_one()}});
  return server::serve_main({.products = {counter.get()}, .variable_prefix = "COUNTER_"}, std::span(words).subspan(1));
}
