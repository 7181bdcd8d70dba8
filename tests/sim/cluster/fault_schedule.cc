#include "tests/sim/cluster/fault_schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "absl/status/status.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr double kNumberMax = 1e9;
constexpr uint64_t kNodeMax = 1000;

// Arguments, in order: n a node or a partition's leader, o another node, s several nodes, c how it
// crashes, 0 to 5 the number with so many digits, m milliseconds, f a kind of file, h its harm.
struct KindText {
  FaultKind kind;
  std::string_view name;
  std::string_view arguments;
};
constexpr std::array kKindTexts = {
    KindText{FaultKind::kCrash, "crash", "nc"},
    KindText{FaultKind::kCrashAtDisk, "crash-at-disk", "n0"},
    KindText{FaultKind::kCrashAtSend, "crash-at-send", "n0"},
    KindText{FaultKind::kCrashJoint, "crash-joint", "0"},
    KindText{FaultKind::kStop, "stop", "nc"},
    KindText{FaultKind::kRestart, "restart", "n"},
    KindText{FaultKind::kRestartCrash, "restart-crash", "n0"},
    KindText{FaultKind::kIsolate, "isolate", "n"},
    KindText{FaultKind::kStrand, "strand", "n"},
    KindText{FaultKind::kSplit, "split", "s"},
    KindText{FaultKind::kBridge, "bridge", "n"},
    KindText{FaultKind::kRing, "ring", "s"},
    KindText{FaultKind::kChain, "chain", "s"},
    KindText{FaultKind::kCut, "cut", "no"},
    KindText{FaultKind::kUncut, "uncut", "no"},
    KindText{FaultKind::kHeal, "heal", ""},
    KindText{FaultKind::kPause, "pause", "n"},
    KindText{FaultKind::kResume, "resume", "n"},
    KindText{FaultKind::kStallRead, "stall-read", "n0m"},
    KindText{FaultKind::kStallSync, "stall-sync", "n0m"},
    KindText{FaultKind::kFreeze, "freeze", "nm"},
    KindText{FaultKind::kLink, "link", "3m"},
    KindText{FaultKind::kLinkOf, "link-of", "no3m"},
    KindText{FaultKind::kClientLink, "client-link", "3m"},
    KindText{FaultKind::kFlip, "flip", "4"},
    KindText{FaultKind::kReplay, "replay", "4"},
    KindText{FaultKind::kBandwidth, "bandwidth", "0"},
    KindText{FaultKind::kWall, "wall", "n0"},
    KindText{FaultKind::kWallRate, "wall-rate", "n5"},
    KindText{FaultKind::kRate, "rate", "n5"},
    KindText{FaultKind::kFailSync, "fail-sync", "n0"},
    KindText{FaultKind::kSlowSync, "slow-sync", "nm"},
    KindText{FaultKind::kSlowDisk, "slow-disk", "n0"},
    KindText{FaultKind::kFill, "fill", "n"},
    KindText{FaultKind::kIoError, "io-error", "n"},
    KindText{FaultKind::kReadError, "read-error", "n3"},
    KindText{FaultKind::kRenameError, "rename-error", "n"},
    KindText{FaultKind::kCorrupt, "corrupt", "nfh3"},
    KindText{FaultKind::kCorruptEach, "corrupt-each", "f"},
    KindText{FaultKind::kLieSync, "lie-sync", "ncm"},
    KindText{FaultKind::kSqueeze, "squeeze", "n0"},
    KindText{FaultKind::kUpgrade, "upgrade", ""},
    KindText{FaultKind::kLoseDisk, "lose-disk", "n"},
};
struct CrashName {
  CrashKind kind;
  std::string_view name;
};
constexpr std::array kCrashNames = {
    CrashName{CrashKind::kPowerLoss, "power"}, CrashName{CrashKind::kProcess, "process"},
    CrashName{CrashKind::kPowerLossHoles, "holes"}, CrashName{CrashKind::kPowerLossWorst, "worst"}};
struct HarmName {
  FileHarm harm;
  std::string_view name;
};
constexpr std::array kHarmNames = {HarmName{FileHarm::kTurned, "turned"},
                                   HarmName{FileHarm::kZeroed, "zeroed"},
                                   HarmName{FileHarm::kCut, "cut"}};
constexpr std::string_view kLeaderOf = "leader:";

const KindText& TextOf(FaultKind kind) {
  return *std::find_if(kKindTexts.begin(), kKindTexts.end(),
                       [&](const KindText& each) { return each.kind == kind; });
}

bool ParseNode(std::string_view word, uint32_t* node) {
  const auto number = ParseNumber(word);
  if (!number.ok() || *number > kNodeMax) {
    return false;
  }
  *node = static_cast<uint32_t>(*number);
  return true;
}

bool ParseNodes(std::string_view word, std::vector<uint32_t>* nodes) {
  while (true) {
    const size_t comma = word.find(',');
    if (!ParseNode(word.substr(0, comma), &nodes->emplace_back())) {
      return false;
    }
    if (comma == std::string_view::npos) {
      return true;
    }
    word.remove_prefix(comma + 1);
  }
}

bool ParseDecimal(const std::string& word, double* value) {
  const char* const end = word.data() + word.size();
  const auto [stop, error] = std::from_chars(word.data(), end, *value, std::chars_format::fixed);
  return error == std::errc() && stop == end && *value >= -kNumberMax && *value <= kNumberMax;
}

bool ParseArgument(char argument, const std::string& word, Fault* fault) {
  switch (argument) {
    case 'n':
      if (!word.starts_with(kLeaderOf)) {
        return ParseNode(word, &fault->node);
      }
      return ParseNode(word.substr(kLeaderOf.size()), &fault->leader_of.emplace());
    case 'o':
      return ParseNode(word, &fault->other);
    case 's':
      return ParseNodes(word, &fault->nodes);
    case 'm':
      return ParseDecimal(word, &fault->delay_ms);
    case 'c': {
      const auto* const crash = std::find_if(kCrashNames.begin(), kCrashNames.end(),
                                             [&](const CrashName& c) { return word == c.name; });
      if (crash == kCrashNames.end()) {
        return false;
      }
      fault->crash = crash->kind;
      return true;
    }
    case 'f':
      fault->file = word;
      return std::find(kFileKinds.begin(), kFileKinds.end(), word) != kFileKinds.end();
    case 'h': {
      const auto* const harm = std::find_if(kHarmNames.begin(), kHarmNames.end(),
                                            [&](const HarmName& h) { return word == h.name; });
      if (harm == kHarmNames.end()) {
        return false;
      }
      fault->harm = harm->harm;
      return true;
    }
    default:
      return ParseDecimal(word, &fault->number);
  }
}

std::string ArgumentText(char argument, const Fault& fault) {
  switch (argument) {
    case 'n':
      return fault.leader_of ? fmt::format("{}{}", kLeaderOf, *fault.leader_of)
                             : fmt::to_string(fault.node);
    case 'o':
      return fmt::to_string(fault.other);
    case 's':
      return fmt::format("{}", fmt::join(fault.nodes, ","));
    case 'm':
      return fmt::format("{:.0f}", fault.delay_ms);
    case 'c':
      return std::string(
          std::find_if(kCrashNames.begin(), kCrashNames.end(), [&](const CrashName& c) {
            return fault.crash == c.kind;
          })->name);
    case 'f':
      return fault.file;
    case 'h':
      return std::string(std::find_if(kHarmNames.begin(), kHarmNames.end(), [&](const HarmName& h) {
                           return fault.harm == h.harm;
                         })->name);
    default:
      return fmt::format("{:.{}f}", fault.number, argument - '0');
  }
}

}  // namespace

bool LosesPower(const Fault& fault) {
  return fault.kind == FaultKind::kCrashAtDisk || fault.kind == FaultKind::kCrashAtSend ||
         fault.kind == FaultKind::kRestartCrash || fault.kind == FaultKind::kFailSync ||
         fault.kind == FaultKind::kCrashJoint || fault.kind == FaultKind::kLieSync ||
         // What the disk did not take counts as lost, too.
         fault.kind == FaultKind::kIoError || fault.kind == FaultKind::kReadError ||
         fault.kind == FaultKind::kRenameError ||
         // Of what was not synced yet no other node could tell.
         (fault.kind == FaultKind::kCorrupt && fault.file == kWriteAheadLog);
}

std::string_view NameOf(FaultKind kind) { return TextOf(kind).name; }

absl::StatusOr<Fault> ParseFault(std::string_view line) {
  const std::vector<std::string> words = WordsOf(line);
  if (words.size() < 3 || words[0] != "at") {
    return absl::InvalidArgumentError("expected 'at SECONDSs KIND …'");
  }
  const auto at = ParseSeconds(words[1]);
  if (!at.ok()) {
    return at.status();
  }
  const auto* const kind =
      std::find_if(kKindTexts.begin(), kKindTexts.end(),
                   [&](const KindText& each) { return words[2] == each.name; });
  if (kind == kKindTexts.end()) {
    return absl::InvalidArgumentError("no such fault: " + words[2]);
  }
  Fault fault{.at = *at, .kind = kind->kind};
  size_t next = 3;
  for (const char argument : kind->arguments) {
    if (next == words.size()) {
      return absl::InvalidArgumentError("an argument is missing");
    }
    if (!ParseArgument(argument, words[next], &fault)) {
      return absl::InvalidArgumentError("no such argument of " + words[2] + ": " + words[next]);
    }
    ++next;
  }
  if (next < words.size()) {
    return absl::InvalidArgumentError("one argument too many");
  }
  return fault;
}

std::string ToText(const Fault& fault) {
  const KindText& kind = TextOf(fault.kind);
  std::string text = fmt::format("at {} {}", SecondsText(fault.at), kind.name);
  for (const char argument : kind.arguments) {
    text += " " + ArgumentText(argument, fault);
  }
  return text;
}

}  // namespace quorate::sim
