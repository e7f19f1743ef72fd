#pragma once
// A run with a user-defined replicated service: several clients send random commands and queries. Nodes, network and
// faults are the same as in other runs.
//
// The answers are compared with a model: a single copy of the state, which executes the log's commands in order. Also,
// each answer must reflect every operation that was answered before the request began (linearizability).

#include <functional>
#include <memory>
#include <string>

#include "service/value_service.h"
#include "testing/runs/run.h"

namespace quorate::sim {

class ServiceModel {
 public:
  virtual ~ServiceModel() = default;
  [[nodiscard]] virtual Buffer execute(ByteView command) = 0;
  [[nodiscard]] virtual Buffer read(ByteView query) const = 0;
};

struct ServiceWorkload {
  service::ServiceMaker make;
  std::function<std::unique_ptr<ServiceModel>()> make_model;
  std::function<std::string(Random&)> next_command;
  std::function<std::string(Random&)> next_query;
};

[[nodiscard]] RunResult run_service(RunSettings settings, const ServiceWorkload& workload);

/// The workload for a service whose state is one value (group/machine/value_machine.h).
template <class Value>
[[nodiscard]] ServiceWorkload workload_of(std::function<std::string(Random&)> next_command,
                                          std::function<std::string(Random&)> next_query) {
  struct Model final : ServiceModel {
    Buffer execute(ByteView command) override { return value.execute(command); }
    Buffer read(ByteView query) const override { return value.read(query); }
    Value value{};
  };
  return {.make = service::value_service<Value>,
          .make_model = [] { return std::make_unique<Model>(); },
          .next_command = std::move(next_command),
          .next_query = std::move(next_query)};
}

}  // namespace quorate::sim
