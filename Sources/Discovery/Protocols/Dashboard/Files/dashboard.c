#include "dashboard.h"

// #embed is of C23. Swift's clang knows it, and warns.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char index_html[] = {
#embed "site/index.html"
};
static const unsigned char address_js[] = {
#embed "site/address.js"
};
static const unsigned char app_js[] = {
#embed "site/app.js"
};
static const unsigned char apps_js[] = {
#embed "site/apps.js"
};
static const unsigned char calls_js[] = {
#embed "site/calls.js"
};
static const unsigned char consumers_js[] = {
#embed "site/consumers.js"
};
static const unsigned char detail_js[] = {
#embed "site/detail.js"
};
static const unsigned char drain_js[] = {
#embed "site/drain.js"
};
static const unsigned char events_js[] = {
#embed "site/events.js"
};
static const unsigned char instances_js[] = {
#embed "site/instances.js"
};
static const unsigned char lists_js[] = {
#embed "site/lists.js"
};
static const unsigned char login_js[] = {
#embed "site/login.js"
};
static const unsigned char nodes_js[] = {
#embed "site/nodes.js"
};
static const unsigned char orders_js[] = {
#embed "site/orders.js"
};
static const unsigned char overview_js[] = {
#embed "site/overview.js"
};
static const unsigned char panel_js[] = {
#embed "site/panel.js"
};
static const unsigned char parts_js[] = {
#embed "site/parts.js"
};
static const unsigned char style_css[] = {
#embed "site/style.css"
};
static const unsigned char icon_svg[] = {
#embed "site/icon.svg"
};

#define SCRIPT(name) \
    {"/" #name ".js", "text/javascript; charset=utf-8", name##_js, sizeof name##_js}

static const dashboard_file files[] = {
    {"/", "text/html; charset=utf-8", index_html, sizeof index_html},
    SCRIPT(address),
    SCRIPT(app),
    SCRIPT(apps),
    SCRIPT(calls),
    SCRIPT(consumers),
    SCRIPT(detail),
    SCRIPT(drain),
    SCRIPT(events),
    SCRIPT(instances),
    SCRIPT(lists),
    SCRIPT(login),
    SCRIPT(nodes),
    SCRIPT(orders),
    SCRIPT(overview),
    SCRIPT(panel),
    SCRIPT(parts),
    {"/style.css", "text/css; charset=utf-8", style_css, sizeof style_css},
    {"/icon.svg", "image/svg+xml", icon_svg, sizeof icon_svg},
};

const dashboard_file *dashboard_file_at(int number) {
    int count = sizeof files / sizeof files[0];
    return number >= 0 && number < count ? &files[number] : 0;
}
