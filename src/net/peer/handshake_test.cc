#include "net/peer/handshake.h"

#include <gtest/gtest.h>

namespace quorate::peer {
namespace {

const Hello kSelf{.cluster = ClusterId(0xabc), .from = NodeId(2), .to = NodeId(1), .instance = {Incarnation(5)}};

Hello hello_from_1() {
  Hello hello;
  hello.cluster = ClusterId(0xabc);
  hello.from = NodeId(1);
  hello.to = NodeId(2);
  hello.instance = {Incarnation(9), 0xB1, 0x57};
  hello.attempt = 3;
  hello.runs_as = 1;
  return hello;
}

TEST(HandshakeTest, AHelloIsDecodedUnchanged) {
  const std::string bytes = encode_hello(hello_from_1());
  EXPECT_EQ(bytes.size(), 84U);
  EXPECT_EQ(bytes.substr(0, 8), "quorpeer");
  EXPECT_EQ(decode_hello(bytes).value(), hello_from_1());
  EXPECT_EQ(decode_hello(bytes + "what a later version adds").value(), hello_from_1());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    if (size != 56 && size != 64 && size != 80) {  // older versions send hellos of these sizes
      EXPECT_FALSE(decode_hello(ByteView(bytes).substr(0, size))) << size;
    }
  }
  std::string other = bytes;
  other[3] = 'X';
  EXPECT_FALSE(decode_hello(other));
}

TEST(HandshakeTest, TheOldestClusterVersionFollowsAllThatThePreviousReleaseReads) {
  const std::optional<HelloHistory> histories[] = {std::nullopt, HelloHistory{.repairs = 2},
                                                   HelloHistory{.quorum_claim = QuorumClaim{true}}};
  for (const std::optional<HelloHistory>& history : histories) {
    Hello previous = hello_from_1();
    previous.history = history;
    Hello hello = previous;
    hello.oldest_cluster_version = 7;
    const std::string bytes = encode_hello(hello);
    EXPECT_EQ(decode_hello(bytes).value(), hello);
    EXPECT_TRUE(bytes.starts_with(encode_hello(previous)));
    EXPECT_EQ(decode_hello(ByteView(bytes).substr(0, bytes.size() - 5)).value(), previous);
  }
}

TEST(HandshakeTest, AHelloNamesTheProtocolOfItsGroups) {
  Hello hello = hello_from_1();
  hello.consensus = "raft";
  EXPECT_EQ(encode_hello(hello), encode_hello(hello_from_1())) << "the same bytes as in versions with one protocol";
  hello.consensus = "another";
  const std::string bytes = encode_hello(hello);
  EXPECT_EQ(bytes.size(), 91U);
  EXPECT_EQ(decode_hello(bytes).value(), hello);
  EXPECT_FALSE(decode_hello(ByteView(bytes).substr(0, 62)));
  std::string wide = bytes + std::string(100, 'x');
  wide[12] = 65;
  EXPECT_FALSE(decode_hello(wide)) << "no name is that long";
}

TEST(HandshakeTest, AHelloTellsQuorumSizes) {
  Hello hello = hello_from_1();
  hello.consensus = "another";
  hello.quorum_sizes.phase_2 = 2;
  const std::string bytes = encode_hello(hello);
  EXPECT_EQ(decode_hello(bytes).value(), hello);
  EXPECT_TRUE(decode_hello(ByteView(bytes).substr(0, 63))->quorum_sizes.are_majorities())
      << "a version without quorum sizes";
  EXPECT_EQ(decode_hello(ByteView(bytes).substr(0, 71))->quorum_sizes, hello.quorum_sizes);
  EXPECT_EQ(decode_hello(ByteView(bytes).substr(0, 71))->instance, ProcessInstance{Incarnation(9)})
      << "a version without birth and start";
}

TEST(HandshakeTest, ARefusalIsDecodedWithoutControlCharacters) {
  const Refusal refusal{RefusalCode::wrong_cluster, "line\nline \x1b[31m"};
  const std::string bytes = encode_refusal(refusal);
  const Result<Refusal> back = decode_refusal(bytes);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->code, RefusalCode::wrong_cluster);
  EXPECT_EQ(back->text, "line?line ?[31m");
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_refusal(ByteView(bytes).substr(0, size))) << size;
  }
  EXPECT_LE(encode_refusal({RefusalCode::version, std::string(10'000, 'x')}).size(), kMaxHandshakeBytes);
}

TEST(HandshakeTest, AMemberOfTheSameClusterIsAccepted) {
  EXPECT_FALSE(validate_hello(hello_from_1(), kSelf, true).has_value());
  Hello anyone = kSelf;
  anyone.to = NodeId();
  EXPECT_FALSE(validate_hello(hello_from_1(), anyone, true).has_value());
}

TEST(HandshakeTest, ARefusalNamesWhatDiffersOnBothSides) {
  Hello hello = hello_from_1();
  hello.cluster = ClusterId(0xdef);
  EXPECT_EQ(validate_hello(hello, kSelf, true)->text,
            "wrong cluster: node 1 belongs to cluster def, node 2 to cluster abc");

  hello = hello_from_1();
  hello.consensus = "another";
  EXPECT_EQ(validate_hello(hello, kSelf, true)->code, RefusalCode::wrong_consensus);
  EXPECT_TRUE(validate_hello(hello, kSelf, true)
                  ->text.starts_with("wrong consensus protocol: node 1 runs another, node 2 runs raft; "));
  EXPECT_LE(validate_hello(hello, kSelf, true)->text.size(), 256U) << "a refusal's text is cut there";
  Hello same = kSelf;
  same.consensus = "another";
  EXPECT_FALSE(validate_hello(hello, same, true).has_value());

  hello = hello_from_1();
  hello.from = NodeId(~1ULL);
  hello.quorum_sizes = {.phase_1 = 128, .phase_2 = 127};
  EXPECT_EQ(validate_hello(hello, kSelf, true)->code, RefusalCode::wrong_quorums);
  EXPECT_TRUE(validate_hello(hello, kSelf, true)
                  ->text.starts_with("wrong quorum sizes: node 2 has a majority and a majority, node fffffffffffffffe "
                                     "has 128 and 127; "));
  EXPECT_LE(validate_hello(hello, kSelf, true)->text.size(), 256U);
  same = kSelf;
  same.quorum_sizes = hello.quorum_sizes;
  same.to = hello.from;
  EXPECT_FALSE(validate_hello(hello, same, true).has_value());

  hello = hello_from_1();
  hello.to = NodeId(7);
  EXPECT_EQ(validate_hello(hello, kSelf, true)->text, "wrong node: node 1 looked for node 7 where node 2 answers");

  hello = hello_from_1();
  hello.from = NodeId(8);
  EXPECT_EQ(validate_hello(hello, kSelf, true)->text, "wrong node: node 2 looked for node 1 where node 8 answers");

  EXPECT_EQ(validate_hello(hello_from_1(), kSelf, false)->code, RefusalCode::unknown_node);

  hello = hello_from_1();
  hello.from = NodeId(2);
  EXPECT_EQ(validate_hello(hello, kSelf, true)->code, RefusalCode::same_node);
  EXPECT_TRUE(validate_hello(kSelf, kSelf, false)->text.starts_with("own address: node 2 looked for node 1"));

  hello = hello_from_1();
  hello.instance = kSelf.instance;
  EXPECT_FALSE(validate_hello(hello, kSelf, true));

  hello = hello_from_1();
  hello.version = 4;
  hello.oldest_version = 3;
  EXPECT_EQ(validate_hello(hello, kSelf, true)->text, "node 1 speaks peer protocol 3 to 4, node 2 speaks 1");
  hello.oldest_version = 1;  // newer, but it still understands our version
  EXPECT_FALSE(validate_hello(hello, kSelf, true).has_value());
}

// C-12, C-13
TEST(HandshakeTest, AKnownMemberMustComeBackInALaterIncarnation) {
  const ProcessInstance known{Incarnation(9), 0xB1, 0x57};
  const auto validate = [](ProcessInstance instance, const ProcessInstance& before) {
    Hello hello = hello_from_1();
    hello.instance = instance;
    const std::optional<Refusal> refusal = validate_incarnation(hello, before, NodeId(2));
    if (refusal) {
      EXPECT_LE(refusal->text.size(), 256U) << "a refusal's text is cut there";
    }
    return refusal ? std::optional(refusal->code) : std::nullopt;
  };
  EXPECT_EQ(validate(known, known), std::nullopt) << "another connection";
  EXPECT_EQ(validate({Incarnation(10), 0xB1, 0x58}, known), std::nullopt);
  EXPECT_EQ(validate({Incarnation(8), 0xB1, 0x56}, known), RefusalCode::older_incarnation);
  EXPECT_EQ(validate({Incarnation(9), 0xB1, 0x58}, known), RefusalCode::older_incarnation)
      << "a copy of instance 8 was started";
  EXPECT_EQ(validate({Incarnation(1), 0xB2, 0x58}, known), RefusalCode::other_data_dir);
  EXPECT_EQ(validate({Incarnation(99), 0xB2, 0x58}, known), RefusalCode::other_data_dir) << "started often enough";
  EXPECT_EQ(validate({Incarnation(10)}, known), RefusalCode::other_data_dir) << "an old program has another directory";
  EXPECT_EQ(validate({Incarnation(10), 0xB1, 0x58}, {Incarnation(9)}), std::nullopt) << "it was brought up to date";
  EXPECT_EQ(validate(known, {Incarnation(9), 0xB1}), std::nullopt) << "its start was not known";
}

TEST(HandshakeTest, AHelloWithoutAVersionIsOfVersion0) {
  const std::string bytes = encode_hello(hello_from_1());
  EXPECT_EQ(decode_hello(ByteView(bytes).substr(0, 80))->runs_as, 0U);
  EXPECT_EQ(decode_hello(ByteView(bytes).substr(0, 80))->instance, hello_from_1().instance);
}

TEST(HandshakeTest, AnOlderProgramThanTheClustersVersionIsRefused) {
  Hello hello = hello_from_1();
  hello.from = NodeId(0xfffffffffffffffe);
  EXPECT_FALSE(validate_version(hello, 0).has_value());
  EXPECT_FALSE(validate_version(hello, 1).has_value());
  const std::optional<Refusal> refusal = validate_version(hello, 2);
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->code, RefusalCode::old_program);
  EXPECT_EQ(refusal->text,
            "outdated binary: node fffffffffffffffe runs as version 1, and the cluster has version 2 because all its "
            "members were upgraded; start node fffffffffffffffe with the newer binary");
  EXPECT_LE(refusal->text.size(), 256U) << "a refusal's text is cut there";
}

TEST(HandshakeTest, ANodeThatChecksItsAncestryMayBeOlderButNeedsItsDirectory) {
  EXPECT_FALSE(validate_incarnation(hello_from_1(), {Incarnation(10), 0xB1}, NodeId(2), /*checks_ancestry=*/true));
  EXPECT_TRUE(validate_incarnation(hello_from_1(), {Incarnation(8), 0xB2}, NodeId(2), /*checks_ancestry=*/true));
}

TEST(HandshakeTest, TimelinesContradictOnlyAtTheSameIndex) {
  const ClusterTimeline own{LogIndex(2), 7};
  EXPECT_TRUE(own.contradicts({LogIndex(2), 8}));
  EXPECT_FALSE(own.contradicts({LogIndex(3), 8}));
  EXPECT_FALSE(own.contradicts(own));
}

TEST(HandshakeTest, OnlyAValidHelloIsDecoded) {
  const struct {
    const char* description;
    bool is_valid;
    void (*change)(Hello&);
  } rows[] = {
      {"an offer", true, [](Hello& h) { h.offers_link = true; }},
      {"a history", true, [](Hello& h) { h.history = HelloHistory{{LogIndex(2), 7}, 1, 0xB2}; }},
      {"a voter", true, [](Hello& h) { h.history = HelloHistory{.is_voter = true}; }},
      {"a claim", true, [](Hello& h) { h.history = HelloHistory{.quorum_claim = QuorumClaim{true}}; }},
      {"the longest protocol name", true, [](Hello& h) { h.consensus.resize(kMaxConsensusName, 'x'); }},
      {"no node", false, [](Hello& h) { h.from = NodeId(); }},
      {"no incarnation", false, [](Hello& h) { h.instance = {}; }},
      {"no version", false, [](Hello& h) { h.oldest_version = kProtocolVersion + 1; }},
  };
  for (const auto& row : rows) {
    Hello hello = hello_from_1();
    row.change(hello);
    EXPECT_EQ(decode_hello(encode_hello(hello)).value_or(Hello()), row.is_valid ? hello : Hello()) << row.description;
  }
}

TEST(HandshakeTest, BothSidesRefuseAMismatchAlike) {
  const struct {
    RefusalCode code;
    void (*change)(Hello&);
  } rows[] = {
      {RefusalCode::version, [](Hello& h) { h.version = h.oldest_version = kProtocolVersion + 1; }},
      {RefusalCode::wrong_cluster, [](Hello& h) { h.cluster = ClusterId(0xdef); }},
      {RefusalCode::wrong_consensus, [](Hello& h) { h.consensus = "another"; }},
      {RefusalCode::wrong_quorums, [](Hello& h) { h.quorum_sizes.phase_2 = 2; }},
  };
  for (const auto& row : rows) {
    Hello other = hello_from_1();
    row.change(other);
    const Refusal here = validate_hello(other, kSelf, true).value();
    const Refusal there = validate_hello(kSelf, other, true).value();
    EXPECT_TRUE(here.code == row.code && there.code == row.code) << here.text;
    EXPECT_TRUE(row.code == RefusalCode::version || here.text == there.text) << there.text;
  }
}

TEST(HandshakeTest, ARefusalSaysWhereTheDataDiffers) {
  for (const RefusalCode code : {RefusalCode::forked, RefusalCode::quarantined}) {
    const std::string bytes = encode_refusal({code, "text", {GroupId(3), LogIndex(4), "key\x7f"}});
    EXPECT_EQ(decode_refusal(bytes).value().divergence, (Divergence{GroupId(3), LogIndex(4), "key?"}));
  }
}

TEST(HandshakeTest, ARefusalNeedsTheMagicAndAShortText) {
  const auto decode = [](std::string_view magic, std::size_t text_bytes) {
    codec::Writer writer;
    writer.bytes(magic);
    writer.u8(1);
    writer.sized_bytes(std::string(text_bytes, 'x'));
    return decode_refusal(writer.take());
  };
  EXPECT_TRUE(decode("quorpeer", 256));
  EXPECT_FALSE(decode("quorpeer", 257));
  EXPECT_FALSE(decode("HTTP/1.1", 1));
}

TEST(HandshakeTest, AMembersRequestHasTheUrlsOfAJoiningNodeIfTheyFit) {
  EXPECT_EQ(encode_members_request("").size(), 10U);
  EXPECT_EQ(joining_urls(encode_members_request(std::string(492, 'u'))).size(), 492U);
  EXPECT_EQ(encode_members_request(std::string(493, 'u')), encode_members_request(""));
  EXPECT_TRUE(is_members_request("quorpeer"));
  EXPECT_FALSE(is_members_request("GET / HTTP/1.1"));
}

}  // namespace
}  // namespace quorate::peer
