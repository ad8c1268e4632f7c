#!/bin/sh
# An untested starting point for trivet_provider_command with libvirt. It does not create or delete machines.
set -eu
action=$1 node=$2
export LIBVIRT_DEFAULT_URI=qemu+ssh://root@hypervisor.example/system
is() { [ "$(virsh domstate "$node")" = "$1" ]; }
wait_for() { seconds=$1; shift; while ! "$@"; do seconds=$((seconds - 1)); [ "$seconds" -gt 0 ] || { echo "timed out waiting for: $*" >&2; exit 1; }; sleep 1; done; }
ssh_is_up() { ssh -o BatchMode=yes -o ConnectTimeout=2 "root@$TRIVET_ADDRESS" true 2>/dev/null; }
case $action in
  check)  virsh dominfo "$node" >/dev/null ;;
  stop)   is "shut off" || virsh shutdown "$node" >/dev/null; wait_for 300 is "shut off" ;;
  resize) virsh setvcpus "$node" "$TRIVET_CPUS" --config --maximum
          virsh setvcpus "$node" "$TRIVET_CPUS" --config
          virsh setmaxmem "$node" "${TRIVET_MEMORY_MIB}MiB" --config
          virsh setmem "$node" "${TRIVET_MEMORY_MIB}MiB" --config ;;
  start)  is running || virsh start "$node" >/dev/null; wait_for 300 ssh_is_up ;;
  *)      echo "$action is not supported by this program" >&2; exit 64 ;;
esac
