#include "ranges/sim/server.h"

#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "ranges/sim/words.h"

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
  [[nodiscard]] bool is_answering() const override { return key_space.is_answering(); }
  void shut_down() override { key_space.shut_down(); }
  void close() override { key_space.close(); }

  KeySpace key_space;
  std::optional<Transactions> transactions;
};

}  // namespace

std::string peer_url_of(NodeId member) {
  return "http://" + sim::Network::address_of(static_cast<std::uint32_t>(member.value()));
}

/// Everything that ends with the process. Members are destroyed from the last to the first.
struct Server::Process final : node::NodeEvents, TraceSink {
  explicit Process(Server& whose)
      : server(whose),
        center(whose.center_),
        env(center.queue(), whose.process(), whose.random_.split("process"), whose.clock),
        transport(center.network().transport(whose.process())),
        records(*whose.directory_.records, env, env, env) {
    records.behaviour = whose.engine_;
  }

  void on_notice(const node::Notice& notice) override {
    std::string text = text_of(server.id()) + " says: " + std::string(notice.message);
    for (const auto& [name, value] : notice.fields) {
      text += name == "next" || name == "do" || name == "means" ? "" : "; " + std::string(name) + " " + value;
    }
    center.tell(text);
  }
  void on_failed(const Error& why) override { server.listener_.on_stopped(server, why); }
  void on_removed(std::string_view /*why*/) override { server.listener_.on_removed(server); }
  void trace(const TraceEvent& event) override {
    center.trace(event);
    if (center.tells()) {
      center.tell(text_of(server.id()) + " trace " + std::string(event.name) + " " + std::to_string(event.a) + " " +
                  std::to_string(event.b));
    }
  }

  Server& server;
  sim::DataCenter& center;
  sim::NodeEnv env;
  std::unique_ptr<env::Transport> transport;
  storage::MemoryRecordStore records;
  std::unique_ptr<node::Node> node;
  std::vector<KeySpace*> key_spaces;  ///< these and the next belong to `node`
  Transactions* transactions = nullptr;
};

Server::Server(node::ClusterIdentity identity, ServerOptions options, sim::DataCenter& center, Listener& listener,
               sim::Random random)
    : identity_(std::move(identity)),
      options_(std::move(options)),
      center_(center),
      listener_(listener),
      random_(random),
      directory_(center.queue(), random_.split("disk")) {}

Server::~Server() = default;

node::NodeOptions Server::node_options() {
  const sim::NodeSettings& settings = center_.settings().nodes;
  node::NodeOptions options{.identity = identity_,
                            .published = {text_of(id())},
                            .cores = settings.factory,
                            .host = host_config_of(settings),
                            .core = settings.core,
                            .service = static_cast<const service::ServiceConfig&>(settings.service)};
  options.host.mesh.instance = {directory_.incarnation, directory_.birth, random_.next()};
  options.host.mesh.listen_addresses = {sim::Network::address_of(number())};
  options.host.mesh.reconnect_max = settings.core.election_timeout;
  options.host.records_quarantined = directory_.records_quarantined;
  return options;
}

Status Server::start() {
  QUORATE_ASSERT(!is_running(), "a machine runs one process at a time", id());
  ++incarnations_;
  directory_.incarnation = directory_.incarnation.next();
  directory_.disk->set_owner(process());
  process_ = std::make_unique<Process>(*this);
  Process& process = *process_;
  const group::Environment environment{process.env,        process.env,     process.env, *directory_.disk,
                                       *process.transport, process.records, process};
  process.node = std::make_unique<node::Node>(node_options(), environment, process);
  std::vector<std::unique_ptr<node::Service>> services;
  for (const KeySpaceOptions& options : options_.key_spaces) {
    auto service = std::make_unique<PlainService>(*process.node, options);
    process.key_spaces.push_back(&service->key_space);
    if (options.kind == KeySpaceKind::transactional) {
      process.transactions = &service->transactions.emplace(service->key_space, options_.transactions);
    }
    services.push_back(std::move(service));
  }
  Status started = process.node->open(std::move(services));
  if (started) {
    started = process.node->start();
  }
  if (!started) {
    end(false);
  }
  return started;
}

void Server::end(bool loses_power) {
  ++incarnations_;
  process_.reset();
  if (loses_power) {
    directory_.disk->on_power_loss();
    center_.network().on_power_loss(number());
  } else {
    directory_.disk->on_process_crash();
    center_.network().on_process_crash(number());
  }
  // The records keep a prefix of the batches that were not flushed. The real engine usually keeps none.
  directory_.records->crash(random_.chance(1, 2) ? 0 : random_.between(0, directory_.records->unflushed()));
}

node::Node& Server::node() const { return *process_->node; }

const std::vector<KeySpace*>& Server::key_spaces() const { return process_->key_spaces; }

KeySpace& Server::key_space(KeySpaceKind kind) const {
  KeySpace& found = *(kind == KeySpaceKind::raw ? key_spaces().front() : key_spaces().back());
  QUORATE_ASSERT(found.options().kind == kind, "the run has this key space", id());
  return found;
}

Transactions& Server::transactions() const { return *process_->transactions; }

std::vector<const RangeMachine*> Server::machines() const {
  std::vector<const RangeMachine*> machines;
  for (const KeySpace* one : key_spaces()) {
    for (const RangeId range : one->local_ranges()) {
      machines.push_back(one->machine_of(range));
    }
  }
  return machines;
}

const RangeMachine* Server::machine_of(RangeId range) const { return key_space(kind_of(range)).machine_of(range); }

std::optional<consensus::CoreStatus> Server::status_of(RangeId range) const {
  return machine_of(range) == nullptr ? std::nullopt : std::optional(node().host().status(group_of(range)));
}

void Server::set_engine(const storage::MemoryStoreBehaviour& behaviour) {
  engine_ = behaviour;
  if (is_running()) {
    process_->records.behaviour = behaviour;
  }
}

}  // namespace quorate::ranges::simulated
