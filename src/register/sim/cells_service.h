#pragma once
// The register on a simulated server, without its front end. The server has one group. A run may have more, which load
// the shared log.
//
// Owned by the node.

#include <cstdint>
#include <deque>
#include <string>

#include "register/service/register_service.h"
#include "register/store/register.h"
#include "simulator/sim/daemon.h"

namespace quorate::sim {

class CellsService final : public Service {
 public:
  struct Group {
    explicit Group(const group::Environment& env) : service({}, env.clock, env.loop), keys(service) {}
    write_once::RegisterService service;
    write_once::Register keys;
  };

  CellsService(node::Node& node, std::uint32_t count) : node_(node), count_(count) {}

  [[nodiscard]] std::string name() const override { return "register"; }
  [[nodiscard]] Status open() override {
    while (groups.size() < count_) {
      Group& group = groups.emplace_back(node_.environment());
      const GroupId id(groups.size());
      QUORATE_TRY(node_.start_cells(*this, id, group.keys, group.service));
      group.service.attach(node_.host().cells(id), group.keys);
    }
    return {};
  }
  [[nodiscard]] health::ServiceReport health() const override { return {.needs_leader = false}; }
  void shut_down() override {}

  std::deque<Group> groups;  ///< by id - 1

 private:
  node::Node& node_;
  const std::uint32_t count_;
};

/// One group of the register on a member.
[[nodiscard]] inline CellsService::Group& cells_of(const Server& member, GroupId group) {
  return static_cast<CellsService&>(*member.node().services().front()).groups[group.value() - 1];
}

}  // namespace quorate::sim
