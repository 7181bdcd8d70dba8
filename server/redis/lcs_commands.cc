#include <algorithm>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/handlers.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

// The product of the two lengths. The table takes a bit for each pair.
constexpr size_t kLcsPairsMax = size_t{4096} * 4096;

struct LcsOptions {
  bool length = false;
  bool indexes = false;
  bool with_match_length = false;
  int64_t match_length_min = 0;
};

// Bytes of the common subsequence that are adjacent in both strings.
struct LcsMatch {
  int64_t in_a = 0;
  int64_t in_b = 0;
  int64_t length = 0;
};

absl::StatusOr<LcsOptions> ParseLcsOptions(Arguments words) {
  LcsOptions options;
  for (size_t i = 0; i < words.size(); ++i) {
    if (IsKeyword(words[i], "len")) {
      options.length = true;
    } else if (IsKeyword(words[i], "idx")) {
      options.indexes = true;
    } else if (IsKeyword(words[i], "withmatchlen")) {
      options.with_match_length = true;
    } else if (IsKeyword(words[i], "minmatchlen") && i + 1 < words.size()) {
      ASSIGN_OR_RETURN(options.match_length_min, ParseInteger(words[++i]));
    } else {
      return SyntaxError();
    }
  }
  if (options.length && options.indexes) {
    return CommandError("ERR If you want both the length and indexes, please just use IDX.");
  }
  return options;
}

// Returns the last match first. On a tie it skips a byte of `b`, which gives Redis's choice.
std::vector<LcsMatch> FindLcsMatches(std::string_view a, std::string_view b) {
  std::vector<bool> skips_a(a.size() * b.size());
  std::vector<uint16_t> lengths(a.empty() ? 0 : b.size());  // for the prefix of `a` so far
  for (size_t i = 0; i < a.size() && !b.empty(); ++i) {
    uint16_t diagonal = 0;
    uint16_t left = 0;
    for (size_t j = 0; j < b.size(); ++j) {
      const uint16_t above = lengths[j];
      skips_a[i * b.size() + j] = above > left;
      lengths[j] = left = a[i] == b[j] ? diagonal + 1 : std::max(above, left);
      diagonal = above;
    }
  }
  std::vector<LcsMatch> matches;
  for (int64_t i = std::ssize(a) - 1, j = std::ssize(b) - 1; i >= 0 && j >= 0;) {
    if (a[i] != b[j]) {
      --(skips_a[i * b.size() + j] ? i : j);
      continue;
    }
    if (matches.empty() || matches.back().in_a != i + 1 || matches.back().in_b != j + 1) {
      matches.emplace_back();
    }
    matches.back() = {i--, j--, matches.back().length + 1};
  }
  return matches;
}

void ReplyLcsMatches(std::vector<LcsMatch> matches, const LcsOptions& options, ReplyWriter& reply) {
  std::erase_if(matches,
                [&](const LcsMatch& match) { return match.length < options.match_length_min; });
  reply.Array(matches.size());
  for (const LcsMatch& match : matches) {
    reply.Array(options.with_match_length ? 3 : 2);
    for (const int64_t begin : {match.in_a, match.in_b}) {
      reply.Array(2);
      reply.Integer(begin);
      reply.Integer(begin + match.length - 1);
    }
    if (options.with_match_length) {
      reply.Integer(match.length);
    }
  }
}

absl::Status LongestCommonSubsequence(const Call& call) {
  const auto first = UserKey(call, 1).FindString(Lookup::kRead);
  const std::string a(StringOf(first.value_or(nullptr)));
  const auto second = UserKey(call, 2).FindString(Lookup::kRead);
  if (!first.ok() || !second.ok()) {
    return CommandError("ERR The specified keys must contain string values");
  }
  const std::string_view b = StringOf(*second);
  ASSIGN_OR_RETURN(const LcsOptions options, ParseLcsOptions(call.arguments.subspan(3)));
  if (a.size() * b.size() > kLcsPairsMax) {
    return CommandError(
        fmt::format("ERR String too long for LCS (the product of the lengths is {}, at most {})",
                    a.size() * b.size(), kLcsPairsMax));
  }
  if (!SpendSteps(call.environment, a.size() * b.size())) {
    return absl::OkStatus();
  }
  const std::vector<LcsMatch> matches = FindLcsMatches(a, b);
  std::string common;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
    common.append(a, match->in_a, match->length);
  }
  if (options.indexes) {
    call.reply.Map(2);
    call.reply.Bulk("matches");
    ReplyLcsMatches(matches, options, call.reply);
    call.reply.Bulk("len");
  }
  if (options.indexes || options.length) {
    call.reply.Integer(std::ssize(common));
  } else {
    call.reply.Bulk(common);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> LcsCommands() {
  return {{"lcs", -3, Replying<LongestCommonSubsequence>, kReads, kTwoKeys, CommandSpec::kScans}};
}

}  // namespace quorate::redis
