quorate_library(quorate_placement
  SOURCES balance_planner.cc leader_balance.cc load_bounds.cc load_counter.cc replacement_planner.cc node_loads.cc plan_notes.cc
    planner.cc preference_list.cc replica_placer.cc ring.cc
    spread_check.cc spread_rule.cc eligible_nodes.cc zone_tree.cc
  DEPENDS quorate_common)

quorate_test(placement_test ONE_THREAD OPTIMISED
  SOURCES replacement_moves_test.cc replacement_planner_test.cc replacement_property_test.cc planner_oracle.cc
    planner_property_test.cc planner_scale_test.cc planner_test.cc
  DEPENDS quorate_placement)
