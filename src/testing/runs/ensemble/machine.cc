#include "testing/runs/ensemble/machine.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "env/memory/record_store.h"
#include "etcd/service/store_members.h"
#include "node/node.h"

namespace quorate::sim {
namespace {

constexpr GroupId kTreeGroup(2);

/// etcd's store, without a front end.
class StoreService final : public node::Service {
 public:
  StoreService(node::Node& node, const NodeSettings& settings)
      : node_(node),
        service_(service::KvService::make(config_of(node, settings), node::kFirstGroup, node.identity().self,
                                          node.options().host.mesh.instance.incarnation, node.environment().clock,
                                          node.environment().loop, node.environment().traces)),
        store_(kv::Store::make(node::kFirstGroup, node.environment().records, settings.store, *service_)),
        members_(*service_, *store_) {}

  [[nodiscard]] std::string name() const override { return "etcd"; }
  [[nodiscard]] bool keeps_members() const override { return true; }
  [[nodiscard]] Status open() override {
    QUORATE_TRY(node_.start_group(*this, {.id = node::kFirstGroup, .members = &members_}, *store_, service_->events()));
    service_->attach(node_.host().replica(node::kFirstGroup), *store_);
    return {};
  }
  [[nodiscard]] health::ServiceReport health() const override { return {}; }
  [[nodiscard]] bool is_answering() const override { return false; }
  void shut_down() override { service_->shut_down(); }

  [[nodiscard]] service::KvService& service() const { return *service_; }

 private:
  static service::KvConfig config_of(const node::Node& node, const NodeSettings& settings) {
    service::KvConfig config = settings.service;
    static_cast<service::ServiceConfig&>(config) = node.options().service;
    return config;
  }

  node::Node& node_;
  const std::unique_ptr<service::KvService> service_;
  const std::unique_ptr<kv::Store> store_;
  service::StoreMembers members_;
};

/// ZooKeeper's tree, without a front end.
class TreeService final : public node::Service {
 public:
  explicit TreeService(node::Node& node) : node_(node) {
    const service::GroupContext place = node.place_of({.id = kTreeGroup});
    service::ZnodeConfig config;
    static_cast<service::ServiceConfig&>(config) = place.config;
    config.entropy = &node.environment().entropy;
    tree_ = service::ZnodeService::make(config, place);
  }

  [[nodiscard]] std::string name() const override { return "zookeeper"; }
  [[nodiscard]] Status open() override { return node_.start_following_group(*this, {.id = kTreeGroup}, *tree_); }
  [[nodiscard]] health::ServiceReport health() const override { return {}; }
  [[nodiscard]] bool is_answering() const override { return tree_->pending() > 0; }
  void shut_down() override { tree_->shut_down(); }

  [[nodiscard]] service::ZnodeService& service() const { return *tree_; }

 private:
  node::Node& node_;
  std::unique_ptr<service::ZnodeService> tree_;
};

std::uint64_t id_of(ByteView bytes) {
  Hasher hasher;
  hasher.add(bytes);
  return hasher.value();
}

std::string short_ids(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) {
    text += " " + hex(node.value()).substr(0, 4);
  }
  return text;
}

}  // namespace

/// Everything that ends with the process. Members are destroyed from the last to the first.
struct Machine::Process final : node::NodeEvents {
  explicit Process(Machine& whose)
      : machine(whose),
        owner{whose.index_, whose.incarnations_},
        env(whose.shared_.queue, owner, whose.random_.split("process"), whose.clock_),
        transport(whose.shared_.network.transport(owner)),
        records(*whose.directory_->records, env, env, env) {}

  void on_notice(const node::Notice& notice) override {
    std::string text = machine.name_ + ": " + std::string(notice.message);
    for (const auto& [name, value] : notice.fields) {
      text += name == "next" || name == "do" || name == "means" ? "" : "; " + std::string(name) + " " + value;
    }
    machine.shared_.tell(text);
  }
  void on_failed(const Error& why) override { machine.shared_.fail(machine.name_ + " stopped itself: " + why.text); }
  void on_removed(std::string_view why) override {
    machine.removed_ = machine.member();
    machine.old_ids_ = node->roster().members().all_ids();
    machine.shared_.tell(machine.name_ + " was removed: " + std::string(why));
    // The delay lets the server answer its last requests.
    env.arm(env.now() + machine.shared_.settings.core.election_timeout / 20,
            Callback<>::to<&Machine::on_begin_again>(&machine, 0));
  }

  Machine& machine;
  const Owner owner;
  NodeEnv env;
  std::unique_ptr<env::Transport> transport;
  storage::MemoryRecordStore records;
  std::unique_ptr<node::FirstStart> first_start;
  std::unique_ptr<node::Node> node;
  service::KvService* store = nullptr;  ///< belongs to `node`, like the next field
  service::ZnodeService* tree = nullptr;
};

Machine::Machine(std::uint32_t index, const Shared& shared, Random random)
    : index_(index), shared_(shared), random_(random) {
  install("");
}

Machine::~Machine() = default;

// ---- the operator and the faults ----------------------------------------------------------------------------

void Machine::install(std::string name) {
  QUORATE_ASSERT(!is_started(), "a disk is changed while the machine is off", index_);
  name_ = std::move(name);
  directory_ = std::make_unique<NodeDirectory>(shared_.queue, random_.split("disk"));
  identity_.reset();
}

void Machine::take_disk_of(Machine& other) {
  copy_disk_of(other);
  other.install("");
}

void Machine::copy_disk_of(const Machine& other) {
  name_ = other.name_;
  directory_ = std::make_unique<NodeDirectory>(other.directory_->copy(shared_.queue, random_.split("disk")));
  identity_ = other.identity_;
}

void Machine::start() {
  removed_ = NodeId();
  on_begin_again(0);
}

void Machine::crash() {
  end_process();
  shared_.network.on_process_crash(index_);
}

void Machine::lose_power() {
  ++incarnations_;
  process_.reset();
  shared_.on_process_ended(index_);
  // Otherwise the log may get an uncertain end. A group cannot tolerate that and a replaced disk at the same time.
  directory_->disk->behaviour.writes_in_order = true;
  directory_->disk->on_power_loss();
  shared_.network.on_power_loss(index_);
  directory_->records->crash(random_.between(0, directory_->records->unflushed()));
}

// ---- the process --------------------------------------------------------------------------------------------

void Machine::begin_process() {
  ++incarnations_;
  directory_->disk->set_owner({index_, incarnations_});
  process_ = std::make_unique<Process>(*this);
}

void Machine::end_process() {
  ++incarnations_;
  process_.reset();
  shared_.on_process_ended(index_);
  directory_->disk->on_process_crash();
  directory_->records->crash(random_.between(0, directory_->records->unflushed()));
}

void Machine::begin_again() {
  process_->env.arm(process_->env.now(), Callback<>::to<&Machine::on_begin_again>(this, 0));
}

void Machine::on_begin_again(std::uint64_t opens_node) {
  crash();
  const bool must_ask = opens_node == 0 && (!removed_.is_none() || !identity_ || !has_written_log());
  begin_process();
  if (must_ask) {
    ask_others();
  } else if (const Status opened = open_node(false); !opened) {
    shared_.fail(name_ + " does not start: " + opened.error().text);
    crash();
  }
}

bool Machine::has_written_log() {
  begin_process();
  storage::Recovery recovery;
  NodeEnv& env = process_->env;
  const bool is_readable =
      storage::Log::open(*directory_->disk, env, env, env, "log", shared_.settings.log, recovery).has_value();
  end_process();
  return !is_readable || !recovery.groups.empty();
}

node::ServerList Machine::read_list() const {
  node::ServerList servers = shared_.servers;
  std::erase_if(servers, [this](const node::ListedServer& server) { return server.name == name_; });
  servers.push_back({name_, shared_.own_entry_is_wildcard ? "http://0.0.0.0:1" : urls()});
  return servers;
}

void Machine::ask_others() {
  Process& process = *process_;
  process.first_start = std::make_unique<node::FirstStart>(
      node::Surroundings{removed_, shared_.settings.core.election_timeout, process.env, process.env,
                         [&process](const node::Notice& notice) { process.on_notice(notice); }},
      name_, read_list(), old_ids_, *process.transport,
      [this](const node::Beginning& beginning) { on_begun(beginning); });
  if (removed_.is_none()) {
    (void)process.transport->listen(Network::address_of(index_), *process.first_start);
  }
}

void Machine::on_begun(const node::Beginning& beginning) {
  if (!removed_.is_none()) {
    shared_.queue.schedule(shared_.queue.now(), process_->owner, Callback<>::to<&Machine::on_added_again>(this));
    return;
  }
  identity_ = identity_after(beginning);
  shared_.tell(name_ + (beginning.told ? " joins as" : " founds a cluster as") + short_ids({identity_->self}));
  shared_.queue.schedule(shared_.queue.now(), process_->owner, Callback<>::to<&Machine::on_begin_again>(this, 1));
}

void Machine::on_added_again(std::uint64_t) {
  crash();
  install(name_);
  start();
}

node::ClusterIdentity Machine::identity_after(const node::Beginning& beginning) const {
  std::vector<node::Founder> founders;
  for (const node::ListedServer& server : read_list()) {
    founders.push_back({server.name, {server.name == name_ ? beginning.own_urls : server.urls}});
  }
  const auto name_at = [&](const std::vector<std::string>& urls) {
    return node::has_common_url(urls.front(), beginning.own_urls) ? name_ : "";
  };
  std::optional<node::ClusterIdentity> told;
  if (beginning.told) {
    told = node::joined_identity(*group::decode_members_answer(beginning.told->answer->view()), name_, name_at);
  }
  return node::choose_identity(node::founded_identity(founders, name_, "", id_of), told, identity_);
}

Status Machine::open_node(bool separates) {
  Process& process = *process_;
  const NodeSettings& settings = shared_.settings;
  node::NodeOptions options{.identity = *identity_,
                            .published = {name_},
                            .cores = settings.factory,
                            .host = host_config_of(settings, index_),
                            .core = core_config_of(settings, index_),
                            .service = static_cast<const service::ServiceConfig&>(settings.service),
                            .admission = node::AdmissionConfig{.own_urls = read_list().back().urls,
                                                               .read_list = [this] { return read_list(); },
                                                               .begin_again = [this] { begin_again(); }}};
  directory_->incarnation = directory_->incarnation.next();
  options.host.mesh.instance = {directory_->incarnation, directory_->birth, process.env.next()};
  options.host.forgets_other_members = separates;
  options.host.mesh.listen_addresses = {Network::address_of(index_)};
  options.host.mesh.reconnect_max = settings.core.election_timeout;
  const group::Environment environment{process.env,        process.env,     process.env,   *directory_->disk,
                                       *process.transport, process.records, shared_.traces};
  process.node = std::make_unique<node::Node>(std::move(options), environment, process);
  auto store = std::make_unique<StoreService>(*process.node, settings);
  auto tree = std::make_unique<TreeService>(*process.node);
  process.store = &store->service();
  process.tree = &tree->service();
  std::vector<std::unique_ptr<node::Service>> services;
  services.push_back(std::move(store));
  services.push_back(std::move(tree));
  QUORATE_TRY(process.node->open(std::move(services)));
  if (!separates && process.node->must_separate()) {
    end_process();
    begin_process();
    identity_->cluster = ClusterId(random_.next());
    shared_.tell(name_ + " is alone in its list, and leaves the others");
    return open_node(true);
  }
  return process.node->start();
}

// ---- for observers ------------------------------------------------------------------------------------------

bool Machine::is_member() const { return is_started() && process_->node != nullptr; }

service::KvService& Machine::store() const { return *process_->store; }

service::ZnodeService& Machine::tree() const { return *process_->tree; }

bool Machine::is_linked_to(const Machine& other) const {
  return is_member() && other.is_member() &&
         std::ranges::any_of(process_->node->host().links(), [&other](const peer::LinkStatus& link) {
           return link.up && link.instance == other.process_->node->options().host.mesh.instance;
         });
}

std::string Machine::describe() const {
  std::string text = name_ + " on n" + std::to_string(index_);
  if (!is_member()) {
    return text + (waits_to_be_added() ? " waits to be added" : is_started() ? " asks the others" : " is down");
  }
  text += " is" + short_ids({member()});
  for (const auto& [group, name] : {std::pair(node::kFirstGroup, "store"), std::pair(kTreeGroup, "tree")}) {
    const consensus::CoreStatus status = process_->node->host().status(group);
    const consensus::Membership& members = status.membership;
    text += std::string(", ") + name + ": voters" + short_ids(members.voters) +
            (members.is_joint() ? " leaving" + short_ids(members.outgoing_voters) : "") +
            (members.learners.empty() ? "" : " learners" + short_ids(members.learners)) +
            (status.uncertain_tail ? " uncertain tail" : "") +
            (status.leader.is_none() ? " no leader" : " leader" + short_ids({status.leader}));
  }
  return text;
}

}  // namespace quorate::sim
