# Prepares the volume and runs `synod serve` with the given flags.
set -eu

# What an interrupted run of this script has left behind.
rm -rf "$DATA_DIR.partial"

# The volume is from before a scale-down. Its member cannot return, so the pod joins as a new one. The directory is renamed
# first, because a partly deleted one would look like a damaged member.
if [ -e "$DATA_DIR/left-the-cluster" ] || [ -e "$DATA_DIR/removed-from-the-cluster" ]; then
    echo "the member in $DATA_DIR has left the cluster; deleting its data to join as a new member" >&2
    mv "$DATA_DIR" "$DATA_DIR.partial"
    rm -rf "$DATA_DIR.partial"
fi

# The members take their intended number from the chart, and would remove any of them that is down while there are more.
if [ ! -e "$DATA_DIR" ] && [ "${POD_NAME##*-}" -ge "$BOOTSTRAP_EXPECT" ]; then
    echo "$POD_NAME does not join, because the chart's value replicas is $BOOTSTRAP_EXPECT. Raise it with helm upgrade" \
        "instead of scaling the StatefulSet" >&2
    exit 1
fi

# Of the server's flags, those that give access to the backups also apply to a restore.
restore() {
    for flag in "$@"; do
        shift
        case "$flag" in --backup-s3-* | --backup-key-file=*) set -- "$@" "$flag" ;; esac
    done
    if [ -n "${RESTORE_TO:-}" ] || [ "${RESTORE_FROM#s3://}" != "$RESTORE_FROM" ] ||
        ls "$RESTORE_FROM"/*.backup >/dev/null 2>&1; then
        set -- "$@" --to="${RESTORE_TO:-latest}"
    fi
    if [ -n "${RESTORE_TIMELINE:-}" ]; then set -- "$@" --from-cluster="$RESTORE_TIMELINE"; fi
    synod restore "$RESTORE_FROM" "$@" --name="$POD_NAME" --data-dir="$DATA_DIR.partial" \
        --initial-cluster="$POD_NAME=$PEER_URL" --initial-advertise-peer-urls="$PEER_URL" \
        --initial-cluster-token="$CLUSTER_TOKEN"
}

# Any other pod that restored the backup would become a second cluster.
if [ -n "$RESTORE_FROM" ] && [ "${POD_NAME##*-}" = 0 ] && [ ! -e "$DATA_DIR" ]; then
    restore "$@"
    mv "$DATA_DIR.partial" "$DATA_DIR"
    sync "${DATA_DIR%/*}"
fi

exec synod serve "$@"
