# Troupe::task_pool: troupe/patterns/task_pool.hpp, a pool of CAF actors that runs tasks. It shares
# the state machine of `troupe worker`.
if(TARGET Troupe::server)
  add_library(
    troupe_task_pool SHARED
    task_pool.cpp conversions.cpp ../../core/znodes/text.cpp ../../core/znodes/text_fields.cpp
    ../worker/core/attempt.cpp ../worker/core/attempt_table.cpp ../worker/core/command_output.cpp
    ../worker/core/log_outbox.cpp ../worker/core/secret_masker.cpp
    ../worker/core/worker_session.cpp ../worker/secret_files.cpp)
  target_link_libraries(troupe_task_pool PUBLIC Troupe::server plugin_scheduler_structs)
  target_include_directories(
    troupe_task_pool PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>"
    PRIVATE "${PROJECT_SOURCE_DIR}")
  target_compile_options(troupe_task_pool PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
  troupe_public_library(troupe_task_pool task_pool)
endif()

# Troupe::job_client: troupe/client/jobs.hpp, which submits the work. It links no server code.
add_library(troupe_job_client SHARED jobs/await_set.cpp jobs/jobs.cpp jobs/renewed_session.cpp
                                     jobs/run_handle.cpp jobs/run_monitor.cpp jobs/start_many.cpp)
target_link_libraries(troupe_job_client PUBLIC Troupe::client plugin_scheduler_structs)
target_include_directories(
  troupe_job_client PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>"
  PRIVATE "${PROJECT_SOURCE_DIR}")
target_compile_options(troupe_job_client PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
troupe_public_library(troupe_job_client job_client)

install(DIRECTORY include/ DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT development)
