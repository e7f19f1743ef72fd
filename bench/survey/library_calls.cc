// A cluster of one member of the library, for library_rows.py: library_calls c++|c DIRECTORY ADDRESS SEED.
// Each line of the input names a call. The program makes it through the interface of that language, and prints "done".

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/c.h"
#include "quorate/node.h"

namespace {

namespace api = quorate::v1;

constexpr int kPipelined = 1000;

/// A command sets the entry that its first eight bytes name.
struct Table {
  std::map<std::string, std::string, std::less<>> entries;

  std::string apply(api::Step /*step*/, std::string_view command) {
    entries.insert_or_assign(std::string(command.substr(0, 8)), command);
    return {};
  }
  void save(std::ostream& out) const {
    for (const auto& [name, command] : entries) {
      out << command << '\n';
    }
  }
  void load(std::istream& in) {
    for (std::string command; std::getline(in, command);) {
      apply({}, command);
    }
  }
};

struct Place {
  std::string directory;
  std::string address;
};

class CppMember {
 public:
  explicit CppMember(const Place& place)
      : node_(api::Node::open({"a", place.directory, {{"a", place.address}}}).value()),
        group_(node_.group<Table>(1).value()) {}

  void submit(const std::vector<std::string>& commands) {
    std::vector<api::Pending<std::string>> replies;
    replies.reserve(commands.size());
    for (const std::string& command : commands) {
      replies.push_back(group_.submit(command));
    }
    for (api::Pending<std::string>& reply : replies) {
      reply.get().value();
    }
  }
  void submit_once(const std::string& command, api::Once once) { group_.submit(command, once).get().value(); }
  void read() { group_.read(&size_of).get().value(); }
  void read_local() { group_.read_local(&size_of).get().value(); }
  void read_stale() { group_.read_stale(&size_of).get().value(); }
  std::uint64_t open_session() { return group_.open_session().get().value(); }
  void close_session(std::uint64_t session) { group_.close_session(session).get().value(); }
  void status() { static_cast<void>(node_.status()); }
  void metrics() { static_cast<void>(node_.metrics()); }
  void save() { group_.save().get().value(); }
  void backup(const std::string& file) { group_.backup(file).get().value(); }

 private:
  static std::size_t size_of(const Table& table) { return table.entries.size(); }

  api::Node node_;
  api::Group<Table> group_;
};

quorate_state_machine table_in_c() {
  return {.size = sizeof(quorate_state_machine),
          .create =
              [](void*, const char*, void** state, quorate_io*) {
                *state = new Table;
                return true;
              },
          .destroy = [](void* state) { delete static_cast<Table*>(state); },
          .apply =
              [](void* state, const quorate_step*, const char* command, std::size_t size, quorate_io*) {
                static_cast<Table*>(state)->apply({}, {command, size});
                return true;
              },
          .query =
              [](const void* state, const char*, std::size_t, quorate_io* io) {
                const std::size_t size = static_cast<const Table*>(state)->entries.size();
                return quorate_io_write(io, &size, sizeof size);
              },
          .save =
              [](const void* state, quorate_io* io) {
                std::ostringstream out;
                static_cast<const Table*>(state)->save(out);
                return quorate_io_write(io, out.view().data(), out.view().size());
              },
          .load =
              [](void* state, quorate_io* io) {
                std::stringstream in;
                std::string block(1U << 16, '\0');
                while (const std::size_t size = quorate_io_read(io, block.data(), block.size())) {
                  in << std::string_view(block).substr(0, size);
                }
                static_cast<Table*>(state)->load(in);
                return true;
              }};
}

class CMember {
 public:
  explicit CMember(const Place& place) {
    const quorate_member member{"a", place.address.c_str()};
    const quorate_options options{.size = sizeof options,
                                  .name = "a",
                                  .directory = place.directory.c_str(),
                                  .members = &member,
                                  .member_count = 1};
    const quorate_state_machine table = table_in_c();
    check([&](quorate_result* error) { return quorate_node_open(&options, &node_, error); });
    check([&](quorate_result* error) { return quorate_group_open(node_, 1, &table, &group_, error); });
  }
  ~CMember() {
    quorate_group_free(group_);
    quorate_node_free(node_);
  }
  CMember(const CMember&) = delete;
  CMember& operator=(const CMember&) = delete;

  void submit(const std::vector<std::string>& commands) {
    std::vector<quorate_pending*> replies;
    replies.reserve(commands.size());
    for (const std::string& command : commands) {
      replies.push_back(quorate_group_submit(group_, command.data(), command.size()));
    }
    for (quorate_pending* reply : replies) {
      wait(reply);
    }
  }
  void submit_once(const std::string& command, api::Once once) {
    wait(quorate_group_submit_once(group_, command.data(), command.size(), once.session, once.number));
  }
  void read() { wait(quorate_group_read(group_, nullptr, 0)); }
  void read_local() { wait(quorate_group_read_local(group_, nullptr, 0)); }
  void read_stale() { wait(quorate_group_read_stale(group_, nullptr, 0)); }
  std::uint64_t open_session() { return wait(quorate_group_open_session(group_)); }
  void close_session(std::uint64_t session) { wait(quorate_group_close_session(group_, session)); }
  void status() { quorate_node_status_free(quorate_node_get_status(node_)); }
  void metrics() {
    check([this](quorate_result* result) { return quorate_node_metrics(node_, result); });
  }
  void save() { wait(quorate_group_save(group_)); }
  void backup(const std::string& file) { wait(quorate_group_backup(group_, file.c_str())); }

 private:
  /// Returns the result's number. Ends the program if the call fails.
  template <class Call>
  static std::uint64_t check(const Call& call) {
    quorate_result result{};
    if (call(&result) != QUORATE_OK) {
      std::cerr << result.data << '\n';
      std::_Exit(1);
    }
    const std::uint64_t number = result.number;
    quorate_result_free(&result);
    return number;
  }
  static std::uint64_t wait(quorate_pending* pending) {
    return check([pending](quorate_result* result) { return quorate_wait(pending, result); });
  }

  quorate_node* node_ = nullptr;
  quorate_group* group_ = nullptr;
};

template <class Member>
void serve(const Place& place, std::mt19937_64 random) {
  std::optional<Member> member(std::in_place, place);
  api::Once once{member->open_session(), 0};
  std::uint64_t entries = 0;
  const auto command_for = [&](std::uint64_t entry) {
    return std::to_string(10'000'000 + entry) + std::string(random() % 600, 'v');
  };
  const auto updates = [&](int count) {
    std::vector<std::string> commands(static_cast<std::size_t>(count));
    for (std::string& command : commands) {
      command = command_for(random() % entries);
    }
    return commands;
  };
  const auto grow = [&] {
    std::uint64_t wanted = 0;
    std::cin >> wanted;
    while (entries < wanted) {
      std::vector<std::string> commands;
      while (entries < wanted && commands.size() < kPipelined) {
        commands.push_back(command_for(entries++));
      }
      member->submit(commands);
    }
  };
  // A save or a backup of an unchanged state could reuse the last one.
  const auto save = [&] {
    member->submit(updates(1));
    member->save();
  };
  const auto backup = [&] {
    member->submit(updates(1));
    member->backup(place.directory + ".backup");
    std::filesystem::remove(place.directory + ".backup");
  };
  const auto reopen = [&] {
    member.emplace(place);
    member->read();
  };
  const std::map<std::string, std::function<void()>> calls = {
      {"grow", grow},
      {"submit", [&] { member->submit(updates(1)); }},
      {"submit-1000", [&] { member->submit(updates(kPipelined)); }},
      {"submit-once", [&] { member->submit_once(updates(1).front(), {once.session, ++once.number}); }},
      {"read", [&] { member->read(); }},
      {"read-local", [&] { member->read_local(); }},
      {"read-stale", [&] { member->read_stale(); }},
      {"session", [&] { member->close_session(member->open_session()); }},
      {"status", [&] { member->status(); }},
      {"metrics", [&] { member->metrics(); }},
      {"save", save},
      {"backup", backup},
      {"reopen", reopen}};
  for (std::string name; std::cin >> name;) {
    calls.at(name)();
    std::cout << "done\n" << std::flush;
  }
}

}  // namespace

int main(int count, char** words) {
  const std::vector<std::string> arguments(words, words + count);
  const Place place{arguments.at(2), arguments.at(3)};
  const std::mt19937_64 random(std::stoull(arguments.at(4)));
  arguments.at(1) == "c" ? serve<CMember>(place, random) : serve<CppMember>(place, random);
}
