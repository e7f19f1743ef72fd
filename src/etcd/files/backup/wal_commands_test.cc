// Entries of etcd's log, byte for byte as etcd 3.4 and 3.7 write them, become commands of the same caller.

#include "etcd/files/backup/wal_commands.h"

#include <gtest/gtest.h>

#include "etcd/auth/auth_state.h"
#include "etcd/store/command.h"

namespace quorate::etcd::backup {
namespace {

std::string varint(std::uint64_t value) {
  std::string out;
  for (; value >= 0x80; value >>= 7U) {
    out += static_cast<char>(value | 0x80U);
  }
  return out + static_cast<char>(value);
}
std::string number(std::uint32_t field, std::uint64_t value) { return varint(field << 3U) + varint(value); }
std::string bytes(std::uint32_t field, const std::string& value) {
  return varint(field << 3U | 2U) + varint(value.size()) + value;
}

/// An InternalRaftRequest. An empty user: the client had none.
std::string request(std::uint32_t field, const std::string& message, const std::string& user = "",
                    std::uint64_t revision = 0) {
  std::string header = number(1, 0x1234567);
  if (!user.empty()) {
    header += bytes(2, user) + number(3, revision);
  }
  return bytes(field, message) + bytes(100, header);
}

std::string fake_hash(const std::string& password, ByteView salt) {
  return "hash of " + password + " with " + std::to_string(salt.size()) + " bytes";
}

std::optional<Buffer> convert(const std::string& data, std::uint64_t index = 7) {
  Result<std::optional<Buffer>> command =
      EtcdCommands({}, &fake_hash).convert({.index = index, .term = 2, .changes_members = false, .data = data});
  EXPECT_TRUE(command.has_value()) << command.error().text;
  return command.value_or(std::nullopt);
}

/// Applies converted requests of the Auth service.
class Users {
 public:
  auth::AuthError apply(std::uint32_t field, const std::string& message) {
    const std::optional<Buffer> encoded = convert(request(field, message));
    if (!encoded) {
      return auth::AuthError::none;
    }
    const Result<store::Command> command = store::decode_command(encoded->view());
    const auto operation = static_cast<auth::Operation>(command->request.front());
    return state.apply(operation, *auth::read_request(command->request.substr(1)), changed);
  }
  auth::AuthState state;
  std::vector<auth::ChangedRecord> changed;
};

TEST(EtcdCommands, ARequestKeepsItsUserAndAuthRevision) {
  const std::string put = bytes(1, "key") + bytes(2, "value");
  const std::optional<Buffer> encoded = convert(request(4, put, "ann", 9));
  ASSERT_TRUE(encoded.has_value());
  const Result<store::Command> command = store::decode_command(encoded->view());
  ASSERT_TRUE(command.has_value());
  EXPECT_EQ(command->header.kind, std::to_underlying(store::CommandKind::put));
  EXPECT_EQ(command->request, put);
  EXPECT_EQ(command->caller.kind, auth::Caller::Kind::user);
  EXPECT_EQ(command->caller.user, "ann");
  EXPECT_EQ(command->caller.revision, 9U);
}

TEST(EtcdCommands, ARequestWithoutUserStaysOne) {
  const std::optional<Buffer> encoded = convert(request(4, bytes(1, "key")));
  EXPECT_EQ(store::decode_command(encoded->view())->caller.kind, auth::Caller::Kind::anonymous);
}

/// etcd checks no permissions when it applies these. Without its lease, a later put would be lost.
TEST(EtcdCommands, LeasesAndCompactionsAreNotCheckedAgain) {
  for (const auto& [field, message] : {std::pair{8U, number(1, 60) + number(2, 5)}, std::pair{7U, number(1, 3)}}) {
    const std::optional<Buffer> encoded = convert(request(field, message));
    ASSERT_TRUE(encoded.has_value());
    EXPECT_EQ(store::decode_command(encoded->view())->caller.kind, auth::Caller::Kind::node) << field;
  }
}

TEST(EtcdCommands, UsersRolesAndPermissions) {
  Users users;
  using auth::AuthError;
  EXPECT_EQ(users.apply(1000, ""), AuthError::root_user_missing);
  EXPECT_EQ(users.apply(1100, bytes(1, "root") + bytes(4, "aGFzaA==")), AuthError::none);
  EXPECT_EQ(users.state.find_user("root")->password, "hash") << "etcd 3.5 and later write the hash";
  EXPECT_EQ(users.apply(1104, bytes(1, "root") + bytes(2, "root")), AuthError::none);
  EXPECT_EQ(users.apply(1000, ""), AuthError::none);
  EXPECT_TRUE(users.state.is_enabled());

  EXPECT_EQ(users.apply(1100, bytes(1, "ann") + bytes(2, "pw")), AuthError::none);
  EXPECT_EQ(users.state.find_user("ann")->password, "hash of pw with 16 bytes") << "etcd 3.4 writes the password";
  EXPECT_EQ(users.apply(1103, bytes(1, "ann") + bytes(3, "bmV3")), AuthError::none);
  EXPECT_EQ(users.state.find_user("ann")->password, "new");
  EXPECT_EQ(users.apply(1100, bytes(1, "carl") + bytes(3, number(1, 1))), AuthError::none);
  EXPECT_TRUE(users.state.find_user("carl")->no_password);
  EXPECT_EQ(users.apply(1101, bytes(1, "carl")), AuthError::none);
  EXPECT_EQ(users.state.find_user("carl"), nullptr);

  const auth::Caller ann{.kind = auth::Caller::Kind::user, .user = "ann", .revision = 1000};
  const auto can_write = [&](const char* key) {
    return users.state.check_range(ann, key, {}, auth::Access::write) == AuthError::none;
  };
  EXPECT_EQ(users.apply(1200, bytes(1, "writer")), AuthError::none);
  EXPECT_EQ(users.apply(1104, bytes(1, "ann") + bytes(2, "writer")), AuthError::none);
  EXPECT_EQ(users.apply(1203, bytes(1, "writer") + bytes(2, number(1, 1) + bytes(2, "a") + bytes(3, "c"))),
            AuthError::none);
  EXPECT_TRUE(can_write("b"));
  EXPECT_EQ(users.apply(1204, bytes(1, "writer") + bytes(2, "a") + bytes(3, "c")), AuthError::none);
  EXPECT_FALSE(can_write("b"));
  EXPECT_EQ(users.apply(1105, bytes(1, "ann") + bytes(2, "writer")), AuthError::none);
  EXPECT_EQ(users.apply(1201, bytes(1, "writer")), AuthError::none);
  EXPECT_EQ(users.state.revision(), 13U) << "enabling does not raise it, as in etcd";
  EXPECT_EQ(users.apply(1011, ""), AuthError::none);
  EXPECT_FALSE(users.state.is_enabled());
}

TEST(EtcdCommands, ReadsAndTokensChangeNothing) {
  for (const std::uint32_t field : {1012U, 1013U, 1102U, 1106U, 1107U, 1202U}) {
    EXPECT_FALSE(convert(request(field, bytes(1, "ann"))).has_value()) << field;
  }
}

/// Members import the same log separately, and must get the same hashes.
TEST(EtcdCommands, TheSaltOfAPasswordBelongsToItsEntry) {
  static std::vector<std::string> salts;
  EtcdCommands commands({}, [](const std::string&, ByteView salt) {
    salts.emplace_back(salt);
    return std::string("hash");
  });
  const std::string add = request(1100, bytes(1, "ann") + bytes(2, "pw"));
  for (const std::uint64_t index : {5U, 5U, 6U}) {
    EXPECT_TRUE(commands.convert({.index = index, .term = 2, .changes_members = false, .data = add}).has_value());
  }
  ASSERT_EQ(salts.size(), 3U);
  EXPECT_EQ(salts[0], salts[1]);
  EXPECT_NE(salts[0], salts[2]);
}

TEST(EtcdCommands, ARequestOfTheV2ApiChangesNothing) {
  EXPECT_FALSE(convert(number(1, 5) + bytes(2, "PUT") + bytes(3, "/0/version") + bytes(4, "3.4.0") + number(16, 0)));
}

TEST(EtcdCommands, RequestsThatAnAlarmHasRefusedAreLeftOut) {
  constexpr std::int32_t kNoSpace = 1;
  constexpr std::int32_t kCorrupt = 2;
  EtcdCommands commands({{kCorrupt, 7}}, &fake_hash);
  const auto is_kept = [&](std::uint32_t field, const std::string& message) {
    return commands.convert({.index = 7, .term = 2, .data = request(field, message)}).value().has_value();
  };
  const auto alarm = [&](bool is_on, std::int32_t type, std::uint64_t member) {
    is_kept(10, number(1, is_on ? 1 : 2) + number(2, member) + number(3, static_cast<std::uint64_t>(type)));
  };
  for (std::uint32_t field = 4; field <= 9; ++field) {
    EXPECT_FALSE(is_kept(field, "")) << field;
  }
  EXPECT_TRUE(is_kept(1200, bytes(1, "role"))) << "no alarm stops changes of users";
  alarm(true, kNoSpace, 7);
  alarm(true, kNoSpace, 8);
  alarm(false, kCorrupt, 7);
  alarm(false, kNoSpace, 7);
  EXPECT_TRUE(is_kept(5, bytes(1, "key")));
  EXPECT_FALSE(is_kept(4, bytes(1, "key"))) << "the other member's alarm is still active";
  alarm(false, kNoSpace, 8);
  EXPECT_TRUE(is_kept(4, bytes(1, "key")));
}

TEST(EtcdCommands, ARequestOfALaterEtcdIsRefused) {
  const Result<std::optional<Buffer>> command =
      EtcdCommands({}, &fake_hash)
          .convert({.index = 7, .term = 2, .changes_members = false, .data = request(1299, "")});
  ASSERT_FALSE(command.has_value());
  EXPECT_NE(command.error().text.find("unknown request 1299"), std::string::npos) << command.error().text;
}

TEST(EtcdCommands, ATruncatedRequestIsRefused) {
  std::string put = request(4, bytes(1, "key"), "ann", 9);
  put.pop_back();
  const Result<std::optional<Buffer>> command =
      EtcdCommands({}, &fake_hash).convert({.index = 7, .term = 2, .data = put});
  ASSERT_FALSE(command.has_value());
  EXPECT_EQ(command.error().code, ErrorCode::corrupt);
}

}  // namespace
}  // namespace quorate::etcd::backup
