#!/bin/bash
# Runs builds and tests one after the other, and prints progress, failures and one total.
# Usage: quietly.sh TITLE COMMAND [TITLE COMMAND]...
set -uo pipefail
shopt -s lastpipe

declare -ri progress_seconds=20
declare -i passed=0 failed=0 skipped=0
# Of the present command: whether it has begun to run tests, and whether it has finished them.
declare -i began finished
# What the tests of the present command have printed themselves. A backtrace is among that.
declare -a printed

# Counts the results in the output of SwiftPM and Swift Testing. A failure is shown with all lines
# up to the next event, and so is whatever the compiler says.
condense() {
    local -i shown=$SECONDS is_shown=1 counted=$((passed + failed + skipped))
    local line progress=''
    while IFS= read -r line || [ -n "$line" ]; do
        case $line in
        '◇ Test run started'*) began=1 is_shown=0 ;;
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
        'Building for '* | 'Build complete!'*) ;;
        *) if ((is_shown)); then printf '%s\n' "$line"; else printed+=("$line"); fi ;;
        esac
        if ((SECONDS - shown >= progress_seconds)); then
            shown=$SECONDS
            if ((began)); then progress="$((passed + failed)) tests so far"; fi
            echo "  ... $progress"
        fi
    done
}

while (($# >= 2)); do
    declare -i start=$SECONDS failed_before=$failed status
    began=0 finished=0 printed=()
    echo "$1"
    # Swift Testing colours its output also in a pipe.
    bash -c "$2" 2>&1 | sed --unbuffered 's/\x1b\[[0-9;]*m//g' | condense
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
((failed == 0 && passed > 0))
