#include "zookeeper/tree/store.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "codec/added_fields.h"
#include "group/state_machine/lease_checkpoint.h"
#include "group/state_machine/record_space.h"
#include "zookeeper/tree/path.h"
#include "zookeeper/tree/write.h"

namespace quorate::zookeeper::tree {
namespace {

bool has_decided(const group::CommandHeader& header, LeaderFlags what) {
  return (header.decided & std::to_underlying(what)) != 0;
}

}  // namespace

Store::Store(GroupId group, env::RecordStore& records, StoreObserver& observer, Version runs_as, HashKey hash_key,
             std::uint32_t max_deferred_saves)
    : group_(group),
      records_(records),
      observer_(observer),
      runs_as_(runs_as),
      hash_key_(hash_key),
      max_deferred_saves_(max_deferred_saves),
      live_(std::make_unique<State>(hash_key)) {
  live_->generation = group::kFirstGeneration;
}

const Session* Store::find_session(std::int64_t id) const {
  const auto found = live_->sessions.find(id);
  return found == live_->sessions.end() ? nullptr : &found->second;
}

// ---- commands -------------------------------------------------------------------------------------------------

group::WorkStatus Store::apply(const EntryId& id, const Buffer& bytes, group::Work& work, Callback<> /*ready*/) {
  QUORATE_ASSERT(id.index > live_->index, "an entry is applied once", id.index, live_->index);
  const LogIndex before = std::exchange(live_->index, id.index);
  do {
    if (!closing_) {
      begin_transaction(bytes, id, work);
    }
    if (closing_ && erase_ephemerals(work)) {
      finish_closing_session();
    }
    if (observer_.must_send_events()) {
      work.spend(work.left);
    }
  } while (is_applying() && !work.is_used_up());
  if (is_applying()) {
    live_->index = before;
    return group::WorkStatus::paused;
  }
  if (unsaved_.is_step_full() && unsaved_.has_backlog()) {
    work.spend(work.left);  // the storage engine takes one step in each loop iteration
  }
  end_full_step();
  return group::WorkStatus::done;
}

void Store::begin_transaction(const Buffer& bytes, const EntryId& id, group::Work& work) {
  constexpr std::uint64_t kNodesAUnit = 16;
  if (batch_) {
    ++additional_writes_;
    continue_batch(id);
  } else {
    begin(bytes, id);
  }
  work.spend(1 + (live_->tree.visited() + live_->tree.meter().used().work) / kNodesAUnit);
  live_->tree.finish();
}

void Store::begin(const Buffer& bytes, const EntryId& id) {
  const Result<group::Command> command = decode_command(bytes.view(), runs_as_);
  if (!command) {
    QUORATE_ASSERT(command.error().code != quorate::ErrorCode::newer_format, command.error().text, id.index);
    return;
  }
  switch (static_cast<CommandKind>(command->header.kind)) {
    case CommandKind::connect: connect(*command, id); break;
    case CommandKind::write: write_one(*command, id); break;
    case CommandKind::write_batch: begin_batch(bytes, *command, id); break;
    case CommandKind::expire: expire(*command, id); break;
    case CommandKind::checkpoint: checkpoint(*command, id); break;
    case CommandKind::tool: apply_tool_command(*command, id); break;
  }
}

std::int64_t Store::next_zxid(Term term) const {
  constexpr int kTermShift = 32;
  return std::max(live_->zxid, static_cast<std::int64_t>(term.value() << kTermShift)) + 1;
}

std::int64_t Store::take_zxid(Term term) {
  live_->zxid = next_zxid(term);
  return live_->zxid;
}

std::int64_t Store::new_session(const EntryId& id, NodeId origin) const {
  // As in ZooKeeper, the highest byte of a session id identifies the server. It never equals the byte that marks
  // containers and TTL nodes. The low bits are the log index, which makes the id unique among new sessions. The loop
  // below skips ids that sessions imported from ZooKeeper already have.
  constexpr int kServerShift = 56;
  constexpr std::uint64_t kServers = 127;
  auto session = static_cast<std::int64_t>((origin.value() % kServers + 1) << kServerShift | id.index.value());
  while (live_->sessions.contains(session)) {
    session += std::int64_t{1} << 48;
  }
  return session;
}

void Store::connect(const group::Command& command, const EntryId& id) {
  const std::optional<ConnectCommand> request = decode_connect(command.request);
  if (!request) {
    report_reply(command.header.request, {.error = ErrorCode::marshalling_error, .zxid = live_->zxid});
    return;
  }
  std::int64_t session_id = request->session;
  if (session_id == 0) {
    session_id = new_session(id, command.header.request.origin);
    std::ranges::copy(request->password, live_->sessions[session_id].password.begin());
    static_cast<void>(take_zxid(id.term));
  }
  const auto found = live_->sessions.find(session_id);
  if (found == live_->sessions.end() || !std::ranges::equal(found->second.password, request->password)) {
    report_reply(command.header.request, {.error = ErrorCode::session_expired, .zxid = live_->zxid});
    return;
  }
  Session& session = found->second;
  session.connect_index = id.index.value();
  session.sequence = 0;
  session.idle_ms = 0;
  session.timeout_ms = request->timeout_ms;
  unsaved_.note_session(session_id);
  observer_.on_session_connected(session_id, session);
  report_reply(command.header.request, {.zxid = live_->zxid, .session = session_id});
}

void Store::write_one(const group::Command& command, const EntryId& id) {
  if (const std::optional<WriteCommand> request = decode_write(command.request)) {
    write(*request, command.header, id);
  } else {
    report_reply(command.header.request, {.error = ErrorCode::session_expired, .zxid = live_->zxid});
  }
}

void Store::begin_batch(const Buffer& bytes, const group::Command& command, const EntryId& id) {
  if (const std::optional<WriteBatchCommand> writes = decode_write_batch(command.request)) {
    batch_ = Batch{bytes, command.header, *writes};
    continue_batch(id);
  } else {
    report_reply(command.header.request, {.error = ErrorCode::session_expired, .zxid = live_->zxid});
  }
}

void Store::continue_batch(const EntryId& id) {
  write(batch_->rest.take_first(), batch_->header, id);
  if (batch_->rest.writes.empty()) {
    batch_.reset();
  }
}

void Store::write(const WriteCommand& request, const group::CommandHeader& header, const EntryId& id) {
  const group::RequestOrigin& origin = header.request;
  if (live_->last_writer == nullptr || live_->last_writer->first != request.session) {
    const auto found = live_->sessions.find(request.session);
    if (found == live_->sessions.end()) {
      report_reply(origin, {.error = ErrorCode::session_expired, .zxid = live_->zxid});
      return;
    }
    live_->last_writer = &*found;
  }
  Session& session = live_->last_writer->second;
  if (session.connect_index != request.connect_index) {
    report_reply(origin, {.error = ErrorCode::session_moved, .zxid = live_->zxid});
    return;
  }
  if (request.sequence != session.sequence + 1) {
    report_reply(origin, {.zxid = live_->zxid, .is_out_of_order = true});
    return;
  }
  const auto operation = static_cast<Operation>(request.operation);
  if (operation == Operation::close_session) {
    observer_.on_write(origin, request, {.zxid = next_zxid(id.term)});
    // The sequence stays, so that a replay on partial records accepts this write again.
    begin_closing_session(request.session, header, id);
    return;
  }
  session.sequence = request.sequence;
  const Caller caller(request.identities, has_decided(header, LeaderFlags::skips_acl));
  Reply reply = change(operation, request.body, caller, request.session, header, id);
  observer_.on_write(origin, request, reply);
  unsaved_.note_session(request.session);
  report_changes(live_->zxid);
  report_reply(origin, std::move(reply));
}

void Store::expire(const group::Command& command, const EntryId& id) {
  const std::optional<ExpireCommand> request = decode_expire(command.request);
  const Session* const session = request ? find_session(request->session) : nullptr;
  const bool is_silent = session != nullptr && session->connect_index == request->connect_index;
  if (is_silent && !group::is_from_deposed_leader(command.header, id, live_->fence)) {
    begin_closing_session(request->session, command.header, id);
    return;
  }
  report_reply(command.header.request, {.zxid = live_->zxid});
}

void Store::checkpoint(const group::Command& command, const EntryId& id) {
  if (!group::is_from_deposed_leader(command.header, id, live_->fence)) {
    live_->fence = id.term;
    group::apply_checkpoint(command.request, live_->sessions,
                            [this](std::int64_t session, const Session&) { unsaved_.note_session(session); });
  }
  report_reply(command.header.request, {.zxid = live_->zxid});
}

void Store::apply_tool_command(const group::Command& command, const EntryId& id) {
  Reply reply{.error = ErrorCode::marshalling_error, .zxid = live_->zxid};
  if (const std::optional<ToolCommand> request = decode_tool(command.request)) {
    reply = change(static_cast<Operation>(request->operation), request->body, Caller({}, true), 0, command.header, id);
    observer_.on_write(command.header.request,
                       {.identities = {}, .operation = request->operation, .body = request->body}, reply);
  }
  report_changes(live_->zxid);
  report_reply(command.header.request, std::move(reply));
}

Reply Store::change(Operation operation, ByteView body, const Caller& caller, std::int64_t session,
                    const group::CommandHeader& header, const EntryId& id) {
  const std::int64_t zxid = take_zxid(id.term);
  const Cost budget = PackedBudget::unpack(header.decided);
  if (budget != kUnlimitedCost) {
    unsaved_.share_acls();  // budgets and ACL records need the same cluster version
  }
  const WriteContext context{.caller = caller,
                             .session = session,
                             .rules = {.allows_ttl = has_decided(header, LeaderFlags::allows_ttl),
                                       .enforces_quota = has_decided(header, LeaderFlags::enforces_quota),
                                       .budget = budget},
                             .stamp = {zxid, header.time.unix_ms},
                             .wants_result = observer_.wants_reply(header.request)};
  const ErrorCode error = apply_write(live_->tree, operation, body, context, replies_.begin());
  return {.error = error, .zxid = zxid, .body = replies_.finish()};
}

void Store::begin_closing_session(std::int64_t session, const group::CommandHeader& header, const EntryId& id) {
  closing_ = ClosingSession{session,
                            {next_zxid(id.term), header.time.unix_ms},
                            header.request,
                            unsaved_.is_large_session(live_->tree, session)};
  if (closing_->is_large) {
    unsaved_.end_step(
        {LogIndex(id.index.value() - 1), live_->zxid, live_->fence, SessionEnd{session, closing_->stamp.zxid}},
        live_->tree, live_->sessions, {group_, live_->generation});
  }
}

/// The entry that ends the session is applied again afterwards. It finds no session, and so changes nothing.
void Store::resume_closing_session() {
  const std::optional<SessionEnd> ending = std::exchange(live_->ending, std::nullopt);
  has_partial_records_ = ending.has_value();
  comparable_from_ = ending ? live_->index.next() : LogIndex();
  if (!ending) {
    return;
  }
  Tree& tree = live_->tree;
  unsaved_.end_step({live_->index, live_->zxid, live_->fence, ending}, tree, live_->sessions,
                    {group_, live_->generation});
  while (tree.has_owned(ending->session)) {
    tree.retire(tree.first_owned(ending->session), {.zxid = ending->zxid});
    unsaved_.note(tree, tree.changes());
    tree.finish();
  }
  live_->zxid = ending->zxid;
  live_->sessions.erase(ending->session);
  unsaved_.note_session(ending->session);
}

bool Store::erase_ephemerals(group::Work& work) {
  constexpr std::uint64_t kUnitsANode = 4;  // cost of a node: its record, the lists that it is in, and its watches
  constexpr std::uint64_t kPathBytesAUnit = 1024;
  Tree& tree = live_->tree;
  NodeIndex next = tree.first_owned(closing_->session);
  while (next != kNoNode) {
    closing_->is_large ? tree.retire(next, closing_->stamp) : tree.erase(next, closing_->stamp);
    work.spend(kUnitsANode + tree.changes().front().path.size() / kPathBytesAUnit);
    report_changes(closing_->stamp.zxid);
    tree.finish();
    next = tree.first_owned(closing_->session);
    if (observer_.must_send_events()) {
      work.spend(work.left);
    }
    if (work.is_used_up()) {
      break;
    }
  }
  return next == kNoNode;
}

void Store::finish_closing_session() {
  const ClosingSession ended = *std::exchange(closing_, std::nullopt);
  live_->zxid = ended.stamp.zxid;
  live_->last_writer = nullptr;
  live_->sessions.erase(ended.session);
  unsaved_.note_session(ended.session);
  observer_.on_session_ended(ended.session);
  report_reply(ended.origin, {.zxid = live_->zxid});
}

void Store::report_reply(const group::RequestOrigin& origin, Reply reply) {
  reply.is_last = !batch_ || batch_->rest.writes.empty();
  const Cost used = live_->tree.meter().used();
  reply.work = live_->tree.visited() + used.work + used.bytes / kBytesPerWork;
  observer_.on_reply(origin, std::move(reply));
}

// ---- records --------------------------------------------------------------------------------------------------

void Store::report_changes(std::int64_t zxid) {
  if (const std::span<const Change> changes = live_->tree.changes(); !changes.empty()) {
    unsaved_.note(live_->tree, changes);
    observer_.on_changes(zxid, changes);
    for (const ExceededQuota& quota : live_->tree.exceeded_quotas()) {
      observer_.on_quota_exceeded(quota);
    }
  }
}

void Store::end_step() {
  step_end_ = live_->index;
  deferred_saves_ = 0;
  unsaved_.end_step({live_->index, live_->zxid, live_->fence}, live_->tree, live_->sessions,
                    {group_, live_->generation});
}

void Store::end_full_step() {
  if (unsaved_.is_step_full()) {
    end_step();
  }
}

bool Store::defer_step() {
  const bool is_busy = std::exchange(deferred_at_, live_->index) != live_->index;
  return is_busy && unsaved_.is_repetitive() && ++deferred_saves_ <= max_deferred_saves_;
}

/// Moves the records of the next step, a run of log entries (unsaved_records.h), into `batch`, but only once all those
/// entries are durable in the log. So a step that this call closes is usually saved by a later call.
LogIndex Store::collect(LogIndex durable, env::RecordBatch& batch) {
  const bool needs_step = !unsaved_.has_step() && step_end_ < live_->index;
  if (needs_step && !is_applying() && !defer_step()) {
    end_step();
  }
  if (const std::optional<StateRecord> end =
          unsaved_.take_step(std::min(durable, live_->index), live_->tree, {group_, live_->generation}, batch)) {
    has_partial_records_ = end->ending.has_value();
    collected_ = end->index;
    unconfirmed_.push_back(*end);
  }
  return collected_;
}

void Store::on_saved(LogIndex index) {
  std::optional<std::int64_t> zxid;
  while (!unconfirmed_.empty() && unconfirmed_.front().index <= index) {
    zxid = unconfirmed_.front().zxid;
    unconfirmed_.pop_front();
  }
  if (zxid) {
    observer_.on_saved(*zxid);
  }
}

Status Store::load(Generation generation) {
  begin_restore(generation);
  const group::RecordSpace space{group_, generation};
  const auto cursor = records_.scan(space.first().view(), space.end_key().view());
  bool is_empty = true;
  for (; cursor->valid(); cursor->next()) {
    is_empty = false;
    QUORATE_TRY(restore(cursor->key().substr(group::kSpaceBytes), cursor->value()));
  }
  QUORATE_TRY(cursor->status());
  if (!is_empty) {
    QUORATE_TRY(finish_restore());
  }
  return {};
}

Result<LogIndex> Store::recover(Generation generation) {
  QUORATE_TRY(load(generation));
  live_ = std::move(restored_);
  unsaved_ = {};
  collected_ = step_end_ = live_->index;
  unconfirmed_ = {{live_->index, live_->zxid}};
  resume_closing_session();
  return live_->index;
}

void Store::begin_restore(Generation generation) {
  restored_ = std::make_unique<State>(hash_key_);
  restored_->generation = generation;
}

std::uint64_t Store::restored_memory_bytes() const {
  if (restored_ == nullptr || restored_->is_deferred) {
    return 0;
  }
  return restored_->tree.nodes().memory_bytes() + restored_->tree.acls().memory_bytes();
}

void Store::defer_restore() {
  const std::unique_ptr<State> partial = std::move(restored_);
  begin_restore(partial->generation);
  restored_->index = partial->index;
  restored_->has_record = partial->has_record;
  restored_->is_deferred = true;
}

Status Store::restore(ByteView key, ByteView value) {
  codec::UnknownField unknown;
  const auto damaged = [&](const char* what) {
    const std::string group = "group " + std::to_string(group_.value());
    return unknown.is_present()
               ? fail(quorate::ErrorCode::newer_format, group + " has a record of " + what + " with " + unknown.text())
               : fail(quorate::ErrorCode::newer_format,
                      group + " has an unreadable record of " + what + ": another version of the program wrote it");
  };
  if (key.empty()) {
    return damaged("no kind");
  }
  if (restored_->is_deferred && static_cast<RecordKind>(key.front()) != RecordKind::state) {
    return {};
  }
  const ByteView name = key.substr(1);
  switch (static_cast<RecordKind>(key.front())) {
    case RecordKind::acl:
      return decode_acl_record(name, value, restored_->tree.acls(), &unknown) ? Status() : damaged("an ACL");
    case RecordKind::state: {
      StateRecord state;
      if (!decode(value, state, &unknown)) {
        return damaged("the state");
      }
      restored_->index = state.index;
      restored_->zxid = state.zxid;
      restored_->fence = state.fence;
      restored_->ending = state.ending;
      restored_->has_record = true;
      return {};
    }
    case RecordKind::node: {
      NodeImage image;
      const bool is_good =
          decode(value, image, restored_->tree.acls(), &unknown) && restored_->tree.restore(name, image);
      return is_good ? Status() : damaged("a node");
    }
    case RecordKind::children: {
      ChildrenImage children;
      return decode(value, children, &unknown) && restored_->tree.restore(name, children) ? Status()
                                                                                          : damaged("children");
    }
    case RecordKind::session: {
      const std::optional<std::int64_t> id = session_of(name);
      Session session;
      if (!id || !decode(value, session, &unknown)) {
        return damaged("a session");
      }
      restored_->sessions.emplace_hint(restored_->sessions.end(), *id, session);
      return {};
    }
  }
  constexpr unsigned char kFirstOptional = 0x80;  // later versions use kinds >= this for ignorable records
  return static_cast<unsigned char>(key.front()) >= kFirstOptional ? Status() : damaged("an unknown kind");
}

Result<LogIndex> Store::finish_restore() {
  if (!restored_->has_record) {
    return fail(quorate::ErrorCode::corrupt, "the records of group " + std::to_string(group_.value()) +
                                                 " are not a znode tree: the state record is missing");
  }
  restored_->tree.finish_restore();
  return restored_->index;
}

void Store::adopt_restored() {
  if (restored_->is_deferred) {
    const LogIndex index = restored_->index;
    live_.reset();
    const Status loaded = load(restored_->generation);
    QUORATE_ASSERT(loaded.has_value(), "a received snapshot can be read back", loaded.error().text);
    QUORATE_ASSERT(restored_->index == index, "the engine has the snapshot", index);
  }
  live_ = std::move(restored_);
  closing_.reset();
  batch_.reset();
  unsaved_ = {};
  collected_ = step_end_ = live_->index;
  unconfirmed_ = {{live_->index, live_->zxid}};
  resume_closing_session();
  observer_.on_replaced();
}

void Store::open_view(const std::shared_ptr<group::StateView>& view) {
  if (step_end_ < live_->index) {
    end_step();
  }
  view->name_of = [node = std::string()](ByteView key, ByteView& value) mutable -> std::string {
    switch (static_cast<RecordKind>(key.front())) {
      case RecordKind::acl: break;  // its checksum is compared with each of its nodes
      case RecordKind::state: return "the last zxid";
      case RecordKind::node:
        node = comparable_node(value);
        value = node;
        if (!Quotas::target_of_usage(key.substr(1)).empty()) {
          value = {};  // a quota's usage is derived from the tree, and is not saved when it changes
        }
        return "znode " + std::string(key.substr(1));
      case RecordKind::children: return "the child counters of " + std::string(key.substr(1));
      case RecordKind::session: return "session 0x" + bytes_to_hex(key.substr(1));
    }
    return {};
  };
}

void Store::hash_into(Hasher& hasher) const {
  hasher.add(static_cast<std::uint64_t>(live_->zxid));
  for (const auto& [id, session] : live_->sessions) {
    hasher.add(static_cast<std::uint64_t>(id));
    hasher.add(encode(session));
  }
  live_->tree.hash_into(hasher);
}

}  // namespace quorate::zookeeper::tree
