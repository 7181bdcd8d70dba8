// What watch and lock do without a cluster: their command lines, events as text, the resume file.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tools/kvctl/cli/cli.h"
#include "tools/kvctl/cli/resolve_settings.h"
#include "tools/kvctl/data/event_text.h"
#include "tools/kvctl/data/resume_file.h"

namespace quorate::kvctl {
namespace {

using EventKind = client::WatchEvent::Kind;
using Words = std::vector<std::string>;

client::WatchEvent EventOf(EventKind kind, const std::string& key, const std::string& value) {
  client::WatchEvent event;
  event.kind = kind;
  event.key = key;
  event.value = value;
  event.partition = 3;
  return event;
}

TEST(EventTextTest, TextStaysTextAndOnlyValuesThatAreThereAreTold) {
  const std::string rest = R"("version":")" + std::string(32, '0') + "\",\"partition\":3}\n";
  EXPECT_EQ(EventLine(EventOf(EventKind::kPut, "é\n", ""), {}),
            R"({"kind":"put","key":"é\n","value":"",)" + rest);
  EXPECT_EQ(EventLine(EventOf(EventKind::kPut, "k", "\xff"), {}),
            R"({"kind":"put","key":"k","value_b64":"/w==",)" + rest);
  EXPECT_EQ(EventLine(EventOf(EventKind::kPut, "k", ""), {.keys_only = true, .base64 = true}),
            R"({"kind":"put","key_b64":"aw==",)" + rest);
  EXPECT_EQ(EventLine(EventOf(EventKind::kExpire, "k", ""), {}),
            R"({"kind":"expire","key":"k",)" + rest);
  EXPECT_EQ(EventLine(EventOf(EventKind::kReset, "", ""), {}), "{\"kind\":\"reset\"}\n");
}

TEST(EventTextTest, AKeyWithANulIsNeverGivenInPart) {
  const auto variables = EventVariables(EventOf(EventKind::kDelete, std::string("a\0b", 3), ""));
  EXPECT_FALSE(variables.contains("KVCTL_EVENT_KEY"));
  EXPECT_EQ(variables.at("KVCTL_EVENT_KEY_B64"), "YQBi");
  EXPECT_EQ(variables.at("KVCTL_EVENT_KIND"), "delete");
}

class ResumeFileTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(directory_.data()), nullptr);
    path_ = directory_ + "/resume";
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string directory_ = testing::TempDir() + "resume-XXXXXX";
  std::string path_;
  const WatchedKeys keys_{.keyspace = "config", .range = {.prefix = "a\xff"}};
  const ResumePoint point_{.token = std::string("\0\xfe token", 8), .ready = true};
};

TEST_F(ResumeFileTest, GivesBackWhatWasSavedToTheSameKeysOnly) {
  EXPECT_EQ(LoadResumePoint(path_, keys_).value(), ResumePoint());
  ASSERT_TRUE(SaveResumePoint(path_, keys_, point_).ok());
  EXPECT_EQ(LoadResumePoint(path_, keys_).value(), point_);
  for (const WatchedKeys& other : {WatchedKeys{.keyspace = "other", .range = keys_.range},
                                   WatchedKeys{.keyspace = "config", .range = {.key = "a\xff"}},
                                   WatchedKeys{.keyspace = "config"}}) {
    EXPECT_THAT(std::string(LoadResumePoint(path_, other).status().message()),
                testing::HasSubstr("other keys"));
  }
  EXPECT_FALSE(LoadResumePoint(directory_, keys_).ok());
}

TEST_F(ResumeFileTest, NoCutAndNoFlippedBitGivesAnotherPoint) {
  ASSERT_TRUE(SaveResumePoint(path_, keys_, point_).ok());
  std::ifstream file(path_);
  const std::string whole((std::istreambuf_iterator<char>(file)), {});
  for (size_t i = 0; i + 1 < whole.size(); ++i) {
    std::ofstream(path_) << whole.substr(0, i);
    EXPECT_FALSE(LoadResumePoint(path_, keys_).ok()) << i;
    std::string flipped = whole;
    flipped[i] = static_cast<char>(flipped[i] ^ 1);
    std::ofstream(path_) << flipped;
    EXPECT_EQ(LoadResumePoint(path_, keys_).value_or(point_), point_) << flipped;
  }
}

TEST(ProgramWordsTest, WhatStandsBehindTheDashesIsTheProgramsUntouched) {
  const CommandInfo root = DescribeCommands();
  Words words = {"watch", "ks", "--prefix", "--", "--", "sh", "-c", "[ a,b ]", "--", "--hex"};
  EXPECT_EQ(TakeProgram(root, &words), (Words{"sh", "-c", "[ a,b ]", "--", "--hex"}));
  EXPECT_EQ(words, (Words{"watch", "ks", "--prefix", "--"}));
  words = {"get", "ks", "--", "-k"};
  EXPECT_EQ(TakeProgram(root, &words), std::nullopt);
  EXPECT_EQ(words.size(), 4u);
}

TEST(ProgramWordsTest, TheContextsKeyspaceStandsInOnlyWhereNoneCanBeMeant) {
  const CommandInfo root = DescribeCommands();
  const auto with = [&root](const Words& words) {
    return WithKeyspace(ReadWords(root, words), words, "orders");
  };
  EXPECT_EQ(with({"lock", "name"}), (Words{"lock", "orders", "name"}));
  EXPECT_EQ(with({"lock", "ks", "name"}), (Words{"lock", "ks", "name"}));
  EXPECT_EQ(with({"watch"}), (Words{"watch", "orders"}));
  EXPECT_EQ(with({"watch", "ks"}), (Words{"watch", "ks"}));
}

TEST(ProgramWordsTest, WrongLinesAreRefused) {
  for (const Words& words : {Words{"lock", "ks", "name"},
                             {"lock", "ks", "name", "--"},
                             {"lock", "ks", "name", "true"},
                             {"lock", "ks", "--", "true"},
                             {"lock", "ks", "name", "--wait", "1s", "--no-wait", "--", "true"},
                             {"watch", "ks", "--"},
                             {"watch", "ks", "key", "true"},
                             {"watch", "ks", "key", "--prefix", "k"},
                             {"watch", "ks", "--prefix", "k", "--end", "l"},
                             {"watch", "ks", "--count", "0"}}) {
    EXPECT_FALSE(CheckCommandLine(words).ok()) << testing::PrintToString(words);
  }
}

}  // namespace
}  // namespace quorate::kvctl
