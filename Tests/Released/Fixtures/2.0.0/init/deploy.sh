# Do not edit: discovery init derives this file. 956547c3
# Usage: sh deploy.sh [MACHINE...]
# Installs each machine's folder over SSH, one machine at a time.
cd "$(dirname "$0")" || exit
[ $# -gt 0 ] || set -- 127.0.0.1 127.0.0.2
for machine; do
    tar -C "./$machine" --exclude state -c . | ssh -- "$machine" 'folder=$(mktemp -d) &&
        trap "rm -r $folder" EXIT && tar -C $folder -x && sudo sh $folder/install.sh'
    case $? in
    0) echo "$machine: installed" ;;
    # A dead machine must not keep a revocation from the others.
    255) missed="$missed $machine" ;;
    *) echo "$machine: failed, so the remaining machines are left alone" >&2; exit 1 ;;
    esac
done
[ -z "$missed" ] || { echo "not reached:$missed" >&2; exit 1; }
