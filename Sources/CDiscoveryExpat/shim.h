#ifndef CEXPAT_SHIM_H
#define CEXPAT_SHIM_H

#include <expat.h>

// Newer versions of expat deprecate these two functions, and Debian 12 lacks their successors.
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wdeprecated-declarations"
static inline XML_Size discovery_xml_line(XML_Parser parser) {
    return XML_GetCurrentLineNumber(parser);
}

static inline XML_Size discovery_xml_column(XML_Parser parser) {
    return XML_GetCurrentColumnNumber(parser);
}
#pragma clang diagnostic pop

#endif
