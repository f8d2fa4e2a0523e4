// The layouts of all that a worker keeps for its successor. They come from the types alone, so a program that includes this
// needs no library of the workers.
#pragma once
#include <string>

#include "libs/base/shape.h"
#include "libs/worker/frame_state.h"
#include "workers/confdb/engine.h"
#include "workers/cpg/core_state.h"
#include "workers/quorum/engine.h"
#include "workers/sam/engine.h"

namespace motet::test {

inline std::string shapes_of_workers() {
    return "frame: " + shape_of<worker::FrameState>() + "\ncpg: " + shape_of<cpg::State>() +
           "\nconfdb: " + shape_of<confdb::Engine>() + "\nquorum: " + shape_of<quorum::QuorumEngine>() +
           "\nsam: " + shape_of<sam::Core>() + "\nsamples of sam: " + shape_of<std::vector<sam::Sample>>() + "\n";
}

}  // namespace motet::test
