#include "tools/kvctl/cli/command_error.h"

#include <string>

#include "gtest/gtest.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {
namespace {

// Returns the exit code, a space, and what was printed.
std::string Reported(const absl::Status& status, Format format = Format::kPlain) {
  GlobalOptions options;
  options.command = "put";
  options.format = format;
  testing::internal::CaptureStderr();
  const int code = Context(options).Report(status);
  return std::to_string(code) + " " + testing::internal::GetCapturedStderr();
}

TEST(CommandErrorTest, AnExitCodeAlonePrintsNothing) {
  EXPECT_TRUE(ExitWith(kExitDone).ok());
  EXPECT_EQ(Reported(absl::OkStatus()), "0 ");
  EXPECT_EQ(Reported(ExitWith(143), Format::kJson), "143 ");
}

TEST(CommandErrorTest, APlainStatusIsAUsageErrorOrARefusal) {
  EXPECT_EQ(Reported(absl::InvalidArgumentError("bad")), "2 kvctl put: bad\n");
  EXPECT_EQ(Reported(absl::NotFoundError("gone")), "1 kvctl put: gone\n");
  EXPECT_EQ(Reported(AsUsage(absl::NotFoundError("gone"))), "2 kvctl put: gone\n");
}

TEST(CommandErrorTest, TextHasTheNotesAndJsonTheFields) {
  const absl::Status error = WithNote(
      CommandError(
          {.code = kExitNotFound, .reason = "r", .message = "m", .fields = {{"attempts", 2}}}),
      "a note");
  EXPECT_EQ(Reported(error), "4 kvctl put: m\na note\n");
  EXPECT_EQ(Reported(error, Format::kJson),
            R"(4 {"error":{"command":"put","exit_code":4,"reason":"r","outcome":"not-done",)"
            R"("message":"m","attempts":2}})"
            "\n");
}

}  // namespace
}  // namespace quorate::kvctl
