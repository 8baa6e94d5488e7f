// The OpenAPI file of the native API, as a part of the program.
#ifndef OPENAPI_H
#define OPENAPI_H

// Returns the text of the file, which ends in a zero byte.
const char *openapi_json(void);

#endif
