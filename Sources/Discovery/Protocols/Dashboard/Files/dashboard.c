#include "dashboard.h"

// #embed is of C23. Swift's clang knows it, and warns.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char index_html[] = {
#embed "site/index.html"
};
static const unsigned char app_js[] = {
#embed "site/app.js"
};
static const unsigned char parts_js[] = {
#embed "site/parts.js"
};
static const unsigned char orders_js[] = {
#embed "site/orders.js"
};
static const unsigned char consumers_js[] = {
#embed "site/consumers.js"
};
static const unsigned char login_js[] = {
#embed "site/login.js"
};
static const unsigned char style_css[] = {
#embed "site/style.css"
};
static const unsigned char icon_svg[] = {
#embed "site/icon.svg"
};

static const dashboard_file files[] = {
    {"/", "text/html; charset=utf-8", index_html, sizeof index_html},
    {"/app.js", "text/javascript; charset=utf-8", app_js, sizeof app_js},
    {"/parts.js", "text/javascript; charset=utf-8", parts_js, sizeof parts_js},
    {"/orders.js", "text/javascript; charset=utf-8", orders_js, sizeof orders_js},
    {"/consumers.js", "text/javascript; charset=utf-8", consumers_js, sizeof consumers_js},
    {"/login.js", "text/javascript; charset=utf-8", login_js, sizeof login_js},
    {"/style.css", "text/css; charset=utf-8", style_css, sizeof style_css},
    {"/icon.svg", "image/svg+xml", icon_svg, sizeof icon_svg},
};

const dashboard_file *dashboard_file_at(int number) {
    int count = sizeof files / sizeof files[0];
    return number >= 0 && number < count ? &files[number] : 0;
}
