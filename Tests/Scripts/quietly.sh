#!/bin/bash
# Runs builds and tests one after the other, and prints progress, failures and one total.
# Usage: quietly.sh TITLE COMMAND [TITLE COMMAND]...
set -uo pipefail
shopt -s lastpipe

declare -ri progress_seconds=${PROGRESS_SECONDS:-20}
if [[ ! ${HANG_SECONDS:=900} =~ ^[1-9][0-9]*$ ]]; then
    echo "HANG_SECONDS is $HANG_SECONDS; it must be a whole number above 0" >&2
    exit 2
fi
# When no test has ended for so long, the remaining tests hang.
declare -ri hang_seconds=$HANG_SECONDS
declare -i passed=0 failed=0 skipped=0
# Of the present command: whether it has begun to run tests, and whether it has finished them.
declare -i began finished
# What the tests of the present command have printed themselves. A backtrace is among that.
declare -a printed
# How many tests of each name have started and not ended.
declare -Ai running

# Kills a process and its descendants. SwiftPM puts the tests into a process group of their own.
kill_tree() {
    local child
    kill -STOP "$1" 2>/dev/null || return
    grep -ls "^PPid:[[:space:]]*$1\$" /proc/[0-9]*/status | while read -r child; do
        kill_tree "${child//[^0-9]/}"
    done
    kill -KILL "$1"
}

# Fails the tests that still run, and ends the command with the process ID $1.
give_up() {
    local name
    for name in "${!running[@]}"; do
        if [ "${running[$name]}" -gt 0 ]; then echo "✘ Test $name has not ended"; fi
    done
    echo "✘ No test has ended for $hang_seconds s. HANG_SECONDS changes this limit."
    kill_tree "$1"
}

# Counts the results in the output of SwiftPM and Swift Testing. A failure is shown with all lines
# up to the next event, and so is whatever the compiler says.
condense() {
    local -i shown=$SECONDS is_shown=1 counted=$((passed + failed + skipped))
    local -i command last_end=$SECONDS begun=0 cases=0 result
    local line rest part='' progress='working' opening='^◇ Test (.*) started\.$'
    local closing='^[^ ]+ Test (.*) (passed|failed) after '
    read -r command
    while true; do
        if ((SECONDS - shown >= progress_seconds)); then
            shown=$SECONDS
            if ((began)); then
                progress="$begun tests and $cases cases begun"
                if ((passed + failed > 0)); then progress+=", $((passed + failed)) ended in all"; fi
            fi
            echo "  ... $((SECONDS - start)) s: $progress"
        fi
        IFS= read -r -t 1 rest
        result=$? line=$part$rest part=''
        # A status above 128 is a time-out, which can come in the middle of a line.
        if ((result > 128)); then
            part=$line line=''
        elif ((result != 0)) && [ -z "$line" ]; then
            return
        fi
        if [[ $line =~ $closing ]]; then
            running[${BASH_REMATCH[1]% with [0-9]* test case*}]+=-1 last_end=$SECONDS
        elif [[ $line == '◇ Test case '* ]]; then
            # A case has no line for its end, but the next case begins.
            cases+=1 last_end=$SECONDS
        elif [[ $line != '◇ Test run '* && $line =~ $opening ]]; then
            running[${BASH_REMATCH[1]}]+=1 begun+=1
        elif ((began && SECONDS - last_end >= hang_seconds)); then
            give_up "$command"
            return
        fi
        if ((result > 128)); then continue; fi
        case $line in
        '◇ Test run started'*) began=1 is_shown=0 last_end=$SECONDS ;;
        # What a test prints can cut another's line in two, so the run's own count decides.
        *'✔ Test run with '* | *'✘ Test run with '* | *'━ Test run with '*)
            [[ $line =~ with\ ([0-9]+) ]] && counted+=${BASH_REMATCH[1]}
            passed=$((counted - failed - skipped))
            finished=1 is_shown=0
            ;;
        '✘ Test '*' failed after '*) failed+=1 is_shown=1 && printf '%s\n' "$line" ;;
        '✘ Suite '*' failed after '*) is_shown=0 ;;
        '✘ '*) is_shown=1 && printf '%s\n' "$line" ;;
        '✔ Test '* | '━ Test '*' passed after '*) passed+=1 is_shown=0 ;;
        '➜ Test '*) skipped+=1 is_shown=0 ;;
        '◇ '* | '✔ '* | '➜ '* | '━ '*) is_shown=0 ;;
        '['[0-9]*/[0-9]*'] '*) progress="${line%%]*}]" ;;
        'Building for '* | 'Build '*'complete!'* | 'remark: Incremental compilation '*) ;;
        *) if ((is_shown)); then printf '%s\n' "$line"; else printed+=("$line"); fi ;;
        esac
    done
}

while (($# >= 2)); do
    declare -i start=$SECONDS failed_before=$failed status
    began=0 finished=0 printed=() running=()
    echo "$1"
    # In a pipe, SwiftPM would hold back the lines before a hang, and Swift Testing still colours.
    { echo "$BASHPID" && exec stdbuf -oL bash -c "$2"; } 2>&1 |
        sed --unbuffered 's/\x1b\[[0-9;]*m//g' | condense
    status=${PIPESTATUS[0]}
    if ((began && !finished || status != 0 && failed == failed_before)); then
        printf '%s\n' "${printed[@]}"
        echo "✘ $1: crashed or failed outside a test, with status $status"
        failed+=1
    elif ((status != 0)); then
        # Random tests print their seeds, and a sanitizer may have reported besides.
        printf '%s\n' "${printed[@]}" | sed -n '/_SEED=/p; /Sanitizer:/,/^SUMMARY:/p' | uniq
    fi
    echo "  $((SECONDS - start)) s"
    # Nothing can run after a build that has failed.
    if ((status != 0 && !began)); then break; fi
    shift 2
done

total="$passed passed, $failed failed"
if ((skipped > 0)); then total+=", $skipped skipped"; fi
echo "$total"
if ((skipped > 0)) && [ -n "${GITHUB_ACTIONS:-}" ]; then
    echo "::warning title=Skipped tests::$total. A skipped test may lack a program or a right."
fi
if ((passed + failed == 0)); then
    echo "No test has run. Check the name, or add ALL_ROUNDS=1 for a test with the trait .slow."
fi
((failed == 0 && passed > 0))
