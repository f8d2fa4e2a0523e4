// A start waits for the state directory's disk. Meanwhile this shows the supervisor that the process does not hang: a
// successor would only wait again.
#pragma once
#include <chrono>
#include <future>
#include <thread>

#include "libs/loop/loop.h"
#include "libs/metrics/status_page.h"

namespace motet {

class SlowStart {
public:
    explicit SlowStart(metrics::StatusWriter& status)
        : thread_([&status, over = over_.get_future()] {
              for (int i = 0; i < kSignsMax && over.wait_for(kEvery) == std::future_status::timeout; ++i)
                  status.publish("", loop::monotonic_now().ns);
          }) {}
    SlowStart(const SlowStart&) = delete;
    SlowStart& operator=(const SlowStart&) = delete;
    ~SlowStart() {
        over_.set_value();
        thread_.join();
    }

private:
    static constexpr std::chrono::milliseconds kEvery{500};
    static constexpr int kSignsMax = 240;  // then it counts as a hang after all

    std::promise<void> over_;
    std::thread thread_;
};

}  // namespace motet
