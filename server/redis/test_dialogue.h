#ifndef SERVER_REDIS_TEST_DIALOGUE_H_
#define SERVER_REDIS_TEST_DIALOGUE_H_

#include <initializer_list>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "gtest/gtest.h"
#include "server/redis/test_records.h"

namespace quorate::redis {

inline std::vector<std::string> WordsOf(const std::string& text) {
  std::istringstream stream(text);
  return {std::istream_iterator<std::string>(stream), {}};
}

// Joins the lines of a reply with spaces.
inline std::string OneLine(const std::string& reply) {
  return absl::StrReplaceAll(reply.substr(0, reply.size() - 2), {{"\r\n", " "}});
}

// A test that gives commands and their replies as lines of text.
class DialogueTest : public ::testing::Test {
 protected:
  std::string Ask(const std::string& line, uint32_t database = 0) {
    return OneLine(records_.Run(WordsOf(line), database));
  }
  void Expect(std::initializer_list<std::pair<std::string, std::string>> dialogue) {
    for (const auto& [line, reply] : dialogue) {
      EXPECT_EQ(Ask(line), reply) << line;
    }
  }
  // Runs MULTI and EXEC, which also end each WATCH.
  std::string Exec(const std::vector<std::string>& lines) {
    internal::v1::RedisCommand exec = TestRecords::Message({"exec"});
    for (const std::string& line : lines) {
      *exec.add_queued() = TestRecords::Message(WordsOf(line));
    }
    exec.mutable_watched()->Add(records_.watched.begin(), records_.watched.end());
    records_.watched.clear();
    return OneLine(records_.RunMessage(exec));
  }

  TestRecords records_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_TEST_DIALOGUE_H_
