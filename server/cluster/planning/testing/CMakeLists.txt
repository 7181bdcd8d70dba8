if(NOT QUORATE_WITH_TESTS)
  return()
endif()

quorate_library(quorate_fleet
  SOURCES fleet.cc fleet_disks.cc fleet_history.cc fleet_judge.cc move_count.cc zone_oracle.cc
  DEPENDS quorate_cluster quorate_runtime fmt::fmt)

quorate_binary(fleet_soak SOURCES fleet_soak.cc DEPENDS quorate_fleet)

quorate_test(fleet_test ONE_THREAD OPTIMISED SOURCES fleet_balance_test.cc fleet_test.cc DEPENDS quorate_fleet)
