#include "testing/runs/ensemble/machine.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "env/memory/record_store.h"
#include "etcd/service/store_members.h"
#include "net/peer/handshake.h"
#include "node/admission.h"
#include "node/member_lookup.h"
#include "node/roster.h"
#include "testing/sim/publisher.h"

namespace quorate::sim {
namespace {

const GroupId kStoreGroup(1);
const GroupId kTreeGroup(2);

/// Passes the events of the store's group to its service. Reports the members that a snapshot has brought.
class StoreEvents final : public group::GroupEvents {
 public:
  StoreEvents(group::GroupEvents& service, const kv::Store& store, std::function<void()> on_new_members)
      : service_(service), store_(store), on_new_members_(std::move(on_new_members)) {}

  void on_role_changed(const consensus::RoleChanged& change) override { service_.on_role_changed(change); }
  void on_dropped(RequestId id, consensus::Dropped::Outcome outcome) override { service_.on_dropped(id, outcome); }
  void on_term_executed(Term term) override { service_.on_term_executed(term); }
  void on_read_ready(RequestId id) override { service_.on_read_ready(id); }
  void on_service_message(NodeId from, Buffer message) override {
    service_.on_service_message(from, std::move(message));
  }
  void on_peer_down(NodeId node) override { service_.on_peer_down(node); }
  void on_reconfiguration_refused(RequestId id, consensus::ReconfigureRefusal why) override {
    service_.on_reconfiguration_refused(id, why);
  }
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override {
    service_.on_configuration_changed(change);
    if (change.committed && change.id.index <= store_.executed()) {
      on_new_members_();
    }
  }

 private:
  group::GroupEvents& service_;
  const kv::Store& store_;
  const std::function<void()> on_new_members_;
};

/// An etcdserverpb.Member with a short name.
Buffer member_named(const std::string& name) {
  constexpr char kNameField = 0x12;
  return Buffer::adopt(std::string{kNameField, static_cast<char>(name.size())} + name);
}

std::string short_ids(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) {
    text += " " + peer::hex(node.value()).substr(0, 4);
  }
  return text;
}

}  // namespace

/// Everything that ends with the process. Members are destroyed from the last to the first.
struct Machine::Process final : group::HostEvents {
  explicit Process(Machine& whose)
      : machine(whose),
        owner{whose.index_, whose.incarnations_},
        env(whose.shared_.queue, owner, whose.random_.split("process"), whose.clock_),
        transport(whose.shared_.network.transport(owner)),
        records(*whose.directory_->records, env, env, env) {}
  ~Process() override {
    admission.reset();
    lookup.reset();
    if (roster != nullptr) {
      roster->close();
    }
  }
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  [[nodiscard]] node::Surroundings surroundings(NodeId self) {
    return {self, machine.shared_.settings.core.election_timeout, env, env, [this](const node::Notice& notice) {
              std::string text = machine.name_ + ": " + std::string(notice.message);
              for (const auto& [name, value] : notice.fields) {
                text += name == "next" ? "" : "; " + std::string(name) + " " + value;
              }
              machine.shared_.tell(text);
            }};
  }

  /// As the server does at its start, and after a snapshot.
  void learn_members() {
    const NodeId self = machine.member();
    const auto is_needed_by = [&](GroupId group) {
      const consensus::CoreStatus status = host->status(group);
      return status.membership.contains(self) || status.is_changing_members;
    };
    if (!service::tell_members(*store, self, *host) && !is_needed_by(kStoreGroup) && !is_needed_by(kTreeGroup)) {
      on_removed("its data say so");
    }
  }

  void on_stopped(const Error& why) override { machine.shared_.fail(machine.name_ + " stopped itself: " + why.text); }
  void on_peer_rejected(NodeId /*node*/, std::string_view /*why*/) override { admission->on_peer_rejected(); }
  void on_removed(std::string_view why) override {
    if (std::exchange(machine.removed_, machine.member()).is_none()) {
      machine.old_ids_ = roster->members().all_ids();
      machine.shared_.tell(machine.name_ + " was removed: " + std::string(why));
      env.arm(env.now() + machine.shared_.settings.core.election_timeout / 20,  // it answers its last requests
              Callback<>::to<&Machine::on_begin_again>(&machine, 0));
    }
  }
  group::JoinAnswer on_join_asked(std::string_view question) override { return admission->consider(question); }

  Machine& machine;
  const Owner owner;
  NodeEnv env;
  std::unique_ptr<env::Transport> transport;
  storage::MemoryRecordStore records;
  std::unique_ptr<node::FirstStart> first_start;
  std::unique_ptr<node::Roster> roster;
  std::unique_ptr<service::KvService> service;
  std::unique_ptr<kv::Store> store;
  std::unique_ptr<StoreEvents> store_events;
  std::unique_ptr<service::ZnodeService> tree;
  std::unique_ptr<group::Host> host;
  std::unique_ptr<node::Admission> admission;
  std::unique_ptr<node::MemberLookup> lookup;
  std::optional<Publisher> publisher;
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
  name_ = other.name_;
  directory_ = std::make_unique<NodeDirectory>(other.directory_->copy(shared_.queue, random_.split("disk")));
  identity_ = other.identity_;
  other.install("");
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
  // Otherwise the log may get an uncertain end. Together with a replaced disk that is more than a group tolerates.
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
  } else if (const Status opened = open_node(); !opened) {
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
      process.surroundings(removed_), name_, read_list(), old_ids_, *process.transport,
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
  if (beginning.told || !identity_ || identity_->founded) {
    identity_ = identity_after(beginning);
  }
  shared_.tell(name_ + (beginning.told ? " joins as" : " founds a cluster as") + short_ids({identity_->self}));
  shared_.queue.schedule(shared_.queue.now(), process_->owner, Callback<>::to<&Machine::on_begin_again>(this, 1));
}

void Machine::on_added_again(std::uint64_t) {
  crash();
  install(name_);
  start();
}

/// As in the server, the ids of a new cluster follow from its URLs.
Machine::Identity Machine::identity_after(const node::Beginning& beginning) const {
  Identity founded{.founded = true};
  for (const node::ListedServer& server : read_list()) {
    const std::string& urls = server.name == name_ ? beginning.own_urls : server.urls;
    Hasher hasher;
    hasher.add(urls);
    founded.members.push_back({NodeId(hasher.value()), urls});
  }
  founded.self = founded.members.back().node;
  std::ranges::sort(founded.members, {}, &consensus::MemberUrls::node);
  Hasher hasher;
  for (const consensus::MemberUrls& member : founded.members) {
    hasher.add(member.node);
  }
  founded.cluster = ClusterId(hasher.value());
  if (!beginning.told) {
    return founded;
  }
  const group::MembersAnswer answer = *group::decode_members_answer(beginning.told->answer->view());
  Identity joined{.cluster = answer.cluster};
  for (const consensus::MemberUrls& member : answer.configuration.member_urls) {
    if (answer.configuration.membership.contains(member.node)) {
      joined.members.push_back({member.node, member.urls});
      joined.self = node::has_common_url(member.urls, beginning.own_urls) ? member.node : joined.self;
    }
  }
  return joined.cluster == founded.cluster && joined.self == founded.self ? founded : joined;
}

Status Machine::open_node() {
  Process& process = *process_;
  const NodeSettings& settings = shared_.settings;
  const NodeId self = identity_->self;
  const Incarnation incarnation = directory_->incarnation = directory_->incarnation.next();
  group::HostConfig config = host_config_of(settings);
  config.mesh.cluster = identity_->cluster;
  config.mesh.self = self;
  config.mesh.instance = {incarnation, directory_->birth, process.env.next()};
  config.mesh.listen_addresses = {Network::address_of(index_)};
  config.mesh.reconnect_max = settings.core.election_timeout;
  config.member_urls = identity_->members;
  Result<std::unique_ptr<group::Host>> host = group::Host::open(
      std::move(config),
      {process.env, process.env, process.env, *directory_->disk, *process.transport, process.records, shared_.traces},
      process);
  if (!host) {
    return std::unexpected(host.error());
  }
  process.host = std::move(*host);
  process.roster = std::make_unique<node::Roster>(process.surroundings(self));

  consensus::CoreConfig core = settings.core;
  core.self = self;
  for (const consensus::MemberUrls& member :
       identity_->founded ? identity_->members : std::vector<consensus::MemberUrls>()) {
    core.initial_membership.voters.push_back(member.node);
  }
  service::KvConfig store_config = settings.service;
  store_config.node_groups = process.roster.get();
  process.service =
      service::KvService::make(store_config, kStoreGroup, self, incarnation, process.env, process.env, shared_.traces);
  process.store = kv::Store::make(kStoreGroup, process.records, settings.store, *process.service);
  process.store_events =
      std::make_unique<StoreEvents>(process.service->events(), *process.store, [&process] { process.learn_members(); });
  QUORATE_TRY(process.host->add_group({kStoreGroup, settings.factory, core}, *process.store, *process.store_events));
  process.service->attach(process.host->replica(kStoreGroup), *process.store);
  process.roster->set_members(std::make_unique<service::StoreMembers>(*process.service));

  service::ZnodeConfig tree_config;
  static_cast<service::ServiceConfig&>(tree_config) = store_config;
  tree_config.follows_members = true;
  tree_config.entropy = &process.env;
  process.tree = service::ZnodeService::make(tree_config, {tree_config, kTreeGroup, self, incarnation, process.env,
                                                           process.env, process.records, shared_.traces});
  QUORATE_TRY(
      process.host->add_group({kTreeGroup, settings.factory, core}, process.tree->machine(), process.tree->events()));
  process.tree->attach(process.host->replica(kTreeGroup));
  process.roster->add({"zookeeper", *process.tree, process.host->replica(kTreeGroup)});

  process.admission =
      std::make_unique<node::Admission>(process.surroundings(self),
                                        node::AdmissionConfig{.own_urls = read_list().back().urls,
                                                              .read_list = [this] { return read_list(); },
                                                              .begin_again = [this] { begin_again(); }},
                                        *process.roster, *process.host, *process.transport);
  process.lookup =
      std::make_unique<node::MemberLookup>(process.surroundings(self), identity_->cluster, process.roster->members(),
                                           *process.host, *process.transport, [this] { return read_list(); });
  process.learn_members();
  QUORATE_TRY(process.host->start());
  process.roster->start([] {});
  process.publisher.emplace(*process.service, process.env, process.env, member_named(name_));
  process.publisher->publish();
  return {};
}

// ---- for observers ------------------------------------------------------------------------------------------

bool Machine::is_member() const { return is_started() && process_->host != nullptr; }

service::KvService& Machine::store() const { return *process_->service; }

service::ZnodeService& Machine::tree() const { return *process_->tree; }

std::string Machine::describe() const {
  std::string text = name_ + " on n" + std::to_string(index_);
  if (!is_member()) {
    return text + (waits_to_be_added() ? " waits to be added" : is_started() ? " asks the others" : " is down");
  }
  text += " is" + short_ids({member()});
  for (const auto& [group, name] : {std::pair(kStoreGroup, "store"), std::pair(kTreeGroup, "tree")}) {
    const consensus::CoreStatus status = process_->host->status(group);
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
