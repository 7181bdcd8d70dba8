# What clients do in simulated clusters. A new workload is a header, a source and a row in workload.cc.
quorate_library(quorate_sim_workloads
  SOURCES append_workload.cc availability_workload.cc bank_workload.cc cache_workload.cc churn_workload.cc collection_model.cc collections_workload.cc counter_workload.cc expiry_draw.cc expiry_judge.cc expiry_workload.cc freshness_workload.cc handoff_workload.cc hint_wait.cc keyspaces_workload.cc load_draw.cc load_workload.cc lock_workload.cc monotonic_workload.cc move_workload.cc operation.cc
    pair_workload.cc quorum_workload.cc redis_workload.cc register_workload.cc reign_watch.cc repartition_workload.cc ring_workload.cc rivals_judge.cc rivals_workload.cc set_workload.cc siblings_workload.cc slow_workload.cc workload.cc
    queues_workload.cc regions_judge.cc regions_workload.cc sim_terminal.cc sim_watcher.cc stored_collections.cc watch_draw.cc watch_judge.cc watch_workload.cc
  DEPENDS quorate_sim_cluster quorate_checkers quorate_kvctl)
