#include "tools/kvctl/admin/wait_loop.h"

#include <chrono>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "nlohmann/json.hpp"

namespace quorate::kvctl {
namespace {

class WaitLoopTest : public testing::Test {
 protected:
  static GlobalOptions InJson() {
    GlobalOptions options;
    options.format = Format::kJson;
    return options;
  }
  static client::Result Failure(client::Reason reason) {
    return {.status = absl::DeadlineExceededError("too late; nothing was applied; node 2 is slow"),
            .outcome = client::Outcome::kNotDone,
            .reason = reason};
  }
  // Runs a wait whose looks fail for these reasons, and then see its end.
  absl::Status WaitThrough(const std::vector<client::Reason>& reasons) {
    size_t looks = 0;
    const auto look = [&] {
      return looks < reasons.size() ? WaitState::Unseen(Failure(reasons[looks++]))
                                    : WaitState::Ended();
    };
    return WaitUntilEnded(context_, WaitState::Pending([] { return "a move"; }), look,
                          std::chrono::milliseconds(0));
  }
  template <class Fail>
  nlohmann::json ErrorOf(const Fail& fail) {
    testing::internal::CaptureStderr();
    const int code = context_.Report(fail());
    nlohmann::json error = nlohmann::json::parse(testing::internal::GetCapturedStderr())["error"];
    EXPECT_EQ(error["exit_code"], code);
    return error;
  }

  Context context_{InJson()};
};

TEST_F(WaitLoopTest, OutlastsAClusterThatDoesNotAnswer) {
  EXPECT_EQ(WaitThrough({client::Reason::kUnreachable, client::Reason::kDeadline,
                         client::Reason::kCannotServe, client::Reason::kOverloaded}),
            absl::OkStatus());
}

TEST_F(WaitLoopTest, DoesNotLookAgainOnceItHasEnded) {
  EXPECT_EQ(
      context_.Report(WaitUntilEnded(context_, WaitState::Ended(ExitWith(kExitDegraded)), nullptr)),
      kExitDegraded);
}

TEST_F(WaitLoopTest, OnlyAFailureOfTheFirstRoundEndsAWatch) {
  for (const int failing : {1, 2, 3}) {
    int rounds = 0;
    const absl::Status status = ShowRepeatedly(context_, {}, 3, [&] {
      return ExitWith(++rounds == failing ? kExitUnreachable : kExitDone);
    });
    EXPECT_EQ(rounds, failing == 1 ? 1 : 3);
    EXPECT_EQ(status.ok(), failing == 2);
  }
}

TEST_F(WaitLoopTest, AWaitThatChangedNothingKeepsTheCodeOfItsFailure) {
  const auto error = ErrorOf([this] { return WaitThrough({client::Reason::kNotAuthorised}); });
  EXPECT_EQ(error["exit_code"], kExitNotAuthorised);
  EXPECT_EQ(error["outcome"], "not-done");
  EXPECT_EQ(error["message"], "too late; nothing was applied; node 2 is slow");
}

TEST_F(WaitLoopTest, GivingUpDoesNotDenyAnAcceptedChange) {
  context_.NoteApplied("the move was accepted");
  const auto error = ErrorOf([this] { return WaitThrough({client::Reason::kNotAuthorised}); });
  EXPECT_EQ(error["exit_code"], kExitUnknown);
  EXPECT_EQ(error["outcome"], "unknown");
  EXPECT_EQ(error["reason"], "not-authorised");
  EXPECT_EQ(error["message"], "too late; node 2 is slow; the move was accepted");
}

TEST_F(WaitLoopTest, NoLaterStepDeniesAnEarlierOne) {
  context_.NoteApplied("node 3 was removed");
  for (const ExitCode code : {kExitUnreachable, kExitNotAuthorised, kExitCannotServe}) {
    const auto error = ErrorOf([&] { return CommandError(code, "any", "it failed"); });
    EXPECT_EQ(error["exit_code"], kExitUnknown);
    EXPECT_EQ(error["message"], "it failed; node 3 was removed");
    EXPECT_EQ(context_.Report(ExitWith(code)), kExitUnknown) << "an error that was printed before";
  }
  // Its code promises nothing, but its words did.
  const auto busy =
      ErrorOf([this] { return context_.Check(Failure(client::Reason::kOverloaded)); });
  EXPECT_EQ(busy["exit_code"], kExitRefused);
  EXPECT_EQ(busy["message"], "too late; node 2 is slow; node 3 was removed");
}

TEST_F(WaitLoopTest, AChangeThatWasCancelledIsStillReportedSo) {
  context_.NoteApplied("the move goes on");
  const auto error = ErrorOf([] { return CommandError(kExitRefused, "any", "cancelled"); });
  EXPECT_EQ(error["exit_code"], kExitRefused);
  EXPECT_EQ(error["message"], "cancelled");
}

}  // namespace
}  // namespace quorate::kvctl
