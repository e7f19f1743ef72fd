#include "doctor/bundle.h"

#include <gtest/gtest.h>

namespace quorate::doctor {
namespace {

TEST(BundleTest, KeepsOnlyTheTextsThatAreListed) {
  Diagnosis diagnosis;
  diagnosis.problems.push_back({.cause = {.kind = "disk_slow", .headline = "n1: the disk is slow", .advice = "secret"},
                                .consequences = {{.kind = "of_a_later_release", .headline = "secret"}}});
  diagnosis.problems.push_back({.cause = {.kind = "member_silent", .headline = "no http://user:secret@host"}});
  BundledMember member{.name = "n1", .node = v1::NodeDescription()};
  member.node->set_not_ready("secret");
  member.node->add_warnings("secret");
  const auto add_event = [&member](const char* kind, const char* finding, const char* text) {
    v1::Event& event = *member.node->add_events();
    event.set_kind(kind);
    event.set_finding(finding);
    event.set_text(text);
  };
  add_event("leader", "", "leads in term 2");
  add_event("recovery", "disk_slow", "the disk is no longer slow");
  add_event("condition", "standby_differs", "the key secret is only in etcd");
  add_event("condition", "", "secret from an earlier release");
  member.metrics = R"(# HELP up secret
up 1
sent{To="1",le="+Inf"} 2
quota{key="secret"} 3
both{To="1",user="secret"} 4
escaped{reason="a\",To=\"secret"} 5
cut{reason="secret
)";
  const std::string bundle = make_bundle({}, diagnosis, {&member, 1});
  EXPECT_FALSE(bundle.contains("secret")) << bundle;
  for (const char* kept : {"n1: the disk is slow", "of_a_later_release", "leads in term 2", "no longer slow",
                           "standby_differs", "\"up 1\"", "+Inf", "\"omitted_series\":4"}) {
    EXPECT_TRUE(bundle.contains(kept)) << kept << " is not in " << bundle;
  }
}

}  // namespace
}  // namespace quorate::doctor
