#include "openapi.h"

// #embed is of C23. Swift's clang knows it, and warns.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char text[] = {
#embed "openapi.json" suffix(, 0)
};

const char *openapi_json(void) { return (const char *)text; }
