#include "libs/base/format.h"

namespace motet {

std::string formatted_unchecked(std::string_view sentence, std::format_args values) {
    return std::vformat(sentence, values);
}

}  // namespace motet
