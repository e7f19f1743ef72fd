#pragma once
// A run with a replicated service of somebody else: random commands and queries by several clients, with the nodes,
// network and faults of every run.
//
// The answers are compared with a model: the same state without nodes around it, which executes the log's commands in
// order. And each answer must come from a state that includes everything that was answered before the request
// (linearizability).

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

/// For a service around one value (group/machine/value_machine.h).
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
