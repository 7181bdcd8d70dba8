#include "tests/sim/cluster/fault_draw.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <utility>

#include "absl/status/status.h"
#include "tests/sim/cluster/by_time.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Keeps no track of what is down: a fault that does not fit the state it meets (a crash of a
// crashed node) is passed over when its time comes.
class FaultDraw {
 public:
  FaultDraw(const FaultMixOptions& options, SeededRandom random)
      : options_(options), random_(random) {}

  std::vector<Fault> Run() {
    const std::vector<const Kind*> mixture = DrawMixture();
    // Either now and then, or storms of short faults with time in between for all to come to rest.
    const bool storms = Chance(random_, 0.3);
    const Duration gap_max = storms ? milliseconds(200 + UniformBelow(random_, 800))
                                    : milliseconds(2500 + UniformBelow(random_, 7000));
    if (storms) {
      heals_within_ms_ = 1500;
    }
    Duration at = UniformDuration(random_, milliseconds(100), gap_max);
    while (at < options_.length - seconds(1) && !mixture.empty()) {
      if (!storms || at % kStormEvery < kStorm) {
        (this->*mixture[UniformBelow(random_, mixture.size())]->inject)(at);
      }
      at += UniformDuration(random_, milliseconds(100), gap_max);
    }
    if (Chance(random_, 0.5) && MayCome(kStop)) {
      // A node that still hands over when all is healed would be gone afterwards.
      Stop(UniformDuration(random_, Duration(0),
                           std::max<Duration>(options_.length - seconds(5), Duration(0))));
    }
    if (options_.moves && MayCome(kJoint)) {
      CrashesInJoint();
    }
    // Three nodes are a ring as they are: where there are more, one comes beside the mixture too.
    if (options_.nodes > 3 && Chance(random_, 0.5) && MayCome(kRing)) {
      RingOrChain(UniformDuration(random_, Duration(0),
                                  std::max<Duration>(options_.length - seconds(10), Duration(0))));
    }
    // Few runs allow it, so each of those gets one.
    if (!options_.lease && !options_.judges_time && MayCome("freeze")) {
      Freeze(UniformDuration(random_, Duration(0),
                             std::max<Duration>(options_.length - seconds(10), Duration(0))));
    }
    if (options_.buffered) {
      KeepPower();
    }
    AddWhatIsMissing();
    for (const FaultKind kind : {FaultKind::kLink, FaultKind::kClientLink, FaultKind::kFlip,
                                 FaultKind::kReplay, FaultKind::kBandwidth, FaultKind::kHeal}) {
      Add({.at = options_.length, .kind = kind});
    }
    SortByTime(&faults_);
    return std::move(faults_);
  }

  struct Kind {
    std::string_view name;
    void (FaultDraw::*inject)(Duration at);
  };
  static const std::array<Kind, 35> kKinds;
  // Beside the mixture.
  static constexpr std::string_view kStop = "stop";
  static constexpr std::string_view kJoint = "crash-joint";
  static constexpr std::string_view kRing = "ring";

 private:
  // Some come to nothing, say a crash of who is down: of fewer than these a run may see too little.
  static constexpr int64_t kHarmsMin = 10;

  static bool IsHarm(const Fault& fault) {
    switch (fault.kind) {
      case FaultKind::kRestart:
      case FaultKind::kUncut:
      case FaultKind::kHeal:
      case FaultKind::kResume:
      // Of many, one may come to something.
      case FaultKind::kLieSync:
      case FaultKind::kCorrupt:
      case FaultKind::kCorruptEach:
        return false;
      case FaultKind::kLink:
      case FaultKind::kLinkOf:
      case FaultKind::kClientLink:
      case FaultKind::kFlip:
      case FaultKind::kReplay:
      case FaultKind::kBandwidth:
      case FaultKind::kSlowSync:
        return fault.number > 0 || fault.delay_ms > 0;
      case FaultKind::kSlowDisk:
        return fault.number > 1;
      default:
        return true;
    }
  }
  void AddWhatIsMissing() {
    const bool slow_syncs = MayCome("slow-sync");
    const bool slow_only = !MayCome("crash") && (slow_syncs || MayCome("slow-disk"));
    if (!MayCome("crash") && !slow_only) {
      return;
    }
    for (int64_t harms = std::count_if(faults_.begin(), faults_.end(), IsHarm); harms < kHarmsMin;
         ++harms) {
      if (slow_only) {
        const Duration early = UniformDuration(
            random_, Duration(0), std::max<Duration>(options_.length - seconds(20), Duration(0)));
        slow_syncs ? SlowSync(early) : SlowDisk(early);
        continue;
      }
      const uint32_t node = Node();
      const Duration at = UniformDuration(random_, Duration(0), options_.length);
      Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = CrashKind::kProcess});
      Add({.at = Later(at, 3000), .kind = FaultKind::kRestart, .node = node});
    }
  }
  // Of a keyspace that goes without fsync: more nodes than one must not lose power.
  void KeepPower() {
    std::erase_if(faults_, LosesPower);
    // After a clean stop power may be lost by all.
    for (Fault& fault : faults_) {
      if (fault.kind == FaultKind::kCrash) {
        fault.crash = CrashKind::kProcess;
      }
    }
  }

  // Each as often as its weight says. Many kinds hide what one alone would show again and again.
  std::vector<const Kind*> DrawMixture() {
    std::vector<const Kind*> allowed;
    for (const Kind& kind : kKinds) {
      if (MayCome(kind.name)) {
        allowed.push_back(&kind);
      }
    }
    if (allowed.empty()) {
      return allowed;
    }
    const double share = Chance(random_, 0.3) ? 0.08 : 0.4;
    std::vector<const Kind*> mixture;
    for (const Kind* kind : allowed) {
      const uint64_t weight = Chance(random_, share) ? 1 + UniformBelow(random_, 4) : 0;
      mixture.insert(mixture.end(), weight, kind);
    }
    if (mixture.empty()) {
      mixture.push_back(allowed[UniformBelow(random_, allowed.size())]);
    }
    return mixture;
  }

  [[nodiscard]] bool MayCome(std::string_view name) const {
    return options_.kinds.empty() ||
           std::find(options_.kinds.begin(), options_.kinds.end(), name) != options_.kinds.end();
  }
  uint32_t Node() { return 1 + static_cast<uint32_t>(UniformBelow(random_, options_.nodes)); }
  // Half of the time whoever leads something.
  Fault Aimed(Duration at, FaultKind kind) {
    Fault fault{.at = at, .kind = kind};
    if (Chance(random_, 0.5)) {
      fault.leader_of = static_cast<uint32_t>(UniformBelow(random_, options_.partitions));
    } else {
      fault.node = Node();
    }
    return fault;
  }
  std::vector<uint32_t> Shuffled() {
    std::vector<uint32_t> nodes(options_.nodes);
    std::iota(nodes.begin(), nodes.end(), 1);
    for (size_t i = nodes.size(); i > 1; --i) {
      std::swap(nodes[i - 1], nodes[UniformBelow(random_, i)]);
    }
    return nodes;
  }
  double Below(uint64_t bound) { return static_cast<double>(UniformBelow(random_, bound)); }
  // From 10^-least to 10^-most of all.
  double RareShare(double most, double least) {
    return std::pow(10.0, -most - (least - most) * UniformUnit(random_));
  }

  void Add(Fault fault) {
    fault.at = std::min(fault.at, options_.length);
    faults_.push_back(std::move(fault));
  }
  Duration Later(Duration at, int64_t ms_max) {
    return at + UniformDuration(random_, milliseconds(50),
                                milliseconds(std::min(ms_max, heals_within_ms_)));
  }
  // Who it was is not known before: whoever does not need it passes it over.
  void ForAll(Duration at, FaultKind kind) {
    for (uint32_t node = 1; node <= options_.nodes; ++node) {
      Add({.at = at, .kind = kind, .node = node});
    }
  }

  // --- Processes and machines ---
  CrashKind How() {
    constexpr std::array kHow = {CrashKind::kPowerLoss, CrashKind::kProcess,
                                 CrashKind::kPowerLossWorst};
    return kHow[UniformBelow(random_, kHow.size())];
  }
  void CrashOne(Duration at) { Crash(at, Node()); }
  void Crash(Duration at, uint32_t node) {
    Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = How()});
    Add({.at = Later(at, 3000), .kind = FaultKind::kRestart, .node = node});
  }
  void CrashLeader(Duration at) {
    Fault fault = Aimed(at, FaultKind::kCrash);
    fault.crash = How();
    Add(std::move(fault));
    ForAll(Later(at, 3000), FaultKind::kRestart);
  }
  void CrashAll(Duration at) {
    for (uint32_t node = 1; node <= options_.nodes; ++node) {
      Crash(at, node);
    }
  }
  // For longer than the workloads' ttls. More than one would leave too little time for work.
  void StopAll(Duration at) {
    if (std::exchange(has_stopped_all_, true)) {
      return CrashOne(at);
    }
    for (uint32_t node = 1; node <= options_.nodes; ++node) {
      Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = How()});
      Add({.at = Later(at, 1000) + seconds(6), .kind = FaultKind::kRestart, .node = node});
    }
  }
  // One after the other, so that the next one goes while the last one comes back.
  void CrashSome(Duration at) {
    const std::vector<uint32_t> nodes = Shuffled();
    const uint64_t count = 1 + UniformBelow(random_, nodes.size());
    for (uint64_t i = 0; i < count; ++i) {
      Crash(at, nodes[i]);
      at = Later(at, 1500);
    }
  }
  void CrashWithHoles(Duration at) {
    const uint32_t node = Node();
    Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = CrashKind::kPowerLossHoles});
    Add({.at = Later(at, 3000), .kind = FaultKind::kRestart, .node = node});
  }
  // Harms nobody. What is off afterwards may lose power.
  void Stop(Duration at) {
    const uint32_t node = Node();
    const CrashKind then = Chance(random_, 0.5) ? CrashKind::kPowerLossWorst : CrashKind::kProcess;
    Add({.at = at, .kind = FaultKind::kStop, .node = node, .crash = then});
    Add({.at = Later(at, 4000) + seconds(2), .kind = FaultKind::kRestart, .node = node});
  }
  void CrashAtDisk(Duration at) {
    const uint32_t node = Node();
    Add({.at = at, .kind = FaultKind::kCrashAtDisk, .node = node, .number = 1 + Below(60)});
    Add({.at = Later(at, 4000) + seconds(1), .kind = FaultKind::kRestart, .node = node});
  }
  void CrashAtSend(Duration at) {
    Fault fault = Aimed(at, FaultKind::kCrashAtSend);
    fault.number = 1 + Below(60);
    Add(std::move(fault));
    ForAll(Later(at, 4000) + seconds(1), FaultKind::kRestart);
  }
  // Again and again in its recovery.
  void CrashAtStart(Duration at) {
    const uint32_t node = Node();
    Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = How()});
    for (uint64_t i = UniformBelow(random_, 3) + 1; i > 0; --i) {
      at = Later(at, 1000);
      Add({.at = at, .kind = FaultKind::kRestartCrash, .node = node, .number = 1 + Below(80)});
    }
    Add({.at = Later(at, 4000), .kind = FaultKind::kRestart, .node = node});
  }
  // Three, since such a configuration is left again within milliseconds: no other crash meets one.
  void CrashesInJoint() {
    const Duration last = std::max<Duration>(options_.length - seconds(9), seconds(1));
    for (int i = 0; i < 3; ++i) {
      const Duration at = UniformDuration(random_, milliseconds(100), last);
      Add({.at = at, .kind = FaultKind::kCrashJoint, .number = 1 + Below(100)});
      ForAll(Later(at, 4000) + seconds(4), FaultKind::kRestart);
    }
  }
  void Pause(Duration at) {
    Add(Aimed(at, FaultKind::kPause));
    ForAll(Later(at, Chance(random_, 0.1) ? 20'000 : 5000), FaultKind::kResume);
  }
  // Near an election time-out and beyond it, where what was promised runs out.
  void Stall(Duration at) {
    for (const FaultKind kind : {FaultKind::kStallRead, FaultKind::kStallSync}) {
      Fault fault = Aimed(at, kind);
      fault.number = 1 + Below(kind == FaultKind::kStallRead ? 200 : 10);
      fault.delay_ms = 100 + Below(2500);
      Add(std::move(fault));
      at = Later(at, 3000);
    }
  }

  // --- Partitions ---
  // All at once; or, what was cut at once, link by link in random order.
  void HealLinks(Duration at) {
    if (Chance(random_, 0.5)) {
      for (const uint32_t from : Shuffled()) {
        for (const uint32_t to : Shuffled()) {
          if (from == to) {
            continue;
          }
          at += UniformDuration(random_, Duration(0), milliseconds(400));
          Add({.at = at, .kind = FaultKind::kUncut, .node = from, .other = to});
        }
      }
    }
    Add({.at = at, .kind = FaultKind::kHeal});
  }
  void Isolate(Duration at) {
    Add(Aimed(at, FaultKind::kIsolate));
    HealLinks(Later(at, 5000));
  }
  void Strand(Duration at) {
    Add(Aimed(at, FaultKind::kStrand));
    Add({.at = Later(at, 5000), .kind = FaultKind::kHeal});
  }
  void Split(Duration at) {
    std::vector<uint32_t> side = Shuffled();
    side.resize(std::max<size_t>(side.size() / 2, 1));
    Add({.at = at, .kind = FaultKind::kSplit, .nodes = std::move(side)});
    HealLinks(Later(at, 5000));
  }
  void Bridge(Duration at) {
    Add(Aimed(at, FaultKind::kBridge));
    HealLinks(Later(at, 5000));
  }
  void RingOrChain(Duration at) {
    Add({.at = at,
         .kind = Chance(random_, 0.5) ? FaultKind::kRing : FaultKind::kChain,
         .nodes = Shuffled()});
    HealLinks(Later(at, 5000));
  }
  void CutSome(Duration at) {
    for (uint64_t links = 1 + UniformBelow(random_, 3); links > 0; --links) {
      const std::vector<uint32_t> nodes = Shuffled();
      if (nodes.size() < 2) {
        return;
      }
      Add({.at = at, .kind = FaultKind::kCut, .node = nodes[0], .other = nodes[1]});
    }
    Add({.at = Later(at, 5000), .kind = FaultKind::kHeal});
  }
  // One link, both ways, comes and goes.
  void Flap(Duration at) {
    const std::vector<uint32_t> nodes = Shuffled();
    if (nodes.size() < 2) {
      return;
    }
    const Duration end = Later(at, 5000);
    const int64_t phase_max_ms = 100 + static_cast<int64_t>(UniformBelow(random_, 2000));
    for (bool cut = true; at < end; cut = !cut) {
      const FaultKind kind = cut ? FaultKind::kCut : FaultKind::kUncut;
      Add({.at = at, .kind = kind, .node = nodes[0], .other = nodes[1]});
      Add({.at = at, .kind = kind, .node = nodes[1], .other = nodes[0]});
      at = Later(at, phase_max_ms);
    }
    Add({.at = at, .kind = FaultKind::kUncut, .node = nodes[0], .other = nodes[1]});
    Add({.at = at, .kind = FaultKind::kUncut, .node = nodes[1], .other = nodes[0]});
  }

  // --- Links ---
  void Link(Duration at) {
    const bool harsh = Chance(random_, 0.1);
    Add({.at = at,
         .kind = FaultKind::kLink,
         .number = Below(harsh ? 500 : 300) / 1000,
         .delay_ms = Below(harsh ? 1000 : 100)});
    Add({.at = Later(at, 6000), .kind = FaultKind::kLink});
  }
  void LinkOf(Duration at) {
    const std::vector<uint32_t> nodes = Shuffled();
    if (nodes.size() < 2) {
      return;
    }
    Add({.at = at,
         .kind = FaultKind::kLinkOf,
         .node = nodes[0],
         .other = nodes[1],
         .number = Below(1000) / 1000,
         .delay_ms = Below(1000)});
    Add({.at = Later(at, 5000), .kind = FaultKind::kLinkOf, .node = nodes[0], .other = nodes[1]});
  }
  void ClientLink(Duration at) {
    Add({.at = at,
         .kind = FaultKind::kClientLink,
         .number = Below(100) / 1000,
         .delay_ms = Below(100)});
    Add({.at = Later(at, 6000), .kind = FaultKind::kClientLink});
  }
  void Flip(Duration at) {
    Add({.at = at, .kind = FaultKind::kFlip, .number = RareShare(1, 4)});
    Add({.at = Later(at, 5000), .kind = FaultKind::kFlip});
  }
  void Replay(Duration at) {
    Add({.at = at, .kind = FaultKind::kReplay, .number = RareShare(0.5, 3)});
    Add({.at = Later(at, 15'000), .kind = FaultKind::kReplay});
  }
  void Bandwidth(Duration at) {
    Add({.at = at, .kind = FaultKind::kBandwidth, .number = 20'000 + Below(200'000)});
    Add({.at = Later(at, 5000), .kind = FaultKind::kBandwidth});
  }

  // --- Clocks ---
  uint32_t NodeOfWrongWall() {
    wrong_wall_ = options_.judges_time && wrong_wall_ != 0 ? wrong_wall_ : Node();
    return wrong_wall_;
  }
  void Clock(Duration at) {
    if (Chance(random_, 0.3)) {
      const uint32_t node = NodeOfWrongWall();
      return Add({.at = at, .kind = FaultKind::kWall, .node = node, .number = Below(7200) - 3600});
    }
    if (Chance(random_, 0.3)) {
      const uint32_t node = NodeOfWrongWall();
      Add({.at = at,
           .kind = FaultKind::kWallRate,
           .node = node,
           .number = 0.5 + Below(1000) / 1e3});
      return Add(
          {.at = Later(at, 10'000), .kind = FaultKind::kWallRate, .node = node, .number = 1});
    }
    // Half the bound to each side of true time, so that two clocks differ by at most the bound.
    const double half = options_.lease ? options_.clock_drift_max * 0.49 : 0.5;
    Add({.at = at,
         .kind = FaultKind::kRate,
         .node = Node(),
         .number = 1.0 - half + 2 * half * UniformUnit(random_)});
  }
  // A time service then sets the wall clock right.
  void Freeze(Duration at) {
    if (options_.lease || options_.judges_time) {
      return Pause(at);
    }
    const uint32_t node = Node();
    const auto length = seconds(1 + UniformBelow(random_, 4));
    const auto length_s = static_cast<double>(length.count());
    Add({.at = at, .kind = FaultKind::kFreeze, .node = node, .delay_ms = 1000 * length_s});
    Add({.at = Later(at + length, 500),
         .kind = FaultKind::kWall,
         .node = node,
         .number = length_s});
  }
  void ClockBackAtRestart(Duration at) {
    const uint32_t node = NodeOfWrongWall();
    Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = How()});
    at = Later(at, 3000);
    Add({.at = at, .kind = FaultKind::kWall, .node = node, .number = -1 - Below(3600)});
    Add({.at = at, .kind = FaultKind::kRestart, .node = node});
  }

  // --- Disks ---
  // The node refuses writes from then on; whoever runs it starts it anew.
  void FailSync(Duration at) {
    const uint32_t node = Node();
    Add({.at = at, .kind = FaultKind::kFailSync, .node = node, .number = 1});
    const Duration noticed = Later(at, 4000);
    Add({.at = noticed, .kind = FaultKind::kCrash, .node = node, .crash = CrashKind::kPowerLoss});
    Add({.at = Later(noticed, 1000), .kind = FaultKind::kRestart, .node = node});
  }
  void SlowSync(Duration at) {
    // Whoever has waited for such a disk trusts it again only after a while.
    if (at > options_.length - seconds(20)) {
      return;
    }
    const uint32_t node = Node();
    Add({.at = at, .kind = FaultKind::kSlowSync, .node = node, .delay_ms = 50 + Below(5000)});
    Add({.at = Later(at, 10'000), .kind = FaultKind::kSlowSync, .node = node});
  }
  // An fsync takes up to a tenth of a second, which is no reason to give anybody up.
  void SlowDisk(Duration at) {
    const uint32_t node = Node();
    Add({.at = at, .kind = FaultKind::kSlowDisk, .node = node, .number = 2 + Below(49)});
    Add({.at = Later(at, 10'000), .kind = FaultKind::kSlowDisk, .node = node, .number = 1});
  }
  // As after a failed sync; in the end somebody makes room, or mends it, and starts it anew.
  void FillOrBreak(Duration at) {
    const uint32_t node = Node();
    Add({.at = at,
         .kind = Chance(random_, 0.6) ? FaultKind::kFill : FaultKind::kIoError,
         .node = node});
    Crash(Later(at, 6000), node);
  }

  // Met by a node that runs, or that starts; in the end somebody mends the disk and starts it anew.
  void ReadOrRenameError(Duration at) {
    Fault fault{.at = at, .kind = FaultKind::kRenameError, .node = Node()};
    if (Chance(random_, 0.6)) {
      fault.kind = FaultKind::kReadError;
      fault.number = std::max(0.001, RareShare(0, 3));
    }
    const uint32_t node = fault.node;
    const bool down = Chance(random_, 0.5);
    if (down) {
      Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = How()});
    }
    Add(std::move(fault));
    if (down) {
      Add({.at = Later(at, 1000), .kind = FaultKind::kRestart, .node = node});
    }
    Crash(Later(at, 6000) + seconds(1), node);
  }
  // Of a node that is down, or that comes to read it later: at its next start at the latest.
  void Corrupt(Duration at) {
    const uint32_t node = Node();
    Fault fault{.at = at, .kind = FaultKind::kCorrupt, .node = node, .number = Below(1000) / 1000};
    // Mostly what holds data; also from the first byte on, and near the end, where a file says
    // where its parts are.
    constexpr std::array<std::string_view, 3> kData = {kWriteAheadLog, "log/*.sst", "data/*.sst"};
    fault.file = Chance(random_, 0.6) ? kData[UniformBelow(random_, kData.size())]
                                      : kFileKinds[UniformBelow(random_, kFileKinds.size())];
    if (Chance(random_, 0.3)) {
      fault.number = Chance(random_, 0.5) ? 0 : 0.999;
    }
    fault.harm = static_cast<FileHarm>(UniformBelow(random_, 3));
    const bool down = Chance(random_, 0.5) || fault.harm == FileHarm::kCut;
    // The write-ahead log is damaged when its node has just been killed (fault_schedule.h).
    if (fault.file == kWriteAheadLog) {
      return Add(std::move(fault));
    }
    if (down) {
      Add({.at = at, .kind = FaultKind::kCrash, .node = node, .crash = How()});
      Add(std::move(fault));
      return Add({.at = Later(at, 3000), .kind = FaultKind::kRestart, .node = node});
    }
    Add(std::move(fault));
    Crash(Later(at, 6000), node);
  }
  void CorruptEach(Duration at) {
    // There is no partition for each node.
    if (options_.partitions < options_.nodes) {
      return CrashAll(at);
    }
    Add({.at = at,
         .kind = FaultKind::kCorruptEach,
         .file = Chance(random_, 0.5) ? "log/*.sst" : "data/*.sst"});
    for (const uint32_t node : Shuffled()) {
      at = Later(at, 1000);
      Add({.at = at, .kind = FaultKind::kRestart, .node = node});
    }
  }
  void LieSync(Duration at) {
    constexpr std::array kHow = {CrashKind::kPowerLoss, CrashKind::kPowerLossHoles,
                                 CrashKind::kPowerLossWorst};
    Add({.at = at,
         .kind = FaultKind::kLieSync,
         .node = Node(),
         .crash = kHow[UniformBelow(random_, kHow.size())],
         .delay_ms = 100 + Below(5000)});
  }

  static constexpr Duration kStormEvery = seconds(12);
  static constexpr Duration kStorm = seconds(4);

  const FaultMixOptions& options_;
  SeededRandom random_;
  int64_t heals_within_ms_ = 20'000;
  uint32_t wrong_wall_ = 0;
  bool has_stopped_all_ = false;
  std::vector<Fault> faults_;
};

const std::array<FaultDraw::Kind, 35> FaultDraw::kKinds = {{
    {"crash", &FaultDraw::CrashOne},
    {"crash-leader", &FaultDraw::CrashLeader},
    {"crash-some", &FaultDraw::CrashSome},
    {"crash-all", &FaultDraw::CrashAll},
    {"crash-at-disk", &FaultDraw::CrashAtDisk},
    {"crash-at-send", &FaultDraw::CrashAtSend},
    {"crash-at-start", &FaultDraw::CrashAtStart},
    {"pause", &FaultDraw::Pause},
    {"stall", &FaultDraw::Stall},
    {"isolate", &FaultDraw::Isolate},
    {"strand", &FaultDraw::Strand},
    {"split", &FaultDraw::Split},
    {"bridge", &FaultDraw::Bridge},
    {"ring", &FaultDraw::RingOrChain},
    {"cut", &FaultDraw::CutSome},
    {"flap", &FaultDraw::Flap},
    {"link", &FaultDraw::Link},
    {"link-of", &FaultDraw::LinkOf},
    {"client-link", &FaultDraw::ClientLink},
    {"flip", &FaultDraw::Flip},
    {"replay", &FaultDraw::Replay},
    {"bandwidth", &FaultDraw::Bandwidth},
    {"clock", &FaultDraw::Clock},
    {"clock-back", &FaultDraw::ClockBackAtRestart},
    {"fail-sync", &FaultDraw::FailSync},
    {"slow-sync", &FaultDraw::SlowSync},
    {"slow-disk", &FaultDraw::SlowDisk},
    {"fill", &FaultDraw::FillOrBreak},
    {"read-error", &FaultDraw::ReadOrRenameError},
    {"crash-holes", &FaultDraw::CrashWithHoles},
    {"corrupt", &FaultDraw::Corrupt},
    {"corrupt-each", &FaultDraw::CorruptEach},
    {"lie-sync", &FaultDraw::LieSync},
    {"stop-all", &FaultDraw::StopAll},
    {"freeze", &FaultDraw::Freeze},
}};

}  // namespace

std::vector<std::string_view> FaultKindNames() {
  std::vector<std::string_view> names = {FaultDraw::kStop, FaultDraw::kJoint};
  for (const FaultDraw::Kind& kind : FaultDraw::kKinds) {
    names.push_back(kind.name);
  }
  return names;
}

absl::StatusOr<std::vector<Fault>> DrawFaults(const FaultMixOptions& options, SeededRandom random) {
  const std::vector<std::string_view> known = FaultKindNames();
  for (const std::string& name : options.kinds) {
    if (std::find(known.begin(), known.end(), name) == known.end()) {
      return absl::InvalidArgumentError("no such kind of fault: " + name);
    }
  }
  std::vector<Fault> faults = FaultDraw(options, random).Run();
  // As their text says, which has fewer digits: a run with what was drawn would be another one.
  for (Fault& fault : faults) {
    fault = *ParseFault(ToText(fault));
  }
  return faults;
}

}  // namespace quorate::sim
