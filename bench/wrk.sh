#!/bin/bash
# Compares renewals under wrk, as a check on the generator of bench-load. The servers share the
# first core and take turns for a second each; wrk has the second core. Needs wrk, curl and nginx.
# Usage: wrk.sh INSTANCES PROGRAM [OTHER PROGRAM]...
set -euo pipefail
instances=$1
shift
rounds=${ROUNDS:-15}
folder=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -r "$folder"' EXIT

# Each thread of wrk sends the prepared requests in scattered order.
cat >"$folder/renew.lua" <<LUA
local requests, sent = {}, 0
function init()
    for n = 0, $instances - 1 do
        requests[n] = wrk.format("POST", "/discovery/renew",
            {["Content-Type"] = "application/x-www-form-urlencoded"},
            ("appid=app%05d&env=dev&hostname=host-%05d&zone=sh001"):format(n / 20, n))
    end
end
function request()
    sent = sent + 1
    return requests[sent * 7919 % $instances]
end
LUA

renew_first() {
    curl -sf --noproxy '*' -d 'appid=app00000&env=dev&hostname=host-00000&zone=sh001' \
        "$1/discovery/renew"
}

names=(nginx) urls=("")
for program; do
    log=$folder/${#urls[@]}.log
    printf '[registry]\nlease_seconds = 3600\n' >"$folder/node.toml"
    XDG_STATE_HOME=$folder taskset -c 0 "$program" serve --config "$folder/node.toml" \
        --zone sh001 --env dev --listen 127.0.0.1:0 --admin '' --loops 1 2>"$log" &
    until address=$(grep -osPm 1 'listening on \K[\d.:]+' "$log"); do
        kill -0 $! || { cat "$log" >&2 && exit 1; }
        sleep 0.1
    done
    for ((n = 0; n < instances; n++)); do
        echo "url = http://$address/discovery/register"
        printf 'data = appid=app%05d&hostname=host-%05d&%s\n' \
            $((n / 20)) "$n" 'env=dev&zone=sh001&status=1&addrs=http://10.0.0.1:8000'
        ((n == instances - 1)) || echo next
    done | no_proxy='*' curl -s -K - >"$folder/responses"
    [ "$(grep -o '"code":0' "$folder/responses" | wc -l)" = "$instances" ]
    names+=("$program") urls+=("http://$address")
done

# nginx returns the body of the first program. It cannot choose a free port, so it listens on
# another loopback address, at the port of that program.
urls[0]=${urls[1]/127.0.0.1/127.0.0.2}
cat >"$folder/nginx.conf" <<NGINX
daemon off; master_process off; pid $folder/pid; events {}
http {
    access_log off; keepalive_requests 1000000000; default_type application/json;
    server { listen ${urls[0]#http://}; location / { return 200 '$(renew_first "${urls[1]}")'; } }
}
NGINX
taskset -c 0 nginx -e stderr -c "$folder/nginx.conf" &
until renew_first "${urls[0]}" >/dev/null; do
    kill -0 $! || exit 1
    sleep 0.1
done

for ((round = 0; round < rounds; round++)); do
    for turn in "${!urls[@]}"; do
        index=$((round % 2 ? ${#urls[@]} - 1 - turn : turn))
        taskset -c 1 wrk -t 1 -c 64 -d 1s -s "$folder/renew.lua" "${urls[index]}" |
            awk '/Non-2xx|Socket errors/ { exit 1 } /^Requests.sec/ { print $2 }' >>"$folder/$index"
    done
done

for ((index = 1; index < ${#urls[@]}; index++)); do
    renew_first "${urls[index]}" | grep -q '"code":0'
    paste "$folder/$index" "$folder/0" | awk '{ print $1 / $2 }' | sort -n |
        awk -v name="${names[index]}" '{ ratio[NR] = $1 } END {
            printf "%s: %.2f of nginx (%.2f to %.2f)\n", name, ratio[int((NR + 1) / 2)],
                ratio[1], ratio[NR] }'
done
