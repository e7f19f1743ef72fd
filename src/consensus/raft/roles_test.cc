// Checks that the role diagram in README.md matches the table. QUORATE_REWRITE=1 regenerates it.

#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/replicated_log/role_transitions.h"
#include "simulator/scenarios/node_event.h"

namespace quorate::raft {
namespace {

using namespace consensus;  // NOLINT(google-build-using-namespace)

constexpr std::size_t kColumnWidth = 15;
constexpr std::string_view kBegin = "<!-- drawn from role_transitions.h by roles_test.cc -->\n```\n";
constexpr std::string_view kEnd = "```\n<!-- end of the drawing -->\n";

std::size_t column_of(Role role) { return static_cast<std::size_t>(role) * kColumnWidth; }

/// One arrow per pair of roles, with its first cause; each further cause gets a separate line.
std::string drawn_transitions() {
  constexpr Role kRoles[] = {Role::follower, Role::pre_candidate, Role::candidate, Role::leader, Role::learner};
  const std::size_t width = std::size(kRoles) * kColumnWidth;
  std::string text;
  std::string lanes(width, ' ');
  for (const Role role : kRoles) {
    std::string name(name_of(role));
    name.resize(role == Role::learner ? name.size() : kColumnWidth, ' ');
    text += name;
    lanes[column_of(role)] = '|';
  }
  text += "\n";
  std::map<std::pair<Role, Role>, std::vector<RoleCause>> causes;
  for (const RoleTransition& one : kRoleTransitions) {
    causes[{one.from, one.to}].push_back(one.cause);
  }
  for (const auto& [roles, list] : causes) {
    std::string line = lanes;
    const std::size_t from = column_of(roles.first);
    const std::size_t to = column_of(roles.second);
    for (std::size_t i = std::min(from, to) + 1; i < std::max(from, to); ++i) {
      line[i] = line[i] == ' ' ? '-' : '+';
    }
    line[from] = 'o';
    line[to] = from < to ? '>' : '<';
    for (const RoleCause cause : list) {
      text += line + std::string(describe(cause)) + "\n";
      line = lanes;
    }
  }
  return text;
}

std::string read_file(const char* name) {
  std::ifstream file(name, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(raft_roles, the_readme_shows_the_table) {
  const std::string readme = read_file("raft/README.md");
  const std::size_t begin = readme.find(kBegin);
  const std::size_t end = readme.find(kEnd);
  ASSERT_NE(begin, std::string::npos) << "run this test in src/consensus";
  ASSERT_NE(end, std::string::npos);
  const std::string should_be = readme.substr(0, begin + kBegin.size()) + drawn_transitions() + readme.substr(end);
  const char* rewrite = std::getenv("QUORATE_REWRITE");
  if (rewrite != nullptr && *rewrite != '\0') {
    std::ofstream("raft/README.md", std::ios::binary) << should_be;
  } else {
    EXPECT_EQ(readme, should_be) << "QUORATE_REWRITE=1 draws it again";
  }
}

TEST(raft_roles, a_leader_was_a_candidate_and_a_learner_first_becomes_a_follower) {
  for (const Role from : {Role::follower, Role::pre_candidate, Role::learner}) {
    EXPECT_FALSE(is_role_transition(from, Role::leader));
  }
  for (const Role to : {Role::pre_candidate, Role::candidate, Role::leader}) {
    EXPECT_FALSE(is_role_transition(Role::learner, to));
  }
  EXPECT_TRUE(is_role_transition(Role::follower, Role::follower)) << "under another leader";
}

}  // namespace
}  // namespace quorate::raft
