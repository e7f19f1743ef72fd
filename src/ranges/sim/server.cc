#include "ranges/sim/server.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace quorate::ranges::simulated {
namespace {

/// A key space, without a front end.
class PlainService final : public node::Service {
 public:
  PlainService(node::Node& node, const KeySpaceOptions& options) : key_space(node, *this, options) {}

  [[nodiscard]] std::string name() const override { return transactions ? "transactions" : "ranges"; }
  [[nodiscard]] Status open() override { return key_space.open(); }
  void start(const std::function<void()>& ready) override { key_space.start(ready); }
  [[nodiscard]] health::ServiceReport health() const override { return key_space.health(); }
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const override { return key_space.needs(member); }
  [[nodiscard]] bool has_pending_requests() const override { return key_space.has_pending_requests(); }
  void shut_down() override { key_space.shut_down(); }
  void close() override { key_space.close(); }

  KeySpace key_space;
  std::optional<Transactions> transactions;
};

}  // namespace

/// The state that is lost when the process ends. Members are destroyed in reverse order.
struct Server::Process {
  Process(env::MemoryRecords& stored, sim::NodeEnv& env) : records(stored, env, env, env) {}

  env::MemoryRecordStore records;
  std::unique_ptr<node::Node> node;
  std::vector<KeySpace*> key_spaces;  ///< `key_spaces` and `transactions` are owned by `node`
  Transactions* transactions = nullptr;
};

Server::Server(node::ClusterIdentity identity, const sim::NodeSettings& settings, ServerOptions options,
               sim::Fleet& fleet, sim::Random random)
    : sim::Server(std::move(identity), fleet, random), settings_(settings), options_(std::move(options)) {}

Server::~Server() = default;

Status Server::open() {
  process_ = std::make_unique<Process>(*directory_.records, *env_);
  Process& process = *process_;
  process.records.behaviour = engine_;
  process.node = std::make_unique<node::Node>(
      completed({.identity = {},
                 .published = {},
                 .cores = settings_.factory,
                 .host = host_config_of(settings_, number()),
                 .core = core_config_of(settings_, number()),
                 .service = static_cast<const service::ServiceConfig&>(settings_.service)}),
      environment(process.records), *this);
  std::vector<std::unique_ptr<node::Service>> services;
  for (const KeySpaceOptions& options : options_.key_spaces) {
    auto service = std::make_unique<PlainService>(*process.node, options);
    process.key_spaces.push_back(&service->key_space);
    if (options.kind == KeySpaceKind::transactional) {
      process.transactions = &service->transactions.emplace(service->key_space, options_.transactions);
    }
    services.push_back(std::move(service));
  }
  QUORATE_TRY(process.node->open(std::move(services)));
  return process.node->start();
}

void Server::close() {
  process_.reset();
  // Simulate a crash of the record store: a random prefix of the unflushed batches survives. In the real storage
  // engine, usually none do.
  directory_.records->crash(random_.chance(1, 2) ? 0 : random_.between(0, directory_.records->unflushed()));
}

void Server::lose_records() {
  directory_.records = std::make_unique<env::MemoryRecords>();
  directory_.records_quarantined = true;
  has_lost_records_ = true;
}

node::Node& Server::node() const { return *process_->node; }

void Server::begin_graceful_stop() {
  node().begin_graceful_stop();
  std::ranges::for_each(key_spaces(), &KeySpace::begin_graceful_stop);
}

const std::vector<KeySpace*>& Server::key_spaces() const { return process_->key_spaces; }

KeySpace& Server::key_space(KeySpaceKind kind) const {
  KeySpace& found = *(kind == KeySpaceKind::raw ? key_spaces().front() : key_spaces().back());
  QUORATE_ASSERT(found.options().kind == kind, "the run has this key space", id());
  return found;
}

Transactions& Server::transactions() const { return *process_->transactions; }

std::vector<const RangeStateMachine*> Server::state_machines() const {
  std::vector<const RangeStateMachine*> state_machines;
  for (const KeySpace* one : key_spaces()) {
    for (const RangeId range : one->local_ranges()) {
      state_machines.push_back(one->state_machine_of(range));
    }
  }
  return state_machines;
}

const RangeStateMachine* Server::state_machine_of(RangeId range) const {
  return key_space(kind_of(range)).state_machine_of(range);
}

std::optional<consensus::CoreStatus> Server::status_of(RangeId range) const {
  return state_machine_of(range) == nullptr ? std::nullopt : std::optional(node().host().status(group_of(range)));
}

void Server::set_engine(const env::MemoryStoreBehaviour& behaviour) {
  engine_ = behaviour;
  if (is_running()) {
    process_->records.behaviour = behaviour;
  }
}

}  // namespace quorate::ranges::simulated
