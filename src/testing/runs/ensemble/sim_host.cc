#include "testing/runs/ensemble/sim_host.h"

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
        service_(etcd::KvService::make(config_of(node, settings), node::kFirstGroup, node.identity().self,
                                       node.options().host.mesh.instance.incarnation, node.environment().clock,
                                       node.environment().loop, node.environment().traces)),
        store_(etcd::store::Store::make(node::kFirstGroup, node.environment().records, settings.store, *service_)),
        members_(*service_, *store_) {}

  [[nodiscard]] std::string name() const override { return "etcd"; }
  [[nodiscard]] bool owns_membership() const override { return true; }
  [[nodiscard]] Status open() override {
    QUORATE_TRY(node_.start_group(*this, {.id = node::kFirstGroup, .members = &members_}, *store_, service_->events()));
    service_->attach(node_.host().replica(node::kFirstGroup), *store_);
    return {};
  }
  [[nodiscard]] health::ServiceReport health() const override { return {}; }
  [[nodiscard]] bool has_pending_requests() const override { return false; }
  void shut_down() override { service_->shut_down(); }

  [[nodiscard]] etcd::KvService& service() const { return *service_; }

 private:
  static etcd::KvConfig config_of(const node::Node& node, const NodeSettings& settings) {
    etcd::KvConfig config = settings.service;
    static_cast<service::ServiceConfig&>(config) = node.options().service;
    return config;
  }

  node::Node& node_;
  const std::unique_ptr<etcd::KvService> service_;
  const std::unique_ptr<etcd::store::Store> store_;
  etcd::StoreMembers members_;
};

/// ZooKeeper's tree, without a front end.
class TreeService final : public node::Service {
 public:
  explicit TreeService(node::Node& node) : node_(node) {
    const service::GroupContext place = node.group_context_of({.id = kTreeGroup});
    zookeeper::ZnodeConfig config;
    static_cast<service::ServiceConfig&>(config) = place.config;
    config.entropy = &node.environment().entropy;
    tree_ = zookeeper::ZnodeService::make(config, place);
  }

  [[nodiscard]] std::string name() const override { return "zookeeper"; }
  [[nodiscard]] Status open() override { return node_.start_following_group(*this, {.id = kTreeGroup}, *tree_); }
  [[nodiscard]] health::ServiceReport health() const override { return {}; }
  [[nodiscard]] bool has_pending_requests() const override { return tree_->pending() > 0; }
  void shut_down() override { tree_->shut_down(); }

  [[nodiscard]] zookeeper::ZnodeService& service() const { return *tree_; }

 private:
  node::Node& node_;
  std::unique_ptr<zookeeper::ZnodeService> tree_;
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

/// Everything that is destroyed with the process. The order of the members matters for destruction.
struct SimHost::Process final : node::NodeEvents {
  explicit Process(SimHost& whose)
      : sim_host(whose),
        owner{whose.index_, whose.incarnations_},
        env(whose.shared_.queue, owner, whose.random_.split("process"), whose.clock_),
        transport(whose.shared_.network.transport(owner)),
        records(*whose.directory_->records, env, env, env) {}

  void on_notice(const node::Notice& notice) override {
    std::string text = sim_host.name_ + ": " + std::string(notice.message);
    for (const auto& [name, value] : notice.fields) {
      text += name == "next" || name == "do" || name == "means" ? "" : "; " + std::string(name) + " " + value;
    }
    sim_host.shared_.log_event(text);
  }
  void on_failed(const Error& reason) override {
    sim_host.shared_.fail(sim_host.name_ + " stopped itself: " + reason.text);
  }
  void on_removed(std::string_view reason) override {
    sim_host.removed_ = sim_host.member();
    sim_host.old_ids_ = node->member_sync().members().all_ids();
    sim_host.shared_.log_event(sim_host.name_ + " was removed: " + std::string(reason));
    // Restart after a short delay, so that the server can respond to its last requests.
    env.arm(env.now() + sim_host.shared_.settings.core.election_timeout / 20,
            Callback<>::to<&SimHost::on_restart>(&sim_host, 0));
  }

  SimHost& sim_host;
  const Owner owner;
  NodeEnv env;
  std::unique_ptr<env::Transport> transport;
  env::MemoryRecordStore records;
  std::unique_ptr<node::Bootstrap> bootstrap;
  std::unique_ptr<node::Node> node;
  etcd::KvService* store = nullptr;  ///< owned by `node`, as is `tree`
  zookeeper::ZnodeService* tree = nullptr;
};

SimHost::SimHost(std::uint32_t index, const Shared& shared, Random random)
    : index_(index), shared_(shared), random_(random) {
  install("");
}

SimHost::~SimHost() = default;

// ---- the operator and the faults ----------------------------------------------------------------------------

void SimHost::install(std::string name) {
  QUORATE_ASSERT(!is_started(), "a disk is changed while the machine is off", index_);
  name_ = std::move(name);
  directory_ = std::make_unique<NodeDirectory>(shared_.queue, random_.split("disk"));
  identity_.reset();
}

void SimHost::take_disk_of(SimHost& other) {
  copy_disk_of(other);
  other.install("");
}

void SimHost::copy_disk_of(const SimHost& other) {
  name_ = other.name_;
  directory_ = std::make_unique<NodeDirectory>(other.directory_->copy(shared_.queue, random_.split("disk")));
  identity_ = other.identity_;
}

void SimHost::start() {
  removed_ = NodeId();
  on_restart(0);
}

void SimHost::crash() {
  end_process();
  shared_.network.on_process_crash(index_);
}

void SimHost::lose_power() {
  ++incarnations_;
  process_.reset();
  shared_.on_process_ended(index_);
  // Make the disk keep writes in order. Otherwise the power loss may damage the log's last batch, and a group cannot
  // recover from that while another server's disk is being replaced.
  directory_->disk->behaviour.writes_in_order = true;
  directory_->disk->on_power_loss();
  shared_.network.on_power_loss(index_);
  directory_->records->crash(random_.between(0, directory_->records->unflushed()));
}

// ---- the process --------------------------------------------------------------------------------------------

void SimHost::begin_process() {
  ++incarnations_;
  directory_->disk->set_owner({index_, incarnations_});
  process_ = std::make_unique<Process>(*this);
}

void SimHost::end_process() {
  ++incarnations_;
  process_.reset();
  shared_.on_process_ended(index_);
  directory_->disk->on_process_crash();
  directory_->records->crash(random_.between(0, directory_->records->unflushed()));
}

void SimHost::restart_bootstrap() {
  process_->env.arm(process_->env.now(), Callback<>::to<&SimHost::on_restart>(this, 0));
}

void SimHost::on_restart(std::uint64_t opens_node) {
  crash();
  const bool must_query = opens_node == 0 && (!removed_.is_none() || !identity_ || !has_written_log());
  begin_process();
  if (must_query) {
    query_others();
  } else if (const Status opened = open_node(false); !opened) {
    shared_.fail(name_ + " does not start: " + opened.error().text);
    crash();
  }
}

bool SimHost::has_written_log() {
  begin_process();
  wal::Recovery recovery;
  NodeEnv& env = process_->env;
  const bool is_readable =
      wal::Log::open(*directory_->disk, env, env, env, "log", shared_.settings.log, recovery).has_value();
  end_process();
  return !is_readable || !recovery.groups.empty();
}

node::ServerList SimHost::read_list() const {
  node::ServerList servers = shared_.servers;
  std::erase_if(servers, [this](const node::ListedServer& server) { return server.name == name_; });
  servers.push_back({name_, shared_.own_entry_is_wildcard ? "http://0.0.0.0:1" : urls()});
  return servers;
}

void SimHost::query_others() {
  Process& process = *process_;
  process.bootstrap = std::make_unique<node::Bootstrap>(
      node::NodeContext{removed_, shared_.settings.core.election_timeout, process.env, process.env,
                        [&process](const node::Notice& notice) { process.on_notice(notice); }},
      name_, read_list(), old_ids_, *process.transport,
      [this](const node::BootstrapResult& bootstrap_result) { on_begun(bootstrap_result); });
  if (removed_.is_none()) {
    (void)process.transport->listen(Network::address_of(index_), *process.bootstrap);
  }
}

void SimHost::on_begun(const node::BootstrapResult& bootstrap_result) {
  if (!removed_.is_none()) {
    shared_.queue.schedule(shared_.queue.now(), process_->owner, Callback<>::to<&SimHost::on_added_again>(this));
    return;
  }
  identity_ = identity_after(bootstrap_result);
  shared_.log_event(name_ + (bootstrap_result.reported ? " joins as" : " founds a cluster as") +
                    short_ids({identity_->self}));
  shared_.queue.schedule(shared_.queue.now(), process_->owner, Callback<>::to<&SimHost::on_restart>(this, 1));
}

void SimHost::on_added_again(std::uint64_t) {
  crash();
  install(name_);
  start();
}

node::ClusterIdentity SimHost::identity_after(const node::BootstrapResult& bootstrap_result) const {
  std::vector<node::BootstrapMember> initial_members;
  for (const node::ListedServer& server : read_list()) {
    initial_members.push_back({server.name, {server.name == name_ ? bootstrap_result.own_urls : server.urls}});
  }
  const auto name_at = [&](const std::vector<std::string>& urls) {
    return node::has_common_url(urls.front(), bootstrap_result.own_urls) ? name_ : "";
  };
  std::optional<node::ClusterIdentity> reported;
  if (bootstrap_result.reported) {
    reported = node::joined_identity(*group::decode_members_reply(bootstrap_result.reported->response->view()), name_,
                                     name_at);
  }
  return node::choose_identity(node::bootstrapped_identity(initial_members, name_, "", id_of), reported, identity_);
}

Status SimHost::open_node(bool forces_new_cluster) {
  Process& process = *process_;
  const NodeSettings& settings = shared_.settings;
  node::NodeOptions options{.identity = *identity_,
                            .published = {name_},
                            .cores = settings.factory,
                            .host = host_config_of(settings, index_),
                            .core = core_config_of(settings, index_),
                            .service = static_cast<const service::ServiceConfig&>(settings.service),
                            .auto_join = node::AutoJoinConfig{.own_urls = read_list().back().urls,
                                                              .read_list = [this] { return read_list(); },
                                                              .restart_bootstrap = [this] { restart_bootstrap(); }}};
  directory_->incarnation = directory_->incarnation.next();
  options.host.mesh.instance = {directory_->incarnation, directory_->data_dir_id, process.env.next()};
  options.host.force_new_cluster = forces_new_cluster;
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
  if (!forces_new_cluster && process.node->must_separate()) {
    end_process();
    begin_process();
    identity_->cluster = ClusterId(random_.next());
    shared_.log_event(name_ + " is alone in its list, and leaves the others");
    return open_node(true);
  }
  return process.node->start();
}

// ---- for observers ------------------------------------------------------------------------------------------

bool SimHost::is_member() const { return is_started() && process_->node != nullptr; }

etcd::KvService& SimHost::store() const { return *process_->store; }

zookeeper::ZnodeService& SimHost::tree() const { return *process_->tree; }

bool SimHost::is_linked_to(const SimHost& other) const {
  return is_member() && other.is_member() &&
         std::ranges::any_of(process_->node->host().links(), [&other](const peer::LinkStatus& link) {
           return link.up && link.instance == other.process_->node->options().host.mesh.instance;
         });
}

std::string SimHost::describe() const {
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
