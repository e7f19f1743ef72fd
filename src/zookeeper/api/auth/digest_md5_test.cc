// DIGEST-MD5 with fixed nonces. The proofs were computed with an independent implementation that also reproduces the
// RFC's example.

#include "zookeeper/api/auth/digest_md5.h"

#include <gtest/gtest.h>

#include "zookeeper/api/auth/digest_md5_client_for_test.h"

namespace quorate::zookeeper {
namespace {

const SaslUsers kUsers = {{"alice", "secret"}, {"j\xC3\xB6rg", "sch\xC3\xB6n"}};

std::string response(const std::string& user, const std::string& proof, const std::string& more = "") {
  return "charset=utf-8,username=\"" + user +
         "\",realm=\"zk-sasl-md5\",nonce=\"nonce\",nc=00000001,cnonce=\"cn\",digest-uri=\"zookeeper/zk-sasl-md5\","
         "maxbuf=65536,response=" +
         proof + ",qop=auth" + more;
}

std::optional<std::string> challenge_after(const std::string& response) {
  DigestMd5 server("nonce");
  EXPECT_EQ(server.respond("", kUsers),
            "realm=\"zk-sasl-md5\",nonce=\"nonce\",qop=\"auth\",charset=utf-8,algorithm=md5-sess");
  EXPECT_EQ(server.user(), "");
  const std::optional<std::string> challenge = server.respond(response, kUsers);
  EXPECT_EQ(server.user().empty(), !challenge);
  EXPECT_FALSE(server.respond(response, kUsers)) << "each object serves once";
  return challenge;
}

TEST(DigestMd5, BothSidesProveThatTheyKnowThePassword) {
  EXPECT_EQ(challenge_after(response("alice", "1d5b28bb8c1610ad3691fb4082fb1009")),
            "rspauth=e650d4f46798e85297ba3e12dfefb793");
  EXPECT_EQ(challenge_after(response("alice", "0391be4c6e1f2f51171edb37f38d3554", ",authzid=\"alice\"")),
            "rspauth=e2bb9d8c3e875ca337de2683fdb93d91");
}

TEST(DigestMd5, NamesAndPasswordsMayComeInEitherCharacterSet) {
  EXPECT_EQ(challenge_after(response("j\xC3\xB6rg", "ca67d7d974e5cc3b83f8329022c77f67")),
            "rspauth=3869a20161ee2b5ebb70e24f1baa7de8");
  EXPECT_EQ(challenge_after(response("j\xC3\xB6rg", "86d7617cb2784fea59227577ac36e42e")),
            "rspauth=bb2c98034a91223f2226b3e275b59821");
}

TEST(DigestMd5, AnythingElseFails) {
  const std::string good = response("alice", "1d5b28bb8c1610ad3691fb4082fb1009");
  EXPECT_FALSE(challenge_after(response("bob", "1d5b28bb8c1610ad3691fb4082fb1009")));
  EXPECT_FALSE(challenge_after(response("alice", "1d5b28bb8c1610ad3691fb4082fb1000")));
  EXPECT_FALSE(challenge_after(response("alice", "")));
  EXPECT_FALSE(challenge_after(response("alice", "1d5b28bb8c1610ad3691fb4082fb1009", ",username=\"alice\"")));
  for (const std::string_view field : {"username", "realm", "nonce", "nc", "cnonce", "digest-uri", "response"}) {
    std::string changed = good;
    changed.replace(changed.find(std::string(field) + "="), field.size(), "other");
    EXPECT_FALSE(challenge_after(changed)) << field;
  }
  for (std::size_t size = 0; size + 10 < good.size(); ++size) {
    EXPECT_FALSE(challenge_after(good.substr(0, size))) << size;
  }
  EXPECT_FALSE(DigestMd5().respond("early", kUsers));
}

TEST(DigestMd5, ACorrectProofCountsOnlyInAValidResponse) {
  const std::string good = testing::DigestMd5Client().response();
  const struct {
    const char* description;
    std::string text;
    bool is_valid;
  } rows[] = {
      {"no quality of protection", good, true},
      {"a security layer", good + ",qop=auth-conf", false},
      {"another service", testing::DigestMd5Client{.uri = "imap/host"}.response(), false},
      {"a replay of another login", testing::DigestMd5Client{.nonce = "old"}.response(), false},
      {"a longer proof", good + "0", false},
      {"a field without a value", good + ",x", false},
      {"an escaped quote", good + R"(,x="a\"b")", true},
      {"an unfinished escape", good + R"(,x="a\)", false},
      {"the largest size", good + std::string(4096 - good.size(), ','), true},
      {"one more byte", good + std::string(4097 - good.size(), ','), false},
  };
  for (const auto& row : rows) {
    EXPECT_EQ(challenge_after(row.text).has_value(), row.is_valid) << row.description;
  }
}

TEST(DigestMd5, APasswordIsConvertedOnlyIfAllOfItIsLatin1) {
  const auto passes = [](const char* stored, const char* used) {
    DigestMd5 server("nonce");
    return server.respond("", {}) &&
           server.respond(testing::DigestMd5Client{.password = used}.response(), {{"alice", stored}});
  };
  EXPECT_TRUE(passes("\xC2\xA7", "\xA7"));
  EXPECT_TRUE(passes("x\xC3", "x\xC3"));
  EXPECT_FALSE(passes("\xC5\xA1", "a"));
  EXPECT_FALSE(passes("\x80\xC2\xA7", "\x80\xA7"));
}

}  // namespace
}  // namespace quorate::zookeeper
