#include "tests/sim/workloads/keyspaces_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "quorate/keyspace.h"
#include "tests/sim/cluster/by_time.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/sim_wait.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

constexpr char kLedger[] = "ledger";
constexpr size_t kShopsMin = 2;
constexpr size_t kShopsMax = 4;
constexpr Duration kCommandGap = std::chrono::seconds(2);
// A leader whose clock is too slow for its lease may miss what is younger.
constexpr Duration kKeyReadAfter = std::chrono::seconds(5);

std::string ShopName(size_t index) { return fmt::format("shop{}", index + 1); }
std::string OrderKey(size_t payment) { return fmt::format("order/{}", payment); }

template <class Request>
Request Naming(const std::string& name) {
  Request request;
  request.set_name(name);
  return request;
}

// Returns the result of `call`, which may block on the keyspace that it is given.
template <class Call>
auto Blocking(kvctl::ClusterLink& link, const std::string& name, Call call) {
  const client::Keyspace keyspace({&link.client(), [](auto* /*borrowed*/) {}}, name);
  decltype(call(keyspace)) result;
  RunBlockingCalls([&] { link.SleepUntil(link.Now() + std::chrono::milliseconds(1)); },
                   [&] { result = call(keyspace); });
  return result;
}

}  // namespace

const std::vector<KeyspacesWorkload::Command>& KeyspacesWorkload::Commands() {
  using Self = KeyspacesWorkload;
  static const std::vector<Command> commands = {{"alter", 2, &Self::Alter},
                                                {"switch", 4, &Self::Switch},
                                                {"repartition", 2, &Self::Repartition},
                                                {"cancel", 1, &Self::Cancel},
                                                {"drop", 1, &Self::Drop},
                                                {"undrop", 3, &Self::Undrop},
                                                {"purge", 2, &Self::Purge},
                                                {"backup", 1, &Self::BackUp},
                                                {"backup-all", 1, &Self::BackUpAll},
                                                {"restore", 2, &Self::Restore},
                                                {"clone", 1, &Self::Clone},
                                                {"list", 1, &Self::List},
                                                {"sweep", 1, &Self::Sweep}};
  return commands;
}

std::vector<Operation> DrawKeyspaces(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, "keyspaces", 1, &random);
  for (Operation& operation : operations) {
    constexpr std::array kRequests = {"put", "put", "get", "get", "pay", "pay", "retry"};
    operation.client = 2;
    operation.words = {kRequests[UniformBelow(random, kRequests.size())],
                       std::to_string(UniformBelow(random, 1200))};
  }
  std::vector<std::string_view> names;
  while (names.empty()) {
    for (const KeyspacesWorkload::Command& command : KeyspacesWorkload::Commands()) {
      names.insert(names.end(), Chance(random, 0.6) ? command.weight : 0, command.name);
    }
  }
  WorkloadMix slow = mix;
  slow.gap = kCommandGap;
  for (Operation& operation : DrawMoments(slow, "keyspaces", 1, &random)) {
    operation.words = {std::string(names[UniformBelow(random, names.size())]),
                       std::to_string(UniformBelow(random, 12))};
    operations.push_back(std::move(operation));
  }
  SortByTime(&operations);
  return operations;
}

absl::Status PrepareKeyspaces(const WorkloadContext& context, kvctl::ClusterLink& link) {
  kv::v1::ChangeSettingsRequest settings;
  settings.mutable_settings()->set_keep_dropped_ms(86'400'000);
  absl::Status status = link.Call(settings).status();
  status.Update(CreateReplicated(link, *context.cluster, kLedger, {.partitions = 1}));
  for (size_t i = 0; i < kShopsMin; ++i) {
    status.Update(CreateReplicated(link, *context.cluster, ShopName(i), {.partitions = 1}));
  }
  return status;
}

KeyspacesWorkload::KeyspacesWorkload(const WorkloadContext& context)
    : Workload(context),
      random_(context.scheduler->RandomFor("keyspaces")),
      client_(MakeClient("keyspaces")) {
  for (size_t i = 0; i < kShopsMin; ++i) {
    shops_.push_back({.name = ShopName(i)});
  }
}

std::vector<KeyspacesWorkload::Shop*> KeyspacesWorkload::OpenShops() {
  std::vector<Shop*> open;
  for (Shop& shop : shops_) {
    if (!shop.is_gone) {
      open.push_back(&shop);
    }
  }
  return open;
}

absl::Status KeyspacesWorkload::Begin(const Operation& operation) {
  const std::string& verb = operation.words.front();
  const auto number = ParseNumber(operation.words.back());
  if (!number.ok()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  const std::vector<Shop*> open = OpenShops();
  Shop* const shop = open.empty() ? &shops_.back() : open[*number % open.size()];
  if (const auto command = std::ranges::find(Commands(), verb, &Command::name);
      command != Commands().end()) {
    Operate(*command, shop);
  } else if (verb == "put") {
    Put(shop, operation.timeout);
  } else if (verb == "get") {
    Get(shop, operation.timeout);
  } else if (verb == "pay") {
    payments_.push_back({.shop = shop});
    Pay(payments_.size() - 1, operation.timeout);
  } else if (verb != "retry") {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  } else if (!payments_.empty() && payments_[*number % payments_.size()].id) {
    Pay(*number % payments_.size(), operation.timeout);
  }
  return absl::OkStatus();
}

void KeyspacesWorkload::Put(Shop* shop, Duration timeout) {
  const std::string key = fmt::format("key/{}", ++keys_);
  ++under_way_;
  client_->core().Put(shop->name, key, "v", {.timeout = timeout},
                      [this, shop, key](const client::WriteResult& result) {
                        --under_way_;
                        CountWrite(result.outcome);
                        if (result.ok()) {
                          shop->keys.push_back({key, context_.scheduler->Now()});
                        }
                      });
}

void KeyspacesWorkload::Get(Shop* shop, Duration timeout) {
  if (shop->keys.empty()) {
    return;
  }
  const Stored& stored = shop->keys[UniformBelow(random_, shop->keys.size())];
  const bool must_have = stored.at + kKeyReadAfter <= context_.scheduler->Now();
  ++under_way_;
  client_->core().Get(shop->name, stored.key, {.timeout = timeout},
                      [this, shop, must_have, key = stored.key](const client::GetResult& result) {
                        --under_way_;
                        CountRead(result.ok());
                        if (must_have && result.reason == client::Reason::kKeyNotFound) {
                          Violate(fmt::format("{} called the stored {} absent", shop->name, key));
                        }
                      });
}

void KeyspacesWorkload::Pay(size_t payment, Duration timeout) {
  using StepKind = client::BatchOperation::Kind;
  const Payment& known = payments_[payment];
  ++under_way_;
  client_->core().Transact(
      {{known.shop->name, {.kind = StepKind::kPut, .key = OrderKey(payment), .value = "v"}},
       {kLedger, {.kind = StepKind::kIncrement, .key = OrderKey(payment), .delta = 1}}},
      {.timeout = timeout, .request_id = known.id},
      [this, payment](const client::TransactionResult& result) {
        --under_way_;
        CountWrite(result.outcome);
        Payment& ended = payments_[payment];
        counts_["payments_repeated"] += ended.done && result.ok() ? 1 : 0;
        ended.id = ended.id ? ended.id : result.request_id;
        if (result.ok() && !std::exchange(ended.done, true)) {
          ended.shop->keys.push_back({OrderKey(payment), context_.scheduler->Now()});
        }
      });
}

void KeyspacesWorkload::Operate(const Command& command, Shop* shop) {
  if (std::exchange(operating_, true)) {
    ++tally_.passed_over;
    return;
  }
  ++under_way_;
  context_.terminal->Queue([this, &command, shop](kvctl::ClusterLink& link) {
    if (!stopped()) {
      const absl::Status status = (this->*command.run)(link, shop);
      counts_[fmt::format("command_{}", command.name)] += status.ok() ? 1 : 0;
      Trace(fmt::format("{} {}: {}", command.name, shop->name, status.ToString()));
    }
    if (!stopped() && OpenShops().size() < kShopsMin) {
      AddShop(*shop, 0, [&](const std::string& name) {
        return CreateReplicated(link, *context_.cluster, name, {.partitions = 1});
      }).IgnoreError();
    }
    operating_ = false;
    --under_way_;
  });
}

absl::Status KeyspacesWorkload::Alter(kvctl::ClusterLink& link, Shop* shop) {
  const client::PolicyKnobs knobs{.value_bytes_max = 1024u << UniformBelow(random_, 8)};
  return link
      .Wait<client::AlterKeyspaceResult>([&](auto done) {
        link.client().AlterKnobs(shop->name, knobs, link.admin_options(), std::move(done));
      })
      .status;
}

absl::Status KeyspacesWorkload::Switch(kvctl::ClusterLink& link, Shop* shop) {
  const auto view = context_.cluster->NewestView();
  const kv::v1::Keyspace* const now = view == nullptr ? nullptr : view->keyspace(shop->name);
  auto request = Naming<kv::v1::RepartitionKeyspaceRequest>(shop->name);
  request.set_accept_loss_of_raft(true);
  request.set_replication(now != nullptr && now->policy().replication() == kv::v1::REPLICATION_RAFT
                              ? kv::v1::REPLICATION_QUORUM
                              : kv::v1::REPLICATION_RAFT);
  return link.Call(request).status();
}

absl::Status KeyspacesWorkload::Repartition(kvctl::ClusterLink& link, Shop* shop) {
  auto request = Naming<kv::v1::RepartitionKeyspaceRequest>(shop->name);
  request.set_partitions(1u << UniformBelow(random_, 2));
  return link.Call(request).status();
}

absl::Status KeyspacesWorkload::Cancel(kvctl::ClusterLink& link, Shop* shop) {
  // A copy takes about that long, so that this meets each of its steps.
  Switch(link, shop).IgnoreError();
  link.SleepUntil(link.Now() + UniformDuration(random_, {}, std::chrono::milliseconds(400)));
  auto request = Naming<kv::v1::RepartitionKeyspaceRequest>(shop->name);
  request.set_cancel(true);
  return link.Call(request).status();
}

absl::Status KeyspacesWorkload::Drop(kvctl::ClusterLink& link, Shop* shop) {
  shop->may_be_dropped = true;
  const absl::Status dropped = link.Call(Naming<kv::v1::DropKeyspaceRequest>(shop->name)).status();
  // An operator who has dropped all that there is needs a new shop too.
  const std::vector<Shop*> open = OpenShops();
  if (std::ranges::all_of(open, &Shop::may_be_dropped)) {
    Undrop(link, open.front()).IgnoreError();
  }
  return dropped;
}

absl::Status KeyspacesWorkload::Undrop(kvctl::ClusterLink& link, Shop* shop) {
  const absl::Status undropped =
      link.Call(Naming<kv::v1::UndropKeyspaceRequest>(shop->name)).status();
  shop->may_be_dropped = shop->may_be_dropped && !undropped.ok();
  return undropped;
}

absl::Status KeyspacesWorkload::Purge(kvctl::ClusterLink& link, Shop* shop) {
  shop->may_be_gone = true;
  const bool is_dropped = Drop(link, shop).ok() && shop->may_be_dropped;
  const absl::Status purged = link.Call(Naming<kv::v1::PurgeKeyspaceRequest>(shop->name)).status();
  shop->is_gone = is_dropped && purged.ok();
  return purged;
}

absl::Status KeyspacesWorkload::BackUp(kvctl::ClusterLink& link, Shop* shop) {
  return Save(link, shop, {shop->name});
}

absl::Status KeyspacesWorkload::BackUpAll(kvctl::ClusterLink& link, Shop* shop) {
  return Save(link, shop, {});
}

absl::Status KeyspacesWorkload::Save(kvctl::ClusterLink& link, Shop* shop,
                                     std::vector<std::string> names) {
  const auto store = std::make_shared<MemoryStore>();
  const bool follows = Chance(random_, 0.3);
  kvctl::BackupWriter writer(&link, store.get(),
                             {.names = std::move(names),
                              .follow_for = follows ? std::optional(absl::Hours(1)) : std::nullopt,
                              .seed = random_.Next()});
  for (int left = follows ? 3 : 1; left > 0 && !stopped(); --left) {
    const size_t keys = shop->keys.size();
    const auto before = context_.cluster->NewestView();
    const auto saved = writer.Save();
    if (!saved.ok()) {
      return saved.status();
    }
    const kvctl::Manifest& manifest = saved->snapshot.manifest;
    CheckNoneLeftOut(manifest, before.get());
    counts_["backups_incomplete"] += kvctl::MissingIn(manifest).empty() ? 0 : 1;
    if (const auto* const copy = kvctl::FindSaved(manifest, shop->name);
        copy != nullptr && kvctl::IsRestorable(*copy) &&
        (copy->full() || kvctl::HasSnapshots(*copy))) {
      shop->backup = store;
      shop->backup_name = saved->snapshot.backup;
      shop->keys_in_backup = keys;
    }
    link.SleepUntil(link.Now() + (left > 1 ? kCommandGap / 4 : Duration(0)));
  }
  return absl::OkStatus();
}

void KeyspacesWorkload::CheckNoneLeftOut(const internal::v1::Manifest& manifest,
                                         const ClusterView* before) {
  const auto after = context_.cluster->NewestView();
  if (before == nullptr || after == nullptr) {
    return;
  }
  for (const kv::v1::Keyspace& keyspace : before->state().keyspaces()) {
    const kv::v1::Keyspace* const now = after->keyspace(keyspace.name());
    const auto shop = std::ranges::find(shops_, keyspace.name(), &Shop::name);
    if (!IsHidden(keyspace) && now != nullptr && now->keyspace_id() == keyspace.keyspace_id() &&
        (shop == shops_.end() || !shop->may_be_dropped) &&
        kvctl::Selects(manifest, keyspace.name()) &&
        kvctl::FindSaved(manifest, keyspace.name()) == nullptr) {
      Violate(fmt::format("a backup has left out {} without saying so", keyspace.name()));
    }
  }
}

absl::Status KeyspacesWorkload::Restore(kvctl::ClusterLink& link, Shop* shop) {
  if (shop->backup == nullptr) {
    if (absl::Status saved = BackUp(link, shop); !saved.ok() || shop->backup == nullptr) {
      return saved;
    }
  }
  return AddShop(*shop, shop->keys_in_backup, [&](const std::string& name) {
    return kvctl::Restore(&link, shop->backup.get(),
                          {.keyspace = shop->name,
                           .as = name,
                           .at_text = shop->backup_name,
                           .accepts_older = true})
        .status();
  });
}

absl::Status KeyspacesWorkload::Clone(kvctl::ClusterLink& link, Shop* shop) {
  return AddShop(*shop, shop->keys.size(), [&](const std::string& name) {
    return kvctl::Clone(&link, shop->name, name, {}, random_.Next() | 1).status();
  });
}

absl::Status KeyspacesWorkload::List(kvctl::ClusterLink& link, Shop* shop) {
  std::vector<std::string> keys;
  for (const Stored& stored : shop->keys) {
    if (stored.at + kKeyReadAfter <= context_.scheduler->Now()) {
      keys.push_back(stored.key);
    }
  }
  const auto got = Blocking(link, shop->name, [&](const auto& in) { return in.GetMany(keys); });
  if (std::ranges::count(got.operations, client::Reason::kKeyNotFound, &client::Result::reason) >
      0) {
    Violate(fmt::format("GetMany called a stored key of {} absent", shop->name));
  }
  std::map<std::string, int> listed;
  client::CursorPage page;
  do {
    page = Blocking(link, shop->name,
                    [&](const auto& in) { return in.Page({}, page.cursor, {.limit = 7}); });
    for (const client::ScanEntry& entry : page.entries) {
      ++listed[entry.key];
    }
  } while (page.ok() && !page.cursor.empty());
  for (const std::string& key : keys) {
    if (page.ok() && listed[key] != 1) {
      Violate(fmt::format("the pages of {} have {} {} times", shop->name, key, listed[key]));
    }
  }
  return page.status;
}

absl::Status KeyspacesWorkload::Sweep(kvctl::ClusterLink& link, Shop* /*shop*/) {
  const std::string kept = fmt::format("sweep/{}", ++keys_);
  const std::map<std::string, std::string> pairs = {
      {kept, "v"}, {kept + "/a", "v"}, {kept + "/b", "v"}};
  const auto put = Blocking(link, kLedger, [&](const auto& in) { return in.PutMany(pairs); });
  if (!put.ok()) {
    return put.status;
  }
  link.SleepUntil(link.Now() + kKeyReadAfter);
  const auto deleted =
      Blocking(link, kLedger, [&](const auto& in) { return in.DeletePrefix(kept + "/"); });
  for (const auto& [key, value] : pairs) {
    if (key == kept || deleted.outcome != client::Outcome::kUnknown) {
      swept_[key] = key == kept || !deleted.ok();
    }
  }
  return deleted.status;
}

absl::Status KeyspacesWorkload::AddShop(
    const Shop& from, size_t keys,
    const std::function<absl::Status(const std::string& name)>& make) {
  if (OpenShops().size() >= kShopsMax) {
    return absl::ResourceExhaustedError("there are enough shops");
  }
  Shop shop{.name = ShopName(shops_.size()),
            .keys = {from.keys.begin(), from.keys.begin() + static_cast<ptrdiff_t>(keys)}};
  const absl::Status made = make(shop.name);
  // It is still read at the end, in case it exists.
  shop.may_be_gone = shop.is_gone = !made.ok();
  shops_.push_back(std::move(shop));
  return made;
}

std::optional<std::map<std::string, std::string>> KeyspacesWorkload::ReadShop(
    kvctl::ClusterLink& link, Shop* shop) {
  const absl::Status undropped = Undrop(link, shop);
  const auto view = context_.cluster->NewestView();
  if (view->keyspace(shop->name) == nullptr) {
    if (!shop->may_be_gone) {
      Violate(
          fmt::format("{} is gone, and nobody purged it: {}", shop->name, undropped.ToString()));
    }
    return std::nullopt;
  }
  auto records = ReadWholeKeyspace(link, shop->name);
  CountRead(records.ok());
  if (!records.ok()) {
    return std::nullopt;
  }
  for (const Stored& stored : shop->keys) {
    if (!records->contains(stored.key)) {
      Violate(fmt::format("{} has lost {}", shop->name, stored.key));
    }
  }
  return *std::move(records);
}

void KeyspacesWorkload::ReadEverything() {
  ++under_way_;
  context_.terminal->Queue([this](kvctl::ClusterLink& link) {
    std::map<const Shop*, std::optional<std::map<std::string, std::string>>> orders;
    for (Shop& shop : shops_) {
      orders[&shop] = ReadShop(link, &shop);
    }
    const auto ledger = ReadWholeKeyspace(link, kLedger);
    CountRead(ledger.ok());
    for (const auto& [key, stays] : swept_) {
      if (ledger.ok() && ledger->contains(key) != stays) {
        Violate(fmt::format("DeletePrefix has {} {}", stays ? "taken" : "left", key));
      }
    }
    for (size_t i = 0; i < payments_.size() && ledger.ok(); ++i) {
      const auto found = ledger->find(OrderKey(i));
      const std::string paid = found == ledger->end() ? "0" : found->second;
      const auto& ordered = orders[payments_[i].shop];
      const bool must = payments_[i].done || (ordered && ordered->contains(OrderKey(i)));
      if (paid != (must ? "1" : "0") && (must || ordered || paid != "1")) {
        Violate(fmt::format("{} of {} is {}, and was paid {} times", OrderKey(i),
                            payments_[i].shop->name, must ? "there" : "absent", paid));
      }
    }
    --under_way_;
  });
}

void KeyspacesWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  counts->insert(counts_.begin(), counts_.end());
}

}  // namespace quorate::sim
