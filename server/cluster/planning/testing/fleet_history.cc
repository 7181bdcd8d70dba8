#include "server/cluster/planning/testing/fleet_history.h"

#include <algorithm>
#include <map>
#include <optional>
#include <sstream>
#include <utility>

#include "common/random.h"
#include "fmt/format.h"
#include "server/cluster/planning/testing/fleet.h"

namespace quorate::fakes {

using internal::v1::ClusterCommand;

namespace {

constexpr int kNodesMax = 12;
constexpr int kNodesInTheEnd = 7;
constexpr int64_t kMebibyte = 1 << 20;

GroupsGo GroupsGoOf(const std::string& word) {
  static const std::map<std::string, GroupsGo> words = {{"even", GroupsGo::kEven},
                                                        {"odd", GroupsGo::kOdd},
                                                        {"untold", GroupsGo::kUntold},
                                                        {"none", GroupsGo::kNone}};
  const auto found = words.find(word);
  return found == words.end() ? GroupsGo::kAll : found->second;
}

// One history, while it is played.
class Player {
 public:
  Player(const std::set<Fault>& known, MoveTally* tally) : known_(known), tally_(tally) {}

  void Line(const std::string& line) {
    std::istringstream words(line);
    std::string what;
    words >> what;
    if (what == "node") {
      std::string zone;
      uint32_t weight = 1;
      words >> zone >> weight;
      Join(zone == "-" ? "" : zone, std::max(weight, 1u));
    } else if (fleet_.state().epoch() == 0) {
      return;
    } else if (what == "raft" || what == "quorum") {
      Create(what == "raft", &words);
    } else if (what == "run") {
      int rounds = 0;
      std::string go;
      std::string unmeasured;
      words >> rounds >> go >> unmeasured;
      for (; rounds > 0 && !IsOver(); --rounds) {
        moved_.clear();
        Round(GroupsGoOf(go), /*measured=*/unmeasured.empty());
      }
    } else if (what == "late") {
      late_ = NextSteps(fleet_.state(), fleet_.Sights());
    } else {
      Happen(what, &words);
    }
  }

  void ComeToRest() {
    if (fleet_.state().epoch() == 0) {
      return;
    }
    ApplyLate();
    const NodeObservations observed = fleet_.Sights();
    for (const internal::v1::NodeRecord& record : fleet_.state().nodes()) {
      const NodeId node_id(record.node().node_id());
      if (!observed.at(node_id).alive) {
        fleet_.SetLife(node_id, NodeLife::kGone);
      }
    }
    Settle();
    GiveUpWhatIsGone();
    Settle();
    for (int enough = 0; enough < kNodesInTheEnd; ++enough) {
      Join(fmt::format("new{}", enough % 3), 1);
    }
    Settle();
  }

  [[nodiscard]] Findings Take() { return std::move(findings_); }
  [[nodiscard]] bool IsOver() const {
    return std::any_of(findings_.begin(), findings_.end(),
                       [this](const Finding& finding) { return !known_.contains(finding.fault); });
  }

 private:
  void Add(Findings found) {
    for (Finding& finding : found) {
      finding.what += fmt::format(" (after {} rounds)", rounds_);
      findings_.push_back(std::move(finding));
    }
  }

  void Join(const std::string& zone, uint32_t weight) {
    if (fleet_.state().nodes_size() < kNodesMax + kNodesInTheEnd) {
      fleet_.Join(zone, weight);
    }
  }

  void Create(bool raft, std::istringstream* words) {
    uint32_t partitions = 0;
    uint32_t replicas = 0;
    int write = 0;
    int read = 0;
    *words >> partitions >> replicas >> write >> read;
    kv::v1::KeyspacePolicy policy;
    policy.set_replication(raft ? kv::v1::REPLICATION_RAFT : kv::v1::REPLICATION_QUORUM);
    policy.set_partitions(partitions);
    policy.set_replicas(replicas);
    policy.set_write_quorum(static_cast<kv::v1::QuorumSize>(write));
    policy.set_read_quorum(static_cast<kv::v1::QuorumSize>(read));
    if (fleet_.Create(policy)) {
      Add(JudgeNewKeyspace(fleet_));
    }
  }

  void Happen(const std::string& what, std::istringstream* words) {
    uint64_t number = 0;
    size_t which = 0;
    int64_t others = 0;
    *words >> number >> which >> others;
    const NodeId node_id(number);
    if (what == "silent" || what == "gone" || what == "up") {
      fleet_.SetLife(node_id, what == "silent" ? NodeLife::kSilent
                              : what == "gone" ? NodeLife::kGone
                                               : NodeLife::kUp);
    } else if (what == "fail") {
      fleet_.SetLife(node_id, NodeLife::kFailed);
    } else if (what == "disk") {
      fleet_.SetVolume(node_id, static_cast<int64_t>(which) * kMebibyte, others * kMebibyte);
    } else if (what == "data") {
      fleet_.SetData(number, static_cast<int64_t>(which) * kMebibyte);
    } else if (what == "drain" || what == "undrain") {
      fleet_.Drain(node_id, what == "drain");
    } else if (what == "remove") {
      fleet_.Remove(node_id);
    } else if (what == "damage" || what == "silence") {
      fleet_.Damage(node_id, which, what == "silence");
    } else if (what == "cancel") {
      fleet_.CancelMove(number);
    }
  }

  // These were planned on what is past: they may be refused, and need not be wise.
  void ApplyLate() {
    for (const ClusterCommand& step : std::exchange(late_, {})) {
      (void)fleet_.Apply(step);
    }
  }

  // False: nothing has changed.
  bool Round(GroupsGo go, bool measured = true) {
    ++rounds_;
    const uint64_t epoch = fleet_.state().epoch();
    const bool tight = AreDisksTight(fleet_);
    if (late_.empty()) {
      for (const ClusterCommand& step : NextSteps(fleet_.state(), fleet_.Sights())) {
        if (count_) {
          count_->Count(step, fleet_);
        }
        Add(ApplyAndJudge(step, &moved_, &fleet_));
      }
    }
    if (tight) {
      moved_.clear();
      were_tight_ = true;
    }
    ApplyLate();
    const bool moved = fleet_.GroupsGoOn(go);
    fleet_.NodesReport();
    if (measured) {
      fleet_.MeasureDisks();
    }
    return moved || fleet_.state().epoch() != epoch;
  }

  void Settle() {
    if (IsOver()) {
      return;
    }
    fleet_.NodesReport();
    fleet_.MeasureDisks();
    moved_.clear();
    count_.emplace();
    were_tight_ = false;
    int replicas = 0;
    for (const FleetGroup& group : fleet_.Groups()) {
      replicas += group.placement.replicas_size();
    }
    // Each replica moves once at most, and in each round one at least gets on.
    int left = 20 + 3 * replicas;
    while (left > 0 && !IsOver() && Round(GroupsGo::kAll)) {
      --left;
    }
    if (left == 0) {
      Add({{Fault::kRestless, "it does not end"}});
    } else if (!IsOver()) {
      Add(JudgeRest(fleet_));
      JudgeCopies(count_->Sum(fleet_));
    }
  }

  void JudgeCopies(const Copies& copies) {
    if (!were_tight_ && 4 * copies.made > 5 * copies.fewest) {
      Add({{Fault::kTooManyMoves, fmt::format("{}, and {} would do", copies.made, copies.fewest)}});
    }
    if (tally_ != nullptr) {
      Copies& sum = were_tight_ ? tally_->with_tight_disks : tally_->with_room;
      sum.made += copies.made;
      sum.fewest += copies.fewest;
    }
  }

  void GiveUpWhatIsGone() {
    for (int id = 1; id <= fleet_.state().nodes_size(); ++id) {
      fleet_.Remove(NodeId(static_cast<uint64_t>(id)));
    }
    for (const FleetGroup& group : fleet_.Groups()) {
      if (group.keyspace != nullptr) {
        fleet_.Recover(group.placement.group_id());
      }
    }
  }

  const std::set<Fault>& known_;
  MoveTally* const tally_;  // may be null
  Fleet fleet_;
  std::vector<ClusterCommand> late_;
  // While the fleet comes to rest.
  std::set<uint64_t> moved_;
  std::optional<MoveCount> count_;
  bool were_tight_ = false;
  int rounds_ = 0;
  Findings findings_;
};

bool Shows(const FleetHistory& history, Fault fault) {
  std::set<Fault> others;
  for (int each = 0; each <= static_cast<int>(Fault::kUneven); ++each) {
    others.insert(static_cast<Fault>(each));
  }
  others.erase(fault);
  const Findings findings = Play(history, others);
  return !findings.empty() && findings.back().fault == fault;
}

// Simpler versions of a line.
std::vector<std::string> Simpler(const std::string& line) {
  std::istringstream stream(line);
  std::vector<std::string> words;
  for (std::string word; stream >> word;) {
    words.push_back(word);
  }
  std::vector<std::string> simpler;
  if (words[0] == "node") {
    const size_t slash = words[1].rfind('/');
    simpler.push_back("node -");
    simpler.push_back("node " + words[1].substr(0, slash));
    simpler.push_back("node " + words[1]);
  } else if (words[0] == "raft" || words[0] == "quorum") {
    for (const char* const partitions : {"1", "2", "4"}) {
      words[1] = partitions;
      simpler.push_back(fmt::format("{}", fmt::join(words, " ")));
    }
  } else if (words[0] == "run") {
    simpler.push_back("run 1 all");
    simpler.push_back("run 1 " + words[2]);
    simpler.push_back("run 9 all");
  }
  const auto same = std::find(simpler.begin(), simpler.end(), line);
  simpler.erase(same, simpler.end());  // what follows is no simpler than it
  return simpler;
}

// Draws the lines of one history.
class Draw {
 public:
  explicit Draw(uint64_t seed) : random_(seed), has_disks_(seed % 2 == 0) {}

  FleetHistory All() {
    depth_ = Below(4);
    regions_ = 1 + Below(4);
    has_weights_ = Below(4) == 0;
    for (uint64_t nodes = 1 + Below(4) + Below(6); nodes > 0; --nodes) {
      AddNode();
    }
    Add("run 9 all");
    for (uint64_t keyspaces = 1 + Below(3); keyspaces > 0; --keyspaces) {
      AddKeyspace();
    }
    for (uint64_t changes = 2 + Below(14); changes > 0; --changes) {
      Change();
      if (has_disks_ && Below(3) == 0) {
        ChangeOfDisks();
      }
      if (Below(3) != 0) {
        Run();
      }
    }
    return std::move(lines_);
  }

 private:
  uint64_t Below(uint64_t bound) { return UniformBelow(random_, bound); }
  uint64_t AnyNode() { return 1 + Below(nodes_); }
  void Add(std::string line) { lines_.push_back(std::move(line)); }

  void AddNode() {
    std::string zone;
    for (uint64_t level = 0; level < depth_; ++level) {
      const uint64_t zones = level == 0 ? regions_ : 2;
      zone += fmt::format("{}{}", level == 0 ? "" : "/", static_cast<char>('a' + Below(zones)));
    }
    Add(fmt::format("node {} {}", zone.empty() ? "-" : zone, has_weights_ ? 1 + Below(4) : 1));
    ++nodes_;
    if (has_disks_ && Below(8) != 0) {
      AddDisk(nodes_);
    }
  }

  void AddDisk(uint64_t node) {
    const uint64_t total = 1000 * (1 + Below(4));
    const uint64_t others_percent = Below(2) == 0 ? 0 : 50 + Below(45);
    Add(fmt::format("disk {} {} {}", node, total, total * others_percent / 100));
  }

  void AddData(uint64_t keyspace) {
    constexpr uint64_t kMebibytes[] = {0, 4, 30, 60, 120, 300};
    Add(fmt::format("data {} {}", keyspace, kMebibytes[Below(std::size(kMebibytes))]));
  }

  void ChangeOfDisks() {
    switch (Below(4)) {
      case 0:
        return AddDisk(AnyNode());
      case 1:
        return AddData(1 + Below(keyspaces_));
      case 2:
        return Add(fmt::format("fail {}", AnyNode()));
      default:
        return Add(fmt::format("drain {}", AnyNode()));
    }
  }

  void AddKeyspace() {
    AddEmptyKeyspace();
    ++keyspaces_;
    if (has_disks_) {
      AddData(keyspaces_);
    }
  }

  void AddEmptyKeyspace() {
    const uint64_t partitions = 1u << Below(5);
    if (Below(3) != 0) {
      const uint64_t kind = Below(8);
      Add(fmt::format("raft {} {}", partitions, kind == 0 ? 1 : kind == 1 ? 5 : kind == 2 ? 7 : 3));
      return;
    }
    const uint64_t replicas = Below(2) == 0 ? 3 : 1 + Below(7);
    Add(fmt::format("quorum {} {} {} {}", partitions, replicas, 1 + Below(replicas),
                    1 + Below(replicas)));
  }

  void Change() {
    const uint64_t node = AnyNode();
    switch (Below(16)) {
      case 0:
        return AddNode();
      case 1:
        return AddKeyspace();
      case 2:
      case 3:
        return Add(fmt::format("silent {}", node));
      case 4:
      case 5:
        return Add(fmt::format("gone {}", node));
      case 6:
      case 7:
      case 8:
        return Add(fmt::format("up {}", node));
      case 9:
      case 10:
      case 11:
        return Add(fmt::format("drain {}", node));
      case 12:
        return Add(fmt::format("{} {}", Below(2) == 0 ? "undrain" : "remove", node));
      case 13:
        return Add(fmt::format("{} {} {}", Below(2) == 0 ? "damage" : "silence", node, Below(6)));
      case 14:
        return Add(fmt::format("cancel {}", Below(3)));
      default:
        return Add("late");
    }
  }

  void Run() {
    constexpr const char* kWays[] = {"all", "all", "all", "even", "odd", "untold", "none"};
    Add(fmt::format("run {} {}", Below(4) == 0 ? 9 : 1 + Below(2), kWays[Below(std::size(kWays))]));
    if (has_disks_ && Below(2) == 0) {
      lines_.back() += " unmeasured";
    }
  }

  SeededRandom random_;
  const bool has_disks_;
  uint64_t keyspaces_ = 0;
  uint64_t depth_ = 0;
  uint64_t regions_ = 1;
  bool has_weights_ = false;
  uint64_t nodes_ = 0;
  FleetHistory lines_;
};

}  // namespace

Findings Play(const FleetHistory& history, const std::set<Fault>& known, MoveTally* tally) {
  Player player(known, tally);
  for (const std::string& line : history) {
    if (!player.IsOver()) {
      player.Line(line);
    }
  }
  if (!player.IsOver()) {
    player.ComeToRest();
  }
  return player.Take();
}

FleetHistory DrawHistory(uint64_t seed) { return Draw(seed).All(); }

FleetHistory Shrink(FleetHistory history, Fault fault) {
  bool shorter = true;
  while (std::exchange(shorter, false)) {
    for (size_t some = history.size(); some > 0; some /= 2) {
      for (size_t at = 0; at + some <= history.size();) {
        FleetHistory less = history;
        const auto first = less.begin() + static_cast<std::ptrdiff_t>(at);
        less.erase(first, first + static_cast<std::ptrdiff_t>(some));
        if (Shows(less, fault)) {
          history = std::move(less);
          shorter = true;
        } else {
          ++at;
        }
      }
    }
    for (std::string& line : history) {
      const std::string before = line;
      for (const std::string& simpler : Simpler(before)) {
        line = simpler;
        if (Shows(history, fault)) {
          shorter = true;
          break;
        }
        line = before;
      }
    }
  }
  return history;
}

std::string TextOf(const FleetHistory& history) {
  return fmt::format("{}\n", fmt::join(history, "\n"));
}

FleetHistory HistoryOf(const std::string& text) {
  FleetHistory history;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.find_first_not_of(' ') != std::string::npos) {
      history.push_back(line);
    }
  }
  return history;
}

}  // namespace quorate::fakes
