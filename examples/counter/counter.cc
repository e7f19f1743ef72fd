// A replicated counter with an HTTP front end, hosted by a Quorate node beside etcd's API.
//
//   counter serve [flags of `quorate serve`] [--counter-url=http://127.0.0.1:8080]
//   curl -X POST http://127.0.0.1:8080/?add=5      adds, and answers the new value
//   curl http://127.0.0.1:8080/                    answers the value
//   curl http://127.0.0.1:2379/metrics             has counter_requests_total
//   counter sim [RUNS]                             the same counter on simulated clusters that fail in every way

#include <charconv>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "consensus/protocols/protocols.h"
#include "server/config/flag_values.h"
#include "server/serve.h"
#include "service/value_service.h"
#include "testing/runs/service_run.h"

namespace {

using namespace quorate;  // NOLINT(google-build-using-namespace): the example uses the whole library

std::int64_t number_in(std::string_view text) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// The replicated state: this is all that a service needs.
struct Counter {
  std::int64_t count = 0;

  Buffer execute(ByteView command) {
    count += number_in(command);
    return save();
  }
  [[nodiscard]] Buffer read(ByteView /*query*/) const { return save(); }
  [[nodiscard]] Buffer save() const { return Buffer::copy_of(std::to_string(count)); }
  [[nodiscard]] bool load(ByteView saved) {
    count = number_in(saved);
    return !saved.empty();
  }
};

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

int simulate(std::uint64_t runs) {
  const auto add = [](sim::Random& random) { return std::to_string(random.between(1, 9)); };
  const auto look = [](sim::Random&) { return std::string(); };
  const sim::ServiceWorkload workload = sim::workload_of<Counter>(add, look);
  std::uint64_t answers = 0;
  for (std::uint64_t seed = 1; seed <= runs; ++seed) {
    const sim::RunResult result =
        sim::run_service(sim::default_settings(seed, protocols::default_protocol().cores), workload);
    if (!result.violation.empty()) {
      std::printf("seed %llu: %s\n", static_cast<unsigned long long>(seed), result.violation.c_str());
      return 1;
    }
    answers += result.acknowledged;
  }
  std::printf("%llu runs, %llu answers, all correct\n", static_cast<unsigned long long>(runs),
              static_cast<unsigned long long>(answers));
  return 0;
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  if (!words.empty() && words[0] == "sim") {
    return simulate(words.size() > 1 ? static_cast<std::uint64_t>(number_in(words[1])) : 100);
  }
  if (words.empty() || words[0] != "serve") {
    std::fputs("usage: counter serve [FLAGS] | counter sim [RUNS]\n", stderr);
    return 2;
  }
  std::int64_t limit = 1'000'000;
  const auto set_limit = [&limit](server::ServeOptions&, std::string_view value) -> Status {
    limit = number_in(value);
    return limit > 0 ? Status() : server::bad_value("counter-limit", value, "must be a positive number");
  };
  const auto make_page = [&limit](service::ReplicatedService& service, const env::Clock& clock) {
    return std::make_unique<CounterPage>(service, clock, limit);
  };
  const server::ExtraService counter{.name = "counter",
                                     .default_url = "http://127.0.0.1:8080",
                                     .group = GroupId(1'000'000),
                                     .make = service::value_service<Counter>,
                                     .make_front_end = make_page,
                                     .flags = {{.name = "counter-limit",
                                                .default_text = std::to_string(limit),
                                                .meaning = "the largest number that a request may add",
                                                .set = set_limit}}};
  return server::serve_main(std::span(words).subspan(1), {&counter, 1});
}
